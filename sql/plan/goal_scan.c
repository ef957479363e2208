/* Scans and estimates that the plans for a goal share. */
#include <math.h>

#include "expr/text/order_key.h"
#include "sql/plan/goal.h"
#include "sql/plan/methods.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/pushdown.h"
#include "sql/plan/scan.h"

#define ALL_ROWS 1e15
/* Of one row at a node. */
#define COST_REDUCE_ROW 0.4 /* aggregating it, or offering it to a top-k */
#define COST_RANK_ROW   1.2 /* ranking it in its group */

struct sql_network
sql_rel_network(struct sql_exec *x, const struct sql_rel *r)
{
	return r->kind == SQL_REL_TABLE ? sql_network_of(x, r->table)
					: (struct sql_network){0};
}

static const struct expr *
without_cast(const struct expr *e)
{
	return sql_behind_cast(e) ? e->args[0] : e;
}

bool
sql_may_be_keyed(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct expr *e)
{
	const struct cl_index *index;
	const struct sql_rel_col *col;
	const struct sql_rel *of;
	uint32_t id = 0; /* as an index has it for an expression */
	const struct expr *operand = ex_order_key_operand(e, &(struct str){0});
	size_t at = 0;

	e = without_cast(operand ? operand : e);
	if (r->table->open)
		return false;
	if (e->node == EX_COLUMN && sql_query_column(q, e->u.col, &of, &col))
		id = col->id;
	if (r->partitions || e->node == EX_CONST ||
	    (id && cl_table_in_key(r->table, id)))
		return true;
	while ((index = cl_index_each(x->env->catalog, r->table->id, &at)))
		for (uint32_t i = 0; i < index->n_columns; i++)
			if (index->columns[i].column == id)
				return true;
	return false;
}

struct sql_query *
sql_sorted_query(const struct sql_planning *p, struct sql_rel *r,
    const struct sql_term *terms, uint32_t n, double wanted)
{
	struct arena *a = p->x->arena;
	struct sql_query *q = NEW(a, struct sql_query);
	int64_t rows =
	    (int64_t)(wanted > 0 ? fmin(ceil(wanted), ALL_ROWS) : ALL_ROWS);

	*q = (struct sql_query){.kind = SQL_SELECT_PLAIN,
	    .n_rels = 1,
	    .rels = arena_dup(a, &r, sizeof(struct sql_rel *)),
	    .width = p->q->width,
	    .from = p->q->from,
	    .where = p->q->where,
	    .n_locked = p->q->n_locked,
	    .locking = p->q->locking,
	    .outs = NEW_N(a, struct sql_out, n + 1),
	    .sort = NEW_N(a, struct sql_sort_key, n + 1)};
	for (uint32_t i = 0; i < n; i++) {
		struct expr *e = terms[i].e;

		if (e->node == EX_CONST)
			continue;
		q->sort[q->n_sort++] = (struct sql_sort_key){.out = q->n_outs,
		    .desc = terms[i].desc,
		    .nulls_first = terms[i].nulls_first};
		q->outs[q->n_outs++].expr = sql_sorted_value(e);
	}
	q->limit = ex_const(a, val_int(EX_INT8, q->n_sort ? -rows : rows));
	return q;
}

struct err *
sql_goal_scan(const struct sql_planning *p, const struct sql_path *table,
    const struct sql_query *sorted, struct sql_plan_node **out)
{
	struct sql_conjs conjs = {0};

	for (uint32_t i = 0; i < table->filter.n; i++) {
		struct sql_conj c = table->filter.items[i];

		c.rels = c.rels != 0;
		sql_conjs_add(p->x, &conjs, c);
	}
	TRY(sql_scan_plan(p->x, sorted, table->rel, &conjs, p->flat, out));
	ASSERT(!sql_conjs_expr(p->x, &conjs));
	return NULL;
}

/* Returns the number of values that a condition lists for e, or 0. */
static uint32_t
listed_values(const struct sql_conjs *conjs, const struct expr *e)
{
	for (uint32_t i = 0; i < conjs->n; i++) {
		const struct expr *c = conjs->items[i].e;

		if (!c->n_args || !ex_equal(without_cast(c->args[0]), e))
			continue;
		if (c->node == EX_IS_NULL)
			return 1;
		if (c->args[c->n_args - 1]->node == EX_CONST &&
		    (c->node == EX_IN || sql_is_hashable(c)))
			return c->n_args - 1;
	}
	return e->node == EX_CONST;
}

double
sql_values_under(const struct sql_planning *p, const struct sql_conjs *conjs,
    struct expr *const *es, uint32_t n, double rows)
{
	struct expr **others = NEW_N(p->x->arena, struct expr *, n + 1);
	uint32_t n_others = 0;
	double listed = 1;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t values = listed_values(conjs, es[i]);

		if (values)
			listed = fmin(rows, listed * values);
		else
			others[n_others++] = es[i];
	}
	if (n_others)
		listed *= sql_group_count(p->x, p->q, others, n_others, rows);
	return fmax(1, fmin(rows, listed));
}

static double
penalty(const struct sql_exec *x, const struct sql_goal *g)
{
	bool sorts = g->n_terms && x->env->disabled & SQL_METHOD_SORT;
	bool hashes = g->aggregates && x->env->disabled & SQL_METHOD_HASHAGG;

	return sorts || hashes ? SQL_COST_DISABLED : 0;
}

double
sql_plain_cost(const struct sql_planning *p, const struct sql_goal *g,
    const struct sql_path *path)
{
	bool reduces = g->first || (g->aggregates && sql_agg_is_partial(p->q));
	double per_row =
	    g->n_groups && !g->aggregates ? COST_RANK_ROW : COST_REDUCE_ROW;
	double rows = path->rows, cost = path->cost, kept = rows;

	if (reduces)
		kept = fmin(rows, fmax(1, (double)g->first) *
				      sql_values_under(p, &path->filter,
					  g->groups, g->n_groups, rows));
	if (reduces && (g->aggregates || kept <= EX_PROGRAM_LIMIT_MAX) &&
	    path->kind == SQL_PATH_REL &&
	    sql_can_run(p->x, path->rel,
		g->aggregates ? EX_PROGRAM_GROUP : EX_PROGRAM_TOP))
		cost = fmax(1, cost - (rows - kept) * SQL_COST_ROW_SENT) +
		       rows * per_row;
	else if (reduces)
		cost += rows * SQL_COST_GROUP_ROW;
	if (g->n_terms || (g->aggregates && !reduces))
		cost += sql_sort_cost(kept, reduces ? g->wanted : 0);
	return cost / g->n_inputs + penalty(p->x, g);
}
