#include "sql/explain/explain_plan.h"

#include <math.h>

#include "expr/extension/extension.h"
#include "sql/bind/system.h"
#include "sql/exec/partition/append.h"
#include "sql/explain/explain_cost.h"
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/push_choice.h"

#define COST_WINDOW_ROW 0.5
#define RUN_ROWS        4.0

/* Starts with the estimate of the child; NULL if there is none. */
static struct sql_node_estimate *
begin(struct sql_node *n)
{
	if (!n->left || sql_explain_estimate(n->x->arena, n->left))
		return NULL;
	n->estimate = n->left->estimate;
	n->estimate.rows = fmax(1, n->estimate.rows);
	return &n->estimate;
}

static void
cost_sort(struct sql_node *n, uint64_t top, bool streams)
{
	struct sql_node_estimate *e = begin(n);

	if (!e)
		return;
	e->total += sql_sort_cost(e->rows, streams ? RUN_ROWS : (double)top);
	if (!streams)
		e->startup = e->total;
}

static void
cost_groups(struct sql_node *n, const struct sql_query *q,
    struct expr *const *es, uint32_t count, bool streams)
{
	struct sql_node_estimate *e = begin(n);

	if (!e)
		return;
	e->total += e->rows * SQL_COST_GROUP_ROW;
	if (!streams)
		e->startup = e->total;
	for (uint32_t i = 0; i < count; i++)
		if (!es[i])
			return;
	e->rows = count ? sql_group_count(n->x, q, es, count, e->rows) : 1;
}

static void
cost_partial(
    struct sql_node *n, const struct sql_query *q, const struct ex_program *p)
{
	struct sql_node_estimate *e = begin(n);
	uint32_t i = 0;
	double cost;

	if (!e)
		return;
	while (i < q->n_rels && q->rels[i]->kind != SQL_REL_TABLE)
		i++;
	if (i == q->n_rels)
		return;
	cost =
	    sql_node_grouping_cost(n->x, q, q->rels[i], p, e->rows, &e->rows);
	/* The cost of a join at the nodes includes its grouping. */
	if (sql_is_scan(n->left) || sql_is_append(n->left))
		e->total += cost;
	e->startup = e->total;
}

static void
cost_window(struct sql_node *n)
{
	struct sql_node_estimate *e = begin(n);

	if (e)
		e->total += e->rows * COST_WINDOW_ROW;
}

static void
cost_limit(struct sql_node *n, uint64_t skip, uint64_t count)
{
	struct sql_node_estimate *e = begin(n);
	double per_row, skipped;

	if (!e)
		return;
	per_row = (e->total - e->startup) / e->rows;
	skipped = fmin(e->rows, (double)skip);
	e->rows = fmax(1, fmin(e->rows - skipped, (double)count));
	e->startup += per_row * skipped;
	e->total = e->startup + per_row * e->rows;
}

/* EXPLAIN shows a filter as part of the node below. A scan has its own
 * estimate. */
static void
cost_path(struct sql_node *n, const struct sql_plan_notes *notes)
{
	while (!n->title && n->left)
		n = n->left;
	if (n->estimate.total || !notes->path.rows)
		return;
	n->estimate = notes->path;
	if (notes->joins && n->left)
		n->estimate.startup += n->left->estimate.startup;
	n->estimate.startup = fmin(n->estimate.startup, n->estimate.total);
}

static void
explain_keys(struct sql_node *n, const struct sql_plan_node *plan)
{
	const struct sql_query *q = plan->notes->sort_query;
	struct expr *const *es = plan->notes->sort_exprs;
	const struct sql_sort_key *keys = plan->keys;
	uint32_t n_presorted =
	    plan->kind == SQL_PLAN_SORT ? plan->u.sort.presorted : 0;
	struct arena *a = n->x->arena;
	const char **all = NEW_N(a, const char *, plan->n_keys + 1);
	const char **plain = NEW_N(a, const char *, plan->n_keys + 1);
	uint32_t i;

	for (i = 0; i < plan->n_keys && !keys[i].hidden; i++) {
		const struct sql_sort_key *k = &keys[i];

		plain[i] = sql_expr_text(a, q, es[k->out], q->grouped);
		all[i] =
		    arena_printf(a, "%s%s%s", plain[i], k->desc ? " DESC" : "",
			k->nulls_first == k->desc ? ""
			: k->nulls_first          ? " NULLS FIRST"
						  : " NULLS LAST");
	}
	sql_node_list(n, "Sort Key", all, i);
	if (n_presorted)
		sql_node_list(n, "Presorted Key", plain, n_presorted);
}

void
sql_explain_table(
    struct sql_node *n, const struct cl_table *t, const char *alias)
{
	struct arena *a = n->x->arena;
	const char *name = arena_cstr(a, t->name);

	sql_node_field(n, "Relation Name", name);
	if (n->x->plan->verbose)
		sql_node_field(n, "Schema",
		    arena_cstr(
			a, sql_schema_name(n->x->env->catalog, t->schema)));
	sql_node_field(n, "Alias", alias ? alias : name);
}

void
sql_explain_change(struct sql_node *n, const struct sql_change *ch)
{
	static const char *const verbs[] = {[SQL_STMT_INSERT] = "Insert",
	    [SQL_STMT_UPDATE] = "Update",
	    [SQL_STMT_DELETE] = "Delete",
	    [SQL_STMT_MERGE] = "Merge"};

	n->title = arena_printf(n->x->arena, "%s on %.*s", verbs[ch->kind],
	    STR_FMT(ch->table->name));
	sql_node_field(n, "Operation", verbs[ch->kind]);
	sql_explain_table(n, ch->table, NULL);
}

static void
explain_relation(struct sql_node *n, const struct sql_rel *r)
{
	if (r->kind == SQL_REL_VIRTUAL)
		sql_node_field(n, "Relation Name", r->virtual->name);
	else if (r->kind == SQL_REL_CTE || r->kind == SQL_REL_WORKING)
		sql_node_field(n, "CTE Name", r->with->ast->name);
	else if (r->kind == SQL_REL_FUNCTION && r->n_calls == 1 &&
		 r->calls[0].call->node == EX_CALL)
		sql_node_field(n, "Function Name",
		    ex_member_name(r->calls[0].call->u.func->name));
	sql_node_field(n, "Alias", r->name);
}

void
sql_explain_plan(struct sql_node *n, const struct sql_plan_node *plan)
{
	const struct sql_plan_notes *notes = plan->notes;

	if (plan->estimate.total || plan->kind == SQL_PLAN_SCAN)
		n->estimate = plan->estimate;
	if (plan->kind == SQL_PLAN_SCAN)
		sql_explain_scan(n, plan->u.scan);
	else if (plan->kind == SQL_PLAN_RELATION)
		explain_relation(n, plan->u.rel.rel);
	else if (plan->kind == SQL_PLAN_SORT)
		cost_sort(n, plan->u.sort.top, plan->u.sort.presorted > 0);
	else if (plan->kind == SQL_PLAN_PARTIAL &&
		 plan->u.partial.program->kind == EX_PROGRAM_GROUP)
		cost_partial(n, plan->query, plan->u.partial.program);
	else if (plan->kind == SQL_PLAN_WINDOW)
		cost_window(n);
	else if (plan->kind == SQL_PLAN_LIMIT)
		cost_limit(n, plan->u.limit.skip, plan->u.limit.count);
	if (!notes)
		return;
	cost_path(n, notes);
	if (notes->grouped)
		cost_groups(n, notes->grouped, notes->groups, notes->n_groups,
		    notes->streams);
	if (notes->sort_exprs)
		explain_keys(n, plan);
}
