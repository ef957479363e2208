/* Passes an order and a number of rows on to subqueries and to the branches of
 * UNION. The bound query stays as it is; the plan gets a shallow copy. */
#include <math.h>

#include "sql/plan/goal.h"

/* A merge keeps all its branches open. */
#define BRANCHES_MAX 32u

/* Returns e, which is over the outputs of q, as an output of q; or NULL. */
static struct expr *
as_output(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct expr **outs;

	if (e->node == EX_COLUMN)
		return q->outs[e->u.col].expr;
	outs = NEW_N(x->arena, struct expr *, q->n_outs + 1);
	for (uint32_t i = 0; i < q->n_outs; i++)
		outs[i] = q->outs[i].expr;
	e = sql_substitute(x->arena, e, outs);
	return sql_may_substitute(e) && !sql_has_subquery(e) ? e : NULL;
}

/* Returns how many terms the query's own ORDER BY satisfies. */
static uint32_t
own_order(struct sql_exec *x, const struct sql_query *q,
    const struct sql_term *terms, uint32_t n)
{
	uint32_t i = 0;

	for (; i < n && i < q->n_sort; i++) {
		const struct expr *e = as_output(x, q, terms[i].e);
		const struct sql_sort_key *k = &q->sort[i];

		if (!e || !ex_equal(e, q->outs[k->out].expr) ||
		    k->desc != terms[i].desc ||
		    k->nulls_first != terms[i].nulls_first)
			break;
	}
	return i;
}

/* Gives the copy q an ORDER BY, and returns the number of its keys. */
static uint32_t
add_order(struct sql_exec *x, struct sql_query *q, const struct sql_term *terms,
    uint32_t n)
{
	struct sql_out *outs =
	    NEW_N(x->arena, struct sql_out, q->n_outs + n + 1);

	for (uint32_t i = 0; i < q->n_outs; i++)
		outs[i] = q->outs[i];
	q->outs = outs;
	q->sort = NEW_N(x->arena, struct sql_sort_key, n + 1);
	for (const struct sql_term *t = terms; q->n_sort < n; t++) {
		struct expr *e = as_output(x, q, t->e);
		uint32_t out =
		    t->e->node == EX_COLUMN ? t->e->u.col : q->n_outs;

		if (!e)
			break;
		if (out == q->n_outs)
			outs[q->n_outs++] =
			    (struct sql_out){.expr = e, .name = "?sort?"};
		q->sort[q->n_sort++] = (struct sql_sort_key){
		    .out = out, .desc = t->desc, .nulls_first = t->nulls_first};
	}
	return q->n_sort;
}

struct sql_query *
sql_demand_of(struct sql_exec *x, const struct sql_query *q,
    const struct sql_term *terms, uint32_t *n, double wanted, uint64_t limit)
{
	struct sql_query *copy;
	uint32_t asked = *n;

	if (q->locking || q->n_locked || q->partial || q->returns_sets ||
	    (q->setop && q->setop->recursion) || sql_has_volatile_output(q))
		return NULL;
	copy = sql_with_demand(x->arena, q);
	*n = q->n_sort || q->limit || q->offset
		 ? own_order(x, q, terms, asked)
		 : add_order(x, copy, terms, asked);
	if (asked && !*n)
		return NULL;
	copy->demand->rows = wanted;
	if (limit && limit <= INT64_MAX && *n == asked && !q->limit)
		copy->limit =
		    ex_const(x->arena, val_int(EX_INT8, (int64_t)limit));
	return copy;
}

/* ---- UNION ---- */

struct merging {
	struct sql_exec *x;
	const struct sql_query *q;
	struct sql_term *terms;    /* over the columns of a branch */
	struct sql_sort_key *keys; /* the terms follow these columns */
	struct expr **es;
	double wanted, cost;
	uint64_t limit;
};

static struct err *
plan_branch(struct merging *m, const struct sql_query *branch,
    struct sql_plan_node **out)
{
	uint32_t n = m->q->n_sort, width = m->q->width + n;
	struct sql_exec *x = m->x;
	struct sql_query *copy =
	    sql_demand_of(x, branch, m->terms, &n, m->wanted, m->limit);

	TRY(sql_plan_query(x, copy ? copy : branch, out));
	m->cost += copy ? copy->demand->cost : INFINITY;
	*out = sql_select_plan(x, *out, m->q->width, m->es, width);
	if (!copy || n < m->q->n_sort)
		*out = sql_sort_plan(
		    x, *out, width, m->keys, m->q->n_sort, m->limit);
	return arena_check(x->arena);
}

static struct err *
merge_branches(struct merging *m, struct sql_plan_node **out)
{
	const struct sql_query *q = m->q;
	struct arena *a = m->x->arena;
	struct sql_plan_node **nodes =
	    NEW_N(a, struct sql_plan_node *, q->setop->n);

	m->terms = NEW_N(a, struct sql_term, q->n_sort);
	m->keys = arena_dup(a, q->sort, q->n_sort * sizeof *q->sort);
	m->es = NEW_N(a, struct expr *, q->width + q->n_sort);
	for (uint32_t i = 0; i < q->width; i++)
		m->es[i] =
		    sql_column_for(a, i, q->setop->branches[0]->outs[i].expr);
	for (uint32_t i = 0; i < q->n_sort; i++) {
		struct sql_sort_key *k = &m->keys[i];

		m->terms[i] = (struct sql_term){
		    q->outs[k->out].expr, k->desc, k->nulls_first};
		k->out = q->width + i;
		m->es[k->out] = sql_fold(m->x, m->terms[i].e);
	}
	for (uint32_t i = 0; i < q->setop->n; i++)
		TRY(plan_branch(m, q->setop->branches[i], &nodes[i]));
	*out = SQL_PLAN(m->x, MERGE, .keys = m->keys, .n_keys = q->n_sort,
	    .u.inputs = {nodes, q->setop->n});
	sql_note_sort(*out, q, m->es);
	return NULL;
}

static struct err *
append_branches(struct merging *m, struct sql_plan_node **out)
{
	struct arena *a = m->x->arena;
	struct sql_query *q = arena_dup(a, m->q, sizeof *q);
	struct sql_setop *op = q->setop = arena_dup(a, q->setop, sizeof *op);
	uint32_t n = 0;

	op->branches = arena_dup(a, op->branches, op->n * sizeof *op->branches);
	for (uint32_t i = 0; i < op->n; i++) {
		struct sql_query *copy = sql_demand_of(
		    m->x, op->branches[i], NULL, &n, m->wanted, 0);

		op->branches[i] = copy ? copy : op->branches[i];
	}
	TRY(sql_plan_setop(m->x, q, out));
	for (uint32_t i = 0; i < op->n; i++)
		m->cost += op->branches[i]->demand
			       ? op->branches[i]->demand->cost
			       : INFINITY;
	return NULL;
}

struct err *
sql_try_branches(struct sql_exec *x, const struct sql_query *q, double wanted,
    uint64_t limit, struct sql_input *in)
{
	struct merging m = {.x = x,
	    .q = q,
	    .wanted = wanted,
	    .limit = q->distinct || q->n_distinct_on ? 0 : limit};

	if (q->kind != SQL_SELECT_UNION || q->setop->recursion ||
	    q->setop->n > BRANCHES_MAX || !(wanted > 0))
		return NULL;
	TRY(sql_check_stack(x->arena, 0));
	TRY(q->n_sort ? merge_branches(&m, &in->node)
		      : append_branches(&m, &in->node));
	in->n_sorted = q->n_sort;
	in->cost = m.cost;
	return NULL;
}
