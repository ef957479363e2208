/* The end of placements whose last table is gone (doc/internals/rebalancing.md,
 * "Retiring placements").
 *
 *   in use ---> retired ---> gone from the catalog ---> gone from each disk
 *
 * All that others may want of such groups is how a transaction ended.  So they
 * go once no other group has a part that they decide, nor can get one.  They
 * are not asked themselves: a table is often dropped because they are lost. */
#ifndef STORAGE_PLACEMENT_RETIRE_H
#define STORAGE_PLACEMENT_RETIRE_H

#include "storage/raft/group.h"

/* Starts the fiber that removes them while this member leads the catalog. */
void st_retire_start(struct st_node *n);

/* RETIRE: which of the groups led here need no retired one any more. */
void st_retire_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

/* Stops for good the groups here whose placement is gone by the node's present
 * catalog. True: none of them is at work, and their records may be purged. */
bool st_retire_groups(struct st_node *n);

#endif
