/* A rider is a committing Decide or Resolve inside another log entry, its
 * carrier (doc/internals/commit.md).
 *
 * The leader notes a known commit at the prepared part, and the group's next
 * entry takes it along. If none comes in time, an Outcomes entry takes them
 * all. The note is only in memory and unlocks nothing. If it is lost with the
 * term, the next leader asks for the outcome. No function here yields. */
#ifndef STORAGE_RAFT_RIDERS_H
#define STORAGE_RAFT_RIDERS_H

#include "storage/raft/group.h"
#include "storage/state/txns.h"

/* The most that the parts behind one entry's riders may weigh, unless there is
 * only one. The carrier's client waits until they are applied. */
#define ST_RIDER_BYTES (64u << 10)

bool st_riders_allowed(const struct st_node *n);
/* The size of what resolving the transaction's parts here writes. */
size_t st_rider_weight(const struct st_tx *x);

/* Whether writes are so frequent that a carrier is likely to come. */
bool st_riders_busy(const struct st_group *g);
/* Whether a request has lately had to wait for locked keys. */
bool st_riders_contended(const struct st_group *g);
void st_riders_note_contention(struct st_group *g);

/* At the leader: the transaction of `first`, its first part here, has
 * committed. Unless `patient`, the rider leaves with the group's next frame. */
void st_riders_add(struct st_group *g, struct st_part *first,
    cl_stamp committed, cl_stamp deadline, bool patient);
/* Appends the waiting riders now, unless the clock has no timestamp yet. */
void st_riders_flush(struct st_group *g);
void st_riders_flush_all(struct st_node *n);

/* For st_group_append: gives `e` the riders that it can carry, in `a`. */
void st_riders_board(struct st_group *g, struct arena *a, struct st_entry *e);
/* The entry is applied. */
void st_riders_applied(struct st_group *g, const struct st_entry *e);
/* The term has ended. */
void st_riders_drop(struct st_group *g);

#endif
