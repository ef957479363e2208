/* The table locks and advisory locks of one session: its side of the protocol
 * with the lock manager (storage/txn/lockmgr.h).  While the session holds or
 * wants a lock, a background fiber renews its lease and reports the locks to
 * each new lock manager.  See doc/internals/locking.md. */
#ifndef GATEWAY_LOCK_OBJLOCKS_H
#define GATEWAY_LOCK_OBJLOCKS_H

#include "cluster/locks.h"
#include "gateway/worker/stmt.h"

struct gw_object_request {
	struct cl_object_lock lock;
	/* The lock lasts until the transaction ends or rolls back to
	 * `savepoint`.  Otherwise it is counted, and lasts until unlocked. */
	bool for_transaction;
	uint32_t savepoint;
	bool nowait;
	uint64_t timeout_at_us; /* lock_timeout; WORLD_FOREVER: none */
};

/* Returns the session's locks, and creates them on first use. */
struct gw_object_locks *gw_objects_of(struct gw_stmt *s);
/* Sets the function that is called when the lease runs out. */
void gw_objects_on_loss(
    struct gw_object_locks *l, void (*fn)(void *arg), void *arg);
/* Returns whether another session may have been granted one of these locks.
 * It then calls the function above.  `l` may be NULL. */
bool gw_objects_lost(struct gw_object_locks *l);

/* Acquires a lock, and yields.  *granted is false only with `nowait`.  Fails
 * with 55P03, 40P01, 53200, 57014 or 57P03. */
struct err *gw_objects_acquire(struct gw_stmt *s, struct arena *a,
    const struct gw_object_request *r, bool *granted);
/* After a table lock: the cl_member_bits of the nodes that started just before
 * it was granted, and so may lack its barrier. */
uint64_t gw_objects_started_nodes(const struct gw_object_locks *l);

/* The following functions accept a NULL `l`.  They yield until the lock manager
 * has released the locks, but not for long. */

/* Releases one count of a session-level lock; false if there is none. */
bool gw_objects_unlock(
    struct gw_object_locks *l, const struct cl_object_lock *lock);
/* Releases all session-level locks. */
void gw_objects_unlock_all(struct gw_object_locks *l);
/* Releases the transaction's locks from that savepoint on; 0 means all. */
void gw_objects_rollback(struct gw_object_locks *l, uint32_t savepoint);
/* Releases everything at the end of the session, and frees ops->objects. */
void gw_objects_close(struct gw_ops *ops);

/* A statement that the gateway runs again must change the count of a
 * session-level lock only once. `depth` is its nesting depth, from 0. */

/* Records a change of the count. `l` must not be NULL. */
void gw_objects_count(struct gw_object_locks *l, uint32_t depth,
    const struct cl_object_lock *lock, int change);
/* As gw_objects_unlock, unless an earlier attempt has done that. */
bool gw_objects_unlock_at(struct gw_object_locks *l, uint32_t depth,
    const struct cl_object_lock *lock);
/* Releases what the failed attempt has acquired. Returns false if the statement
 * must not run again. */
bool gw_objects_rewind(struct gw_object_locks *l, uint32_t depth);
void gw_objects_statement_end(struct gw_object_locks *l, uint32_t depth);

/* The time at which lock_timeout ends a wait that begins now. */
uint64_t gw_lock_timeout_at(const struct gw_stmt *s);
struct err *gw_lock_timeout_error(struct arena *a);
struct err *gw_deadlock_error(struct arena *a);
/* For CL_LOCKS_STEP_BACK. It is 55006, which only tablelock.c sees. */
struct err *gw_step_back_error(struct arena *a);

#endif
