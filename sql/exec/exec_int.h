/* What the files of the planner and the executor share.
 *
 * A statement is planned each time it runs, with its parameters known: folding
 * and looking at keys costs microseconds, and the plan fits the values.  The
 * plan is a tree of nodes that are pulled; each node owns the memory of the row
 * it returned last, which stays valid until it is pulled again. */
#ifndef SQL_EXEC_EXEC_INT_H
#define SQL_EXEC_EXEC_INT_H

#include "sql/bind/bind_int.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/select_nodes.h"

#define SQL_MEMORY_DEFAULT (256u << 20)
#define SQL_POINTS_MAX     65536u        /* keys of one statement */
#define SQL_RANGES_MAX     CL_RANGES_MAX /* ranges of one scan */
#define SQL_AMONG_BYTES    (1u << 20)    /* of the ranges of one call */
#define SQL_GET_BATCH      256u          /* keys per call of the source */
#define SQL_PLACES_MAX     64u           /* partitions that are told apart */
#define SQL_WRITE_BATCH    1000u         /* rows per call of the source */
#define SQL_WRITE_BYTES    (1u << 20)
#define SQL_INSERT_BATCH   50000u /* the same of INSERT and COPY */
#define SQL_INSERT_BYTES   (8u << 20)
/* Of a row that others keep changing: of a hundred writers one wins each time,
 * so that it is the deadline that ends a statement, not this. */
#define SQL_RETRY_MAX 100000

/* One run of a statement. */
struct sql_exec {
	struct arena *arena; /* of the run */
	struct arena *work;  /* sorts, groups, joins: limited */
	const struct sql_env *env;
	const struct sql_plan *plan;
	struct sql_source *src;
	struct val *params; /* the client's, then the slots (from.h) */
	uint32_t n_params;
	struct sql_changed *changed;     /* tables that it changes */
	struct sql_table_checks *checks; /* exec_check.c */
	struct sql_family *family;       /* exec_foreign.c */
	struct sql_firing *firing;       /* trigger/fire.h */
	struct sql_routing *routing;     /* exec/partition/route.c */
	bool no_ties;                    /* foreign keys are somebody else's */
	bool alone;     /* in a transaction of a part of its rows */
	uint32_t ahead; /* levels of sql_cascade_ahead */
	uint64_t asked; /* see sql_ask */
	uint32_t ticks;
	struct sql_temp *temp;   /* sql_temp_of */
	bool explain;            /* plan only: subqueries do not run */
	struct sql_exec *parent; /* of a nested run (nested.h) */
	const struct sql_boundary
	    *boundary;                 /* whose slots this run has fixed */
	struct sql_states *states;     /* of subqueries and WITH queries */
	struct sql_node *nodes;        /* all, newest first, for closing */
	struct sql_rankings *rankings; /* plan_match.c */
	/* Set in a trial run, which reads no table (batch/prefetch.h). */
	struct sql_prefetch *trial;
	struct sql_concealment *concealed; /* explain/conceal.h; or NULL */
	const struct sql_need *needs;      /* set if this is sql_source.run */
	/* The ids of the tables whose foreign key actions have run ahead of the
	 * AFTER triggers (trigger/order.c), or NULL. */
	struct map *cascaded;
	bool batched; /* an inserted row has waited for later ones */
};

/* A line of EXPLAIN under a node: "Filter: (a > 1)". */
struct sql_prop {
	const char *name;
	const char *text; /* NULL: not shown */
	struct sql_prop *next;
};

/* The planner's estimates for one run of a node, in the units of estimate.h.
 * EXPLAIN derives them from the children where `total` is 0. */
struct sql_node_estimate {
	double startup, total; /* cost of the first row, and of all */
	double rows;
	uint32_t width; /* bytes of a row */
};

struct sql_node {
	struct err *(*next)(struct sql_node *n, struct val **row);
	void (*close)(struct sql_node *n); /* may be NULL */
	struct sql_exec *x;
	struct arena *scratch; /* of the row returned last */
	struct sql_node *left, *right;
	struct sql_node *sibling; /* for EXPLAIN: the plan of other runs */
	uint64_t loops, round_trips;
	bool sorted; /* the base rows come in the order of ORDER BY */
	struct sql_node *older; /* in x->nodes */
	const char *title;
	struct sql_prop *props;
	const struct sql_query *query; /* for column names in EXPLAIN */
	uint64_t rows;                 /* returned: EXPLAIN ANALYZE */
	const uint64_t *changed;       /* rows changed; NULL: not a change */
	struct sql_node_estimate estimate;
};

/* ---- exec.c ---- */
/* A node of `size` bytes, which start with a struct sql_node. */
void *sql_node_new(struct sql_exec *x, size_t size, const char *title,
    struct err *(*next)(struct sql_node *n, struct val **row));
struct err *sql_pull(struct sql_node *n, struct val **row);
struct sql_prop *sql_node_prop(
    struct sql_node *n, const char *name, const char *text);
struct ex_ctx sql_ctx(const struct sql_exec *x, struct arena *a,
    const struct val *row, uint32_t n);
/* e for this run: parameters and stable functions as constants. */
struct expr *sql_fold(struct sql_exec *x, struct expr *e);
/* The same for a condition that may select a key range. Its stable calls stay
 * only if the statement's own calls may set a parameter. */
struct expr *sql_fold_condition(struct sql_exec *x, struct expr *e);
/* Cancel and deadline, looked at every so many calls. */
struct err *sql_tick(struct sql_exec *x);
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

/* ---- plan_cond.c ---- */
/* WHERE or ON (NULL: none), folded, for a row that it has found and that others
 * have changed since. */
struct expr *sql_retest(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

/* ---- plan.c ---- */
/* Conditions joined by AND; `taken` ones are somebody's already. */
struct sql_conj {
	struct expr *e;
	uint64_t rels; /* which relations of the query it looks at */
	bool taken;
};
struct sql_conjs {
	struct sql_conj *items;
	uint32_t n, cap;
};
/* FROM and WHERE of a plain query: a node that returns its base rows. */
struct err *sql_plan_from(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);
/* The rows of a set operation, before DISTINCT, ORDER BY and LIMIT. */
struct err *sql_plan_setop(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);
void sql_split_and(struct sql_exec *x, const struct sql_query *q,
    struct expr *e, struct sql_conjs *out);
struct expr *sql_join_and(
    struct sql_exec *x, struct expr *const *es, uint32_t n);

/* ---- plan_query.c ---- */
struct err *sql_plan_query(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);

/* ---- plan_index.c ---- */
/* Some values of a unique or global index are looked for, and rows lie on
 * several nodes: who has them is told by entries. */
struct sql_probe {
	const struct cl_table *entries;
	struct str *values; /* how their keys begin; in order, each once */
	uint32_t n_values;
	struct expr *where; /* what else rows with an entry have, or NULL */
};
/* How to reach the rows of a table. */
struct sql_key; /* plan_int.h */
struct sql_reach {
	const struct sql_key *key;
	const struct cl_index *index; /* NULL: by the primary key */
	bool empty;                   /* nothing can match */
	bool points;                  /* keys, in key order */
	uint32_t n_keys;
	struct str *keys;
	uint32_t n_ranges; /* in key order; without points */
	struct cl_key_range *ranges;
	struct str *places; /* as in sql_scan_req */
	uint32_t n_places;
	uint32_t n_pinned;        /* leading key columns of one value each */
	struct expr **index_cond; /* for EXPLAIN */
	uint32_t n_index_cond;
	const struct cl_index_range *candidates; /* as in sql_scan_req */
	uint32_t n_candidates;
	const struct cl_index *inverted; /* this and the next: likewise */
	const struct ex_term_query *terms;
	const struct sql_probe *probe; /* tried before the ranges; or NULL */
	uint32_t hints;                /* as in sql_scan_req */
	struct sql_node_estimate estimate; /* only for EXPLAIN */
};
/* For qsort, of struct str. */
int sql_by_bytes(const void *x, const void *y);
/* Sorts them, and keeps each once; how many that is. */
uint32_t sql_distinct_keys(struct str *keys, size_t n);
/* Where the base row of ctx, with this primary key, stands in the index of a
 * probe. Not of open tables. */
struct err *sql_key_of_row(const struct sql_key *k, const struct ex_ctx *ctx,
    struct str pk, struct str *out);
/* Of open tables: has the base row, as stored, one of the probe's values? These
 * may be more than the conditions accept. */
bool sql_probe_has(
    const struct sql_reach *r, struct arena *a, const struct val *row);
/* Marks the conditions that the access alone satisfies as taken. */
struct err *sql_plan_access(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conj *conjs, uint32_t n,
    struct sql_reach *out);
/* Whether rows in the order of the key, the first n_pinned columns of which
 * have one value each, are in the order that q sorts by; *reverse: read
 * backwards. */
bool sql_key_order(const struct sql_key *k, uint32_t n_pinned,
    const struct sql_query *q, bool *reverse);
/* Tells the source what the conditions leave of the table, by primary key:
 * whatever the access is going to be. */
struct err *sql_tell_reach(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n);
/* The comparison a call is: "=", "<", ...; NULL for other functions. */
const char *sql_op_name(const struct ex_func *f);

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
/* Rows of a table at their positions of `flat` (the base row). Takes the
 * conditions that look at nothing else. */
struct err *sql_scan_node(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_node **out);
/* The rows come in the order of q's sort keys: no sort is needed. */
bool sql_scan_order(struct sql_node *n, const struct sql_query *q);
/* The reader will probably stop early. */
void sql_scan_expect_few(struct sql_node *n);
/* Nobody wants more than `limit` rows. */
void sql_scan_limit(struct sql_node *n, uint64_t limit);
/* The rows are going to be changed: those read by key are locked by it. */
void sql_scan_lock(struct sql_node *n, enum sql_row_lock lock);
/* And written back, so that nothing of them may be missed. */
void sql_scan_rewrites(struct sql_node *n);
bool sql_is_scan(const struct sql_node *n);
/* A node that counts the rows of this scan; NULL when it has to see them. */
struct sql_node *sql_count_node(struct sql_node *scan);
/* Key and stamp of the row returned last. */
const struct sql_row *sql_scan_row(const struct sql_node *n);
/* A copy of it as a base row, with values as they are stored. */
struct val *sql_scan_stored(const struct sql_node *n, struct arena *a);
/* The index that it reads by; NULL: the primary key. */
const struct cl_index *sql_scan_index(const struct sql_node *n);

/* ---- exec_rel.c ---- */
struct sql_node *sql_values_node(struct sql_exec *x, const struct sql_query *q);
struct sql_node *sql_once_node(struct sql_exec *x);
struct sql_node *sql_filter_node(struct sql_exec *x, const struct sql_query *q,
    struct sql_node *child, struct expr *cond, uint32_t width);

/* ---- exec_lock.c ---- */
/* Locks the rows of a query that says so, as they are given out: `wanted` of
 * them; 0: all. */
struct sql_node *sql_lock_node(struct sql_exec *x, const struct sql_query *q,
    struct sql_node *child, uint64_t wanted);

/* ---- exec_change.c ---- */
/* "Update on t" for EXPLAIN, and otherwise only the verb. */
const char *sql_change_title(
    struct sql_exec *x, const char *verb, const struct sql_change *ch);
struct sql_returning {
	uint32_t n;
	struct expr **es;       /* folded */
	struct sql_store *rows; /* NULL before the first */
	struct sql_reader *reader;
};
void sql_returning_init(
    struct sql_returning *r, struct sql_exec *x, const struct sql_change *ch);
struct err *sql_keep_returning(struct sql_exec *x, struct sql_returning *r,
    const struct cl_table *t, struct arena *scratch, struct val *row);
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
	bool upsert;
	bool leaves;   /* it is deleted here to move to another partition */
	bool met;      /* when it was written, somebody had a key of `on` */
	bool done;     /* out */
	bool cascaded; /* a foreign key's action makes it */
	/* With `leaves`: the other partition, and the new row in the layout of
	 * this one. */
	const struct cl_table *destination;
	const struct val *moved;
	/* Through an inheritance parent: the old values of the columns that the
	 * parent lacks, and the edit of the table that has the row. */
	const struct val *extra;
	struct sql_edit *member;
};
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

/* ---- alone.c ---- */
/* What a column gets that nothing is said of; by its place in the table. */
struct err *sql_default_value(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t column, struct val *out);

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

/* ---- exec_insert.c, exec_update.c ---- */
struct err *sql_insert_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out);
struct err *sql_update_node(struct sql_exec *x, const struct sql_change *ch,
    bool is_delete, struct sql_node **out);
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
	/* Rows that wait for values of sequences, so that all of them are drawn
	 * at once. By table column; NULL: none waits. */
	struct expr **late;
	struct arena *late_arena;
	struct val **waiting;
	uint32_t n_waiting, waiting_cap;
	/* Rows that sql_conflicts left out after the source went stepwise. */
	struct sql_edit **postponed;
	uint32_t n_postponed;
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
    struct sql_exec *x, const struct sql_need *needs, struct sql_node **out);
/* The plan's tree without running it. */
struct err *sql_plan_root(struct sql_exec *x, struct sql_node **out);

#endif
