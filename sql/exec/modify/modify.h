/* Data changes as parts of a statement, and the end of its writes.
 *
 * A statement outside a transaction block commits when its writes end. A simple
 * change ends them together with its last rows, in one round trip. Any other
 * statement leaves that to a node above its root, which ends them only when
 * nothing else can fail. */
#ifndef SQL_EXEC_MODIFY_MODIFY_H
#define SQL_EXEC_MODIFY_MODIFY_H

#include "sql/bind/change.h"
#include "sql/exec/modify/recheck.h"

/* How far the node of a change has come. */
struct sql_steps {
	struct err *(*begin)(struct sql_node *n);
	struct err *(*step)(struct sql_node *n); /* handles one input row */
	bool begun;
	bool ended; /* set by either function */
};

/* ---- exec_statement.c ---- */
/* Plans a change of any kind. Its node does all its writes at the first pull,
 * and then returns the rows of RETURNING. */
struct err *sql_change_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out);
/* Whether a FROM clause anywhere in the statement reads the table. */
bool sql_also_reads(const struct sql_exec *x, const struct cl_table *t);
/* Whether the statement's only change ends the writes itself. */
bool sql_change_ends_writes(const struct sql_exec *x);
/* Runs a change and returns its next RETURNING row. It runs to its end, unless
 * the reader of its WITH query could observe the next step. */
struct err *sql_change_next(struct sql_node *n, struct sql_steps *s,
    struct sql_returning *r, struct val **row);
/* Returns the node that completes the statement above `root`, if it needs one,
 * or else `root`. */
struct sql_node *sql_statement_node(struct sql_exec *x, struct sql_node *root);

/* ---- exec_modify.c ---- */
/* UPDATE, DELETE and MERGE. */
struct err *sql_modify_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out);

/* ---- exec_update.c ---- */
/* Lets the leader carry out an INSERT ON CONFLICT DO UPDATE of the batch's only
 * row, as the statement's only write. *handled false: nothing was done. */
struct err *sql_upsert_at_leader(struct sql_batch *b, bool *handled);
/* The same for an UPDATE or DELETE without triggers, if its scan reads one key.
 * Adds the changed row to *done. */
struct err *sql_change_at_leader(const struct sql_plan_node *scan,
    const struct sql_change *ch, struct expr *const *set,
    struct sql_returning *returning, uint64_t *done, bool *handled);

/* ---- exec_scan.c ---- */
/* The scan need not fetch the large values that the UPDATE does not read. */
void sql_scan_carries(struct sql_node *n, const struct sql_change *ch);
/* Whether the node is such a scan of that relation. */
bool sql_scan_locks(const struct sql_node *n, const struct sql_rel *rel);

/* ---- exec_write.c ---- */
/* Whether the statement has written the `old` row of one of the edits. `fresh`:
 * these rows were read with the statement's writes. */
struct err *sql_any_written(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n, bool fresh,
    bool *out);

struct sql_ahead;
/* Fills in the writes that these new rows would cause, and with `last` their
 * parents. Returns false if those cannot be computed without side effects. */
bool sql_foresee_writes(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n, bool last,
    struct sql_ahead *out);

struct sql_writes;
/* Returns the writes of n > 0 new rows, so that their keys can be locked ahead.
 * The table is not partitioned. */
struct err *sql_new_row_writes(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    struct sql_writes *out);
/* As sql_source_ops.lock_writes. *all must be true at first. */
struct err *sql_lock_writes(struct sql_source *src, struct arena *a,
    struct sql_writes ws, bool *busy, bool *all);

/* ---- exec_conflict.c ---- */
/* Returns how ON CONFLICT first looks up the keys of the batch. */
struct sql_get_req sql_conflict_lookup(const struct sql_batch *b);
struct sql_lock_batch;
/* Precedes a wait for the row es[at]. If the rows have an order, the earlier
 * ones are written first, since they may fail or conflict with it. It then
 * postpones the others, cuts them from the batch, and returns true. */
bool sql_postpone_wait(struct sql_batch *b, struct sql_lock_batch *batch,
    struct sql_edit *const *es, size_t at);

/* ---- skip_order.c ---- */
/* Locks all keys of those of n proposed rows that have met no row. Clears *all
 * if another row has taken a key of DO NOTHING. */
struct err *sql_lock_new_rows(struct sql_batch *b, struct sql_edit *const *es,
    uint32_t n, bool *busy, bool *all);
/* DO NOTHING: sets `old` of those of *n > 0 proposed rows that conflict. It may
 * lock the keys of the others, and postpone the last rows, which lowers *n. */
struct err *sql_find_skipped(
    struct sql_batch *b, struct sql_edit **es, uint32_t *n);

/* ---- draw_ahead.c ---- */
/* May draw the reserved sequence values of the waiting rows, which must get
 * their defaults next. Fails only as nextval would. */
struct err *sql_draw_ahead(struct sql_batch *b);

/* ---- exec_change.c, exec_insert.c ---- */
/* Finds the triggers of a batch. Call it before sql_batch_defaults. */
struct err *sql_batch_triggers(struct sql_batch *b);
/* Fires its BEFORE STATEMENT triggers, unless they have fired. */
struct err *sql_batch_begin(struct sql_batch *b);
/* The expressions of ch->set, folded. */
struct expr **sql_fold_set(struct sql_exec *x, const struct sql_change *ch);
/* Checks e->next, which SET has made, and computes e->next_key in `a`. */
struct err *sql_check_update(struct sql_exec *x, const struct sql_change *ch,
    struct sql_indexes *ix, struct arena *a, struct sql_edit *e);
/* Fills the hidden columns of a new row, checks it, and computes its key. */
struct err *sql_check_insert(struct sql_exec *x, const struct sql_change *ch,
    struct sql_indexes *ix, struct arena *a, struct sql_edit *e);

/* ---- returning.c ---- */
/* Computes RETURNING of a written edit over the row of ctx, and keeps it. */
struct err *sql_return_row(struct sql_exec *x, struct sql_returning *r,
    struct ex_ctx ctx, const struct sql_edit *e);
/* The same over the edit's own row. */
struct err *sql_return_edit(struct sql_exec *x, struct sql_returning *r,
    struct arena *a, const struct sql_edit *e);
/* The next row that was kept; *row is NULL after the last. */
struct err *sql_next_returned(struct sql_returning *r, struct val **row);

/* An empty map for the keys that a statement has written; it can spill. */
struct map *sql_written_keys(struct sql_exec *x);
/* A statement that changes keys prefers to write all rows at once, so that they
 * can take each other's keys. Returns whether the rows in `batch` are too many
 * for that and have to be written now. Its scans will not see them. */
bool sql_batch_must_end(const struct sql_exec *x, const struct arena *batch);

#endif
