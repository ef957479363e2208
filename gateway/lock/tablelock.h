/* Table locks: LOCK TABLE, and the locks of schema changes.  A mode that
 * conflicts with writers first sets a barrier on every node and waits for the
 * writers in progress.  Every mode then takes the lock at the lock manager.
 * See doc/internals/locking.md. */
#ifndef GATEWAY_LOCK_TABLELOCK_H
#define GATEWAY_LOCK_TABLELOCK_H

#include "cluster/locks.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* Locks the table for the statement's transaction block, or outside a block
 * until the statement ends.  ROLLBACK TO releases the lock as it does row
 * locks.  Temporary tables need no lock.
 *
 * Yields, so the table's definition may have changed on return.  Fails with
 * 55P03 (nowait or lock_timeout), 40P01 or 57014. */
struct err *gw_table_lock(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, bool nowait);
/* The same, but sets *busy instead if transactions still have conflicting row
 * locks after `wait_us`. The caller then removes the barriers by going back to
 * a savepoint, and may call gw_table_await_conflicting. */
struct err *gw_table_lock_unless_busy(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, uint64_t wait_us,
    bool *busy);
/* Waits up to `writers_us` for the present holders of such row locks. */
struct err *gw_table_await_conflicting(struct gw_stmt *s, struct arena *a,
    uint32_t id, enum cl_table_mode mode, uint64_t writers_us);
/* As gw_table_lock, for a view or another relation without rows. */
struct err *gw_relation_lock(struct gw_stmt *s, struct arena *a, uint32_t id,
    struct str name, enum cl_table_mode mode, bool nowait);
/* Sets *held if every node has enforced the transaction's lock without a gap.
 * Needs CL_FEATURE_ONLINE_DDL. Yields. */
struct err *gw_table_lock_confirm(struct gw_stmt *s, struct arena *a,
    uint32_t id, enum cl_table_mode mode, bool *held);
/* Takes CL_SCHEMA_CHANGE.  Waits for the holders of table locks without limit,
 * and for transactions with row locks in the table for at most writers_us.
 * Does nothing below CL_FEATURE_OBJECT_LOCKS. */
struct err *gw_table_lock_for_ddl(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, uint64_t writers_us);

/* The two steps of that lock, for a caller that waits for the writers itself.
 * *granted is false if the manager would make it wait, or if the table still
 * has row locks after `wait_us`. */
struct err *gw_table_lock_at_manager(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode);
struct err *gw_table_try_at_manager(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, bool *granted);
struct err *gw_table_try_barriers(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, uint64_t wait_us, bool *granted);

/* Returns the table lock that a statement with this need implies. */
enum cl_table_mode gw_implied_mode(const struct sql_need *n);
/* Returns the strongest of those for the table and its ancestors. */
enum cl_table_mode gw_statement_mode(
    const struct gw_stmt *s, const struct cl_table *t);
/* Returns whether the get's row locks have CL_LOCK_ONLY. */
bool gw_table_only_locks(
    const struct gw_stmt *s, const struct sql_get_req *what);
/* Before a write: takes the ROW EXCLUSIVE that such locks lack. It asks a node
 * only if a table lock may conflict, and may then fail as gw_table_waited. */
struct err *gw_table_begin_write(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* Returns whether that call would ask a node. */
bool gw_table_write_may_wait(const struct gw_stmt *s, const struct cl_table *t);
/* Barriers do not stop the lock of an index entry, which the holder of the
 * table may need. So this waits for a table lock that a gate shows, before a
 * get that locks entries for a write. It may fail as gw_table_waited. Needs
 * s->locks. */
struct err *gw_table_before_entry(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what);
/* Returns whether that call would ask a node for entries of t. */
bool gw_table_entry_must_wait(
    const struct gw_stmt *s, const struct cl_table *t);
/* Returns the packed cl_intent for a read of the statement, or 0. */
uint64_t gw_table_intent(const struct gw_stmt *s, const struct sql_read *what);
/* Waits until the node, which has refused a read with CL_REFUSE_LOCKED, lets
 * this session read the table. Member 0 stands for all nodes. */
struct err *gw_table_await_read(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, uint32_t member);
/* The same for a table that the statement plans to read. If it waited only on
 * getting there, it could have row locks that the holder needs, and have
 * returned rows that prevent a restart. A query that locks rows also waits for
 * a schema hold, if it is a cursor or t is a partition or child. */
struct err *gw_table_await_early(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* The same for the target of an INSERT, which may write no row, and so meet no
 * barrier. */
struct err *gw_table_await_insert(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* The same for the tables that a query names. */
struct err *gw_table_await_named(
    struct gw_stmt *s, struct arena *a, const struct sql_need *needs);
/* Before a row lock in a partition or child with a schema hold. Returns the
 * error that makes the statement release its rows, wait and restart, if it can.
 * A write does not wait early, because it may find no row there. */
struct err *gw_table_yield_to_hold(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what);

/* Call it after a wait for a table lock. At READ COMMITTED the statement must
 * see what the holder has written, so this returns an error that restarts it,
 * if it has a snapshot already and can be restarted. */
struct err *gw_table_waited(struct gw_stmt *s, struct arena *a);

/* Waits up to `writers_us` for the transactions that have written the table or
 * sequence so far. New writers do not wait. */
struct err *gw_table_await_writers(
    struct gw_stmt *s, struct arena *a, uint32_t id, uint64_t writers_us);
/* The same, but passes the transactions that have only locked rows. */
struct err *gw_table_await_changers(
    struct gw_stmt *s, struct arena *a, uint32_t id, uint64_t writers_us);
/* Sets *any if a node knows of another transaction with row locks in the table.
 * Waits for no transaction. */
struct err *gw_table_has_lockers(
    struct gw_stmt *s, struct arena *a, uint32_t id, bool *any);
/* For CONCURRENTLY: takes `mode` at the lock manager, and sets barriers at a
 * moment when the tables have no writers. It aborts no writer, and delays new
 * ones only briefly. Needs CL_FEATURE_ONLINE_DDL and s->locks. */
struct err *gw_tables_lock_when_idle(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n, enum cl_table_mode mode);
/* For COPY and BEGIN ATOMIC, which write without row locks: makes CONCURRENTLY
 * statements wait for the transaction. It sends nothing unless one is running.
 * Sets *waited if it has yielded; the catalog may then be newer. */
struct err *gw_table_register_writer(
    struct gw_stmt *s, struct arena *a, uint32_t table, bool *waited);
/* Waits for the locks that conflict with SHARE UPDATE EXCLUSIVE, and keeps no
 * lock. */
struct err *gw_table_await_maintenance(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool nowait);

#endif
