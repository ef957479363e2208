/* Elections after a start with a torn log (doc/internals/damage.md, "Torn
 * logs"; model: regress/model/torn.pml).
 *
 * The torn end is normally an unfinished write, but it may be damage to entries
 * that this node has acknowledged. So for each group:
 *
 *  1. The node asks all other voters where their logs end. A quorum would not
 *     do, because torn voters answer too, and may have lost the same entry.
 *  2. Until all have answered it gives no vote, not even to itself. Then it
 *     votes only for a log that is as up to date as all those answers.
 *
 * The rules end when all its logs have caught up. If the operator has set
 * storage.torn_log_wait, they also end that long after the first vote that they
 * prevented. The record 'w' keeps them over a restart. */
#ifndef STORAGE_RAFT_TORN_H
#define STORAGE_RAFT_TORN_H

#include "storage/raft/group.h"

/* At the start, before the first flush, with which the engine forgets that its
 * log was torn. Yields. */
void st_torn_open(struct st_node *n, struct arena *a);
/* Once the node can reach others. */
void st_torn_start(struct st_node *n);
/* Whether the rules allow a vote for a candidate whose log ends there. */
bool st_torn_may_vote(struct st_group *g, struct raft_position log);
/* Whether rule 2 still forbids every vote. g is NULL if the node has not opened
 * the group. */
bool st_torn_abstains(struct st_node *n, const struct st_group *g);

struct err *st_log_end_serve(struct st_node *n, struct arena *a,
    const struct cl_log_end_get *m, struct cl_log_end *out);

#endif
