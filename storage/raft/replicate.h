/* The leader's side of the log: entries go to the other members, pipelined, in
 * frames shared by all groups led here; their answers move the commit index
 * (CONSENSUS 1). */
#ifndef STORAGE_RAFT_REPLICATE_H
#define STORAGE_RAFT_REPLICATE_H

#include "storage/raft/group.h"
#include "storage/raft/link.h"

/* These perform Raft's actions for driver.c. */
void st_replicate_start(struct st_group *g);
void st_replicate_stop(struct st_group *g);
void st_replicate_added(struct st_group *g, uint32_t slot, uint32_t member);
void st_replicate_removed(struct st_group *g, uint32_t i);
void st_replicate_send(struct st_progress *p);
void st_replicate_answered(struct st_progress *p);
void st_replicate_applied(struct st_progress *p);
void st_replicate_committed(struct st_group *g);

/* Learners that are not listed get no more entries. */
void st_replicate_keep(struct st_group *g, const uint32_t *listed, uint32_t n);
/* Sends entries to exactly the witnesses of the node's catalog. */
void st_replicate_witnesses(struct st_group *g);
/* Sends entries to one that has no vote yet; true once it keeps up. */
bool st_replicate_learner(struct st_group *g, uint32_t member);
/* It is there, has a whole copy, and lacks little of the log: a majority that
 * needs it waits for no more than its next answer. This member does. */
bool st_replicate_keeps_up(const struct st_group *g, uint32_t member);
/* There is something to send to all of them. */
void st_replicate_wake(struct st_group *g);
/* An entry of that size was appended. */
void st_replicate_appended(struct st_group *g, size_t bytes);
/* Schedules frames as an append would, for riders that leave with them. */
void st_replicate_want_frame(struct st_group *g, bool awaited);
/* A request is about to wait for a prepared write. Its Resolve entry may be in
 * the log already, waiting to travel with the next batch. */
void st_replicate_hurry(struct st_group *g);
struct st_progress *st_replicate_peer(struct st_group *g, uint32_t member);
/* This member, which leads, has applied more; the others may have before it. */
void st_replicate_applied_here(struct st_group *g);
/* It says that it has applied less than it had: it is told again. */
void st_replicate_lags(struct st_group *g, uint32_t member, uint64_t applied);
/* In a fiber: until every member has applied up to `index`. */
bool st_replicate_all(struct st_group *g, uint64_t index, uint64_t deadline_us);
/* The same for those that are there. True when a majority has, by the deadline.
 */
bool st_replicate_most(
    struct st_group *g, uint64_t index, uint64_t deadline_us);

/* The member is given the group's state as of an index: entries behind it are
 * kept for it, and it does not count until it says that it is complete. */
void st_replicate_resync(struct st_group *g, uint32_t member, uint64_t index);
/* Asks those whose copy is incomplete how far they are. */
void st_replicate_nudge(struct st_link *l);

/* A fiber per link. */
void st_replicate_sender(void *link);

#endif
