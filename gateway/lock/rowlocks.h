/* The row locks of an open transaction block: who was asked for them, and that
 * they are heard of until the block ends.  They order writers as PostgreSQL's
 * do. A crash can lose a lock, so COMMIT presents the token of each, and fails
 * with 40001 if another transaction has been let past it.
 *
 * A statement outside of blocks writes without any.  It has some of its own
 * when it asks for rows FOR UPDATE, and once a node has told it that a row
 * which it writes is locked: it waits for that as a block does. */
#ifndef GATEWAY_LOCK_ROWLOCKS_H
#define GATEWAY_LOCK_ROWLOCKS_H

#include "cluster/locks.h"
#include "gateway/worker/route.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_rowlocks;

/* Of a block that begins now. */
struct gw_rowlocks *gw_rowlocks_new(struct gw_worker *w, struct gw_ops *ops);
/* Releases all locks, and frees `l`, which may be NULL. Yields until every
 * reachable node has confirmed that, or until the fiber is cancelled. */
void gw_rowlocks_end(struct gw_rowlocks *l);

/* A savepoint is set: its number, the next one is higher. */
uint32_t gw_rowlocks_savepoint(struct gw_rowlocks *l);
uint32_t gw_rowlocks_savepoint_now(const struct gw_rowlocks *l);
/* Gives up what was locked since that savepoint. In a fiber: waits until the
 * reachable nodes have confirmed that. */
void gw_rowlocks_back(struct gw_rowlocks *l, uint32_t savepoint);
/* Another session has learned of a write, and waits for it. So the next call of
 * that function notifies the nodes even if it releases no lock. */
void gw_rowlocks_note_waiter(struct gw_rowlocks *l);

/* What is locked next is of no savepoint, until this is called again with what
 * it has returned. */
uint32_t gw_rowlocks_apart(struct gw_rowlocks *l, uint32_t savepoint);
/* A row that others look at to see whether the block lives: it is asked for
 * again and again, since who leads its group next knows nothing of locks. */
void gw_rowlocks_watch(struct gw_rowlocks *l, const struct gw_route *to,
    const struct cl_point *row);

/* The statement's: those of its block, or its own, which last until it ends.
 * NULL: in the ATOMIC forms it has none. */
struct gw_rowlocks *gw_rowlocks_of(struct gw_stmt *s);
/* Waits until the row that is `held` (gw_proposal_held) is free, and locks it;
 * as sql_source's get. With `gone`, the caller has read that row. If it is
 * deleted, this sets *gone, and neither awaits nor locks its key. */
struct err *gw_rowlocks_await(struct gw_stmt *s, struct arena *a,
    const struct cl_proposed *held, bool *gone);
/* Waits until no other transaction has taken over the value of the sequence,
 * and keeps no lock. */
struct err *gw_rowlocks_await_sequence(
    struct gw_stmt *s, struct arena *a, const struct cl_sequence *q);
/* Returns whether the row that is `held` is a parent that does not exist. The
 * write must not wait for a transaction that is only inserting it. */
bool gw_rowlocks_parent_missing(
    struct gw_stmt *s, struct arena *a, const struct cl_proposed *held);

/* How old the transaction is. */
cl_stamp gw_rowlocks_age(const struct gw_rowlocks *l);
/* The member is asked for some. */
void gw_rowlocks_at(struct gw_rowlocks *l, uint32_t member);
/* The member has committed the transaction and released its locks. */
void gw_rowlocks_released(struct gw_rowlocks *l, uint32_t member);
/* Copies the notices of its commit, for the final UNLOCK. */
void gw_rowlocks_report(
    struct gw_rowlocks *l, const struct cl_commit_notice *commits, uint32_t n);
/* Whether that UNLOCK goes to the member right after the commit. */
bool gw_rowlocks_unlocks_at(const struct gw_rowlocks *l, uint32_t member);
/* Returns whether the transaction may have locks at any node. */
bool gw_rowlocks_any(const struct gw_rowlocks *l);
/* Records a row's lock by primary key, with the row that the node returned
 * (empty: none) and the lock's token (0: none). */
void gw_rowlocks_have(struct gw_rowlocks *l, const struct cl_table *t,
    struct str key, enum sql_row_lock lock, struct str value, uint64_t token);
/* Lists the arguments of CL_COND_LOCKED for the row, and returns their number.
 * A lock that was upgraded at another leader has several. `l` may be NULL. */
#define GW_ROW_TOKENS (CL_ROW_UPDATE + 1)
uint32_t gw_rowlocks_tokens(const struct gw_rowlocks *l, uint32_t table,
    struct str key, uint64_t out[GW_ROW_TOKENS]);
/* Returns whether all grants of the row's lock have had the same token. */
bool gw_rowlocks_unbroken(
    const struct gw_rowlocks *l, uint32_t table, struct str key);
/* A statement has tried to commit, which may have released its locks. What it
 * does next relies on later grants only. `l` may be NULL. */
void gw_rowlocks_forget_tokens(struct gw_rowlocks *l);
bool gw_rowlocks_tried_commit(const struct gw_rowlocks *l);
enum sql_row_lock gw_rowlocks_has(
    const struct gw_rowlocks *l, uint32_t table, struct str key);
/* As gw_rowlocks_has, but also for the locks of which only a token is kept. */
enum sql_row_lock gw_rowlocks_granted(
    const struct gw_rowlocks *l, uint32_t table, struct str key);
/* As gw_rowlocks_has, but SQL_ROW_FREE unless the row that came with the lock
 * is still known. *value lives as long as `l`. */
enum sql_row_lock gw_rowlocks_value(const struct gw_rowlocks *l,
    const struct cl_table *t, struct str key, struct str *value);
void gw_rowlocks_forget_value(
    struct gw_rowlocks *l, const struct cl_table *t, struct str key);
/* Returns whether the rows that come with further locks would be kept. */
bool gw_rowlocks_keeps_values(const struct gw_rowlocks *l);

/* ---- table locks and advisory locks ---- */

/* The transaction has locks at the lock manager, which end with its row locks.
 */
void gw_rowlocks_use_objects(
    struct gw_rowlocks *l, struct gw_object_locks *objects);
/* Records the table lock that a row lock implies. */
void gw_rowlocks_imply(
    struct gw_rowlocks *l, uint32_t table, unsigned strength);
/* Returns whether it has rows there with CL_LOCK_ONLY, and has written none. */
bool gw_rowlocks_only_locks(const struct gw_rowlocks *l, uint32_t table);
/* Records that it writes such a table. If the member `noted_at` has accepted
 * that, the other nodes get a note at once. With 0, all get theirs when a table
 * lock asks for them. */
void gw_rowlocks_begin_write(
    struct gw_rowlocks *l, const struct cl_table *t, uint32_t noted_at);
/* Returns whether the worker has the catalog lease, and so has missed no such
 * request. Does not wait for the lease, but may yield. */
bool gw_rowlocks_can_be_asked(struct gw_worker *w);
/* Sends those notes for all transactions of the worker, if the letter has
 * GW_TO_WRITE_LOCKED for their table. Adds to `answer` while a reachable node
 * has yet to answer one. Does not yield. */
void gw_rowlocks_serve_gate(
    struct gw_worker *w, const struct cl_users_get *m, struct buf *answer);
/* A block has inserted a row without locking it.  Notifies one node, so that
 * table locks wait for the transaction.  Does not wait for the answer. */
void gw_rowlocks_note_insert(
    struct gw_stmt *s, const struct cl_table *t, struct str key);
/* The transaction writes the table without row locks. Notifies a node in the
 * background if a CONCURRENTLY statement is announced before it ends. */
void gw_rowlocks_note_later(struct gw_rowlocks *l, uint32_t table);
/* The same, but notifies the node at once, unless it has done so before. */
void gw_rowlocks_note_now(struct gw_rowlocks *l, uint32_t table);
/* Sends these notifications for all transactions of the worker. Returns whether
 * every reachable node has answered them, and those of gw_rowlocks_note_insert.
 * Does not yield. */
bool gw_rowlocks_note_all(struct gw_worker *w);
/* Returns a node to notify, or 0 if none is reachable. */
uint32_t gw_rowlocks_any_node(const struct gw_rowlocks *l);
/* Returns whether gw_rowlocks_note_later was called for the table. */
bool gw_rowlocks_notes_later(const struct gw_rowlocks *l, uint32_t table);
/* Records an explicit table lock.  With `barrier` it
 * is repeated periodically for nodes that have restarted. */
void gw_rowlocks_have_table(struct gw_rowlocks *l, uint32_t table,
    enum cl_table_mode mode, bool barrier);
bool gw_rowlocks_has_table(
    const struct gw_rowlocks *l, uint32_t table, enum cl_table_mode mode);
/* Returns whether a row lock has given it ROW EXCLUSIVE on the table. */
bool gw_rowlocks_writes_table(const struct gw_rowlocks *l, uint32_t table);
/* Whether the cluster had rows whose keys begin with `key`, for the last few
 * prefixes that the transaction has noted (gateway/txn/new_parent.h). */
enum gw_prefix { GW_PREFIX_UNKNOWN, GW_PREFIX_EMPTY, GW_PREFIX_USED };
enum gw_prefix gw_rowlocks_prefix(
    const struct gw_rowlocks *l, uint32_t table, struct str key);
void gw_rowlocks_note_prefix(struct gw_rowlocks *l, uint32_t table,
    struct str key, enum gw_prefix state);
/* Returns whether the transaction may have row locks in the table. */
bool gw_rowlocks_in_table(const struct gw_rowlocks *l, uint32_t table);
/* Returns the cl_lock_passes flags for a row lock request on the table. */
uint8_t gw_rowlocks_passes(const struct gw_rowlocks *l, uint32_t table);
/* Returns whether the transaction may have locked a table against readers.
 * `l` may be NULL. */
bool gw_rowlocks_blocks_reads(const struct gw_rowlocks *l);
/* Returns whether the transaction has ever set a barrier. */
bool gw_rowlocks_had_barrier(const struct gw_rowlocks *l);
/* Records that a node may have missed or lost a barrier of the transaction. */
void gw_rowlocks_doubt_barriers(struct gw_rowlocks *l);
bool gw_rowlocks_trusts_barriers(const struct gw_rowlocks *l);

#endif
