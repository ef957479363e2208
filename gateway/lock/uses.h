/* The relations that the open transactions of one worker use. A use is only an
 * entry in the worker's memory, so it costs no message. A schema change asks
 * all workers for the users of its relations, and closes a *gate* there, at
 * which new users wait. See doc/internals/table-users.md. */
#ifndef GATEWAY_LOCK_USES_H
#define GATEWAY_LOCK_USES_H

#include "gateway/lock/rules.h"
#include "gateway/worker/stmt.h"

/* In a worker's list of locks, the mode of a wait tells its enum cl_wait_kind.
 * Any other mode means CL_WAIT_GATE. */
#define GW_USER_WAIT_MODE   CL_SCHEMA_CHANGE
#define GW_CHANGE_WAIT_MODE CL_ACCESS_EXCLUSIVE /* CL_FEATURE_WAIT_GRAPH */
#define GW_VIEW_WAIT_MODE   CL_ROW_SHARE_MODE

/* Those of one session. */
struct gw_uses;
/* Questions to the session, which do not yield. */
struct gw_uses_ops {
	/* Whether an open cursor names the relation. Given a letter, one that
	 * has pruned the letter's relations does not count. */
	bool (*has_cursor)(
	    void *arg, uint32_t oid, const struct cl_users_get *m);
	/* The next three are about the running statement. */
	bool (*has_pruned)(
	    void *arg, uint32_t oid, const struct cl_users_get *m);
	bool (*can_restart)(void *arg);
	bool (*waits_early)(void *arg);
	bool (*stores_type)(void *arg, uint32_t id);
	/* Whether its snapshot must also keep the rows of the partitions and
	 * foreign key partners that it has not read. */
	bool (*needs_unread)(void *arg);
	/* Whether the innermost statement writes, and can restart now. */
	bool (*restarts_at_gate)(void *arg);
	/* Whether each running statement that writes can restart until its last
	 * write. The finished ones of a routine are like those of a block. */
	bool (*stays_restartable)(void *arg);
	/* Whether each can also afford to restart at any partition that it
	 * reaches. */
	bool (*routes_rows)(void *arg);
	/* Whether it is above compatibility level 11. */
	bool (*is_strict)(void *arg);
	/* Whether it is at that level or above, where changes wait for users.
	 */
	bool (*expects_waits)(void *arg);
	void (*follow_fields)(void *arg);
};

/* Lives in `a`, and needs gw_uses_close before that is freed. */
struct gw_uses *gw_uses_open(struct gw_worker *w, struct arena *a,
    struct gw_ops *ops, const struct gw_uses_ops *session, void *arg);
void gw_uses_close(struct gw_uses *u);

/* ---- noting uses ---- */

/* Names the statement whose uses follow, and its intent for the tables that it
 * reads. A restart repeats its number. */
void gw_uses_enter(
    struct gw_uses *u, uint64_t portal, bool in_snapshot, unsigned to);
/* The caller has passed the gates, and has not yielded since. Returns
 * whether the use is new for the outermost statement. */
bool gw_uses_add(struct gw_uses *u, uint32_t oid, unsigned to);
/* For a table in which a statement locks a row, perhaps without naming it. A
 * gate on that table also covers the one that the statement names. */
void gw_uses_lock_rows(const struct gw_stmt *s, const struct cl_table *t);
/* The same for a partitioned table, if it writes one of the partitions. */
void gw_uses_write_below(const struct gw_stmt *s, const struct cl_table *t);
/* The same for one that it writes, or that loses a referenced key. A change may
 * have passed the statement, so this may return an error for it to restart
 * after a wait at the gate. */
struct err *gw_uses_reach_write(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, bool removes_key);
/* The same for a read. A lasting gate covers only its own partition, so this
 * may return an error for the statement to restart after a wait there. */
struct err *gw_uses_reach_read(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* The same for a kept parent (txn/lock_only.h). Only a change that replaces the
 * table waits for that use. */
struct err *gw_uses_keep_key(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* A foreign key's check, or its action if `changes`, searches the table for
 * children. That conflicts with NOWAIT table locks even if it finds none. */
void gw_uses_search(
    const struct gw_stmt *s, const struct cl_table *t, bool changes);
/* Returns the partition of that error once, and otherwise 0. */
uint32_t gw_uses_take_gated(struct gw_uses *u);
/* Returns the session's `is_strict`; false for a statement without one. */
bool gw_uses_is_strict(const struct gw_stmt *s);
/* Returns whether the statement that has entered last opens a cursor. */
bool gw_uses_opens_cursor(const struct gw_uses *u);
/* Returns whether the running statement can restart without a trace. */
bool gw_uses_can_restart(const struct gw_uses *u);
/* It has read a value of a field that its plan lacks, and must show the fields
 * of the newest catalog from now on. */
void gw_uses_follow_fields(const struct gw_uses *u);
/* Returns whether it may still wait for a schema hold before its first row. */
bool gw_uses_waits_early(const struct gw_uses *u);
/* The transaction has taken an explicit lock. */
void gw_uses_lock(struct gw_uses *u, uint32_t oid);
/* The outermost statement has been undone, and will restart after a wait. */
void gw_uses_withdraw(struct gw_uses *u);
/* The outermost statement has ended. */
void gw_uses_end_statement(struct gw_uses *u);
void gw_uses_end_transaction(struct gw_uses *u);
/* The same for a block that has failed. It has no place in the serial order, so
 * no record of its uses remains. */
void gw_uses_discard(struct gw_uses *u);
/* The outcome of the transaction's commit is unknown, and so is its time. */
void gw_uses_doubt_commit(struct gw_uses *u);
/* Savepoints have rising numbers. Going back ends the uses since that one. */
void gw_uses_savepoint(struct gw_uses *u, uint32_t savepoint);
void gw_uses_back(struct gw_uses *u, uint32_t savepoint);
/* Returns whether the transaction may go on with the table's new generation,
 * because it has lost no rows of an earlier statement. */
bool gw_uses_overtaken(const struct gw_stmt *s, uint32_t oid);
/* Returns whether an earlier statement has used the relation. One inside the
 * same routine counts. */
bool gw_uses_earlier(const struct gw_stmt *s, uint32_t oid);
/* Returns the session's `needs_unread`; true for a statement without one. */
bool gw_uses_needs_unread(const struct gw_stmt *s);
/* Returns 0 during a statement, and else a number that each statement raises.
 */
uint64_t gw_uses_idle_mark(const struct gw_uses *u);

/* ---- gates ---- */

bool gw_gates_any(const struct gw_uses *u);
bool gw_gates_stop(struct gw_uses *u, uint32_t oid, unsigned to);
/* Returns whether another session has a lasting gate against that intent. */
bool gw_gates_keep(const struct gw_uses *u, uint32_t oid, unsigned to);
/* Returns whether an INSERT without a key has to look for a table lock. */
bool gw_gates_show_lock(const struct gw_stmt *s, const struct cl_table *t);
/* Waits until gw_gates_stop is false. Fails with 55P03 or 57014, but passes a
 * lasting gate instead of timing out there. GW_TO_READ_STRICTLY does time out,
 * and so does GW_TO_WRITE_VIEW, which gets 40P01 as the victim of a cycle. */
struct err *gw_gates_await(struct gw_uses *u, struct gw_stmt *s,
    struct arena *a, uint32_t oid, unsigned to);
/* The same for the result of gw_uses_take_gated. */
struct err *gw_gates_await_partition(
    struct gw_uses *u, struct gw_stmt *s, struct arena *a, uint32_t oid);

/* ---- for other sessions ---- */

/* Shows the session's waits in lists of locks, until a call with none. */
void gw_uses_show_waits(
    struct gw_uses *u, const struct cl_lock_info *waits, uint32_t n);
/* These answer the letters, and do not yield. */
void gw_uses_serve(
    struct gw_worker *w, const struct cl_users_get *m, struct buf *answer);
void gw_uses_serve_list(
    struct gw_worker *w, const struct cl_uses_get *m, struct buf *answer);

#endif
