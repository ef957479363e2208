/* The bound forms of what a query computes above FROM and WHERE, and the
 * functions that bind them. Included by bind_int.h.
 *
 * Each step computes over the row of the step before it:
 *
 *   base row    FROM and WHERE
 *   group row   if q->grouped: the aggregates, then the GROUP BY values
 *   window row  if q->windows: the window inputs, then the window calls
 *
 * The select list (q->outs) computes over the last of these rows. */
#ifndef SQL_BIND_SELECT_H
#define SQL_BIND_SELECT_H

#include "expr/agg/agg.h"
#include "sql/sql.h"

/* Call k of a window function stands in expressions as column SQL_WINDOW_COL +
 * k until the window row is laid out. See also SQL_AGG_COL. */
#define SQL_WINDOW_COL 0x20000000u

struct sql_bind;
struct sql_ectx;
struct sql_query;

struct sql_sort_key {
	uint32_t out; /* index in the row that is sorted */
	bool desc;
	bool nulls_first;
	bool implied; /* by DISTINCT ON; ORDER BY does not have it */
	bool hidden;  /* it only breaks ties, and EXPLAIN omits it */
	int position;
};

struct sql_agg_call {
	const struct ex_agg *agg;
	uint32_t type; /* of the result */
	/* Over the base row: the aggregate's arguments, then the expressions
	 * that only its ORDER BY needs. */
	struct expr **args;
	uint32_t n_args;
	struct expr *filter; /* over the base row; NULL: none */
	bool distinct;
	/* ORDER BY, WITHIN GROUP and DISTINCT, as indexes in args. */
	struct sql_sort_key *order;
	uint32_t n_order;
	/* Over the group row: the direct arguments of an ordered-set aggregate,
	 * or the arguments of GROUPING(). */
	struct expr **direct;
	uint32_t n_direct;
	int position;
};

struct sql_grouping_set {
	uint32_t *groups; /* indexes in q->groups, ascending */
	uint32_t n;
};

struct sql_window_spec {
	const struct sql_window *def;
	/* PARTITION BY, then ORDER BY, as indexes of window inputs. */
	struct sql_sort_key *keys;
	uint32_t n_partition, n_order;
	struct sql_frame frame;
	struct expr *offsets[2]; /* over no row; NULL: none */
};

struct sql_window_call {
	const struct ex_agg *agg;
	uint32_t type;
	uint32_t spec;
	uint32_t inputs[EX_AGG_ARGS_MAX + 1]; /* the arguments, then FILTER */
	/* A volatile argument over the window row, in place of an input. */
	struct expr *on_demand[EX_AGG_ARGS_MAX];
	uint32_t n_args;
	bool has_filter;
};

struct sql_windows {
	struct expr **inputs; /* over the group row, or else the base row */
	struct sql_window_spec *specs;
	struct sql_window_call *calls;
	uint32_t n_inputs, n_specs, n_calls;
	uint32_t inputs_cap, specs_cap, calls_cap;
};

/* ---- bind_agg.c ---- */
/* Whether sql_bind_aggregate binds this call: it names an aggregate or a window
 * function, or it is GROUPING(). */
bool sql_is_aggregate_call(const struct sql_expr *e, uint32_t n_args);
/* `args` are bound. The result is a placeholder column. */
struct err *sql_bind_aggregate(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out);
/* 42809 if a call of an ordinary function has *, DISTINCT, ORDER BY, WITHIN
 * GROUP, FILTER or OVER. */
struct err *sql_check_plain_call(struct sql_ectx *c, const struct sql_expr *e);
/* Adds a call to the aggregates of q, unless q has an equal one. *out is the
 * placeholder column for its result. */
struct err *sql_add_aggregate(struct sql_bind *b, struct sql_query *q,
    const struct sql_agg_call *call, struct expr **out);

/* A column that stands for the result of a call. */
struct expr *sql_call_result(
    struct arena *a, uint32_t col, const struct sql_agg_call *call);

/* ---- bind_group.c ---- */
struct err *sql_bind_group(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s);
/* Rewrites what follows grouping to compute over the group row; 42803. */
struct err *sql_settle_group(struct sql_bind *b, struct sql_query *q);
bool sql_set_has_group(const struct sql_grouping_set *s, uint32_t group);

/* ---- bind_window.c ---- */
/* Makes the names of the WINDOW clause known, before the select list. */
struct err *sql_declare_windows(
    struct sql_bind *b, struct sql_query *q, const struct sql_select *s);
/* *out is the placeholder column for the result. */
struct err *sql_add_window_call(struct sql_ectx *c,
    const struct sql_window *over, const struct sql_agg_call *call,
    struct expr **out);
/* Binds all window definitions, after the last call has been added. */
struct err *sql_bind_windows(struct sql_ectx *c, struct sql_query *q);
/* Rewrites the outputs to compute over the window row. */
struct err *sql_settle_windows(struct sql_bind *b, struct sql_query *q);
/* Makes the 42P20 for a window function in this clause. */
struct err *sql_window_not_allowed(
    struct arena *a, const char *clause, int position);

/* ---- bind_order.c ---- */
/* The index of the output that an item of c->clause names or numbers, or else
 * UINT32_MAX. With `columns_first`, a column of FROM hides an output name. */
struct err *sql_find_output(struct sql_ectx *c, const struct sql_query *q,
    const struct sql_expr *e, bool columns_first, uint32_t *out);
/* Fills in all of k but `out`. `e` is the bound expression of the item. */
struct err *sql_bind_sort_key(struct sql_ectx *c, const struct sql_order *o,
    const struct expr *e, struct sql_sort_key *k);
/* 42883 unless values of e's type can be grouped. */
struct err *sql_check_equality(
    struct arena *a, const struct expr *e, int position);
bool sql_sorts_by(const struct sql_sort_key *keys, uint32_t n, uint32_t out);
bool sql_same_keys(
    const struct sql_sort_key *x, const struct sql_sort_key *y, uint32_t n);
struct err *sql_bind_order(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s);
/* DISTINCT and DISTINCT ON, after ORDER BY. */
struct err *sql_bind_distinct(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s);
struct err *sql_bind_limit(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s);
/* Binds an argument of `keyword` that may use no column of its own query. */
struct err *sql_bind_constant(const struct sql_ectx *c,
    const struct sql_expr *e, const char *clause, const char *keyword,
    struct expr **out);
/* Coerces a number of rows to bigint. */
struct err *sql_coerce_count(
    struct sql_bind *b, const char *keyword, struct expr **e);

/* ---- placeholder.c ---- */
/* The first placeholder of that kind in e, or NULL. */
const struct expr *sql_find_aggregate(const struct expr *e);
const struct expr *sql_find_window_call(const struct expr *e);
bool sql_expr_returns_set(const struct expr *e);
/* A column with the type, position and other properties of e. */
struct expr *sql_column_for(
    struct arena *a, uint32_t col, const struct expr *e);
/* 0A000 if an argument of an "aggregate" or "window" call returns a set. */
struct err *sql_check_no_set(
    struct arena *a, const struct expr *arg, const char *kind);
/* Refuses set-returning calls that would be evaluated conditionally. */
struct err *sql_check_set_calls(struct arena *a, const struct expr *e);

/* ---- bind_select.c ---- */
/* Calls fn for every expression above WHERE that computes over the base row. */
typedef struct err *sql_expr_visitor(struct expr **e, void *arg);
struct err *sql_visit_select(
    struct sql_query *q, sql_expr_visitor *fn, void *arg);
/* Whether q->outs compute over the base row and give one row per base row: q
 * has no grouping, window, set-returning function or DISTINCT ON. Otherwise q
 * cannot be merged into another query, and conditions cannot move below its
 * select list. Plain DISTINCT and LIMIT are for the caller to check. */
bool sql_select_is_projection(const struct sql_query *q);

#endif
