/* The texts in a task from which pg_stat_progress_create_index tells the
 * command. Users also read them in skaidb.jobs. */
#ifndef GATEWAY_TASK_INDEX_TEXTS_H
#define GATEWAY_TASK_INDEX_TEXTS_H

#include "base/str.h"

/* The phases of an index build. */
#define GW_BUILDING              STR("building index")
#define GW_BUILDING_CONCURRENTLY STR("building index concurrently")

/* The details of the rewrites that only build indexes. */
#define GW_REWRITE_FOR_INDEX   STR("CREATE INDEX")
#define GW_REWRITE_FOR_REINDEX STR("REINDEX")
#define GW_REWRITE_FOR_KEY     STR("ADD PRIMARY KEY")

#endif
