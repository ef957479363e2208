/* Counts the requests that a group serves, for the decision to split it
 * (storage/placement/grow.h). */
#ifndef STORAGE_RAFT_DEMAND_H
#define STORAGE_RAFT_DEMAND_H

#include "storage/raft/group.h"

/* One request within the slot of `key`; with an empty key, one that spans
 * slots. */
void st_demand_note(struct st_group *g, struct str key);
void st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n);

#endif
