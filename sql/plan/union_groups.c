#include "sql/plan/union_groups.h"

#include "sql/plan/driver.h"
#include "sql/plan/goal.h"
#include "sql/plan/push_choice.h"
#include "sql/plan/time_zone.h"

static bool
is_plain_union(const struct sql_query *u)
{
	if (u->kind != SQL_SELECT_UNION || u->distinct || u->setop->recursion ||
	    u->n_sort || u->limit || u->offset)
		return false;
	for (uint32_t i = 0; i < u->setop->n; i++) {
		const struct sql_query *b = u->setop->branches[i];

		if (!b->from || !sql_query_is_simple(b) || sql_query_locks(b))
			return false;
		for (uint32_t k = 0; k < b->n_outs; k++)
			if (!sql_may_substitute(b->outs[k].expr) ||
			    sql_has_subquery(b->outs[k].expr))
				return false;
	}
	return true;
}

static struct expr **
substitute_all(struct arena *a, struct expr *const *es, uint32_t n,
    struct expr *const *row)
{
	struct expr **out = NEW_N(a, struct expr *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = sql_substitute(a, es[i], row);
	return out;
}

/* Returns a copy of a branch that returns the partial groups of q. */
static struct sql_query *
grouped_branch(
    struct arena *a, const struct sql_query *q, const struct sql_query *branch)
{
	struct sql_query *b = arena_dup(a, branch, sizeof *b);
	struct expr **row = NEW_N(a, struct expr *, q->width + 1);
	const struct sql_rel *r = q->rels[0];

	for (uint32_t i = 0; i < r->n_used; i++)
		row[r->cols[r->used[i]].pos - 1] = b->outs[r->used[i]].expr;
	b->grouped = b->partial = true;
	b->n_groups = q->n_groups;
	b->groups = substitute_all(a, q->groups, q->n_groups, row);
	b->n_aggs = q->n_aggs;
	b->aggs = NEW_N(a, struct sql_agg_call, q->n_aggs + 1);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		struct sql_agg_call *c = &b->aggs[i];

		*c = q->aggs[i];
		c->args = substitute_all(a, c->args, c->n_args, row);
		if (c->filter)
			c->filter = sql_substitute(a, c->filter, row);
	}
	b->n_outs = b->n_visible = q->n_groups + q->n_aggs;
	b->outs = NEW_N(a, struct sql_out, b->n_outs + 1);
	for (uint32_t i = 0; i < b->n_outs; i++)
		b->outs[i].expr = ex_column(
		    a, i, i < q->n_groups ? q->groups[i]->type : EX_BYTEA, -1);
	return b;
}

bool
sql_may_group_branches(const struct sql_exec *x, const struct sql_rel *r)
{
	return r->kind == SQL_REL_QUERY && !r->lateral && !r->security &&
	       !r->mark.pos && !x->env->no_pushdown && is_plain_union(r->query);
}

struct err *
sql_group_branches(
    struct sql_exec *x, const struct sql_query *q, const struct sql_query **out)
{
	const struct sql_rel *r = q->n_rels == 1 ? q->rels[0] : NULL;
	struct arena *a = x->arena;
	struct sql_planning p;
	struct sql_part part;
	struct sql_setop *op;
	struct sql_query *u;

	*out = NULL;
	if (!r || !sql_may_group_branches(x, r) || !sql_agg_is_partial(q))
		return NULL;
	sql_begin_from(x, q, &p, &part);
	u = arena_dup(a, sql_push_down(x, q, r, &part.conjs), sizeof *u);
	if (sql_conjs_expr(x, &part.conjs))
		return NULL;
	op = u->setop = arena_dup(a, u->setop, sizeof *op);
	op->branches = arena_dup(a, op->branches, op->n * sizeof *op->branches);
	for (uint32_t i = 0; i < op->n; i++) {
		struct sql_query *b = grouped_branch(a, q, op->branches[i]);

		TRY(arena_check(a));
		if (!sql_agg_is_partial(b) ||
		    !sql_nodes_can_run(x, sql_group_program(x, b)))
			return NULL;
		op->branches[i] = b;
	}
	*out = u;
	return NULL;
}

struct err *
sql_plan_union_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	const struct sql_query *u;

	*out = NULL;
	TRY(sql_group_branches(x, q, &u));
	return u ? sql_plan_setop(x, u, out) : NULL;
}
