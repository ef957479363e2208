/* Rows that come from no table, and what happens to single rows on their way:
 * subqueries, VALUES, filters. */
#include "base/arena_room.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/build.h"
#include "sql/exec/nested.h"
#include "sql/exec/rescan.h"
#include "sql/exec/row_key.h"

/* ---- a subquery in FROM ---- */

void
sql_place_row(const struct sql_rel *r, const struct val *row, struct val *flat)
{
	for (uint32_t i = 0; i < r->n_used; i++)
		flat[r->cols[r->used[i]].pos - 1] = row[r->used[i]];
}

struct subquery {
	struct sql_node node;
	const struct sql_plan_node *plan;
	struct sql_exec *run; /* of a LATERAL one */
};

/* Plans a LATERAL subquery for the values that the base row has now. */
static struct err *
plan_lateral(struct subquery *s)
{
	const struct sql_boundary *lateral = s->plan->u.rel.rel->lateral;
	struct sql_exec *x = s->node.x;
	struct ex_ctx ctx =
	    sql_ctx(x, x->arena, s->plan->flat, s->plan->query->width);
	struct val *values = NEW_N(x->arena, struct val, lateral->n_captures);

	for (uint32_t i = 0; i < lateral->n_captures; i++)
		TRY(ex_eval(&ctx, lateral->captures[i].expr, &values[i]));
	TRY(arena_room(x->arena, sql_row_bytes(values, lateral->n_captures)));
	s->run = sql_nested_open(x, lateral, values);
	return sql_query_node(s->run, s->plan->u.rel.query, &s->node.left);
}

static struct err *
subquery_next(struct sql_node *n, struct val **row)
{
	struct subquery *s = (struct subquery *)(void *)n;

	TRY(sql_check_stack(n->x->arena, 0));
	if (!n->left)
		TRY(plan_lateral(s));
	TRY(sql_pull_some(n->left, n->wanted, row));
	if (!*row)
		return NULL;
	sql_place_row(s->plan->u.rel.rel, *row, s->plan->flat);
	*row = s->plan->flat;
	return NULL;
}

static void
subquery_close(struct sql_node *n)
{
	struct subquery *s = (struct subquery *)(void *)n;
	const struct sql_node *plan = n->left;

	if (!s->run)
		return;
	n->left = NULL;
	sql_nested_end(s->run, plan, &n->left, NULL);
}

struct err *
sql_build_subquery(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct subquery *s =
	    sql_node_new(x, sizeof *s, "Subquery Scan", subquery_next);

	if (x->plan->explain)
		s->node.title =
		    arena_printf(x->arena, "Subquery Scan on %s", r->name);
	s->node.close = subquery_close;
	s->plan = plan;
	*out = &s->node;
	return plan->left ? sql_build(x, plan->left, &s->node.left) : NULL;
}

/* ---- marks ---- */

static struct err *
mark_next(struct sql_node *n, struct val **row)
{
	n->plan->flat[n->plan->u.rel.rel->mark.pos - 1] = val_bool(true);
	return sql_pull_some(n->left, n->wanted, row);
}

struct sql_node *
sql_build_mark(const struct sql_plan_node *plan, struct sql_node *child)
{
	return sql_node_above(plan, child, sizeof *child, NULL, mark_next);
}

/* ---- VALUES, and one row of nothing ---- */

struct values {
	struct sql_node node;
	const struct sql_query *query;
	uint32_t at;
	struct val *row;
};

static struct err *
values_next(struct sql_node *n, struct val **row)
{
	struct values *v = (struct values *)(void *)n;
	struct ex_ctx ctx = sql_ctx(n->x, n->scratch, NULL, 0);
	struct expr **es;

	*row = NULL;
	TRY(sql_tick(n->x));
	if (v->at == v->query->n_rows)
		return NULL;
	arena_reset(n->scratch);
	es = v->query->rows[v->at++];
	for (uint32_t i = 0; i < v->query->width; i++)
		TRY(ex_eval(&ctx, es[i], &v->row[i]));
	*row = v->row;
	return NULL;
}

struct sql_node *
sql_values_node(struct sql_exec *x, const struct sql_query *q)
{
	struct values *v = sql_node_new(x, sizeof *v,
	    q->n_rows == 1 ? "Result" : "Values Scan on \"*VALUES*\"",
	    values_next);

	v->node.estimate.rows = q->n_rows;
	v->query = q;
	v->row = NEW_N(x->arena, struct val, q->width + 1);
	return &v->node;
}

static struct err *
once_next(struct sql_node *n, struct val **row)
{
	struct values *v = (struct values *)(void *)n;

	*row = v->at++ ? NULL : v->row;
	return NULL;
}

struct sql_node *
sql_once_node(struct sql_exec *x)
{
	struct values *v = sql_node_new(x, sizeof *v, "Result", once_next);

	v->row = NEW(x->arena, struct val);
	return &v->node;
}

/* ---- filter ---- */

static struct err *
filter_next(struct sql_node *n, struct val **row)
{
	for (;;) {
		struct ex_ctx ctx;
		bool pass;

		arena_reset(n->scratch);
		TRY(sql_pull_some(n->left, n->wanted, row));
		if (!*row)
			return NULL;
		ctx = sql_ctx(n->x, n->scratch, *row, n->plan->width);
		TRY(ex_test(&ctx, n->plan->u.filter.cond, &pass));
		if (pass)
			return NULL;
		n->actual.removed++;
	}
}

bool
sql_filter_rescan(struct sql_node *n)
{
	return n->next == filter_next;
}

struct sql_node *
sql_build_filter(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_query *q = plan->query;
	struct expr *cond = plan->u.filter.cond;
	struct sql_exec *x = child->x;
	struct sql_node *n;

	if (plan->kind == SQL_PLAN_HAVING)
		child = sql_lookahead_having(child, q, cond);
	else if (plan->flat)
		child = sql_lookahead_rels(child, q, plan->u.filter.rels,
		    plan->flat, sql_sites_add(x, NULL, cond));
	n = sql_node_above(plan, child, sizeof *n, NULL, filter_next);
	/* EXPLAIN shows the condition under the node that it filters. */
	while (!child->title && child->left)
		child = child->left;
	if (x->plan->explain)
		sql_node_prop(child, "Filter",
		    sql_expr_text(x->arena, q, cond,
			q->grouped && child->title &&
			    strstr(child->title, "Aggregate")));
	return n;
}
