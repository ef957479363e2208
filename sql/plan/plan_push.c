/* Decides which joins, aggregates and top-k the nodes compute. */
#include <math.h>

#include "expr/record/layout.h"
#include "sql/plan/append.h"
#include "sql/plan/goal.h"
#include "sql/plan/plan_vector.h"
#include "sql/plan/point.h"
#include "sql/plan/repartition.h"
#include "sql/plan/union_groups.h"
#include "sql/routine/effects.h"

/* What one page of a GROUP program holds and reads, roughly. */
#define PAGE_GROUPS     40000.0
#define PAGE_ROWS       200000.0
#define COST_GROUP_SENT (1.5 * SQL_COST_ROW_SENT)
/* Duplicates are removed at the nodes if there are so many rows for each value.
 */
#define DUPLICATES_MIN    2.0
#define DISTINCT_ROWS_MIN 500.0

/* Nodes would not notice a change of the fields before a cursor's first fetch.
 */
static bool
may_outlast_fields(const struct sql_exec *x, const struct sql_rel *r)
{
	for (uint32_t i = 0;
	     x->plan->effects & SQL_STARTS_LATER && i < r->n_used; i++)
		if (ex_may_hold_records(r->cols[r->used[i]].type))
			return true;
	return false;
}

bool
sql_can_push(struct sql_exec *x, const struct sql_rel *r)
{
	return r->kind == SQL_REL_TABLE && !r->lock && !r->partitions &&
	       !x->env->no_pushdown && x->src && x->src->ops->runs_programs &&
	       x->src->ops->runs_programs(x->src, r->table) &&
	       !may_outlast_fields(x, r);
}

/* Selected rows keep their keys and versions, so they can be locked. */
bool
sql_can_run(
    struct sql_exec *x, const struct sql_rel *r, enum ex_program_kind kind)
{
	struct sql_rel read = *r;

	read.partitions = NULL;
	if (kind == EX_PROGRAM_TOP)
		read.lock = SQL_ROW_FREE;
	return sql_can_push(x, &read);
}

bool
sql_has_written(struct sql_exec *x, const struct sql_rel *r)
{
	return x->src->ops->has_written &&
	       x->src->ops->has_written(x->src, r->table);
}

bool
sql_has_extended_programs(const struct sql_exec *x)
{
	return cl_has_level(x->env->catalog, CL_FEATURE_SCAN_OPTIONS);
}

/* ---- costs ---- */

double
sql_nodes_of(struct sql_exec *x, const struct sql_rel *r)
{
	return fmax(1, sql_rel_network(x, r).nodes);
}

static bool
is_column(const struct sql_rel *r, uint32_t id, const struct expr *e)
{
	for (uint32_t k = 0; e->node == EX_COLUMN && k < r->n_cols; k++)
		if (r->cols[k].id == id && r->cols[k].pos == e->u.col + 1)
			return true;
	return false;
}

double
sql_node_grouping_cost(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct ex_program *p, double rows,
    double *sent)
{
	struct expr **keys = NEW_N(x->arena, struct expr *, p->n_keys + 1);
	double groups = 1, pages = sql_nodes_of(x, r);
	bool adjacent = false; /* the rows of a group are */

	for (uint32_t i = 0; i < p->n_keys; i++) {
		keys[i] = p->keys[i].e;
		adjacent |= is_column(r, r->table->pkey[0], keys[i]);
	}
	if (p->n_keys)
		groups = sql_group_count(x, q, keys, p->n_keys, rows);
	if (!adjacent)
		pages = fmax(pages,
		    rows / (groups > PAGE_GROUPS ? PAGE_GROUPS : PAGE_ROWS));
	else if (cl_table_placing(r->table) == 1)
		pages = 1;
	/* Each page has those groups that one of its rows falls into. */
	*sent = fmax(groups, -expm1(-rows / pages / groups) * groups * pages);
	return rows * SQL_COST_NODE_HASH + *sent * COST_GROUP_SENT;
}

double
sql_pushed_result_cost(const struct sql_push_choice *c, const struct sql_rel *r)
{
	double sent, cost;

	if (!c->groups)
		return c->path->rows * SQL_COST_ROW_SENT;
	cost = sql_node_grouping_cost(
	    c->planning.x, c->planning.q, r, c->groups, c->path->rows, &sent);
	return cost + sent * SQL_COST_GATEWAY_GROUP;
}

/* Whether grouping so many rows by the keys of p leaves much fewer. */
static bool
removes_duplicates(struct sql_exec *x, const struct sql_query *q,
    const struct ex_program *p, double rows)
{
	struct expr **keys = NEW_N(x->arena, struct expr *, p->n_keys + 1);

	for (uint32_t i = 0; i < p->n_keys; i++)
		keys[i] = p->keys[i].e;
	return rows >= DISTINCT_ROWS_MIN &&
	       sql_group_count(x, q, keys, p->n_keys, rows) * DUPLICATES_MIN <=
		   rows;
}

/* The same for the only table of q. Its conditions are ignored, because little
 * is lost on few rows. */
static bool
scan_has_duplicates(
    struct sql_exec *x, const struct sql_query *q, const struct ex_program *p)
{
	return q->n_rels == 1 && q->rels[0]->kind == SQL_REL_TABLE &&
	       !q->rels[0]->table->series.window_us &&
	       removes_duplicates(
		   x, q, p, sql_table_rows(x, q->rels[0]->table));
}

/* ---- FROM and WHERE ---- */

static struct err *
plan_one(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	TRY(sql_plan_from(x, q, out));
	if (q->where && sql_scan_may_omit(*out))
		sql_scan_send_only(*out, sql_columns_above(x, q));
	else if (q->where && sql_is_append_plan(*out))
		sql_append_send_only(*out, sql_columns_above(x, q));
	return NULL;
}

/* Whether the base row has the key and the stamp of a locked or changed row,
 * which a join at the nodes does not return. */
static bool
has_row_keys(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock)
			return true;
	return false;
}

/* `groups` may be NULL. */
static struct err *
plan_join(struct sql_exec *x, const struct sql_query *q,
    const struct ex_program *groups, struct sql_pushed *out)
{
	struct sql_push_choice c = {.groups = groups};
	/* A join at the gateway can stop early. */
	bool stops = (q->limit || q->demand) && !q->grouped && !q->n_sort;

	sql_announce_points(x);
	sql_begin_from(x, q, &c.planning, &c.part);
	TRY(sql_best_path(&c.planning, &c.part, &c.path));
	c.planning.sent = sql_columns_sent(&c.planning, &c.part, c.path);
	if (groups && groups->n_keys > q->n_groups &&
	    !removes_duplicates(x, q, groups, c.path->rows))
		c.groups = NULL;
	c.cost = c.path->cost +
		 (c.groups ? c.path->rows * SQL_COST_GATEWAY_GROUP : 0);
	if (!stops && !has_row_keys(q)) {
		sql_offer_colocated(&c);
		sql_offer_broadcast(&c);
		TRY(sql_offer_eager(&c));
		sql_offer_repartition(&c);
	}
	if (c.build)
		TRY(c.build(c.plan, out));
	if (out->base || out->partial)
		return NULL;
	return sql_build_from(
	    &c.planning, &c.part, c.path, (struct sql_driver){0}, &out->base);
}

struct err *
sql_plan_base(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	struct sql_pushed rows = {0};

	if (q->n_rels < 2)
		return plan_one(x, q, out);
	TRY(plan_join(x, q, NULL, &rows));
	*out = rows.base;
	return NULL;
}

/* ---- the first rows ---- */

void
sql_push_top(
    struct sql_plan_node *scan, const struct sql_query *q, uint64_t top)
{
	struct sql_exec *x = scan->x;
	struct ex_program p = {.kind = EX_PROGRAM_TOP, .limit = (uint32_t)top};

	if (!top || top > SQL_TOP_MAX)
		return;
	/* A volatile output may be computed for every row. */
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_expr_volatile(q->outs[i].expr))
			return;
	p.n_keys = q->n_sort;
	p.keys = NEW_N(x->arena, struct ex_program_key, q->n_sort);
	for (uint32_t i = 0; i < q->n_sort; i++)
		p.keys[i] = (struct ex_program_key){
		    sql_fold_top_key(x, q->outs[q->sort[i].out].expr),
		    {q->sort[i].desc, q->sort[i].nulls_first}};
	sql_scan_run(scan, &p, NULL);
}

/* ---- aggregates ---- */

bool
sql_call_is_partial(const struct sql_agg_call *c)
{
	return ex_agg_is_partial(c->agg) && !c->n_order;
}

/* Whether each page of the query's only scan gives the call its rows in order,
 * and no two partial groups that are combined interleave. */
static bool
has_scan_order(const struct sql_query *q, const struct sql_agg_call *c)
{
	return c->n_order && c->order[0].implied && q->n_rels == 1 &&
	       !q->n_sets;
}

bool
sql_agg_is_partial(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (!sql_call_is_partial(&q->aggs[i]) &&
		    !has_scan_order(q, &q->aggs[i]))
			return false;
	return true;
}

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
		if (is_column(r, id, q->groups[i]))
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

/* Returns a node of partial results if `base` is a scan, or NULL. */
static struct sql_plan_node *
push_groups(struct sql_exec *x, const struct sql_query *q,
    const struct ex_program *p, struct sql_plan_node *base)
{
	bool append = sql_is_append_plan(base);

	if (!p || !(append || sql_is_scan_plan(base)) ||
	    (q->n_rels == 1 && is_grouped_by_key(q, q->rels[0])) ||
	    (p->n_keys > q->n_groups && !scan_has_duplicates(x, q, p)))
		return NULL;
	if (append && p->n_keys == q->n_groups && (!p->outlet || q->n_rels > 1))
		return q->n_rels == 1 ? sql_append_groups(base, q) : NULL;
	return (append ? sql_append_run(base, p) : sql_scan_run(base, p, NULL))
		   ? sql_partial_plan(base, q, p, true)
		   : NULL;
}

static bool
only_counts(const struct sql_query *q)
{
	return !q->n_groups && !q->n_sets && q->n_aggs == 1 &&
	       q->aggs[0].agg->id == EX_AGG_COUNT_STAR && !q->aggs[0].filter;
}

/* The nodes' plain count cannot leave out the rows that the transaction has
 * written, but a program can. */
static struct sql_plan_node *
push_count(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node *base)
{
	if (!only_counts(q) || q->partial)
		return NULL;
	if (sql_is_append_plan(base))
		return sql_append_count(base);
	if (!sql_is_scan_plan(base) ||
	    (q->n_rels == 1 && sql_scan_may_omit(base) &&
		sql_has_written(x, q->rels[0])))
		return NULL;
	return sql_count_plan(base);
}

/* Returns the first step of the aggregates of q, or NULL if they have none. */
static const struct ex_program *
first_step(struct sql_exec *x, const struct sql_query *q)
{
	return sql_agg_is_partial(q) ? sql_group_program(x, q)
				     : sql_distinct_program(x, q);
}

struct err *
sql_plan_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	const struct ex_program *p = NULL;
	struct sql_pushed rows = {0};

	TRY(sql_plan_union_groups(x, q, &rows.partial));
	if (!rows.partial)
		TRY(sql_plan_extremes(x, q, &rows.base));
	if (!rows.base || q->partial)
		p = sql_with_outlet(x, q, first_step(x, q));
	if (!rows.base && !rows.partial) {
		TRY(q->n_rels < 2 ? plan_one(x, q, &rows.base)
				  : plan_join(x, q, p, &rows));
		*out = rows.base ? push_count(x, q, rows.base) : NULL;
		if (*out)
			return NULL;
		if (rows.base)
			rows.partial = push_groups(x, q, p, rows.base);
	}
	*out = rows.partial ? sql_repartition_groups(q, p, rows.partial) : NULL;
	if (*out)
		return NULL;
	if (q->partial && !rows.partial)
		rows.partial = sql_partial_plan(rows.base, q, p, false);
	if (q->partial) /* for plan_eager.c or union_groups.c */
		*out = rows.partial;
	else if (!rows.partial)
		*out = sql_agg_plan(x, q, rows.base);
	else if (p->n_keys > q->n_groups)
		*out = sql_distinct_finish(x, q, p, rows.partial);
	else
		*out = SQL_PLAN(x, AGG, .left = rows.partial, .query = q,
		    .u.agg = {.combines = true, .named = q});
	return NULL;
}
