#include "sql/rewrite/walk.h"

#include "base/fiber.h"

void
sql_walk_expr(struct sql_walk *w, const struct expr *e)
{
	if (e && !w->matched)
		w->matched = sql_expr_any(e, w->expr, w);
}

void
sql_walk_list(struct sql_walk *w, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; es && i < n; i++)
		sql_walk_expr(w, es[i]);
}

void
sql_walk_tree(struct sql_walk *w, const struct sql_join_node *j)
{
	const struct sql_rel *r;

	for (; j->kind != SQL_FROM_REL; j = j->left) {
		sql_walk_expr(w, j->on);
		sql_walk_tree(w, j->right);
	}
	r = j->rel;
	sql_walk_expr(w, r->security);
	for (uint32_t i = 0; i < r->n_calls; i++)
		sql_walk_expr(w, r->calls[i].call);
	for (uint32_t i = 0; r->lateral && i < r->lateral->n_captures; i++)
		sql_walk_expr(w, r->lateral->captures[i].expr);
	if (w->rel)
		w->rel(w, r);
	else if (r->kind == SQL_REL_QUERY)
		sql_walk_query(w, r->query);
}

void
sql_walk_grouping(struct sql_walk *w, const struct sql_query *q)
{
	sql_walk_list(w, q->groups, q->n_groups);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		sql_walk_list(w, q->aggs[i].args, q->aggs[i].n_args);
		sql_walk_list(w, q->aggs[i].direct, q->aggs[i].n_direct);
		sql_walk_expr(w, q->aggs[i].filter);
	}
}

void
sql_walk_input(struct sql_walk *w, const struct sql_query *q)
{
	const struct sql_windows *windows = q->windows;

	/* WITH queries can refer to each other to any depth. */
	if (fiber_stack_left() < FIBER_STACK_NODE) {
		w->matched = true;
		w->found |= SQL_WALK_EFFECTS;
		return;
	}
	if (q->from)
		sql_walk_tree(w, q->from);
	sql_walk_expr(w, q->where);
	sql_walk_grouping(w, q);
	sql_walk_expr(w, q->having);
	for (uint32_t i = 0; i < q->n_rows; i++)
		sql_walk_list(w, q->rows[i], q->width);
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		sql_walk_query(w, q->setop->branches[i]);
	if (!windows)
		return;
	sql_walk_list(w, windows->inputs, windows->n_inputs);
	for (uint32_t i = 0; i < windows->n_specs; i++)
		sql_walk_list(w, windows->specs[i].offsets, 2);
	for (uint32_t i = 0; i < windows->n_calls; i++)
		sql_walk_list(w, windows->calls[i].on_demand, EX_AGG_ARGS_MAX);
}

void
sql_walk_query(struct sql_walk *w, const struct sql_query *q)
{
	if (q->n_locked || q->locking)
		w->found |= SQL_WALK_EFFECTS;
	sql_walk_input(w, q);
	for (uint32_t i = 0; q->outs && i < q->n_outs; i++)
		sql_walk_expr(w, q->outs[i].expr);
	sql_walk_expr(w, q->limit);
	sql_walk_expr(w, q->offset);
}
