/* Counts the requests that a group serves, for the decision to split it
 * (storage/placement/grow.h) or to merge it (storage/placement/merge.h).
 * It also samples their keys (key_samples.h). Requests for ordered tables cause
 * no split of slots. */
#ifndef STORAGE_SERVING_DEMAND_H
#define STORAGE_SERVING_DEMAND_H

#include "storage/raft/group.h"

void st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n);
/* The group's part of a two-phase commit. */
void st_demand_note_part(
    struct st_group *g, const struct cl_write *writes, uint32_t n);
/* A read of `n` keys, of which the group has the first. */
void st_demand_note_points(
    struct st_group *g, const struct cl_point *points, uint32_t n);
/* A page of a scan, by that local index or with 0 by the primary key. */
void st_demand_note_scan(struct st_group *const *groups, size_t n,
    const struct cl_scan *m, uint32_t index);

/* Updates g->idle from the requests of the last `elapsed_us`, before g->load is
 * reset. The group is idle while it leads and serves at most `rate` requests a
 * second, apart from short bursts. */
void st_demand_review(struct st_group *g, double rate, uint64_t elapsed_us);
/* For how long this replica has led the group while it was idle. */
uint64_t st_demand_idle_us(const struct st_group *g);

#endif
