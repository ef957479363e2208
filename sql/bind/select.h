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

struct sql_bind;
struct sql_ectx;
struct sql_query;

struct sql_sort_key {
	uint32_t out; /* index in the row that is sorted */
	bool desc;
	bool nulls_first;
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

struct sql_windows;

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
