/* DISTINCT aggregates in two steps. The nodes group by the query's keys and by
 * the arguments of these aggregates, and compute partial states of the others.
 * The gateway aggregates the result: the DISTINCT calls as they are written,
 * and the others by stand-ins that take a partial state as their argument. */
#include "sql/plan/push_choice.h"

struct stand_in {
	struct ex_agg agg;
	struct ex_agg_ops ops;
	const struct ex_agg *real;
};

static struct ex_agg_ctx
real_call(const struct ex_agg_ctx *c)
{
	struct ex_agg_ctx real = *c;

	real.agg = ((const struct stand_in *)(const void *)c->agg)->real;
	return real;
}

static struct err *
add_state(const struct ex_agg_ctx *c, void *state, const struct val *args)
{
	struct ex_agg_ctx real = real_call(c);

	return ex_agg_combine(&real, state, args[0].u.s);
}

static struct err *
encode(const struct ex_agg_ctx *c, const void *state, struct buf *b)
{
	struct ex_agg_ctx real = real_call(c);

	return real.agg->ops->encode(&real, state, b);
}

static struct err *
combine(const struct ex_agg_ctx *c, void *state, struct cur *in)
{
	struct ex_agg_ctx real = real_call(c);

	return real.agg->ops->combine(&real, state, in);
}

static struct err *
finish(const struct ex_agg_ctx *c, const void *state, struct val *out)
{
	struct ex_agg_ctx real = real_call(c);

	return ex_agg_finish(&real, state, out);
}

static const struct ex_agg *
stand_in_for(struct arena *a, const struct ex_agg *real)
{
	struct stand_in *s = NEW(a, struct stand_in);

	s->real = real;
	s->ops = (struct ex_agg_ops){.size = real->ops->size,
	    .add = add_state,
	    .encode = encode,
	    .combine = combine,
	    .finish = finish};
	s->agg = (struct ex_agg){.name = real->name,
	    .ops = &s->ops,
	    .ret = real->ret,
	    .n_args = 1,
	    .args = {EX_BYTEA}};
	return &s->agg;
}

struct ex_program *
sql_distinct_program(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_query first = *q;
	uint32_t most = q->n_groups;

	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		if (!c->distinct && (c->n_order || !ex_agg_is_partial(c->agg)))
			return NULL;
		most += c->n_args + 1;
	}
	first.groups = NEW_N(x->arena, struct expr *, most);
	first.aggs = NEW_N(x->arena, struct sql_agg_call, q->n_aggs);
	first.n_aggs = 0;
	for (uint32_t i = 0; i < q->n_groups; i++)
		first.groups[i] = q->groups[i];
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		if (!c->distinct) {
			first.aggs[first.n_aggs++] = *c;
			continue;
		}
		/* No argument is computed for a row that FILTER rejects. */
		for (uint32_t k = 0; k < c->n_args; k++)
			first.groups[first.n_groups++] =
			    sql_only_if(x->arena, c->filter, c->args[k]);
		if (c->filter)
			first.groups[first.n_groups++] = c->filter;
	}
	return sql_group_program(x, &first);
}

/* Returns references to the next n columns of a computed row. */
static struct expr **
next_columns(
    struct arena *a, const struct ex_program *p, uint32_t *at, uint32_t n)
{
	struct expr **es = NEW_N(a, struct expr *, n + 1);

	for (uint32_t i = 0; i < n; i++, ++*at)
		es[i] = ex_column(a, *at,
		    *at < p->n_keys ? p->keys[*at].e->type : EX_BYTEA, -1);
	return es;
}

struct sql_plan_node *
sql_distinct_finish(struct sql_exec *x, const struct sql_query *q,
    const struct ex_program *p, struct sql_plan_node *partial)
{
	struct arena *a = x->arena;
	struct sql_query *second = arena_dup(a, q, sizeof *q);
	uint32_t key = 0, state = p->n_keys;
	struct sql_plan_node *n;

	second->width = p->n_keys + p->n_aggs;
	second->groups = next_columns(a, p, &key, q->n_groups);
	second->aggs = arena_dup(a, q->aggs, q->n_aggs * sizeof *q->aggs);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		struct sql_agg_call *c = &second->aggs[i];

		if (!c->distinct) {
			c->agg = stand_in_for(a, c->agg);
			c->n_args = 1;
			c->filter = NULL;
		}
		c->args =
		    next_columns(a, p, c->distinct ? &key : &state, c->n_args);
		if (c->filter)
			c->filter = *next_columns(a, p, &key, 1);
	}
	ASSERT(key == p->n_keys && state == second->width);
	n = sql_agg_plan(x, second, partial);
	/* Only the query itself has names for the keys. */
	n->u.agg.named = q;
	return n;
}
