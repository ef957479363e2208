/* Plans the steps of a query above FROM and WHERE: grouping, the select list,
 * DISTINCT, ORDER BY and LIMIT. */
#include "sql/exec/exec_int.h"

/* ---- LIMIT ---- */

struct window {
	uint64_t skip, count;
	bool limited;
};

static struct err *
count_of(struct sql_exec *x, struct expr *e, const char *what,
    const char *sqlstate, struct val *out)
{
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);

	TRY(ex_eval(&ctx, sql_fold(x, e), out));
	if (!out->null && out->u.i < 0)
		return ERR(x->arena, sqlstate, "%s must not be negative", what);
	return NULL;
}

static struct err *
find_window(struct sql_exec *x, const struct sql_query *q, struct window *w)
{
	struct val v;

	*w = (struct window){0, UINT64_MAX, q->offset || q->limit};
	if (q->offset) {
		TRY(count_of(x, q->offset, "OFFSET",
		    ERRCODE_INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE, &v));
		w->skip = v.null ? 0 : (uint64_t)v.u.i;
	}
	if (q->limit) {
		TRY(count_of(x, q->limit, "LIMIT",
		    ERRCODE_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE, &v));
		w->count = v.null ? UINT64_MAX : (uint64_t)v.u.i;
	}
	return NULL;
}

/* How many rows below the window are wanted; 0: no bound. */
static uint64_t
wanted(const struct window *w)
{
	uint64_t n;

	if (!w->limited || w->count == UINT64_MAX ||
	    __builtin_add_overflow(w->skip, w->count, &n))
		return 0;
	return n;
}

/* ---- queries ---- */

static bool
only_counts(const struct sql_query *q)
{
	if (!q->grouped || q->n_groups || q->n_aggs != 1)
		return false;
	return q->aggs[0].agg->kind == EX_AGG_COUNT_STAR && !q->aggs[0].filter;
}

static void
plan_group(struct sql_exec *x, const struct sql_query *q, struct sql_node **n)
{
	struct sql_node *count = NULL;

	if (only_counts(q) && sql_is_scan(*n))
		count = sql_count_node(*n);
	*n = count ? count : sql_agg_node(x, q, *n);
	if (q->having)
		*n = sql_filter_node(
		    x, q, *n, sql_fold(x, q->having), q->n_aggs + q->n_groups);
}

static struct err *
plan_rows(struct sql_exec *x, const struct sql_query *q, struct sql_node **n)
{
	switch (q->kind) {
	case SQL_SELECT_PLAIN:
		return sql_plan_from(x, q, n);
	case SQL_SELECT_VALUES:
		*n = sql_values_node(x, q);
		return NULL;
	default:
		return sql_plan_setop(x, q, n);
	}
}

/* Whether the outputs are the rows as they come. */
static bool
passes_through(const struct sql_query *q)
{
	if (q->kind == SQL_SELECT_PLAIN || q->n_outs != q->width)
		return false;
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (q->outs[i].expr->node != EX_COLUMN ||
		    q->outs[i].expr->u.col != i)
			return false;
	return true;
}

struct err *
sql_plan_query(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_node *n, *scan;
	struct window w;
	bool sorted = q->n_sort == 0;

	TRY(find_window(x, q, &w));
	TRY(plan_rows(x, q, &n));
	scan = sql_is_scan(n) && !q->grouped ? n : NULL;
	if (!sorted && scan && q->n_rels == 1)
		sorted = sql_scan_order(scan, q);
	if (scan && sorted && !q->distinct && !q->n_locked)
		sql_scan_limit(scan, wanted(&w));
	if (q->grouped)
		plan_group(x, q, &n);
	if (!passes_through(q))
		n = sql_project_node(
		    x, q, n, q->grouped ? q->n_aggs + q->n_groups : q->width);
	if (q->distinct)
		n = sql_distinct_node(x, q, n);
	if (!sorted)
		n = sql_sort_node(x, q, n, q->n_locked ? 0 : wanted(&w));
	if (q->n_locked)
		n = sql_lock_node(x, q, n, wanted(&w));
	if (w.limited)
		n = sql_limit_node(x, n, w.skip, w.count);
	n->query = q;
	*out = n;
	return NULL;
}
