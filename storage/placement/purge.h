/* Removing from this member's disk what the catalog does not have any more:
 * tables, indexes, and the groups of placements. */
#ifndef STORAGE_PLACEMENT_PURGE_H
#define STORAGE_PLACEMENT_PURGE_H

#include "storage/runtime/node_int.h"

/* In the sweeper's fiber, once a sweep; works in short engine jobs. `written`
 * has the tables that were written since the last call. */
void st_purge(
    struct st_node *n, struct arena *a, const struct st_id_set *written);
/* In a fiber: whether the disk still has anything under an id of this list
 * (cluster/object_ids.h), including history. The next sweeps then remove it. */
bool st_purge_has_left(struct st_node *n, struct str ranges);
/* In a fiber: stores that ids are about to be reused. After a restart, an older
 * catalog would take their new owners for dropped. Returns false if the disk is
 * full. */
bool st_purge_require_catalog(struct st_node *n, struct arena *a);

#endif
