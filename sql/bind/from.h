/* Bound forms of FROM, scopes, subqueries and WITH.
 *
 * A subquery reads a column of an enclosing query through a *slot*: a parameter
 * that follows those of the client.  The *boundary* between the two queries
 * lists the slots and the expressions that fill them before each run. */
#ifndef SQL_BIND_FROM_H
#define SQL_BIND_FROM_H

#include "base/map.h"
#include "expr/func.h"
#include "sql/sql.h"

struct sql_agg_call;
struct sql_bind;
struct sql_change;
struct sql_ectx;
struct sql_out;
struct sql_query;

/* ---- boundaries ---- */

/* One value that a nested query takes from the query around it. */
struct sql_capture {
	struct expr *expr; /* over the base row of the outer query */
	uint32_t slot;     /* the parameter number inside */
	uint32_t uses;
};

struct sql_boundary {
	struct sql_boundary *up; /* the enclosing one */
	uint32_t depth;
	struct sql_capture *captures;
	uint32_t n_captures, captures_cap;
	/* The innermost enclosing boundary whose slots are read inside this
	 * one. Results stay valid for one run of it; NULL: for the statement.
	 */
	struct sql_boundary *needs;
	bool needed;    /* a boundary inside this one reads its slots */
	bool volatile_; /* a volatile function is called inside */
	/* For aggregates that belong to the outer query: the clause that the
	 * nested query stands in, and whether that clause allows them. */
	struct sql_query *outer;
	const char *clause;
	bool aggs;
};

/* ---- relations ---- */

enum sql_rel_kind {
	SQL_REL_TABLE,
	SQL_REL_VIRTUAL,
	SQL_REL_QUERY,
	SQL_REL_FUNCTION,
	SQL_REL_CTE,    /* the stored rows of a WITH query */
	SQL_REL_WORKING /* the last iteration of a recursive one */
};

struct sql_rel_col {
	const char *name;
	uint32_t type;
	int32_t typmod;
	const struct ex_shape *shape; /* of a record; NULL: unknown */
	struct ex_collation collation;
	uint32_t domain;
	uint32_t id;  /* column id in tables, else the column's index */
	uint32_t pos; /* 1 + position in the base row; 0 = not asked for */
	bool mixed;   /* open table: values of several types, read as text */
	const struct cl_column *virtual; /* virtual_column.h; or NULL */
};

/* One function of a FROM item. */
struct sql_rel_call {
	struct expr *call;            /* over the base row */
	const struct ex_shape *shape; /* NULL: one column */
};

struct sql_rel {
	enum sql_rel_kind kind;
	const char *name;   /* what it is called here */
	const char *schema; /* may qualify the name; NULL when aliased */
	bool aliased;
	const struct cl_table *table;
	uint32_t row_type; /* of a table or view; 0: its rows are `record` */
	/* Of a partitioned table without ONLY (sql/partition/tree.h). */
	const struct sql_part_node *partitions;
	const struct sql_virtual *virtual;
	struct sql_query *query;
	struct sql_boundary
	    *lateral; /* of `query`; NULL: it captures nothing */
	struct sql_bound_cte *with;
	struct sql_rel_call *calls;
	uint32_t n_calls;
	bool ordinality; /* the last column numbers the rows */
	uint32_t n_cols;
	struct sql_rel_col *cols;
	/* The last columns of a view, if it gained them after the SQL being
	 * bound was stored. They have no names in scope, but are part of its
	 * whole row. */
	uint32_t n_later;
	/* It stands for a row without system columns, such as EXCLUDED. */
	bool unstored;
	bool in_from;    /* a table that FROM names */
	uint32_t n_used; /* columns asked for, in order of asking */
	uint32_t *used;  /* their indexes in cols */
	uint32_t used_cap;
	/* A boolean that is NULL where an outer join found no row here. */
	struct sql_rel_col mark;
	bool of_rule; /* the rows behind OLD and NEW, which FOR UPDATE leaves */
	bool cte;     /* a query by a name that WITH gave it, or part of one */
	/* FOR UPDATE and its like: the row's key and stamp are at lock_pos of
	 * the base row, and after it. */
	enum sql_row_lock lock;
	enum sql_row_wait lock_wait;
	uint32_t lock_pos;
	/* The condition, over the base row, that hides rows of a table from all
	 * other expressions (rewrite/policy.h). NULL: none. */
	struct expr *security;
	struct sql_secured *secured; /* NULL: no policies apply */
	struct sql_need *need; /* of a table or view that is named; else NULL */
	/* The composite type of a single function without ordinality; else 0.
	 */
	uint32_t result_type;
};

/* Returns the named type of a relation's rows, or 0. `r` may be NULL. */
static inline uint32_t
sql_rel_row_type(const struct sql_rel *r)
{
	return !r ? 0 : r->row_type ? r->row_type : r->result_type;
}

enum sql_join_kind {
	SQL_FROM_REL,
	SQL_FROM_INNER,
	SQL_FROM_LEFT,
	SQL_FROM_FULL,
	SQL_FROM_SEMI, /* left rows that have a match */
	SQL_FROM_ANTI  /* left rows that have none */
};

/* The tree of joins. */
struct sql_join_node {
	enum sql_join_kind kind;
	struct sql_rel *rel;
	struct sql_join_node *left, *right;
	struct expr *on; /* over the base row; NULL: none */
};

/* ---- names ---- */

/* A column of a FROM item: one of a relation, or one that USING merged. */
struct sql_item_col {
	const char *name;
	struct sql_rel *rel;
	uint32_t col;
	struct expr *merged;
};

/* OLD and NEW of RETURNING (row_sides.h). */
enum sql_row_side { SQL_SIDE_NONE, SQL_SIDE_OLD, SQL_SIDE_NEW };

/* A relation or a join, as names see it. */
struct sql_item {
	const char *name; /* NULL: a join without an alias */
	struct sql_rel *rel;
	struct sql_item_col *cols;
	uint32_t n_cols;
	uint32_t first_rel, n_rels; /* the relations that it is made of */
	bool covered;  /* a join lists its columns; only `name.column` works */
	bool renamed;  /* it has no alias, or that of a join hides it */
	bool nullable; /* an outer join may find no row here */
	bool of_rule;  /* OLD or NEW (rule_rows.h) */
	bool no_lateral; /* a LATERAL reference to it is an error */
	bool implied;    /* a side that the statement has not named */
	enum sql_row_side side;
};

struct sql_items {
	struct sql_item **list;
	uint32_t n, cap;
};

struct sql_scope {
	struct sql_scope *outer;
	struct sql_query *query; /* whose items are seen */
	uint32_t first; /* items before this one are not seen (JOIN ... ON) */
	/* Set where a nested query looks at this scope: */
	struct sql_boundary *exit; /* captures the columns that it reads */
	bool hidden;               /* it may read none (FROM without LATERAL) */
	bool lateral;
};

/* ---- subqueries in expressions ---- */

enum sql_sub_kind {
	SQL_SUB_SCALAR,
	SQL_SUB_EXISTS,
	SQL_SUB_ANY,
	SQL_SUB_ALL,
	SQL_SUB_COMPARE, /* a row compared with the only row */
	SQL_SUB_ARRAY
};

/* In an expression a subquery is a call of `func`. The arguments are the n_left
 * values that it is compared with, then one for each capture. */
struct sql_sub {
	struct ex_func func;
	enum sql_sub_kind kind;
	uint32_t number; /* from 0, in the statement */
	struct sql_query *query;
	const struct sql_select *ast;
	struct sql_boundary *boundary;
	const char *tokens; /* if a repetition may share it; else NULL */
	bool joined; /* it never runs: it became a join, or repeats another */
	uint32_t n_left;
	struct expr **left; /* as they were bound */
	struct expr *test;  /* over the left values, then the query's columns */
};

/* ---- WITH ---- */

enum sql_cte_progress {
	SQL_CTE_UNBOUND,
	SQL_CTE_BINDING,   /* it has no columns yet */
	SQL_CTE_RECURSING, /* its recursive term is being bound */
	SQL_CTE_BOUND
};

/* A place where a recursive reference is not allowed. */
struct sql_restriction {
	const struct sql_restriction *up;
	const char *where; /* "within a subquery" */
};

struct sql_bound_cte {
	const struct sql_cte *ast;
	struct sql_ctes *clause;
	enum sql_cte_progress state;
	uint32_t number; /* from 0, in the statement */
	struct sql_query *query;
	struct sql_change *change; /* instead of `query` */
	enum sql_stmt_kind kind;
	struct sql_rel_col *cols;
	uint32_t n_cols;
	uint32_t n_shown; /* leading columns that `*` lists in its own body */
	struct sql_boundary *boundary;
	uint32_t n_refs;
	/* Of a recursive query: one run of the recursive term, and the
	 * reference to the rows of the run before. */
	struct sql_boundary *iteration;
	struct sql_rel *working;
	const struct sql_restriction *restriction; /* at its start */
};

/* One WITH clause; lists are chained from the innermost outwards. */
struct sql_ctes {
	const struct sql_ctes *up;
	struct sql_bound_cte *items;
	struct map *names; /* to items */
	bool recursive;
	/* The place of the clause, for a query that is bound on first use. */
	struct sql_scope *outer;
	struct sql_boundary *boundary;
	const struct sql_restriction *restriction;
	struct sql_bound_cte *current; /* being bound */
};

/* ---- set operations ---- */

/* The branches of sql_query.kind. UNION may have more than two. */
struct sql_setop {
	struct sql_query **branches;
	uint32_t n, cap;
	bool all;
	struct sql_bound_cte *recursion; /* the second branch reads it */
};

/* ---- the statement ---- */

/* What a bound statement has in all its queries. */
struct sql_nested {
	uint32_t n_slots;
	struct sql_sub **subs;
	uint32_t n_subs, subs_cap;
	struct sql_bound_cte **ctes;
	uint32_t n_ctes, ctes_cap;
	/* The calls that compile search queries (bind/match.h). */
	struct expr **searches;
	uint32_t n_searches, searches_cap;
	struct map *tables;  /* ids of those that any FROM names; or NULL */
	bool system_columns; /* it reads ctid, xmin or xmax of a table */
};

/* The state of binding nested queries. */
struct sql_nesting {
	struct sql_nested found;
	struct sql_boundary *boundary; /* the innermost open one */
	const struct sql_restriction *restriction;
	/* The recursive WITH query whose body is bound next. */
	struct sql_bound_cte *recursing;
	/* Plain queries, inner ones first: sql_rewrite_queries visits them. */
	struct sql_query **queries;
	uint32_t n_queries, queries_cap;
};

/* ---- boundary.c ---- */
/* Opens a boundary inside the current one; c describes the place, or is NULL.
 */
struct sql_boundary *sql_boundary_open(
    struct sql_bind *b, const struct sql_ectx *c);
/* Closes the current boundary and drops the captures that nothing reads. */
void sql_boundary_close(struct sql_bind *b);
/* Notes that the current place depends on a run of `on`, which may be NULL. */
void sql_boundary_need(struct sql_bind *b, struct sql_boundary *on);
/* Returns the slot through which the inside of `exit` reads e. */
struct expr *sql_capture(
    struct sql_bind *b, struct sql_boundary *exit, struct expr *e);
/* Adds an aggregate to the innermost query whose columns it reads. Returns
 * 42803 if the clause of that query allows none. `written` has its n arguments
 * and sort keys, each once as it was bound. */
struct err *sql_place_aggregate(struct sql_ectx *c, struct sql_agg_call *call,
    struct expr *const *written, uint32_t n, struct expr **out);
/* Notes a call of a volatile function. */
void sql_note_volatile(struct sql_bind *b);
/* Returns 54001 when the fiber's stack is nearly used up. */
struct err *sql_check_stack(struct arena *a, int position);
/* Returns e with the slots of the boundary replaced by args. */
struct expr *sql_fill_slots(struct arena *a, const struct sql_boundary *from,
    struct expr *const *args, struct expr *e);
bool sql_reads_slots(const struct sql_boundary *from, const struct expr *e);

/* ---- scope.c, scope_hint.c ---- */
/* Lists the relation that was added to q last among q's items. */
struct sql_item *sql_item_of_rel(struct sql_bind *b, struct sql_query *q);
void sql_item_add(struct sql_bind *b, struct sql_query *q, struct sql_item *it);
struct expr *sql_item_expr(struct sql_bind *b, struct sql_query *q,
    const struct sql_item_col *col, int position);
/* An expression that is NULL where an outer join found no row for the item. */
struct expr *sql_item_has_row(
    struct sql_bind *b, struct sql_query *q, const struct sql_item *it);
/* Whether arg is a bare name in a call that usually takes a whole row. There
 * the name of an open table means its row, not a column that was never written.
 */
bool sql_is_row_argument(
    const struct sql_expr *call, const struct sql_expr *arg);
struct err *sql_bind_row_argument(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out);
/* 42P01 and 42703, with PostgreSQL's hints. */
struct err *sql_missing_item(
    struct sql_ectx *c, const char *name, int position);
struct err *sql_missing_column(
    struct sql_ectx *c, const char *item, const char *name, int position);

/* ---- from.c, from_join.c, from_function.c ---- */
struct err *sql_bind_from_item(struct sql_bind *b, struct sql_scope *s,
    const struct sql_from *f, struct sql_join_node **out);
struct err *sql_bind_join(struct sql_bind *b, struct sql_scope *s,
    const struct sql_from *f, struct sql_join_node **out);
struct err *sql_bind_from_function(struct sql_bind *b, struct sql_scope *s,
    const struct sql_from *f, struct sql_rel **out);
/* Returns a relation over the visible columns of a query. */
struct sql_rel *sql_rel_query(
    struct sql_bind *b, struct sql_query *q, const char *name);
struct sql_rel_col sql_column_like(
    const char *name, const struct expr *e, uint32_t index);
/* Appends r to q->rels without giving it a name in scope. */
void sql_rel_append(struct sql_bind *b, struct sql_query *q, struct sql_rel *r);
/* 42712 when an item from `middle` on has the name of one before it. */
struct err *sql_check_item_names(struct sql_bind *b, const struct sql_query *q,
    uint32_t first, uint32_t middle);
struct sql_join_node *sql_leaf_of(struct sql_bind *b, struct sql_rel *r);
/* Lists a table in sql_nested.tables. */
void sql_note_read_table(struct sql_bind *b, struct sql_rel *r);
/* Joins an item to the FROM of q, without a condition. */
void sql_from_append(
    struct sql_bind *b, struct sql_query *q, struct sql_join_node *item);
/* Replaces *q by a query that selects each of its columns unchanged. */
struct err *sql_wrap_query(struct sql_bind *b, struct sql_query **q);

/* ---- bind_with.c, bind_search.c ---- */
/* Binds a WITH clause (NULL: none) and brings its names into sight. The caller
 * restores b->ctes when they go out of sight. */
struct err *sql_bind_with(
    struct sql_bind *b, struct sql_scope *outer, const struct sql_with *with);
/* *out is the relation for a name that WITH defines, or NULL. */
struct err *sql_find_cte(
    struct sql_bind *b, const struct sql_name *name, struct sql_rel **out);
/* Binds the two terms of the body of a WITH RECURSIVE query. */
struct err *sql_bind_terms(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_bound_cte *cte,
    struct sql_query *terms[2]);
/* Adds the columns of SEARCH and CYCLE to the non-recursive term, or with
 * `recursive` to the recursive one. */
struct err *sql_add_search_columns(struct sql_bind *b,
    struct sql_bound_cte *cte, bool recursive, struct sql_query **term);

/* ---- bind_sub.c ---- */
/* Whether sql_bind_subquery binds e, with all its arguments. */
bool sql_is_subquery(const struct sql_expr *e);
struct err *sql_bind_subquery(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out);
/* The name of a result column without an alias, once e is bound. */
const char *sql_output_name(const struct sql_bind *b, const struct sql_expr *e);
/* The body of sql_sub.func (exec_sub.c). */
struct err *sql_run_subquery(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);
/* Returns the subquery that e calls, or NULL. */
const struct sql_sub *sql_sub_of(const struct expr *e);
bool sql_has_subquery(const struct expr *e);
/* Wraps a condition that is a subquery, so that it does not become a join. Then
 * it may stand in several places. */
struct expr *sql_shareable(struct arena *a, struct expr *e);
/* A test for sql_expr_any. */
bool sql_is_volatile_subquery(const struct expr *e, void *arg);

/* ---- pull_up.c, semi_join.c ---- */
/* Registers a plain query that is completely bound. Never fails. */
struct err *sql_query_bound(struct sql_bind *b, struct sql_query *q);
/* Simplifies all queries of the statement, once it is bound. */
struct err *sql_rewrite_queries(struct sql_bind *b);
/* Turns EXISTS and IN conditions of WHERE into semi and anti joins. */
struct err *sql_make_semi_joins(struct sql_bind *b, struct sql_query *q);
/* Moves the base row of `sub` behind that of q, and its relations into q. */
struct err *sql_absorb_query(
    struct sql_bind *b, struct sql_query *q, struct sql_query *sub);
/* Whether q only selects rows of its FROM and computes one row from each. */
bool sql_query_is_simple(const struct sql_query *q);
/* Whether e may be copied in place of a column: it is small and not volatile.
 */
bool sql_may_substitute(const struct expr *e);
/* Returns x AND y; either may be NULL. */
struct expr *sql_both(struct arena *a, struct expr *x, struct expr *y);
/* Returns e with each column i replaced by with[i], where that is not NULL. */
struct expr *sql_substitute(
    struct arena *a, struct expr *e, struct expr *const *with);

#endif
