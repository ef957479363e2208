/* Removing from this member's disk what the catalog does not have any more:
 * tables, indexes, and the groups of placements. */
#ifndef STORAGE_PLACEMENT_PURGE_H
#define STORAGE_PLACEMENT_PURGE_H

#include "storage/runtime/node_int.h"

/* In the sweeper's fiber, once a sweep; works in short engine jobs. `written`
 * has the tables that were written since the last call. */
void st_purge(
    struct st_node *n, struct arena *a, const struct st_id_set *written);

#endif
