/* What the files of the binder share, and the bound forms that the planner
 * reads.
 *
 * A query computes over a *base row*: one array of values that the relations of
 * FROM fill in, each at the positions handed out when a column was first
 * referred to.  So a scan reads only the columns that somebody asked for, and
 * joins need no renumbering.  A grouped query then computes over the *group
 * row*: the GROUP BY values, then the aggregates. */
#ifndef SQL_BIND_BIND_INT_H
#define SQL_BIND_BIND_INT_H

#include "expr/func.h"
#include "sql/bind/expr_rewrite.h"
#include "sql/bind/from.h"
#include "sql/bind/select.h"
#include "sql/constraint/unique.h"
#include "sql/sql.h"
#include "sql/value.h"

/* How deep queries may stand in each other: each level takes stack. */
#define SQL_QUERY_DEPTH_MAX 32
#define SQL_RELS_MAX        64

/* Aggregate k stands in expressions as column SQL_AGG_COL + k until grouping is
 * settled. */
#define SQL_AGG_COL 0x40000000u

/* The ids of functions that only the binder calls, and that never travel. */
#define SQL_FUNC_OLD_ROW        3110297u
#define SQL_FUNC_NEW_ROW        3110298u
#define SQL_FUNC_UNBOUND_COLUMN 3110299u

struct sql_query;

struct sql_out {
	struct expr *expr; /* over the base row, or the group row */
	const char *name;
	uint32_t table; /* of a plain column, for RowDescription */
	int16_t attnum;
	int position;
	struct expr *key; /* see sql_unkey_outputs */
};

struct sql_query {
	/* Set while the RETURNING list of a MERGE is bound over it. */
	struct sql_joining *merge;
	enum sql_select_kind kind; /* PLAIN, VALUES, UNION */
	uint32_t n_rels;
	struct sql_rel **rels;
	struct sql_items items;
	uint32_t n_rule_items; /* OLD and NEW, before the items of FROM */
	struct sql_setop *setop;
	struct sql_join_node *from; /* NULL: one row without columns */
	uint32_t width;             /* of the base row */
	struct expr *where;
	/* WHERE of a SELECT as written, for score() in the select list. */
	const struct sql_expr *written_where;
	bool writes_sets; /* GROUP BY has grouping sets; known before it is
			     bound */
	bool grouped;
	bool partial; /* the group row is the groups, then partial states */
	uint32_t n_groups;
	struct expr **groups;
	uint32_t n_dependent; /* last groups, which the others determine */
	uint32_t n_sets;      /* grouping sets; 0: one set of all groups */
	struct sql_grouping_set *sets;
	uint32_t n_aggs, aggs_cap;
	struct sql_agg_call *aggs;
	struct expr *having;         /* over the group row */
	struct sql_windows *windows; /* NULL: no window function is called */
	bool returns_sets; /* the select list calls a set-returning function */
	uint32_t n_outs;   /* with those that only sort */
	struct sql_out *outs;
	uint32_t n_visible;
	bool distinct;
	uint32_t n_sort;
	struct sql_sort_key *sort;
	uint32_t n_distinct_on;      /* leading sort keys of DISTINCT ON */
	uint32_t n_ties;             /* leading sort keys of WITH TIES */
	struct expr *limit, *offset; /* int8; NULL: none */
	uint32_t n_rows;             /* VALUES */
	struct expr ***rows;
	uint32_t n_locked; /* of rels: if any, the last outputs, as many as it
			    * is wide, are the base row */
	bool locking;      /* it has a FOR UPDATE clause or its like */
	bool barrier;      /* only leakproof conditions may move into it */
	bool absorbed;     /* another query has taken its relations */
	/* Only in a planner's copy: what its reader needs (plan/demand.h). */
	struct sql_demand *demand;
};

enum sql_set_source {
	SQL_ASSIGN_VALUE,
	SQL_ASSIGN_ITSELF, /* v = v, v = excluded.v: the value keeps its type */
	SQL_ASSIGN_RECORD, /* no column: the source of (a, b) = (SELECT ...) */
	SQL_ASSIGN_FIELD /* `expr` is over the fields of the last such record */
};

/* column = expression, of SET and of INSERT. */
struct sql_set_col {
	uint32_t index; /* in table->columns; UINT32_MAX for a record */
	bool implied; /* a generated column that the statement does not name */
	struct expr *expr;
	enum sql_set_source source;
	uint32_t n_fields; /* of a record */
};

enum sql_conflict_do { SQL_DO_ERROR, SQL_DO_NOTHING, SQL_DO_UPDATE };

/* Data changes. The base row of UPDATE, DELETE and RETURNING is the table's
 * columns in table order; DO UPDATE has the excluded row behind it. */
struct sql_change {
	enum sql_stmt_kind kind;
	uint32_t events;        /* MERGE: of its actions, as CL_TRIGGER_ bits */
	const char *current_of; /* the cursor of WHERE CURRENT OF, or NULL */
	struct sql_need *need;  /* of `table` */
	/* The views that it writes through (rewrite/target.h), or NULL. */
	struct sql_view_path *views;
	/* Policies and check options (rewrite/row_check.h), or NULL. */
	struct sql_row_checks *row_checks;
	struct sql_rewriting *rewriting; /* modify/rule.h; NULL: no rules */
	/* It only supplies rows to a rule, and `query` returns its base row.
	 * The rule is on the relation with this id, or on the named one if that
	 * is 0.
	 */
	bool is_source;
	uint32_t source_of;
	struct sql_joining *joining; /* change.h; NULL: the target alone */
	const struct cl_table *table;
	struct sql_query *query; /* INSERT: the source of rows; UPDATE, DELETE:
				  * FROM and WHERE, no targets */
	/* INSERT: which column each value of the source goes to. */
	uint32_t n_targets;
	uint32_t *targets; /* indexes in table->columns; UINT32_MAX: nowhere */
	struct expr **values;   /* over the source's row; NULL: as it comes */
	struct expr **defaults; /* by table column; NULL: none */
	enum sql_conflict_do conflict;
	struct sql_arbiters arbiters;
	uint32_t n_set;
	struct sql_set_col *set; /* UPDATE, DO UPDATE */
	bool key_set;            /* SET touches the primary key */
	bool in_domains;    /* the given values have their domains already */
	struct expr *where; /* DO UPDATE ... WHERE */
	/* By column: whether SET names it. The actions of a MERGE share this.
	 */
	bool *assigned;
	uint32_t n_returning;
	struct sql_out *returning;
	/* Where the base row, and that of DO UPDATE, has system columns of the
	 * target (system_column.h). NULL: it has none. */
	const struct sql_system_places *system, *conflict_system;
};

struct sql_plan {
	enum sql_stmt_kind kind; /* SELECT, INSERT, UPDATE, DELETE */
	struct sql_query *query;
	struct sql_change *change;
	/* It stands for these (products.h), and its query is empty; or NULL. */
	const struct sql_prepared_products *products;
	bool writing_ctes;     /* a WITH query changes data */
	bool triggers_run_sql; /* as in sql_prepared */
	bool calls_routines;   /* in its own expressions */
	bool has_side_effects; /* of built-in functions in those */
	unsigned effects;      /* of its calls (routine/effects.h) */
	bool settings_vary;    /* parameters may change while it runs */
	uint32_t n_params;
	struct sql_nested nested;
	const struct sql_need *needs;   /* as in sql_prepared */
	const struct err *bad_constant; /* see sql_note_bad_constant; or NULL */
	bool explain;
	bool analyze;
	bool costs;
	bool verbose;
	bool timing, summary;
	bool generic; /* EXPLAIN without values: the parameters are slots */
	const struct sql_points *points; /* plan/point.h; may be NULL */
	/* An UPDATE that changes no column of a foreign key; of an index. */
	bool keeps_references, keeps_indexes;
	float
	    unfetched; /* the share of its rows that a cursor probably leaves */
};

/* ---- the state of binding one statement ---- */

struct sql_param {
	uint32_t type;            /* 0: not known yet */
	uint32_t domain;          /* that the client declared it with, or 0 */
	uint32_t inferred_domain; /* see domain_input.h; or 0 */
	const struct sql_exact_column *exact; /* as in sql_prepared */
};

struct sql_bind {
	struct arena *arena;
	const struct sql_env *env;
	uint32_t n_params;
	struct sql_param *params;
	int query_depth;
	struct sql_nesting nest;
	const struct sql_ctes *ctes;
	unsigned effects;                /* of the built-in calls so far */
	const struct sql_with *top_with; /* may change data; or NULL */
	struct sql_rule_rows
	    *rule_rows;    /* of the action being bound, or NULL */
	bool keep_unknown; /* of the next query bound: a branch of UNION */
	uint32_t n_subs;   /* subqueries in expressions so far */
	uint32_t n_new, new_cap;
	struct sql_new_column *new_columns;
	const struct err *bad_constant; /* as in sql_plan */
	bool calls_volatile;
	bool calls_routines;
	bool inline_all; /* a routine that cannot be inlined is an error */
	/* A partition key. Earlier releases have placed rows by the collation
	 * of an inlined body, so it stays. */
	bool places_rows;
	const char *locks; /* "FOR UPDATE": the first that is about a table */
	struct map *literals; /* see literal.h; NULL: none are noted */
	/* The privileges required so far (privilege.h), and the role that needs
	 * them at this place: a view's owner, or 0 for the current role. */
	struct sql_need *needs, *last_need;
	uint32_t definer;
	bool has_side_effects;
};

/* Where an expression stands. */
struct sql_ectx {
	struct sql_bind *b;
	struct sql_scope *scope; /* NULL: no columns at all */
	const char *clause;      /* "WHERE", for messages */
	bool aggs;               /* aggregates are allowed */
	bool windows; /* if aggregates are allowed: window functions are, too */
	bool sets;    /* set-returning functions are allowed */
	/* Column references are errors: message and SQLSTATE, or NULL. */
	const char *no_columns;
	const char *no_columns_state;
};

/* ---- scope.c ---- */
struct err *sql_scope_column(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out);
struct expr *sql_rel_expr(struct sql_bind *b, struct sql_query *q,
    struct sql_rel *r, uint32_t col, int position);
/* Whether an unqualified name is a column here (GROUP BY asks). */
bool sql_scope_has(const struct sql_scope *s, const char *name);
/* The relation and column behind a position of the base row. */
bool sql_query_column(const struct sql_query *q, uint32_t pos,
    const struct sql_rel **rel, const struct sql_rel_col **col);
/* Whether e is a column with values of several types. A key on it finds more
 * values than are equal as text. */
bool sql_is_mixed(const struct sql_query *q, const struct expr *e);
/* The star of a target list: relations named by e, or all. */
struct err *sql_scope_star(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap);

/* ---- from.c ---- */
/* A query whose base row is the table's columns, all of them, in order. */
struct err *sql_query_of_table(struct sql_bind *b, const struct cl_table *t,
    const char *alias, struct sql_query **out);
struct err *sql_bind_from(struct sql_bind *b, struct sql_scope *scope,
    struct sql_from *const *from, uint32_t n);
/* Names of a WITH clause (NULL: none) come into sight; the caller puts b->ctes
 * back when they go. */
struct err *sql_with_open(struct sql_bind *b, const struct sql_with *with);
struct sql_rel *sql_rel_table(
    struct sql_bind *b, const struct cl_table *t, const char *alias);

/* ---- params.c ---- */
struct err *sql_param_ref(
    struct sql_bind *b, const struct sql_expr *e, struct expr **out);
/* As ex_coerce, and it settles the type of a parameter that has none. */
struct err *sql_coerce(struct sql_bind *b, struct expr *e, uint32_t type,
    int32_t typmod, enum ex_coercion c, struct expr **out);
/* A boolean for `what` ("WHERE"): 42804 with PostgreSQL's text. */
struct err *sql_coerce_bool(
    struct sql_bind *b, struct expr *e, const char *what, struct expr **out);
/* Output of unknown type is text. */
struct err *sql_settle_text(
    struct sql_bind *b, struct expr *e, struct expr **out);
/* The common type of n expressions, to which each is coerced. */
struct err *sql_common(struct sql_bind *b, struct expr **es, uint32_t n,
    const char *context, uint32_t *type);
struct err *sql_params_settle(struct sql_bind *b);

/* ---- bind_expr.c, bind_call.c ---- */
struct err *sql_bind_expr(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out);
/* Aggregates, functions: args are bound. */
struct err *sql_bind_call(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out);
/* A call of f: adds defaults, resolves polymorphic types and coerces the
 * arguments. */
struct err *sql_make_call(struct sql_bind *b, const struct ex_func *f,
    struct expr **args, uint32_t n, int position, struct expr **out);
struct err *sql_bind_op(struct sql_ectx *c, const struct sql_expr *at,
    const char *op, struct expr *const *args, uint32_t n, struct expr **out);
struct err *sql_bind_value_func(
    struct sql_bind *b, const struct sql_expr *e, struct expr **out);

/* ---- bound.c ---- */
/* Calls fn for each node, parents first; true stops and comes back. */
bool sql_expr_any(const struct expr *e,
    bool (*fn)(const struct expr *e, void *arg), void *arg);
/* Whether e has a node of this kind. */
bool sql_expr_has(const struct expr *e, enum ex_node kind);
/* Whether e reads the column at this position of its row. */
bool sql_expr_reads(const struct expr *e, uint32_t position);
/* Sets read[i] for each column i that e reads. e may be NULL. */
void sql_mark_columns(const struct expr *e, bool *read);
/* The leftmost position in e: where PostgreSQL points for the whole of it. */
int sql_leftmost(const struct expr *e);
/* It calls a function that is not immutable. */
bool sql_expr_mutable(const struct expr *e);
/* One that gives another value each time. */
bool sql_expr_volatile(const struct expr *e);
/* Tests of one node, for sql_expr_any. A variable is EX_COLUMN or EX_BOUND. */
bool sql_is_variable(const struct expr *e, void *arg);
bool sql_is_set_call(const struct expr *e, void *arg);
bool sql_is_stored_call(const struct expr *e, void *arg);
bool sql_is_volatile_call(const struct expr *e, void *arg);
/* Returns CASE WHEN guard THEN e END, or e if `guard` is NULL. */
struct expr *sql_only_if(struct arena *a, struct expr *guard, struct expr *e);

/* ---- bind_select.c, bind_group.c, bind_order.c ---- */
struct err *sql_bind_select(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query **out);
/* ORDER BY and LIMIT of VALUES or of a set operation, whose outs are bound. */
struct err *sql_bind_tail(
    struct sql_ectx *c, const struct sql_select *s, struct sql_query *q);
/* 54011 when a list of things to compute is longer than SQL_COLUMNS_OUT_MAX:
 * each is compared with all others. */
struct err *sql_check_targets(struct sql_bind *b, uint32_t n);
struct err *sql_bind_targets(struct sql_ectx *c, const struct sql_targets *t,
    struct sql_out **outs, uint32_t *n);

/* ---- bind_setop.c ---- */
struct err *sql_bind_setop(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q);

/* ---- bind_lock.c ---- */
/* FOR UPDATE and its like, once the rest of the query is bound: whose rows. */
struct err *sql_bind_locking(
    struct sql_bind *b, const struct sql_select *s, struct sql_query *q);
/* Does it lock rows, itself or in a subquery of FROM? */
bool sql_query_locks(const struct sql_query *q);
/* Makes places for their keys and stamps in the rows of q. */
void sql_lock_places(struct sql_bind *b, struct sql_query *q);

/* ---- bind_insert.c, bind_update.c, bind_table.c ---- */
/* Each fills in a change whose kind is set. */
struct err *sql_bind_insert(
    struct sql_bind *b, const struct sql_insert *s, struct sql_change *ch);
struct err *sql_bind_update(
    struct sql_bind *b, const struct sql_update *s, struct sql_change *ch);
struct err *sql_bind_delete(
    struct sql_bind *b, const struct sql_delete *s, struct sql_change *ch);
struct err *sql_bind_delete_all(
    struct sql_bind *b, const struct cl_table *t, struct sql_change **out);

/* ---- bind_pins.c ---- */
/* The values of BEGIN ATOMIC PARTITION. A parameter without a type has that of
 * the column, if all tables of such partitions agree on it. */
struct err *sql_bind_pins(
    struct sql_bind *b, const struct sql_transaction *t, struct expr ***out);
/* ---- infer.c ---- */
/* Neither `all`, `pkey` nor any index: nothing unique fits the target. 42703,
 * 42704 for names that are not there. */
struct err *sql_infer(struct sql_bind *b, const struct sql_change *ch,
    const struct sql_insert *s, struct sql_arbiters *out);
/* ---- bind_index.c ---- */
/* Refuses an operator class that no index column of the type can have. */
struct err *sql_plain_elem(
    struct arena *a, const struct sql_index_elem *el, uint32_t type);

/* SET of UPDATE and DO UPDATE. */
struct err *sql_bind_set(
    struct sql_ectx *c, struct sql_change *ch, const struct sql_assigns *set);
struct err *sql_bind_returning(struct sql_bind *b, struct sql_change *ch,
    const char *alias, const struct sql_targets *t);
/* e as the value of a column, in assignment; open tables keep its type. */
struct err *sql_assign(struct sql_bind *b, const struct cl_table *t,
    uint32_t index, struct expr *e, struct expr **out);
/* A column that an open table does not have yet; *e is settled. */
struct err *sql_assign_new(struct sql_bind *b, const struct cl_table *t,
    const char *name, struct expr **e);
/* The default of a column, or NULL. */
struct err *sql_bind_default(struct sql_bind *b, const struct cl_table *t,
    uint32_t index, struct expr **out);

/* Whether GROUP BY, DISTINCT and ORDER BY can work on the type. */
bool sql_can_sort(uint32_t type);
/* 0A000 "<features> are not supported". */
struct err *sql_unsupported_at(
    struct arena *a, int position, const char *features);

#endif
