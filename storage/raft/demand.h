/* Counts the requests that a group serves, for the decision to split it
 * (storage/placement/grow.h) or to merge it (storage/placement/merge.h). */
#ifndef STORAGE_RAFT_DEMAND_H
#define STORAGE_RAFT_DEMAND_H

#include "storage/raft/group.h"

/* One request within the slot of `key`; with an empty key, one that spans
 * slots. */
void st_demand_note(struct st_group *g, struct str key);
void st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n);

/* Updates g->idle from the requests of the last `elapsed_us`, before g->load is
 * reset. The group is idle while it leads and serves at most `rate` requests a
 * second, apart from short bursts. */
void st_demand_review(struct st_group *g, double rate, uint64_t elapsed_us);
/* For how long this replica has led the group while it was idle. */
uint64_t st_demand_idle_us(const struct st_group *g);

#endif
