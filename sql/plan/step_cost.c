#include "sql/plan/step_cost.h"

#include <math.h>

#include "sql/exec/partition/append.h"
#include "sql/explain/explain_cost.h"
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/push_choice.h"

#define COST_WINDOW_ROW 0.5
#define RUN_ROWS        4.0

/* Starts with the estimate of the child; NULL if none is needed. */
static struct sql_node_estimate *
begin(struct sql_node *n)
{
	if (!n->x->plan->explain || !n->left ||
	    sql_explain_estimate(n->x->arena, n->left))
		return NULL;
	n->estimate = n->left->estimate;
	n->estimate.rows = fmax(1, n->estimate.rows);
	return &n->estimate;
}

struct sql_node *
sql_cost_sort(struct sql_node *n, uint64_t top, bool streams)
{
	struct sql_node_estimate *e = begin(n);

	if (!e)
		return n;
	e->total += sql_sort_cost(e->rows, streams ? RUN_ROWS : (double)top);
	if (!streams)
		e->startup = e->total;
	return n;
}

struct sql_node *
sql_cost_groups(struct sql_node *n, const struct sql_query *q,
    struct expr *const *es, uint32_t count, bool streams)
{
	struct sql_node_estimate *e = begin(n);

	if (!e)
		return n;
	e->total += e->rows * SQL_COST_GROUP_ROW;
	if (!streams)
		e->startup = e->total;
	for (uint32_t i = 0; i < count; i++)
		if (!es[i])
			return n;
	e->rows = count ? sql_group_count(n->x, q, es, count, e->rows) : 1;
	return n;
}

struct sql_node *
sql_cost_partial(
    struct sql_node *n, const struct sql_query *q, const struct ex_program *p)
{
	struct sql_node_estimate *e = begin(n);
	uint32_t i = 0;
	double cost;

	if (!e)
		return n;
	while (i < q->n_rels && q->rels[i]->kind != SQL_REL_TABLE)
		i++;
	if (i == q->n_rels)
		return n;
	cost =
	    sql_node_grouping_cost(n->x, q, q->rels[i], p, e->rows, &e->rows);
	/* The cost of a join at the nodes includes its grouping. */
	if (sql_is_scan(n->left) || sql_is_append(n->left))
		e->total += cost;
	e->startup = e->total;
	return n;
}

void
sql_cost_unsent(struct sql_node *scan)
{
	struct sql_node_estimate *e = &scan->estimate;

	e->total = fmax(e->startup, e->total - e->rows * SQL_COST_ROW_SENT);
}

struct sql_node *
sql_cost_window(struct sql_node *n)
{
	struct sql_node_estimate *e = begin(n);

	if (e)
		e->total += e->rows * COST_WINDOW_ROW;
	return n;
}

struct sql_node *
sql_cost_limit(struct sql_node *n, uint64_t skip, uint64_t count)
{
	struct sql_node_estimate *e = begin(n);
	double per_row, skipped;

	if (!e)
		return n;
	per_row = (e->total - e->startup) / e->rows;
	skipped = fmin(e->rows, (double)skip);
	e->rows = fmax(1, fmin(e->rows - skipped, (double)count));
	e->startup += per_row * skipped;
	e->total = e->startup + per_row * e->rows;
	return n;
}
