/* The boundary between the planner and the executor: builds the nodes of a
 * plan, and provides the planner's services. */
#include "sql/exec/build.h"

#include "sql/exec/batch/lookahead.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/nested.h"
#include "sql/explain/explain_plan.h"
#include "sql/plan/path.h"

static struct err *
build_relation(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	static sql_build_tree_fn *const by_kind[] = {
	    [SQL_REL_QUERY] = sql_build_subquery,
	    [SQL_REL_VIRTUAL] = sql_build_virtual,
	    [SQL_REL_CTE] = sql_build_cte,
	    [SQL_REL_FUNCTION] = sql_build_function,
	    [SQL_REL_WORKING] = sql_build_working,
	};

	ASSERT(plan->u.rel.rel->kind != SQL_REL_TABLE);
	return by_kind[plan->u.rel.rel->kind](x, plan, out);
}

static struct err *
build_leaf(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	if (plan->kind == SQL_PLAN_ONCE)
		*out = sql_once_node(x);
	else if (plan->kind == SQL_PLAN_VALUES)
		*out = sql_values_node(x, plan->query);
	else
		*out = plan->u.supplied;
	ASSERT((*out)->x == x);
	return NULL;
}

static const struct {
	sql_build_fn *above;
	sql_build_tree_fn *tree;
} builders[] = {
    [SQL_PLAN_ONCE] = {.tree = build_leaf},
    [SQL_PLAN_VALUES] = {.tree = build_leaf},
    [SQL_PLAN_SCAN] = {.tree = sql_build_scan},
    [SQL_PLAN_APPEND] = {.tree = sql_build_append},
    [SQL_PLAN_RELATION] = {.tree = build_relation},
    [SQL_PLAN_SUPPLIED] = {.tree = build_leaf},
    [SQL_PLAN_MARK] = {.above = sql_build_mark},
    [SQL_PLAN_FILTER] = {.above = sql_build_filter},
    [SQL_PLAN_HAVING] = {.above = sql_build_filter},
    [SQL_PLAN_JOIN] = {.tree = sql_build_join},
    [SQL_PLAN_LATERAL] = {.tree = sql_build_lateral},
    [SQL_PLAN_UNIQUE_KEYS] = {.above = sql_build_unique_keys},
    [SQL_PLAN_COLOCATED] = {.above = sql_build_colocated},
    [SQL_PLAN_BROADCAST] = {.tree = sql_build_broadcast},
    [SQL_PLAN_EXCHANGE] = {.tree = sql_build_exchange},
    [SQL_PLAN_COUNT] = {.above = sql_build_count},
    [SQL_PLAN_PARTIAL] = {.above = sql_build_partial},
    [SQL_PLAN_AGG] = {.above = sql_build_agg},
    [SQL_PLAN_WINDOW] = {.above = sql_build_window},
    [SQL_PLAN_SELECT] = {.above = sql_build_select},
    [SQL_PLAN_KEYED] = {.above = sql_build_keyed},
    [SQL_PLAN_LATE_FETCH] = {.above = sql_build_late_fetch},
    [SQL_PLAN_SCATTER] = {.above = sql_build_scatter},
    [SQL_PLAN_RESERVE] = {.above = sql_build_reserve},
    [SQL_PLAN_SORT] = {.above = sql_build_sort},
    [SQL_PLAN_DISTINCT] = {.above = sql_build_distinct},
    [SQL_PLAN_RUN_LIMIT] = {.above = sql_build_run_limit},
    [SQL_PLAN_LIMIT] = {.above = sql_build_limit},
    [SQL_PLAN_BUFFER] = {.above = sql_build_buffer},
    [SQL_PLAN_LOCK] = {.above = sql_build_lock},
    [SQL_PLAN_STAGED] = {.tree = sql_build_staged},
    [SQL_PLAN_RINGS] = {.tree = sql_build_rings},
    [SQL_PLAN_UNION] = {.tree = sql_build_union},
    [SQL_PLAN_MERGE] = {.tree = sql_build_merge},
    [SQL_PLAN_SETOP] = {.tree = sql_build_setop},
    [SQL_PLAN_RECURSION] = {.tree = sql_build_recursion},
};

struct err *
sql_build(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct sql_node *n = NULL;

	TRY(sql_check_stack(x->arena, 0));
	if (builders[plan->kind].tree) {
		TRY(builders[plan->kind].tree(x, plan, &n));
	} else {
		TRY(sql_build(x, plan->left, &n));
		n = builders[plan->kind].above(plan, n);
	}
	if (x->plan->explain)
		sql_explain_plan(n, plan);
	*out = n;
	return NULL;
}

struct err *
sql_query_node(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_plan_node *plan;

	TRY(sql_plan_query(x, q, &plan));
	return sql_build(x, plan, out);
}

/* ---- services ---- */

static struct err *
trial_rows(struct sql_exec *x, const struct sql_query *q, uint64_t wanted,
    struct sql_plan_node **out)
{
	struct sql_node *n;

	TRY(q->grouped ? sql_trial_groups(x, q, &n)
		       : sql_trial_from(x, q, wanted, &n));
	*out = SQL_PLAN(x, SUPPLIED, .sorted = n->sorted, .u.supplied = n);
	return NULL;
}

const struct sql_services sql_executor_services = {.run_ahead = sql_run_ahead,
    .run_arms_ahead = sql_run_arms_ahead,
    .note_joined = sql_note_joined,
    .cost_of_joins = sql_cost_of_joins,
    .working_rows = sql_working_rows,
    .trial_rows = trial_rows};

struct err *
sql_plan_root(struct sql_exec *x, struct sql_node **out)
{
	const struct sql_plan *p = x->plan;

	TRY(p->change ? sql_change_node(x, p->change, out)
		      : sql_query_node(x, p->query, out));
	*out = sql_statement_node(x, *out);
	return NULL;
}
