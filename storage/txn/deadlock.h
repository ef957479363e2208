/* Deadlock detection for row, table and advisory locks.  A session that has
 * waited for a while searches the waits-for graph, querying the nodes for its
 * edges.  It is the victim if it is the youngest transaction of a cycle. */
#ifndef STORAGE_TXN_DEADLOCK_H
#define STORAGE_TXN_DEADLOCK_H

#include "storage/runtime/node_int.h"
#include "storage/state/locks.h"

#define ST_BLOCKERS_MAX 64u

/* The sessions that one session waits for; further ones are omitted. */
struct st_blockers {
	struct st_lock_owner owners[ST_BLOCKERS_MAX];
	uint32_t n;
	/* In: include the sessions that a table lock only lets go first. */
	bool with_turns;
};
void st_blockers_add(struct st_blockers *b, const struct st_lock_owner *by);

/* Returns whether the locks of `holder` are left over from a transaction before
 * that of `waiter`, which is the same session. That happens if an UNLOCK is
 * lost. Such locks expire however long the session waits, so they are part of
 * no deadlock. */
bool st_owner_has_ended(
    const struct st_lock_owner *holder, const struct st_lock_owner *waiter);

/* Returns whether the session, which waits at this node, is a deadlock victim.
 * Yields. */
bool st_deadlock(struct st_node *n, const struct st_lock_owner *who);
/* Returns whether the session's table lock must go ahead of its turn, because
 * the sessions before it may be waiting for it. Yields. */
bool st_turn_deadlocks(struct st_node *n, const struct st_lock_owner *who);

#endif
