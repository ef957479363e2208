/* Most partitions have just the triggers, defaults and checks of their parent.
 * A prediction of what a write may run needs only one of each such kind, its
 * *representative*. Statements get them from sql_part_representatives. */
#ifndef SQL_PARTITION_REPRESENTATIVES_H
#define SQL_PARTITION_REPRESENTATIVES_H

#include "cluster/catalog.h"

/* Lists t, and then the representatives of all tables below it. The result
 * depends only on what cl_partitions_stamp covers. */
const struct cl_table **sql_part_find_representatives(struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t, uint32_t *n);

#endif
