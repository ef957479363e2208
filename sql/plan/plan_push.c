/* Decides which aggregates and which top-k the nodes compute. */
#include "sql/exec/partition/append.h"
#include "sql/exec/pushdown.h"
#include "sql/plan/estimate.h"

/* Beyond this a page of the first rows saves little over a page of all. */
#define TOP_MAX 2000u

bool
sql_can_push(struct sql_exec *x, const struct sql_rel *r)
{
	return r->kind == SQL_REL_TABLE && !r->lock && !r->partitions &&
	       !x->env->no_pushdown && x->src && x->src->ops->runs_programs &&
	       x->src->ops->runs_programs(x->src, r->table);
}

bool
sql_has_written(struct sql_exec *x, const struct sql_rel *r)
{
	return x->src->ops->has_written &&
	       x->src->ops->has_written(x->src, r->table);
}

struct err *
sql_plan_base(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	TRY(sql_plan_colocated(x, q, out));
	return *out ? NULL : sql_plan_from(x, q, out);
}

void
sql_push_top(struct sql_node *scan, const struct sql_query *q, uint64_t top)
{
	struct sql_exec *x = scan->x;
	struct ex_program p = {.kind = EX_PROGRAM_TOP, .limit = (uint32_t)top};

	if (!top || top > TOP_MAX)
		return;
	/* A volatile output may be computed for every row. */
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_expr_volatile(q->outs[i].expr))
			return;
	p.n_keys = q->n_sort;
	p.keys = NEW_N(x->arena, struct ex_program_key, q->n_sort);
	for (uint32_t i = 0; i < q->n_sort; i++)
		p.keys[i] = (struct ex_program_key){
		    sql_fold(x, q->outs[q->sort[i].out].expr),
		    {q->sort[i].desc, q->sort[i].nulls_first}};
	sql_scan_run(scan, &p, NULL);
}

/* ---- aggregates ---- */

struct ex_program *
sql_group_program(struct sql_exec *x, const struct sql_query *q)
{
	struct ex_program *p = NEW(x->arena, struct ex_program);

	p->kind = EX_PROGRAM_GROUP;
	p->n_keys = q->n_groups;
	p->keys = NEW_N(x->arena, struct ex_program_key, q->n_groups + 1);
	for (uint32_t i = 0; i < q->n_groups; i++)
		p->keys[i].e = sql_fold(x, q->groups[i]);
	p->n_aggs = q->n_aggs;
	p->aggs = NEW_N(x->arena, struct ex_program_agg, q->n_aggs + 1);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		ASSERT(c->n_args <= EX_AGG_ARGS_MAX);
		p->aggs[i] = (struct ex_program_agg){.agg = c->agg,
		    .type = c->type,
		    .n_args = c->n_args,
		    .filter = c->filter ? sql_fold(x, c->filter) : NULL};
		for (uint32_t k = 0; k < c->n_args; k++)
			p->aggs[i].args[k] = sql_fold(x, c->args[k]);
	}
	return p;
}

static bool
is_grouped_by(const struct sql_query *q, const struct sql_rel *r, uint32_t id)
{
	for (uint32_t i = 0; i < q->n_groups; i++)
		for (uint32_t k = 0; k < r->n_cols; k++)
			if (r->cols[k].id == id &&
			    q->groups[i]->node == EX_COLUMN &&
			    r->cols[k].pos == q->groups[i]->u.col + 1)
				return true;
	return false;
}

/* Every row is a group of its own, so that nodes would save nothing. */
static bool
is_grouped_by_key(const struct sql_query *q, const struct sql_rel *r)
{
	for (uint32_t i = 0; i < r->table->n_pkey; i++)
		if (!is_grouped_by(q, r, r->table->pkey[i]))
			return false;
	return true;
}

/* Returns a node of partial results over `base`, or NULL. */
static struct sql_node *
push_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node *base)
{
	const struct sql_colocated *join = sql_colocated_of(base);
	struct sql_node *scan = join ? join->scan : base;
	struct ex_program *p;

	if (sql_is_append(base) && q->n_rels == 1)
		return is_grouped_by_key(q, q->rels[0])
			   ? NULL
			   : sql_append_groups(base, q);
	if (!sql_agg_is_partial(q) ||
	    (!join && (!sql_is_scan(base) || q->n_rels != 1 ||
			  is_grouped_by_key(q, q->rels[0]))))
		return NULL;
	p = sql_group_program(x, q);
	if (join)
		p->join = join->join;
	if (!sql_scan_run(scan, p, join ? join->inner : NULL))
		return NULL;
	if (join)
		sql_colocated_pass(base);
	return sql_partial_node(base, scan, p, q->width);
}

static bool
only_counts(const struct sql_query *q)
{
	return !q->n_groups && !q->n_sets && q->n_aggs == 1 &&
	       q->aggs[0].agg->id == EX_AGG_COUNT_STAR && !q->aggs[0].filter;
}

/* The subquery of plan_eager.c. */
static struct err *
plan_partial(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_node *base;

	TRY(sql_plan_from(x, q, &base));
	*out = push_groups(x, q, base);
	if (!*out)
		*out = sql_partial_node(
		    base, NULL, sql_group_program(x, q), q->width);
	return NULL;
}

/* Sets *partial, or else *base. */
static struct err *
plan_input(struct sql_exec *x, const struct sql_query *q,
    struct sql_node **base, struct sql_node **partial)
{
	*partial = NULL;
	TRY(sql_plan_colocated(x, q, base));
	if (!*base)
		TRY(sql_plan_eager(x, q, partial));
	return *base || *partial ? NULL : sql_plan_from(x, q, base);
}

struct err *
sql_plan_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_node *base, *partial = NULL;

	if (q->partial)
		return plan_partial(x, q, out);
	TRY(sql_plan_extremes(x, q, &base));
	if (!base) {
		TRY(plan_input(x, q, &base, &partial));
		*out = base && only_counts(q) && sql_is_scan(base)
			   ? sql_count_node(base)
			   : NULL;
		if (base && only_counts(q) && sql_is_append(base))
			*out = sql_append_count(base);
		if (*out)
			return NULL;
		if (base)
			partial = push_groups(x, q, base);
	}
	*out = partial ? sql_agg_combine_node(x, q, partial)
		       : sql_agg_node(x, q, base);
	return NULL;
}
