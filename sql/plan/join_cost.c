/* Estimates of rows and costs for join planning, in the units of estimate.h. */
#include <math.h>

#include "sql/exec/nested.h"
#include "sql/plan/estimate.h"
#include "sql/plan/path.h"
#include "sql/plan/virtual_key.h"

#define ROWS_FUNCTION   100.0
#define ROWS_UNKNOWN    1000.0
#define SEL_FILTER      0.3
#define SEL_GROUPS      0.1
#define LOOKUP_SAMPLE   100u /* values in the batch that is priced */
#define TRIAL_DEPTH_MAX 2u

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
	struct sql_path *path;

	if (q->where)
		sql_split_and(
		    x, q, sql_fold_condition(x, q->where), &part.conjs);
	TRY(sql_best_path(&p, &part, &path));
	out->rows = path->rows;
	out->cost = path->cost;
	return NULL;
}

static struct err *
price_query(const struct sql_planning *outer, const struct sql_query *q,
    struct sql_path *out)
{
	const struct expr *limit =
	    q->limit ? sql_fold(outer->x, q->limit) : NULL;
	struct sql_path branch;

	TRY(sql_check_stack(outer->x->arena, 0));
	out->rows = q->kind == SQL_SELECT_VALUES ? q->n_rows : !q->setop;
	out->cost = out->rows;
	if (q->from)
		TRY(price_from(outer, q, out));
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++) {
		TRY(price_query(outer, q->setop->branches[i], &branch));
		out->rows += branch.rows;
		out->cost += branch.cost;
	}
	if (q->grouped)
		out->rows = q->n_groups ? out->rows * SEL_GROUPS : 1;
	if (limit && limit->node == EX_CONST && !limit->u.con.null)
		out->rows = fmin(out->rows, (double)limit->u.con.u.i);
	out->rows = fmax(1, out->rows);
	return NULL;
}

/* Pricing must have no effects, and the slots of a LATERAL subquery have no
 * values yet. So the query is priced as EXPLAIN would plan it. */
static struct err *
price_subquery(const struct sql_planning *p, const struct sql_query *q,
    struct sql_path *out)
{
	struct sql_planning dry = *p;

	dry.x = sql_nested_open(p->x, NULL, NULL);
	dry.x->explain = true;
	return sql_nested_close(dry.x, price_query(&dry, q, out));
}

static double
function_rows(struct sql_exec *x, const struct sql_rel *r)
{
	const struct expr *e = sql_fold(x, r->calls[0].call);

	if (e->node != EX_CALL || !e->u.func->set)
		return 1;
	if (e->n_args == 2 && strcmp(e->u.func->name, "generate_series") == 0 &&
	    (e->type == EX_INT4 || e->type == EX_INT8) &&
	    e->args[0]->node == EX_CONST && e->args[1]->node == EX_CONST)
		return (double)e->args[1]->u.con.u.i -
		       (double)e->args[0]->u.con.u.i + 1;
	return ROWS_FUNCTION;
}

struct err *
sql_price_rel(const struct sql_planning *p, struct sql_path *path)
{
	const struct sql_rel *r = path->rel;
	struct sql_conjs left = path->filter;
	struct sql_estimate e;

	if (r->kind == SQL_REL_TABLE) {
		sql_estimate_scan(p->x, p->q, r, left.items, left.n, &e);
		path->rows = e.rows;
		path->cost = e.cost;
		return NULL;
	}
	path->rows = r->kind == SQL_REL_FUNCTION ? function_rows(p->x, r)
		     : r->kind == SQL_REL_WORKING
			 ? (double)sql_working_rows(p->x, r)
		     : r->kind == SQL_REL_CTE ? ROWS_FUNCTION
					      : ROWS_UNKNOWN;
	if (r->kind == SQL_REL_VIRTUAL) {
		struct sql_virtual_lookup by =
		    sql_virtual_lookup(p->x, r, &left);

		path->rows = sql_virtual_estimate(r, &by);
	}
	path->cost = fmax(1, path->rows);
	if (r->kind == SQL_REL_QUERY) {
		if (left.n)
			left.items = arena_dup(p->x->arena, left.items,
			    left.n * sizeof *left.items);
		TRY(price_subquery(
		    p, sql_push_down(p->x, p->q, r, &left), path));
	}
	for (uint32_t i = 0; i < left.n; i++)
		path->rows *= left.items[i].taken ? 1 : SEL_FILTER;
	path->rows = fmax(1, path->rows);
	return NULL;
}

/* ---- joins ---- */

static const struct sql_rel *
only_table(const struct sql_query *q, uint64_t rels)
{
	const struct sql_rel *r;

	if (__builtin_popcountll(rels) != 1)
		return NULL;
	r = q->rels[__builtin_ctzll(rels)];
	return r->kind == SQL_REL_TABLE ? r : NULL;
}

static double
distinct_values(const struct sql_planning *p, const struct expr *e,
    const struct sql_path *in)
{
	const struct sql_rel *r = only_table(p->q, sql_rels_of(p->q, e));

	return r ? sql_distinct_values(p->x, r, e) : in->rows;
}

/* Whether the side has been narrowed to one value of e. */
static bool
is_pinned(const struct sql_path *side, const struct expr *e)
{
	for (uint32_t i = 0; i < side->filter.n; i++) {
		const struct expr *c = side->filter.items[i].e;

		if (c->n_args == 2 && c->args[1]->node == EX_CONST &&
		    sql_is_hashable(c) && ex_equal(c->args[0], e))
			return true;
	}
	return false;
}

double
sql_join_selectivity(const struct sql_planning *p, const struct sql_conjs *on,
    const struct sql_path *outer, const struct sql_path *inner)
{
	double least = 1, all = 1, others = 1;
	struct expr *sides[2];

	for (uint32_t i = 0; i < on->n; i++) {
		double one;

		if (!sql_join_key(p->q, &on->items[i], inner->rels, sides)) {
			others *= SEL_FILTER;
			continue;
		}
		if (is_pinned(inner, sides[1]))
			continue;
		one = 1 / fmax(distinct_values(p, sides[0], outer),
			      distinct_values(p, sides[1], inner));
		least = fmin(least, one);
		all *= one;
	}
	/* The columns of a composite key are not independent: expect no fewer
	 * matches than a foreign key has. */
	return others *
	       fmax(all, fmin(least, 1 / fmax(outer->rows, inner->rows)));
}

/* ---- lookups ---- */

/* Returns whether a value leads to its rows without a scan. */
static bool
price_table_lookup(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct sql_lookup *lookup,
    struct sql_lookup_cost *out)
{
	struct sql_estimate one, many;

	lookup->n_values = 1;
	sql_estimate_lookup(p->x, r, conjs->items, conjs->n, lookup, &one);
	lookup->n_values = LOOKUP_SAMPLE;
	sql_estimate_lookup(p->x, r, conjs->items, conjs->n, lookup, &many);
	out->per_value = fmax(1, (many.cost - one.cost) / (LOOKUP_SAMPLE - 1));
	out->fixed = fmax(0, one.cost - out->per_value);
	return one.access == SQL_ACCESS_POINTS;
}

/* Prices a join or a subquery by planning it for one value. */
static struct err *
price_part_lookup(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_lookup *lookup, struct sql_lookup_cost *out)
{
	struct sql_planning trial = *p;
	struct sql_part narrowed = {.tree = part->tree};
	struct sql_path *path;

	trial.trials++;
	for (uint32_t i = 0; i < part->conjs.n; i++)
		sql_conjs_add(p->x, &narrowed.conjs, part->conjs.items[i]);
	for (uint32_t i = 0; i < lookup->n_exprs; i++)
		sql_split_and(p->x, p->q,
		    sql_sample_condition(p->x, lookup->exprs[i]),
		    &narrowed.conjs);
	TRY(sql_best_path(&trial, &narrowed, &path));
	out->fixed = path->cost;
	out->per_value = path->cost / 8;
	return NULL;
}

/* Keys of several types are found by more values than equal them. */
static bool
is_mixed(const struct sql_query *q, const struct expr *e)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	return e->node == EX_COLUMN &&
	       sql_query_column(q, e->u.col, &r, &col) && col->mixed;
}

struct err *
sql_price_lookup(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *whole, const struct sql_conjs *on,
    struct sql_lookup_cost *out)
{
	struct expr **exprs = NEW_N(p->x->arena, struct expr *, on->n + 1);
	struct sql_lookup lookup = {.exprs = exprs};
	const struct sql_rel *table = only_table(p->q, whole->rels);
	struct expr *sides[2];
	bool direct = false;

	*out = (struct sql_lookup_cost){0};
	for (uint32_t i = 0; i < on->n; i++) {
		if (!sql_join_key(p->q, &on->items[i], whole->rels, sides))
			continue;
		if (is_mixed(p->q, sides[1]))
			return NULL;
		exprs[lookup.n_exprs++] = sides[1];
	}
	if (lookup.n_exprs == 0 || (!table && p->trials >= TRIAL_DEPTH_MAX))
		return NULL;
	if (table)
		direct =
		    price_table_lookup(p, table, &part->conjs, &lookup, out);
	else
		TRY(price_part_lookup(p, part, &lookup, out));
	/* Without a key or an index, each batch would read all rows. */
	if (direct || out->fixed + out->per_value < whole->cost / 2)
		out->rels = whole->rels;
	return NULL;
}
