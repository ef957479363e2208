/* What the files of the executor share.
 *
 * The executor builds a tree of nodes from a plan (plan/tree.h), and pulls
 * them. Each node owns the memory of the row it returned last, which stays
 * valid until it is pulled again. */
#ifndef SQL_EXEC_EXEC_INT_H
#define SQL_EXEC_EXEC_INT_H

#include "sql/constraint/foreign.h"
#include "sql/constraint/vanished.h"
#include "sql/plan/tree.h"

#define SQL_WRITE_BATCH  1000u /* rows per call of the source */
#define SQL_WRITE_BYTES  (1u << 20)
#define SQL_INSERT_BATCH 50000u /* the same of INSERT and COPY */
#define SQL_INSERT_BYTES (8u << 20)
/* Of a row that others keep changing: of a hundred writers one wins each time,
 * so that it is the deadline that ends a statement, not this. */
#define SQL_RETRY_MAX 100000

/* A line of EXPLAIN under a node: "Filter: (a > 1)". */
struct sql_prop {
	const char *name;
	const char *text; /* NULL: not shown */
	/* If there are items, JSON has their array instead of the text. */
	const char **items;
	uint32_t n_items;
	bool json_only; /* the text format has it in the title */
	struct sql_prop *next;
};

/* What a part of a run has taken, including all that it has called. */
struct sql_spent {
	uint64_t us, round_trips;
	struct sql_waits waits;
};

/* What EXPLAIN ANALYZE shows of a node: sums over all its loops (meter.h). */
struct sql_actual {
	uint64_t loops;
	uint64_t rows;     /* also those that have stayed on storage nodes */
	uint64_t removed;  /* by its filter */
	uint64_t first_us; /* until the first row */
	struct sql_spent spent;
	bool in_loop;
};

/* Which rows of a program at the storage nodes are a node's own. */
enum sql_program_role {
	SQL_PROGRAM_NONE,
	SQL_PROGRAM_INPUT, /* those that the program has taken in */
	SQL_PROGRAM_JOIN   /* those that its joins have made */
};

struct sql_node {
	struct err *(*next)(struct sql_node *n, struct val **row);
	void (*close)(struct sql_node *n); /* may be NULL */
	struct sql_exec *x;
	struct arena *scratch; /* of the row returned last */
	struct sql_node *left, *right;
	struct sql_node *sibling; /* for EXPLAIN: the plan of other runs */
	struct sql_actual actual;
	enum sql_program_role role;
	bool sorted; /* the base rows come in the order of ORDER BY */
	struct sql_node *older; /* in x->nodes */
	const char *title;
	struct sql_prop *props;
	uint64_t wanted;         /* see sql_pull_some */
	uint64_t rows;           /* that it has returned */
	const uint64_t *changed; /* rows changed; NULL: not a change */
	struct sql_node_estimate estimate;
	const struct sql_plan_node *plan; /* set by sql_node_above */
};

/* ---- exec.c ---- */
/* A node of `size` bytes, which start with a struct sql_node. */
void *sql_node_new(struct sql_exec *x, size_t size, const char *title,
    struct err *(*next)(struct sql_node *n, struct val **row));
/* As sql_node_new, for a node that carries out `plan` on the rows of `child`.
 */
void *sql_node_above(const struct sql_plan_node *plan, struct sql_node *child,
    size_t size, const char *title,
    struct err *(*next)(struct sql_node *n, struct val **row));
struct err *sql_pull(struct sql_node *n, struct val **row);
/* The same for a reader that may stop after `wanted` rows, this one included;
 * 0: it reads all. No more rows than that are locked ahead. A node that returns
 * at most one row for each that it reads passes its own `wanted` on. */
struct err *sql_pull_some(
    struct sql_node *n, uint64_t wanted, struct val **row);
struct sql_prop *sql_node_prop(
    struct sql_node *n, const char *name, const char *text);
/* Adds a line that lists the items. It keeps the array. */
void sql_node_list(
    struct sql_node *n, const char *name, const char **items, uint32_t count);
/* Adds a member to the node's JSON, for a name that the title has already. */
void sql_node_field(struct sql_node *n, const char *name, const char *text);
/* The limit of x->work: 53200 with a hint. */
struct err *sql_work_check(struct sql_exec *x);
/* Evaluates n expressions into vals. */
struct err *sql_eval_all(const struct ex_ctx *ctx, struct expr *const *es,
    uint32_t n, struct val *vals);
/* Starts a run; ends it. */
struct err *sql_exec_new(struct arena *a, const struct sql_env *env,
    const struct sql_plan *plan, const struct val *params,
    struct sql_source *src, struct sql_exec **out);
void sql_exec_close(struct sql_exec *x);

/* ---- build.c ---- */
/* The plan's tree without running it. */
struct err *sql_plan_root(struct sql_exec *x, struct sql_node **out);
/* Builds the nodes of a plan in x, which is the plan's run or one inside it. A
 * plan with supplied rows, key filters or a broadcast can be built only once.
 */
struct err *sql_build(struct sql_exec *x, const struct sql_plan_node *plan,
    struct sql_node **out);
/* Plans as sql_plan_query does, and builds the result. */
struct err *sql_query_node(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);

/* ---- exec_probe.c ---- */
enum sql_probed {
	SQL_PROBE_SURE, /* otherwise the answer is of no use */
	SQL_PROBE_MANY,
	SQL_PROBE_WRITTEN
};
struct sql_owners {
	struct str keys[SQL_GET_BATCH]; /* in order; in the run's arena */
	uint32_t n;
};
/* Which rows have the values, and how many do. */
struct err *sql_probe_owners(struct sql_exec *x, struct arena *a,
    const struct sql_probe *p, struct sql_owners *out, enum sql_probed *how);
struct err *sql_probe_count(struct sql_exec *x, struct arena *a,
    const struct sql_probe *p, uint64_t *count, enum sql_probed *how);

/* ---- exec_scan.c ---- */
bool sql_is_scan(const struct sql_node *n);
/* Key and stamp of the row returned last. */
const struct sql_row *sql_scan_row(const struct sql_node *n);
/* A copy of it as a base row, with values as they are stored. */
struct val *sql_scan_stored(const struct sql_node *n, struct arena *a);

/* ---- scan_offset.c ---- */
/* Narrows the bounds of an ordered request by up to *offset matching rows, and
 * lowers *offset by their number. *left is false if no row can be left. */
struct err *sql_pass_offset(
    struct sql_exec *x, struct sql_scan_req *req, uint64_t *offset, bool *left);

/* ---- exec_rel.c ---- */
struct sql_node *sql_values_node(struct sql_exec *x, const struct sql_query *q);
struct sql_node *sql_once_node(struct sql_exec *x);

/* ---- exec_select.c ---- */
/* Puts nodes above *child that append the values of the set-returning calls in
 * `es` to its rows. Replaces these calls by columns and raises *width. */
void sql_expand_sets(struct sql_exec *x, struct sql_node **child,
    uint32_t *width, struct expr **es, uint32_t n);

/* ---- returning.c ---- */
struct sql_returning {
	const struct sql_change *change;
	uint32_t n;
	uint32_t side_width;    /* of one side's row; 0 without OLD and NEW */
	struct expr **es;       /* folded */
	struct sql_store *rows; /* NULL before the first */
	struct sql_reader *reader;
};
void sql_returning_init(
    struct sql_returning *r, struct sql_exec *x, const struct sql_change *ch);
/* Whether RETURNING has OLD or NEW. */
bool sql_returns_sides(const struct sql_change *ch);

/* ---- exec_change.c ---- */
/* A row by table column, as it is stored, as expressions see it. */
struct err *sql_row_shown(struct arena *a, const struct cl_table *t,
    struct val *stored, struct val **out);
/* Makes v->next of v->old by SET, folded; ctx has the base row as shown. */
struct sql_edit;
struct err *sql_apply_set(const struct ex_ctx *ctx, const struct sql_change *ch,
    struct expr *const *set, struct sql_edit *v);
/* 54000 above row_size_max, naming the largest column. */
struct err *sql_check_size(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct arena *scratch, size_t *estimate);
/* 23502 with the failing row. */
struct err *sql_check_not_null(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals);
/* The key bytes of a row of values by table column. */
struct err *sql_row_key(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct arena *a, struct str *out);
/* The indexes of a table, for which a row must have keys before it is written;
 * all zero at first. */
struct sql_indexes {
	struct ex_index **items;
	uint32_t n;
	bool open;
	bool warned; /* of a row that a gist index tolerates */
	struct arena *scratch;
};
/* `key`: the row's primary key. Fails as an index's expression does, and with
 * 54000 when a key is too long. */
struct err *sql_check_indexes(struct sql_exec *x, struct sql_indexes *ix,
    const struct cl_table *t, const struct val *vals, struct str key);
struct err *sql_twice_error(struct arena *a);

/* ---- exec_write.c ---- */
/* A row on its way from what it was to what it is to be. Values are as they are
 * stored: see sql_row_shown. */
struct sql_edit {
	struct str key;   /* where it is, or where it was looked for */
	cl_stamp stamp;   /* of `old` */
	uint64_t xmin;    /* of `old`, if the statement reads system columns */
	struct val *old;  /* by table column; NULL: there is none */
	struct val *next; /* the same; NULL: it goes */
	struct str next_key;
	/* For ctid: of `old`, and of `next` once it is written. */
	uint32_t revision, next_revision;
	/* INSERT: what it would insert, and where; ON CONFLICT: on which keys,
	 * and whether it would update. */
	struct val *given;
	struct str given_key;
	const struct sql_arbiters *on;
	enum sql_lock_order order; /* of its batch's locks */
	/* That of sql_batch, until its first lookup; or NULL. */
	const struct sql_lock_mark *lock_mark;
	bool upsert;
	bool leaves;   /* it is deleted here to move to another partition */
	bool met;      /* when it was written, somebody had a key of `on` */
	bool done;     /* out */
	bool cascaded; /* a foreign key's action makes it */
	bool rewrites; /* its transaction wrote `old`; set for foreign keys */
	/* With `leaves`: the other partition, and the new row in the layout of
	 * this one. */
	const struct cl_table *destination;
	const struct val *moved;
	/* Through an inheritance parent: the old values of the columns that the
	 * parent lacks, and the edit of the table that has the row. */
	const struct val *extra;
	struct sql_edit *member;
};

static inline bool
sql_edit_changes_key(const struct sql_edit *e)
{
	return e->old && e->next && !str_eq(e->key, e->next_key);
}
/* The unique indexes of a table that the statement changes. */
struct err *sql_unique_of(struct sql_exec *x, const struct cl_table *t,
    const struct sql_unique **out);
/* Writes *n edits, and leaves those in the list that were not done since
 * somebody else was faster: to be read again. 23505 for a key that is taken.
 * `last`: once all are done, the statement has no more to write. */
struct err *sql_write_edits(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t *n, bool last);

/* Checks the foreign keys of a statement that has written all its rows without
 * `last`, and ends its writes. */
struct err *sql_end_writes(struct sql_exec *x);

/* The same of rows that are applied by themselves, with all that foreign keys
 * make of them, while the statement goes on. */
struct err *sql_write_alone(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t *n);
/* The same of the statement's own rows: alone, where that may be. */
struct err *sql_write_batch(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t *n, bool last);
/* The foreign keys of a table that the statement changes; NULL: none. */
struct sql_ties;
struct err *sql_ties_of(
    struct sql_exec *x, const struct cl_table *t, const struct sql_ties **out);

/* ---- exec_foreign.c ---- */
/* The foreign keys of a table, and those that refer to it; NULL: none. */
struct err *sql_ties_open(
    struct sql_exec *x, const struct cl_table *t, struct sql_ties **out);
/* Are there none but to parents in other tables? */
bool sql_ties_up_only(const struct sql_ties *ties);
/* Can these rows be written by themselves, whatever others the statement
 * writes before and after them? */
bool sql_ties_let_alone(
    const struct sql_ties *ties, struct sql_edit *const *es, uint32_t n);
/* An edit that was written, or will be; `a` is for the moment. */
struct err *sql_ties_note(struct sql_exec *x, struct arena *a,
    const struct sql_ties *ties, const struct sql_edit *e);
/* Has the statement written anything that is yet to be looked at? */
bool sql_ties_noted(const struct sql_exec *x);
/* Only when none of the edits that were noted waits to be applied. */
void sql_ties_forget(struct sql_exec *x);

/* ---- exec_ties_end.c ---- */
/* The statement has written all: its own cascades follow. 23503. */
struct err *sql_ties_end(struct sql_exec *x);

/* ---- exec_cascade.c ---- */
/* Of rows that are about to be deleted: does to most of their children, and of
 * those that go with them to theirs, what it has to, in transactions of their
 * own. What is left is little, and goes with the rows. */
struct err *sql_cascade_ahead(struct sql_exec *x, const struct cl_table *t,
    struct sql_edit *const *es, uint32_t n);

/* ---- exec_insert.c ---- */
struct err *sql_insert_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out);
/* Rows on their way into a table, in batches. */
struct sql_batch {
	struct sql_exec *x;
	const struct sql_change *ch; /* conflict, set, where, returning */
	const struct cl_table *table;
	struct arena *arena; /* of the batch */
	struct sql_edit *rows;
	uint32_t n, cap;
	size_t bytes_max;    /* of the arena, before it is written */
	struct map *keys;    /* of this batch; not with ON CONFLICT */
	struct map *touched; /* DO UPDATE: rows that the statement wrote */
	uint64_t done;
	struct expr *where; /* DO UPDATE's, folded */
	struct expr **set;
	struct sql_returning returning;
	struct sql_indexes indexes;
	struct sql_triggers *on_insert, *on_update; /* trigger/fire.h */
	bool begun; /* BEFORE STATEMENT triggers have fired */
	/* Where it is while it calls a routine. */
	bool writing, adding_waiting;
	/* Rows that wait for values of sequences, so that all of them are drawn
	 * at once. By table column; NULL: none waits. */
	struct expr **late;
	struct arena *late_arena;
	struct val **waiting;
	uint32_t n_waiting, waiting_cap;
	/* Precedes the lock that sql_draw_ahead has taken on the unique value
	 * of the only waiting row; or NULL. */
	const struct sql_lock_mark *lock_mark;
	/* DO UPDATE has lost a race, so it locks outside a block too. */
	bool contended;
	/* Rows that sql_conflicts has left until the others are written. */
	struct sql_edit **postponed;
	uint32_t n_postponed;
	struct sql_load_keys *load_keys; /* modify/load_keys.h; or NULL */
};
void sql_batch_init(
    struct sql_batch *b, struct sql_exec *x, const struct sql_change *ch);
/* Defaults, by table column, that draw from a sequence are computed when a
 * batch is full, and other volatile ones with them: takes them out of
 * `defaults`. Before the first row. */
void sql_batch_defaults(struct sql_batch *b, struct expr **defaults);
/* vals by table column; copied. */
struct err *sql_batch_add(struct sql_batch *b, const struct val *vals);
struct err *sql_batch_flush(struct sql_batch *b);
/* Writes the rows before the one that is being computed, which stays valid.
 * Later rows are written one by one. The batch must not be `writing`. */
struct err *sql_batch_go_stepwise(struct sql_batch *b);

/* ---- exec_conflict.c ---- */
/* Which rows are there already, and what is done about each. Those of which
 * nothing becomes leave the list. */
struct err *sql_conflicts(
    struct sql_batch *b, struct sql_edit **es, uint32_t *n);
/* These were tried: DO UPDATE may touch a row once per statement. */
struct err *sql_conflicts_met(
    struct sql_batch *b, struct sql_edit *const *es, uint32_t n);

/* ---- explain.c, explain_expr.c ---- */
/* A bound expression as EXPLAIN shows it; names come from q. `grouped`: over
 * the group row. */
const char *sql_expr_text(struct arena *a, const struct sql_query *q,
    const struct expr *e, bool grouped);
struct err *sql_explain_node(
    struct sql_exec *x, const struct sql_prepared *p, struct sql_node **out);

#endif
