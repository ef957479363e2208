/* Compares the buckets on one disk with the items that they count. */
#ifndef REGRESS_SIM_STORED_BUCKETS_H
#define REGRESS_SIM_STORED_BUCKETS_H

#include "regress/sim/engine_mem.h"
#include "storage/rows/buckets.h"

/* `search` is a search index of the ordered table, or NULL for its rows. */
bool stored_buckets_are_right(struct engine_mem_disk *disk, struct arena *a,
    uint32_t table, const struct cl_index *search);

#endif
