/* The progress of an index's backfill, for skaidb.jobs. */
#ifndef STORAGE_INDEX_PROGRESS_H
#define STORAGE_INDEX_PROGRESS_H

#include "storage/runtime/conn.h"

/* Serves BACKFILL_GET. */
struct err *st_backfill_serve(struct st_request *r, void *msg);

#endif
