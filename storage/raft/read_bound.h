/* Read bounds: how a leader serves a snapshot above its log without appending
 * an entry (doc/internals/snapshots.md; regress/model/read_bound.pml).
 *
 * A node's heartbeats ask for a timestamp that is a little ahead of its clock.
 * A node that grants it reports it with each vote for a successor, which stamps
 * its first entry above it. One bound covers all groups of the node. */
#ifndef STORAGE_RAFT_READ_BOUND_H
#define STORAGE_RAFT_READ_BOUND_H

#include "storage/raft/link.h"

/* ---- the leader ---- */

/* A read needs a bound, so heartbeats ask for one in the next seconds. */
void st_read_bound_want(struct st_node *n);
bool st_read_bound_is_wanted(const struct st_node *n);
/* Returns the bound for a heartbeat to ask for, or 0. */
cl_stamp st_read_bound_ask(struct st_node *n);
/* Takes a reply, after the terms that it lists as lost. */
void st_read_bound_take(struct st_link *l, const struct cl_beaten *m);
/* Returns a timestamp that every later leader of the group will stamp above, by
 * the grants of a quorum; or 0. */
cl_stamp st_read_bound_of(const struct st_group *g);

/* ---- the voter ---- */

/* Grants as much of the requested bound as would survive a crash. `out` already
 * lists the lost terms. */
void st_read_bound_grant(
    struct st_link *l, const struct cl_beat *m, struct cl_beaten *out);
/* Returns a timestamp at or above all bounds that this node has granted to
 * `leader`. For the node itself, it covers the snapshots that it has served. */
cl_stamp st_read_bound_given(struct st_node *n, uint32_t leader);

#endif
