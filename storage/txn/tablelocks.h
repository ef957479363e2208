/* The part of a table lock that every node keeps beside its row locks: a
 * barrier against other sessions' row locks, writes and possibly reads.  The
 * lock manager (lockmgr.h) orders the table locks among themselves.
 * See doc/internals/locking.md. */
#ifndef STORAGE_TXN_TABLELOCKS_H
#define STORAGE_TXN_TABLELOCKS_H

#include "storage/txn/rowlocks_int.h"

/* Serves TABLE_LOCK, in a fiber.  An error means a malformed request. */
struct err *st_table_lock_serve(struct st_node *n, struct arena *a,
    const struct cl_table_lock *m, struct cl_objects_locked *out);
/* Returns whether a barrier keeps the session from reading the table.
 * `session` is NULL for one that has no table locks; `intent` is as in READ. */
bool st_table_unreadable(
    struct st_node *n, const uint8_t *session, uint32_t table, uint64_t intent);

/* ---- for rowlocks.c and barrier_recovery.c ---- */

/* Returns the counter of the session's row lock requests with that mode. */
struct st_table_use *st_table_use(
    struct st_holder *h, uint32_t table, enum cl_table_mode mode);
/* Returns whether the session's row locks or notes imply exactly that mode. */
bool st_holder_implies(
    const struct st_holder *h, uint32_t table, enum cl_table_mode mode);
/* Waits until no barrier blocks `what`.  Returns CL_REFUSE_NONE,
 * CL_REFUSE_LOCKED at until_us, or CL_REFUSE_DEADLOCK. */
enum cl_refusal st_barriers_await(struct st_node *n, struct st_holder *h,
    const struct st_table_wait *what, uint64_t until_us);
/* Returns whether a barrier blocks a proposal's access to the row. */
bool st_barriers_block(struct st_node *n, const struct st_lock_owner *by,
    struct str key, unsigned strength);
/* Sets the barrier of a table lock that was granted before this node started.
 */
void st_barrier_restore(struct st_node *n, struct st_holder *h, uint32_t table,
    enum cl_table_mode mode);
/* Removes the barriers that the session set at the savepoint or later. */
void st_barriers_remove(
    struct st_node *n, struct st_holder *h, uint32_t savepoint);
/* Adds the sessions that this one waits for because of a table lock. */
void st_barriers_blockers(
    struct st_node *n, const struct st_holder *h, struct st_blockers *out);
/* Lets the session's waiting barrier go ahead of its turn, or step back. */
void st_barriers_end_wait(struct st_node *n, const struct cl_wait_end *end);

#endif
