/* Row locks of transaction blocks. The leader of a row's group keeps them in
 * memory for as long as the session renews them. They follow the row to its
 * next leader (lock_transfer.h), and COMMIT verifies them (tenure.h).
 *
 * Every writer passes here before it locks keys in the group
 * (st_rowlocks_pass), but only while there are such locks at all. */
#ifndef STORAGE_TXN_ROWLOCKS_H
#define STORAGE_TXN_ROWLOCKS_H

#include "storage/runtime/node_int.h"
#include "storage/state/locks.h"

void st_rowlocks_open(struct st_node *n);

/* LOCK: in a fiber; st_read's contract for the answer, and CL_REFUSE_LOCKED or
 * CL_REFUSE_DEADLOCK when the rows are not to be had. */
struct err *st_lock_serve(struct st_node *n, struct arena *a,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out);
/* LOCK_ALL: as st_lock_serve, but it waits for no session. It takes all the
 * locks, or none (CL_REFUSE_LOCKED). */
struct err *st_lock_all_serve(struct st_node *n, struct arena *a,
    const struct cl_lock_all *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out);
/* The transaction has committed: releases its row locks, unless it has table
 * locks. Returns whether it has nothing left at this node. */
bool st_rowlocks_committed(
    struct st_node *n, const uint8_t *session, uint64_t age);
/* UNLOCK: the session's transaction is over, or is back at a savepoint. */
void st_unlock_serve(struct st_node *n, const struct cl_unlock *m);
/* Ends those whose gateway is not heard of any more. */
void st_rowlocks_forget(struct st_node *n);
/* Requests that have rows, or wait for them. */
uint32_t st_rowlocks_count(const struct st_node *n);
/* WAITS_GET. */
void st_waits_serve(struct st_node *n, struct arena *a,
    const struct cl_waits_get *m, struct cl_waits *out);

/* A writer's way past row locks of others: has the keys that it writes, or
 * refers to, as if it was a session, until st_rowlocks_leave. All zero at
 * first. */
struct st_row_pass {
	struct str held;        /* a key that was not to be had, ... */
	enum cl_row_lock needs; /* ... so locked */
	struct st_lock_owner by;
	struct st_lock_req req;
	struct cond granted;
	bool doomed; /* it has not passed, and fails for a lost lock */
};
/* Whether the condition counts as a KEY SHARE lock on its row. */
bool st_cond_shares_row(const struct cl_cond *c);
/* In a fiber: false at the deadline. Keys live until st_rowlocks_leave. */
bool st_rowlocks_pass(struct st_node *n, struct arena *a, struct st_row_pass *p,
    const struct cl_propose *m, uint64_t deadline_us);
/* `ended`: it has committed what the session has locked, if anything. Returns
 * true if that has released locks, and the session needs no UNLOCK here. */
bool st_rowlocks_leave(struct st_node *n, struct st_row_pass *p, bool ended);

/* Counts a lock wait or retry on a key that a foreign key references. */
void st_count_lock_wait(const struct st_node *n, const struct st_lock_req *req);

/* Returns the sessions that a change of the row would have to wait for. A
 * writer is one that the node knows to write the row's table. */
enum st_row_holders { ST_ROW_FREE, ST_ROW_LOCKERS, ST_ROW_WRITER };
enum st_row_holders st_rowlocks_holders(struct st_node *n, struct str key);

/* Whether the node has taken locks away from a transaction since its start. */
bool st_rowlocks_ever_revoked(const struct st_node *n);

#endif
