/* The rows and costs of the relations of a join, and of lookups in them, in the
 * units of estimate.h. */
#include <math.h>

#include "expr/array/array.h"
#include "sql/plan/estimate.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/push_choice.h"
#include "sql/plan/union_groups.h"
#include "sql/plan/virtual_key.h"

#define ROWS_FUNCTION   100.0
#define ROWS_ARRAY      10.0
#define SEL_FILTER      0.3
#define SEL_EQUAL       0.05
#define TRIAL_DEPTH_MAX 2u
#define DAY_US          86400e6
/* A row costs this many times more by lookup than in a scan. */
#define LOOKUP_PENALTY 3.0

uint64_t
sql_tree_rels(const struct sql_query *q, const struct sql_join_node *j)
{
	uint64_t rels = 0;

	for (; j->kind != SQL_FROM_REL; j = j->left)
		rels |= sql_tree_rels(q, j->right);
	return rels | sql_rel_bit(q, j->rel);
}

/* ---- relations ---- */

static struct err *price_query(const struct sql_planning *outer,
    const struct sql_query *q, struct sql_path *out);

static struct err *
price_from(const struct sql_planning *outer, const struct sql_query *q,
    struct sql_path *out)
{
	struct sql_exec *x = outer->x;
	struct sql_planning p = {.x = x, .q = q, .trials = outer->trials};
	struct sql_part part = {.tree = q->from};
	const struct sql_query *branches = NULL;
	struct sql_path *path;

	if (q->partial)
		TRY(sql_group_branches(x, q, &branches));
	if (branches)
		return price_query(outer, branches, out);
	if (q->where)
		sql_split_and(
		    x, q, sql_fold_condition(x, q->where), &part.conjs);
	TRY(sql_best_path(&p, &part, &path));
	out->rows = path->rows;
	out->cost = path->cost;
	if (q->grouped && q->n_rels == 1 && sql_agg_is_partial(q) &&
	    sql_can_push_to_partitions(x, q->rels[0]))
		sql_price_partial(x, q, out);
	return NULL;
}

/* Estimates how many of the base rows grouping and DISTINCT leave. */
static double
rows_left(struct sql_exec *x, const struct sql_query *q, double rows)
{
	uint32_t n = q->distinct ? q->n_visible : q->n_distinct_on;
	struct expr **keys;

	if (q->partial)
		return rows;
	if (q->grouped && !q->n_groups)
		return 1;
	if (q->grouped)
		return sql_group_count(x, q, q->groups,
			   q->n_groups - q->n_dependent, rows) *
		       (q->having ? SEL_FILTER : 1);
	if (!n || !q->from || q->windows || q->returns_sets)
		return rows;
	keys = NEW_N(x->arena, struct expr *, n);
	for (uint32_t i = 0; i < n; i++)
		keys[i] = q->outs[q->distinct ? i : q->sort[i].out].expr;
	return sql_group_count(x, q, keys, n, rows);
}

/* Reads a constant as a number, and a date or an interval as microseconds. */
static bool
as_number(const struct expr *e, double *out)
{
	const struct val *v = &e->u.con;

	if (e->node != EX_CONST || e->position < 0 || v->null)
		return false;
	if (v->type == EX_INTERVAL)
		*out = (double)v->u.iv.us +
		       (v->u.iv.days + 30.0 * v->u.iv.months) * DAY_US;
	else
		*out = (double)v->u.i;
	return !val_has_bytes(v->type);
}

static double
call_rows(struct sql_exec *x, struct expr *call)
{
	const struct expr *e = sql_fold(x, call), *first;
	double from, to, step = 1;

	if (e->node != EX_CALL || !e->u.func->set)
		return 1;
	if (e->u.func->stored || !e->n_args)
		return ROWS_FUNCTION;
	first = e->args[0];
	if (strcmp(e->u.func->name, "generate_series") == 0 &&
	    as_number(first, &from) && as_number(e->args[1], &to) &&
	    (e->n_args < 3 || as_number(e->args[2], &step)) && step != 0)
		return floor((to - from) / step) + 1;
	if (strcmp(e->u.func->name, "unnest") != 0 ||
	    ex_type(first->type)->tag != CL_TAG_ARRAY)
		return ROWS_FUNCTION;
	if (first->node != EX_CONST || first->position < 0)
		return ROWS_ARRAY;
	return first->u.con.null ? 0 : ex_array_open(first->u.con).n;
}

static struct err *
price_query(const struct sql_planning *outer, const struct sql_query *q,
    struct sql_path *out)
{
	const struct expr *limit =
	    q->limit ? sql_fold(outer->x, q->limit) : NULL;
	struct sql_path branch;
	double per_row = 1;

	TRY(sql_check_stack(outer->x->arena, 0));
	out->rows = q->kind == SQL_SELECT_VALUES ? q->n_rows : !q->setop;
	out->cost = out->rows;
	if (q->from)
		TRY(price_from(outer, q, out));
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++) {
		TRY(price_query(outer, q->setop->branches[i], &branch));
		if (i == 0 || q->kind == SQL_SELECT_UNION)
			out->rows += branch.rows;
		out->cost += branch.cost;
	}
	for (uint32_t i = 0; q->returns_sets && i < q->n_outs; i++)
		per_row = fmax(per_row, call_rows(outer->x, q->outs[i].expr));
	out->rows = rows_left(outer->x, q, out->rows) * per_row;
	if (limit && limit->node == EX_CONST && !limit->u.con.null)
		out->rows = fmin(out->rows, (double)limit->u.con.u.i);
	out->rows = fmax(1, out->rows);
	return NULL;
}

/* Pricing must have no effects, and the slots of a LATERAL subquery have no
 * values yet. So the query is priced as EXPLAIN would plan it. */
struct err *
sql_price_subquery(const struct sql_planning *p, const struct sql_query *q,
    struct sql_path *out)
{
	struct sql_planning dry = *p;

	dry.x = sql_nested_open(p->x, NULL, NULL);
	dry.x->explain = true;
	return sql_nested_free(dry.x, price_query(&dry, q, out));
}

/* A chain of WITH queries may refer to each one several times, so only its last
 * links are priced. */
static struct err *
price_cte(const struct sql_planning *p, const struct sql_bound_cte *cte,
    struct sql_path *path)
{
	struct sql_planning deeper = *p;

	path->rows = ROWS_FUNCTION;
	if (cte->change || cte->working || ++deeper.trials > TRIAL_DEPTH_MAX)
		return NULL;
	return sql_price_subquery(&deeper, cte->query, path);
}

struct err *
sql_price_rel(const struct sql_planning *p, struct sql_path *path)
{
	const struct sql_rel *r = path->rel;
	struct sql_conjs left = path->filter;
	struct sql_virtual_lookup by;
	struct sql_estimate e;

	switch (r->kind) {
	case SQL_REL_TABLE:
		sql_estimate_scan(p->x, p->q, r, left.items, left.n, &e);
		path->rows = e.rows;
		path->cost = e.cost;
		path->stream_cost = fmin(e.cost, SQL_COST_ROW_SENT * e.rows);
		return NULL;
	case SQL_REL_QUERY:
		if (left.n)
			left.items = arena_dup(p->x->arena, left.items,
			    left.n * sizeof *left.items);
		TRY(sql_price_subquery(
		    p, sql_push_down(p->x, p->q, r, &left), path));
		break;
	case SQL_REL_VIRTUAL:
		by = sql_virtual_lookup(p->x, r, &left);
		path->rows = sql_virtual_estimate(p->x->env, r, &by);
		break;
	case SQL_REL_FUNCTION:
		for (uint32_t i = 0; i < r->n_calls; i++)
			path->rows =
			    fmax(path->rows, call_rows(p->x, r->calls[i].call));
		break;
	case SQL_REL_CTE:
		TRY(price_cte(p, r->with, path));
		break;
	case SQL_REL_WORKING:
		path->rows = (double)p->x->services->working_rows(p->x, r);
		break;
	}
	if (r->kind != SQL_REL_QUERY)
		path->cost = fmax(1, path->rows) * SQL_COST_ROW_SENT;
	for (uint32_t i = 0; i < left.n; i++)
		if (!left.items[i].taken)
			path->rows *=
			    !r->virtual && sql_is_hashable(left.items[i].e)
				? SEL_EQUAL
				: SEL_FILTER;
	path->rows = fmax(1, path->rows);
	return NULL;
}

/* ---- lookups ---- */

/* Whether the table has an inverted index, gin or gist, that may serve the
 * term. */
static bool
has_set_index(struct sql_exec *x, const struct sql_path *table,
    const struct sql_join_term *t)
{
	const struct cl_index *index;
	size_t at = 0;

	while (
	    t->cond->node == EX_CALL && (index = cl_index_each(x->env->catalog,
					     table->rel->table->id, &at)))
		if (index->inverted &&
		    sql_index_serves(x, table, index, t->written[SQL_INNER]))
			return true;
	return false;
}

/* A bound is priced like an equality, which gives the cost of finding the start
 * of each range. The caller adds the rows within the ranges. */
static double
price_arm(struct sql_exec *x, const struct sql_path *table,
    const struct sql_join_arm *arm, uint32_t n)
{
	const struct sql_conjs *filter = &table->filter;
	const struct sql_rel *r = table->rel;
	struct expr **exprs = NEW_N(x->arena, struct expr *, arm->n_terms + 1);
	struct sql_lookup lookup = {.exprs = exprs, .n_values = n};
	double by_sets = INFINITY;
	struct sql_estimate all, one;

	for (uint32_t i = 0; i < arm->n_terms; i++) {
		const struct sql_join_term *t = &arm->terms[i];

		if (!t->sought)
			continue;
		if (t->listed || (t->kind <= SQL_TERM_ABOVE && !r->table->open))
			exprs[lookup.n_exprs++] = t->written[SQL_INNER];
		else if (has_set_index(x, table, t))
			by_sets = sql_round_trip_cost(x, r->table) *
				      (t->kind == SQL_TERM_SEARCH
					      ? 1 + n / SQL_SEARCH_BATCH
					      : 1) +
				  n * LOOKUP_PENALTY * SQL_COST_POINT;
	}
	/* Few outer rows are expected to reach an arm such as `x IS NULL`. */
	if (!arm->n_terms && arm->own[SQL_OUTER].n)
		return 0;
	if (!lookup.n_exprs)
		filter = &arm->own[SQL_INNER];
	sql_estimate_lookup(x, r, filter->items, filter->n,
	    lookup.n_exprs ? &lookup : NULL, &all);
	one = all;
	lookup.n_values = 1;
	if (all.access == SQL_ACCESS_FULL && n > 1 && lookup.n_exprs)
		sql_estimate_lookup(
		    x, r, filter->items, filter->n, &lookup, &one);
	return one.access == SQL_ACCESS_FULL ? by_sets
					     : fmin(by_sets, all.cost);
}

static double
price_table_lookup(struct sql_exec *x, const struct sql_path *whole,
    const struct sql_join_arms *arms, uint32_t n)
{
	const struct sql_rel *r = whole->rel;
	double cost = price_arm(x, whole, arms->items, n);

	if (arms->n > 1 && r->table->open)
		return INFINITY;
	/* The arms share their requests. */
	for (uint32_t i = 1; i < arms->n; i++)
		cost += fmax(
		    0, price_arm(x, whole, &arms->items[i], n) -
			   (cost > 0 ? sql_round_trip_cost(x, r->table) : 0));
	return cost;
}

/* Prices a join or a subquery by planning it for one value. */
static struct err *
price_part_lookup(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *whole, const struct sql_join_arms *arms, uint32_t n,
    double *cost)
{
	struct expr *sample = sql_arms_sample(p->x, arms);
	struct sql_part narrowed = {.tree = part->tree};
	struct sql_planning trial = *p;
	double values = 0, per_value;
	struct sql_path *one;

	if (!sample || ++trial.trials > TRIAL_DEPTH_MAX)
		return NULL;
	for (uint32_t i = 0; i < part->conjs.n; i++)
		sql_conjs_add(p->x, &narrowed.conjs, part->conjs.items[i]);
	sql_split_and(p->x, p->q, sample, &narrowed.conjs);
	TRY(sql_best_path(&trial, &narrowed, &one));
	for (uint32_t i = 0; i < arms->items->n_terms; i++)
		values = fmax(
		    values, sql_domain_size(p,
				arms->items->terms[i].written[SQL_INNER], 0));
	per_value = values
			? SQL_COST_POINT + LOOKUP_PENALTY * whole->cost / values
			: one->cost / 8;
	/* Without a key or an index, each batch would read all rows. */
	if (one->cost < whole->cost / 2)
		*cost = one->cost + (n - 1) * fmin(per_value, one->cost);
	return NULL;
}

struct err *
sql_price_lookup(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *whole, const struct sql_join_arms *arms,
    uint32_t n_values, double *cost)
{
	const struct sql_rel *r = whole->rel;

	*cost = INFINITY;
	if (!arms->n)
		return NULL;
	if (r && r->kind == SQL_REL_TABLE)
		*cost = price_table_lookup(p->x, whole, arms, n_values);
	else if (!r || r->kind == SQL_REL_QUERY || r->kind == SQL_REL_VIRTUAL)
		return price_part_lookup(p, part, whole, arms, n_values, cost);
	return NULL;
}
