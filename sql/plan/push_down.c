/* Pushes conditions into the subqueries of FROM that were not merged. The bound
 * query stays as it is; the plan gets a shallow copy. */
#include "sql/plan/condition.h"
#include "sql/rewrite/leakproof.h"

#define SETOP_DEPTH_MAX 8

/* Rewrites expressions over one row into expressions over another. */
struct mapping {
	struct expr **to; /* by position; NULL: the column has no equivalent */
	uint32_t n;
};

static bool
is_unmapped(const struct expr *e, void *arg)
{
	const struct mapping *m = arg;

	return e->node == EX_COLUMN &&
	       (e->u.col >= m->n || !m->to[e->u.col] ||
		   !sql_may_substitute(m->to[e->u.col]));
}

/* Returns NULL if e has no equivalent. */
static struct expr *
map_expr(struct sql_exec *x, struct expr *e, struct mapping m)
{
	if (!e || sql_expr_any(e, is_unmapped, &m))
		return NULL;
	return sql_substitute(x->arena, e, m.to);
}

static struct mapping
mapping_new(struct sql_exec *x, uint32_t n)
{
	return (struct mapping){NEW_N(x->arena, struct expr *, n + 1), n};
}

/* Returns e, which is over the outputs of q, over its base row; or NULL. */
static struct expr *
below_select(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct mapping outs = mapping_new(x, q->n_visible), groups;

	if (q->windows || q->returns_sets || q->n_distinct_on || q->n_sets ||
	    (q->grouped && !q->n_groups))
		return NULL;
	for (uint32_t i = 0; i < q->n_visible; i++)
		outs.to[i] = q->outs[i].expr;
	e = map_expr(x, e, outs);
	if (!q->grouped)
		return e;
	groups = mapping_new(x, q->n_aggs + q->n_groups);
	for (uint32_t i = 0; i < q->n_groups; i++)
		groups.to[q->n_aggs + i] = q->groups[i];
	return map_expr(x, e, groups);
}

/* Replaces *q by a copy with the condition e over its outputs. Returns whether
 * all rows of the copy satisfy e. */
static bool
push(struct sql_exec *x, struct sql_query **q, struct expr *e, unsigned depth)
{
	struct sql_setop *op = (*q)->setop;
	bool complete = true;

	if ((*q)->limit || (*q)->offset || (*q)->kind == SQL_SELECT_VALUES)
		return false;
	if (op ? op->recursion || depth > SETOP_DEPTH_MAX
	       : !(e = below_select(x, *q, e)))
		return false;
	if ((*q)->barrier && !sql_is_leakproof(e))
		return false;
	*q = arena_dup(x->arena, *q, sizeof **q);
	if (!op) {
		(*q)->where = sql_both(x->arena, (*q)->where, e);
		return true;
	}
	op = (*q)->setop = arena_dup(x->arena, op, sizeof *op);
	op->branches =
	    arena_dup(x->arena, op->branches, op->n * sizeof *op->branches);
	/* The right side of EXCEPT needs no condition to be right, and the left
	 * side still has it from outside if it cannot take it. */
	for (uint32_t i = 0; i < op->n; i++)
		complete &= push(x, &op->branches[i], e, depth + 1);
	return complete;
}

const struct sql_query *
sql_push_down(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs)
{
	struct sql_query *query = r->query;
	struct mapping outputs;

	if (conjs->n == 0)
		return query;
	outputs = mapping_new(x, q->width);
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		outputs.to[c->pos - 1] =
		    ex_column(x->arena, c->id, c->type, c->typmod);
	}
	for (uint32_t i = 0; i < conjs->n; i++) {
		struct sql_conj *c = &conjs->items[i];
		struct expr *e =
		    sql_expr_volatile(c->e) ? NULL : map_expr(x, c->e, outputs);

		c->taken = e && push(x, &query, e, 0);
	}
	return query;
}
