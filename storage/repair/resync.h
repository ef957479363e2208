/* Making this member's copy of a group equal to the group's again (CONSENSUS
 * 6), at the member that takes; source.h is the one that gives.
 *
 *                 behind the leader's log, or found to differ
 *   COMPLETE ----------------------------------------------> WANTED
 *      ^                                                       | state adopted
 *      |       all rows and their history installed            v
 *      +-------------------------------------------------- INCOMPLETE
 *                                   the log has a gap again:   | ^  state
 *                                                              +-+  adopted
 *
 * INCOMPLETE is on disk ('R', pass.h), and goes on after a restart. Such a copy
 * stores entries and applies of them what belongs to the rows that it has; it
 * acknowledges none, does not lead and answers no read, but votes. */
#ifndef STORAGE_REPAIR_RESYNC_H
#define STORAGE_REPAIR_RESYNC_H

#include "storage/raft/group.h"

/* The leader has no entries up to `behind` any more, and this copy lacks some:
 * starts a resync in the background, unless one is under way. */
void st_resync_want(struct st_group *g, uint64_t behind);
/* The leader sends entries to this copy, which is incomplete: it is worked on,
 * also if it had been given up. */
void st_resync_wanted(struct st_group *g);
/* This copy differs from the others: it answers and leads no more until it has
 * been made anew. */
void st_resync_damaged(struct st_group *g);
/* The group was loaded, and may be incomplete. `corrupt` is its record of
 * corrupt.h, or empty. */
void st_resync_resume(struct st_group *g, struct str corrupt);
/* In a fiber, for a group that the catalog gives to others: takes over the
 * state of its leader, so that it is sure that the group has all of this copy
 * that can be committed, and removes the rows.  What is left is an incomplete
 * copy, as of a member that is about to come: it remembers how far the log
 * went, and can be voted by none. `ask` is a member of the group. False: not
 * now. */
struct st_emptied {
	uint64_t rows, bytes;
};
bool st_resync_empty(struct st_group *g, uint32_t ask, struct st_emptied *out);
/* Asserts the invariants of the replica's state (README.md), after each of its
 * transitions. */
void st_resync_check(const struct st_group *g);
/* Goes on with what a stop or a crash has cut short. */
void st_resync_start(struct st_node *n);

#endif
