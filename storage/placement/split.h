/* Splits the Raft groups of a ranged placement, one at a time, until it has
 * `splits_to` of them (doc/internals/groups.md). Each split is a handover
 * (handover.h) of the upper half of one group's slots. */
#ifndef STORAGE_PLACEMENT_SPLIT_H
#define STORAGE_PLACEMENT_SPLIT_H

#include "storage/raft/group.h"

enum st_split_step {    /* on the wire */
	ST_SPLIT_LEAD,  /* the parent's leader is to split it */
	ST_SPLIT_START, /* a replica of the parent is to start the new group */
};

void st_split_start(struct st_node *n);

/* SPLIT. */
void st_split_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
