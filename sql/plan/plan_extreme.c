/* min and max from the ends of keys.
 *
 * For each aggregate the plan reads one row, as ORDER BY ... LIMIT 1 would. All
 * these rows satisfy WHERE, so the usual aggregation over them is the result.
 */
#include "sql/exec/partition/append.h"
#include "sql/exec/pushdown.h"
#include "sql/plan/plan_int.h"

#define EXTREMES_MAX 8u

/* Both children end after one row, and then keep returning none. */
static struct err *
both_next(struct sql_node *n, struct val **row)
{
	TRY(sql_pull(n->left, row));
	return *row ? NULL : sql_pull(n->right, row);
}

static struct sql_node *
both_node(struct sql_node *left, struct sql_node *right)
{
	struct sql_node *n =
	    sql_node_new(left->x, sizeof *n, "Append", both_next);

	n->left = left;
	n->right = right;
	return n;
}

static struct expr *
sorted_value(struct expr *arg)
{
	/* varchar is aggregated as text. */
	return arg->node == EX_TYPMOD && sql_behind_cast(arg) ? arg->args[0]
							      : arg;
}

/* SELECT arg FROM ... WHERE ... AND arg IS NOT NULL ORDER BY arg LIMIT 1 */
static struct sql_query *
first_row_query(
    struct arena *a, const struct sql_query *q, const struct sql_agg_call *call)
{
	struct sql_query *one = NEW(a, struct sql_query);
	struct expr **args = NEW_N(a, struct expr *, 3);

	args[2] = sorted_value(call->args[0]);
	args[1] = ex_op(a, EX_IS_NOT_NULL, EX_BOOL, &args[2], 1);
	args[0] = q->where;
	*one = *q;
	one->where = q->where ? ex_op(a, EX_AND, EX_BOOL, args, 2) : args[1];
	one->grouped = one->distinct = false;
	one->n_aggs = one->n_distinct_on = one->n_ties = 0;
	one->windows = NULL;
	one->outs = NEW(a, struct sql_out);
	one->outs->expr = args[2];
	one->sort = NEW(a, struct sql_sort_key);
	one->sort->desc = ex_agg_extreme(call->agg) == EX_MAX;
	one->n_outs = one->n_visible = one->n_sort = 1;
	one->limit = ex_const(a, val_int(EX_INT8, 1));
	one->offset = NULL;
	return one;
}

static bool
is_eligible(const struct sql_query *q)
{
	if (q->n_groups || q->n_sets || !q->n_aggs ||
	    q->n_aggs > EXTREMES_MAX || q->n_rels != 1 ||
	    q->rels[0]->kind != SQL_REL_TABLE ||
	    (q->where && sql_expr_volatile(q->where)))
		return false;
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		if (!ex_agg_extreme(c->agg) || c->filter ||
		    ex_type_is_record(c->args[0]->type) ||
		    sql_expr_volatile(c->args[0]))
			return false;
	}
	return true;
}

struct err *
sql_plan_extremes(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_node *all = NULL;

	*out = NULL;
	if (!is_eligible(q))
		return NULL;
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		struct sql_query *one =
		    first_row_query(x->arena, q, &q->aggs[i]);
		struct sql_node *n;

		TRY(sql_plan_from(x, one, &n));
		if (sql_is_append(n) && n->sorted)
			sql_append_take_limit(n, one, 1);
		else if (sql_is_scan(n) && sql_scan_order(n, one))
			sql_scan_limit(n, 1);
		else
			return NULL;
		n = sql_limit_node(x, n, 0, 1, NULL, 0);
		all = all ? both_node(all, n) : n;
	}
	*out = all;
	return NULL;
}
