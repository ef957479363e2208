/* Aggregates that a few rows decide: min and max, and calls with DISTINCT.
 *
 * For each aggregate the plan reads these rows: from an end of a key, as a sort
 * with LIMIT 1 would, or by a skip scan. All of them satisfy WHERE and no
 * aggregate counts duplicates, so aggregating them gives the result. */
#include "base/mutate.h"
#include "sql/plan/append.h"
#include "sql/plan/goal.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/pushdown.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/leakproof.h"

/* Each aggregate takes a request. More of them must be cheaper than a scan. */
#define AGGREGATES_FEW 8u

static struct sql_plan_node *
union_node(struct sql_plan_node **inputs, uint32_t n)
{
	return n == 1 ? *inputs
		      : SQL_PLAN((*inputs)->x, UNION, .u.inputs = {inputs, n});
}

static struct sql_plan_node *
both_node(struct sql_plan_node *left, struct sql_plan_node *right)
{
	struct sql_plan_node *both[] = {left, right};

	return union_node(arena_dup(left->x->arena, both, sizeof both), 2);
}

/* SELECT arg FROM ... WHERE ... AND arg IS NOT NULL ORDER BY arg LIMIT 1 */
static struct sql_query *
first_row_query(
    struct arena *a, const struct sql_query *q, const struct sql_agg_call *call)
{
	struct sql_query *one = NEW(a, struct sql_query);
	struct expr **args = NEW_N(a, struct expr *, 3);

	args[2] = sql_sorted_value(call->args[0]);
	args[1] = ex_op(a, EX_IS_NOT_NULL, EX_BOOL, &args[2], 1);
	args[0] = q->where;
	*one = *q;
	one->where = q->where ? ex_op(a, EX_AND, EX_BOOL, args, 2) : args[1];
	one->grouped = one->partial = one->distinct = false;
	one->n_aggs = one->n_distinct_on = one->n_ties = 0;
	one->windows = NULL;
	one->demand = NULL;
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
is_stable(struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (sql_expr_volatile(es[i]) || sql_expr_returns_set(es[i]) ||
		    ex_type_is_record(es[i]->type))
			return false;
	return true;
}

static bool
reads_one_table(const struct sql_query *q)
{
	return q->n_rels == 1 && q->rels[0]->kind == SQL_REL_TABLE;
}

/* A row policy is tested on the rows that are read, whatever it calls. */
static bool
has_volatile_input(const struct sql_query *q)
{
	struct sql_query own = *q;

	if (reads_one_table(q) && q->from->kind == SQL_FROM_REL)
		own.from = NULL;
	return sql_input_is_volatile(&own);
}

/* Whether duplicates of rows cannot change the result. *n_extremes is the
 * number of calls of min and max. */
static bool
is_eligible(const struct sql_query *q, uint32_t *n_extremes)
{
	*n_extremes = 0;
	if (!q->from || q->n_sets)
		return false;
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		if (!(ex_agg_extreme(c->agg) || c->distinct) || c->filter ||
		    !is_stable(c->args, c->n_args))
			return false;
		*n_extremes += ex_agg_extreme(c->agg) != 0;
	}
	return is_stable(q->groups, q->n_groups) && !has_volatile_input(q);
}

/* The first row of each group in the order of a call of min or max. */
static struct sql_goal
extreme_goal(
    struct arena *a, const struct sql_query *q, const struct sql_agg_call *call)
{
	struct sql_term t = {sql_sorted_value(call->args[0]),
	    ex_agg_extreme(call->agg) == EX_MAX, false};

	return (struct sql_goal){.terms = arena_dup(a, &t, sizeof t),
	    .n_terms = 1,
	    .groups = q->groups,
	    .n_groups = q->n_groups - q->n_dependent,
	    .aggregates = q->n_groups > 0,
	    .wanted = !q->n_groups,
	    .first = 1,
	    .n_inputs = q->n_aggs};
}

/* ---- min and max without groups ---- */

static struct err *
plan_key_end(
    struct sql_exec *x, const struct sql_query *one, struct sql_plan_node **out)
{
	TRY(sql_plan_from(x, one, out));
	if (sql_is_append_plan(*out) && (*out)->sorted)
		sql_append_take_limit(*out, one, 1);
	else if (sql_is_scan_plan(*out) && sql_scan_order(*out, one))
		sql_scan_limit(*out, 1);
	else
		*out = NULL;
	return NULL;
}

static struct err *
plan_extreme(struct sql_exec *x, const struct sql_query *q,
    const struct sql_agg_call *call, struct sql_plan_node **out)
{
	struct sql_query *one = first_row_query(x->arena, q, call);
	struct sql_goal g = extreme_goal(x->arena, q, call);
	struct sql_input in = {0};

	*out = NULL;
	if (reads_one_table(q))
		TRY(plan_key_end(x, one, out));
	/* IS NOT NULL is also tested for rows that the joins remove. */
	if (!*out && sql_is_leakproof(g.terms->e)) {
		g.exact = true;
		TRY((reads_one_table(q) ? sql_try_skip_scan : sql_try_driver)(
		    x, one, &g, &in));
		*out = in.node;
	}
	if (*out && (!in.node || in.n_sorted))
		*out = sql_limit_plan(x, *out, 0, 1, NULL, 0);
	return NULL;
}

static bool
are_too_many(struct sql_exec *x, const struct sql_query *q)
{
	return q->n_aggs > AGGREGATES_FEW &&
	       (!reads_one_table(q) || mutate("many_extremes_scan") ||
		   q->n_aggs * sql_round_trip_cost(x, q->rels[0]->table) >
		       sql_table_rows(x, q->rels[0]->table));
}

struct err *
sql_plan_extremes(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	struct sql_plan_node **all;
	uint32_t n_extremes;

	*out = NULL;
	if (q->n_groups || !q->n_aggs || !is_eligible(q, &n_extremes) ||
	    n_extremes < q->n_aggs || are_too_many(x, q))
		return NULL;
	all = NEW_N(x->arena, struct sql_plan_node *, q->n_aggs);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		TRY(plan_extreme(x, q, &q->aggs[i], &all[i]));
		if (!all[i])
			return NULL;
	}
	*out = union_node(all, q->n_aggs);
	return NULL;
}

/* ---- groups, and calls with DISTINCT ---- */

/* One row for each value of the groups and of n arguments. */
static struct sql_goal
distinct_goal(struct arena *a, const struct sql_query *q,
    struct expr *const *args, uint32_t n)
{
	struct sql_goal g = {.first = 1,
	    .n_inputs = q->n_aggs ? q->n_aggs : 1,
	    .aggregates = true};

	g.groups = NEW_N(a, struct expr *, q->n_groups + n + 1);
	for (; g.n_groups < q->n_groups - q->n_dependent; g.n_groups++)
		g.groups[g.n_groups] = q->groups[g.n_groups];
	for (uint32_t i = 0; i < n; i++)
		g.groups[g.n_groups++] = args[i];
	return g;
}

/* Adds a skip scan to *all. *found is false if there is none that pays. */
static struct err *
add_skip_scan(struct sql_exec *x, const struct sql_query *q, struct sql_goal g,
    struct sql_input *all, bool *found)
{
	struct sql_input in = {0};

	TRY(sql_try_skip_scan(x, q, &g, &in));
	*found = in.node != NULL;
	if (!in.node)
		return NULL;
	all->node = all->node ? both_node(all->node, in.node) : in.node;
	all->cost += in.cost;
	return NULL;
}

/* If a key has its NULLs at the wanted end, a filter passes over them. It also
 * hides the groups that have only NULLs, which another scan has to find. */
static struct err *
plan_skip_scans(
    struct sql_exec *x, const struct sql_query *q, struct sql_input *in)
{
	bool found = true, has_all_groups = !q->n_groups;
	struct sql_input all = {0};
	struct arena *a = x->arena;

	for (uint32_t i = 0; i < q->n_aggs && found; i++) {
		const struct sql_agg_call *c = &q->aggs[i];
		struct sql_goal g =
		    ex_agg_extreme(c->agg)
			? extreme_goal(a, q, c)
			: distinct_goal(a, q, c->args, c->n_args);

		TRY(add_skip_scan(x, q, g, &all, &found));
		has_all_groups |= found;
		g.n_inputs += !has_all_groups;
		if (!found && g.n_terms && sql_is_leakproof(g.terms->e))
			TRY(add_skip_scan(
			    x, first_row_query(a, q, c), g, &all, &found));
	}
	if (found && !has_all_groups)
		TRY(add_skip_scan(
		    x, q, distinct_goal(a, q, NULL, 0), &all, &found));
	if (found)
		*in = all;
	return NULL;
}

struct err *
sql_try_deciding_rows(
    struct sql_exec *x, const struct sql_query *q, struct sql_input *in)
{
	uint32_t n_extremes;

	if (x->trial || q->partial || !reads_one_table(q) ||
	    q->n_aggs > AGGREGATES_FEW || !is_eligible(q, &n_extremes) ||
	    (!q->n_groups && n_extremes == q->n_aggs))
		return NULL;
	return plan_skip_scans(x, q, in);
}
