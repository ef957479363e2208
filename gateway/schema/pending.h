/* Transactional DDL: the uncommitted schema changes of one session
 * (doc/internals/schema-changes.md).  While they are active, gw_change_run
 * records each change as pending instead of applying it. */
#ifndef GATEWAY_SCHEMA_PENDING_H
#define GATEWAY_SCHEMA_PENDING_H

#include "cluster/pending.h"
#include "gateway/txn/overlay_view.h"
#include "gateway/worker/stmt.h"
#include "sql/sql.h"

struct gw_reads;
struct gw_snapshot;

/* How a statement's changes treat the writers of their tables. */
enum gw_ddl_manner {
	GW_DDL_EXCLUSIVE,
	/* Writers go on, unless their table gets a new schema version. */
	GW_DDL_PASSIVE,
	GW_DDL_UNLOCKED, /* as GW_DDL_PASSIVE, and LOCK TABLE does not conflict
			  */
	GW_DDL_CONCURRENT, /* the change waits for a moment without writers */
	GW_DDL_SHARED /* as GW_DDL_EXCLUSIVE, but row locks do not conflict */
};

/* ---- for statements ---- */

/* Whether the cluster's feature level allows transactional DDL. */
bool gw_pending_possible(const struct gw_stmt *s);
/* Makes the statement's changes one transaction even outside a block: they are
 * published when it ends, and undone if it fails. 55000 unless possible. */
struct err *gw_pending_begin(struct gw_stmt *s, struct arena *a);
/* Whether the statement's changes are recorded as pending. */
bool gw_pending_active(const struct gw_stmt *s);
/* Whether that is because it runs in a transaction block. */
bool gw_pending_in_block(const struct gw_stmt *s);
/* Whether the transaction created the table, so that no other session can have
 * written to it. */
bool gw_pending_is_new(const struct gw_stmt *s, uint32_t table);
/* Whether the statement waits for the users of its relations (users.h). If not,
 * it waits only for writers, and for at most gw_pending_writers_us. */
bool gw_pending_awaits_users(const struct gw_stmt *s);
uint64_t gw_pending_writers_us(const struct gw_stmt *s);
/* Returns when an explicit skaidb.ddl_wait ends a wait that begins now, or 0.
 */
uint64_t gw_pending_wait_limit(const struct gw_stmt *s);
/* Whether the transaction has an explicit lock that stops the table's writers.
 */
bool gw_pending_has_locked(const struct gw_stmt *s, uint32_t table);
/* Admits the users that were kept out since this savepoint of row locks. */
void gw_pending_unlock_readers(struct gw_pending *p, uint32_t savepoint);
/* A table source that includes the transaction's own and temporary rows. */
struct sql_source *gw_stmt_source(
    struct gw_stmt *s, struct arena *a, const struct sql_env *env);

/* ---- for the session ---- */

/* Lives in `a`. The view shows its changes. */
struct gw_pending *gw_pending_new(
    struct gw_worker *w, struct arena *a, struct gw_ops *ops);
struct gw_view *gw_pending_view(struct gw_pending *p);
/* Tells it where the next statement runs: in the block with this write set and
 * these reads, or (NULL) alone. */
void gw_pending_enter(struct gw_pending *p, uint32_t database,
    struct gw_overlay *block, struct gw_reads *reads);
/* Sets how long the next statement's changes wait for open transactions, which
 * may fail afterwards; WORLD_FOREVER is the default. GW_DDL_CONCURRENT waits
 * without that limit. With `drop_unreachable`, dropping a partition does not
 * wait for its shards (drop_fence.h). */
void gw_pending_wait_for_writers(struct gw_pending *p,
    enum gw_ddl_manner manner, uint64_t us, bool drop_unreachable);
/* Sets whether the next statement is sure to claim all the dependents that it
 * concerns together with the object that they depend on (minor.h). */
void gw_pending_stay_local(struct gw_pending *p, bool local);
/* Sets whether the next statement may ask the workers for users. */
void gw_pending_ask_workers(struct gw_pending *p, bool asks);
/* Gives the transaction the id of its outcome row and locks that row among
 * `locks`, unless it has one already. */
struct err *gw_pending_identify(struct gw_pending *p, const struct gw_stmt *s,
    struct arena *a, struct gw_rowlocks *locks, uint8_t id[16]);
/* Records new columns of open tables as pending changes. */
struct err *gw_pending_register(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n);
/* Sets whether the next statement may drop a table that is no partition before
 * its shards refuse writes (drop_fence.h). */
void gw_pending_drop_first(struct gw_pending *p, bool first);
/* Whether the transaction has changed something that ROLLBACK leaves as it is:
 * the placement of a table. */
bool gw_pending_has_moved(const struct gw_pending *p);

/* Fails with 40001 if another session has undone the transaction's changes,
 * which happens when its lock is lost. What it sees is then no longer its own
 * work. */
struct err *gw_pending_check(const struct gw_pending *p, struct arena *a);

uint32_t gw_pending_mark(const struct gw_pending *p);
/* Undoes the changes since a mark. After an error the transaction cannot commit
 * any more. Neither a cancel nor statement_timeout ends it. */
struct err *gw_pending_cut(
    struct gw_pending *p, struct arena *a, uint32_t mark);

/* The first step of a commit: waits for the readers that have come since the
 * changes and would be harmed, and keeps new ones out until the end. */
struct err *gw_pending_await_readers(struct gw_stmt *s, struct arena *a);
/* Both that and gw_pending_commit, for a statement outside a block. */
struct err *gw_pending_commit_alone(
    struct gw_stmt *s, struct arena *a, struct err *e);
/* COMMIT calls this before it commits the write set. If there is one, the
 * outcome row joins it, and committing it decides the transaction. `block` is
 * the snapshot of a block above READ COMMITTED, or NULL. */
struct err *gw_pending_prepare(
    struct gw_stmt *s, struct arena *a, const struct gw_snapshot *block);
/* Ends the transaction: publishes its changes if `e` is NULL, and undoes them
 * if it says that nothing was committed. Returns the error for the client. */
struct err *gw_pending_commit(
    struct gw_pending *p, struct arena *a, struct err *e);
/* Ends the transaction and undoes its changes. If the catalog cannot be
 * reached, other sessions undo them later. */
void gw_pending_abort(struct gw_pending *p);
/* The transaction loads rows that no replication slot could send. */
void gw_pending_note_load(struct gw_pending *p);

/* ---- the transactions of other sessions ---- */

/* Waits until the blocker is lifted or its transaction has ended. Completes or
 * undoes the transaction if its own gateway did not. */
struct err *gw_pending_await(
    struct gw_stmt *s, struct arena *a, struct cl_blocker by);
/* Before a statement is planned: publishes the changes of transactions whose
 * rows are committed, and has abandoned transactions cleaned up. Returns false
 * if such changes may still be unpublished. */
bool gw_pending_catch_up(struct gw_pending *p, uint32_t database);

/* Whether the statement's block has uncommitted changes to rows of the table.
 */
bool gw_pending_has_written(const struct gw_stmt *s, uint32_t table);

#endif
