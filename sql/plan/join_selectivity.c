/* Estimates the fraction of the pairs of rows that each join condition keeps.
 */
#include <math.h>

#include "expr/extension/pg_trgm/trigram.h"
#include "sql/plan/estimate.h"
#include "sql/plan/join_graph.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/virtual_key.h"
#include "sql/rewrite/join_removal.h"

#define SEL_OTHER      0.3
#define SEL_UNEQUAL    0.9
#define SEL_NULLABLE   0.5 /* a filter on the nullable side of a left join */
#define SEL_BAND       0.005
#define SEL_KEYED_BAND 0.05 /* among the pairs with equal keys */
#define ARRAY_ELEMENTS 5.0
#define DEPTH_MAX      6
/* Beyond this many edges, all count as independent. */
#define EDGES_COMPARED_MAX 256u

/* ---- distinct values ---- */

static double domain_size(struct sql_exec *x, const struct sql_query *q,
    const struct expr *e, unsigned depth);

static double
output_domain(
    struct sql_exec *x, const struct sql_query *q, uint32_t at, unsigned depth)
{
	uint32_t first_group = q->partial ? 0 : q->n_aggs;
	const struct expr *e;
	double most = 0;

	if (depth > DEPTH_MAX)
		return 0;
	for (uint32_t i = 0; q->setop && i < q->setop->n && i < 2; i++)
		most = fmax(most,
		    output_domain(x, q->setop->branches[i], at, depth + 1));
	if (!q->from || at >= q->n_outs || q->returns_sets)
		return most;
	e = q->outs[at].expr;
	if (q->windows) {
		if (e->node != EX_COLUMN || e->u.col >= q->windows->n_inputs)
			return 0;
		e = q->windows->inputs[e->u.col];
	}
	if (q->grouped) {
		if (e->node != EX_COLUMN || e->u.col < first_group ||
		    e->u.col - first_group >= q->n_groups)
			return 0;
		e = q->groups[e->u.col - first_group];
	}
	return domain_size(x, q, e, depth + 1);
}

static double
domain_size(struct sql_exec *x, const struct sql_query *q, const struct expr *e,
    unsigned depth)
{
	const struct sql_rel *r = sql_only_table(q, sql_rels_of(q, e));
	const struct sql_rel_col *col;

	if (r)
		return sql_distinct_values(x, r, e);
	e = sql_behind_cast(e) ? e->args[0] : e;
	if (e->node != EX_COLUMN || !sql_query_column(q, e->u.col, &r, &col) ||
	    col == &r->mark)
		return 0;
	if (r->virtual && col - r->cols < 64 &&
	    r->virtual->schema_keys >> (col - r->cols) & 1 &&
	    sql_virtual_schema_count(x->env) > 1)
		return sql_virtual_schema_count(x->env);
	q = r->kind == SQL_REL_CTE && !r->with->change ? r->with->query
						       : r->query;
	return q ? output_domain(x, q, col->id, depth) : 0;
}

double
sql_domain_size(
    const struct sql_planning *p, const struct expr *e, double otherwise)
{
	double n = domain_size(p->x, p->q, e, 0);

	return n ? n : otherwise;
}

/* Returns the rows of the largest or smallest operand among these relations,
 * and for a table before any filter. */
static double
extreme_rows(const struct sql_join_graph *g, uint64_t rels,
    double (*pick)(double x, double y))
{
	double found = 0;

	for (uint32_t i = 0; i < g->n; i++) {
		const struct sql_operand *o = &g->operands[i];
		const struct sql_rel *r = sql_only_table(g->p->q, o->rels);
		double rows;

		if (!(o->rels & rels))
			continue;
		rows = r ? sql_table_rows(g->p->x, r->table) : o->path->rows;
		found = found ? pick(found, rows) : rows;
	}
	return fmax(1, found);
}

static double
distinct_values(const struct sql_join_graph *g, const struct expr *e)
{
	double n = sql_domain_size(g->p, e, 0);

	return n ? n : extreme_rows(g, sql_rels_of(g->p->q, e), fmax);
}

/* ---- single conditions ---- */

/* Intervals and sets tend to divide the rows of the larger side among those of
 * the smaller one. */
static double
band_selectivity(const struct sql_join_graph *g, uint64_t rels)
{
	for (uint32_t i = 0; i < g->n_edges && i < EDGES_COMPARED_MAX; i++)
		if (g->edges[i].sides[0] && g->edges[i].rels == rels)
			return SEL_KEYED_BAND;
	return fmin(SEL_BAND, 1 / extreme_rows(g, rels, fmin));
}

static bool
has_operator(const struct expr *e, const char *names)
{
	const char *op = e->node == EX_CALL ? sql_op_name(e->u.func) : NULL;

	return op && sql_is_one_of(op, names);
}

static bool
is_key_edge(const struct sql_join_graph *g, const struct expr *e)
{
	for (uint32_t i = 0; i < g->n_edges && i < EDGES_COMPARED_MAX; i++)
		if (g->edges[i].sides[0] &&
		    sql_same_condition(g->edges[i].conj.e, e))
			return true;
	return false;
}

static double
selectivity(
    const struct sql_join_graph *g, const struct expr *e, unsigned depth)
{
	uint64_t rels = sql_rels_of(g->p->q, e);
	const struct sql_rel *table = sql_only_table(g->p->q, rels);
	struct ex_nearness near;
	double all = 1;

	if (table)
		return sql_selectivity(g->p->x, table, e);
	if ((e->node == EX_AND || e->node == EX_OR) && depth < DEPTH_MAX) {
		for (uint32_t i = 0; i < e->n_args; i++) {
			double one = selectivity(g, e->args[i], depth + 1);

			all *= e->node == EX_AND ? one : 1 - one;
		}
		return e->node == EX_AND ? all : 1 - all;
	}
	/* An equality that was factored out of this OR has its own edge. */
	if (is_key_edge(g, e))
		return 1;
	if (has_operator(e, "=") || e->node == EX_NOT_DISTINCT ||
	    e->node == EX_IN)
		return fmin(
		    1, (e->n_args - 1) / fmax(distinct_values(g, e->args[0]),
					     distinct_values(g, e->args[1])));
	if (e->node == EX_ANY_OF && has_operator(e->args[2], "="))
		return fmin(
		    SEL_OTHER, ARRAY_ELEMENTS / distinct_values(g, e->args[0]));
	if (has_operator(e, "&& @> <@ ? ?| ?& @@ ~=") ||
	    ex_nearness_of(e, &near) ||
	    (has_operator(e, "<< <<= >> >>=") && e->args[0]->type == EX_INET) ||
	    (e->node == EX_CALL && ex_trgm_is_test(e->u.func)))
		return band_selectivity(g, rels);
	return has_operator(e, "<>") || e->node == EX_DISTINCT ? SEL_UNEQUAL
							       : SEL_OTHER;
}

static void
estimate_equality(const struct sql_join_graph *g, struct sql_edge *e)
{
	const struct sql_rel *x = sql_only_table(g->p->q, e->sides[0]);
	const struct sql_rel *y = sql_only_table(g->p->q, e->sides[1]);
	struct expr *const *args = e->conj.e->args;

	for (int i = 0; i < 2; i++)
		e->distinct[i] = distinct_values(g, args[i]);
	e->selectivity =
	    x && y ? sql_equality_selectivity(g->p->x, x, args[0], y, args[1])
		   : 1 / fmax(e->distinct[0], e->distinct[1]);
}

static void
estimate_other(const struct sql_join_graph *g, struct sql_edge *e)
{
	const struct sql_conjs alone = {.items = &e->conj, .n = 1};

	if (!e->owner && sql_operand_of(g, e->rels)) {
		e->selectivity = SEL_NULLABLE;
		return;
	}
	e->selectivity = fmin(1, e->selectivity * selectivity(g, e->conj.e, 0));
	for (uint32_t i = 0; i < g->n && !e->narrows; i++) {
		uint64_t rels = g->operands[i].rels;
		struct sql_join_arms arms = {0};

		if (rels & e->rels)
			arms = sql_join_arms(g->p->x, g->p->q, &alone,
			    g->operands[i].path, false);
		e->narrows = arms.n > 0;
		e->needs_index = sql_arms_need_index(&arms);
	}
}

/* The filters of the operands have already accounted for constants. */
static void
note_pinned(const struct sql_join_graph *g, struct sql_edge *e)
{
	uint32_t n[2];

	for (int i = 0; i < 2; i++) {
		const struct sql_operand *o = sql_operand_of(g, e->sides[i]);

		n[i] = o ? sql_pinned_values(&o->part.conjs, e->conj.e->args[i])
			 : 0;
		if (!n[i])
			return;
	}
	for (int i = 0; i < 2; i++)
		e->distinct[i] = fmin(e->distinct[i], n[i]);
	e->selectivity = 1 / fmax(e->distinct[0], e->distinct[1]);
	e->pinned = n[0] == 1 && n[1] == 1;
}

/* ---- conditions that depend on each other ---- */

static bool
are_parallel(const struct sql_edge *x, const struct sql_edge *y)
{
	return x->rels == y->rels && x->owner == y->owner;
}

/* Two inequalities between the same relations usually bound an interval. */
static void
note_band(const struct sql_join_graph *g, struct sql_edge *e)
{
	uint32_t before = 0;

	for (const struct sql_edge *k = g->edges; k < e; k++)
		before +=
		    are_parallel(k, e) && has_operator(k->conj.e, "< <= > >=");
	if (before == 1 && has_operator(e->conj.e, "< <= > >="))
		e->selectivity = band_selectivity(g, e->rels) / SEL_OTHER;
}

/* Returns the number of combinations that the keys of the two sides are drawn
 * from. The combinations of a foreign key are among those of its parent. */
static double
combinations(const struct sql_join_graph *g, const struct sql_edge *e,
    struct expr *keys[2][CL_KEY_COLUMNS_MAX], uint32_t n)
{
	const struct sql_planning *p = g->p;
	double fewest = INFINITY, parent = 0;

	for (int i = 0; i < 2; i++) {
		const struct sql_rel *r = sql_only_table(p->q, e->sides[i]);
		double rows = extreme_rows(g, e->sides[i], fmax);

		if (r && sql_is_unique_on(p->x->env->catalog, r, keys[i], n))
			parent = fmax(parent, rows);
		else if (r)
			fewest = fmin(fewest,
			    sql_group_count(p->x, p->q, keys[i], n, rows));
	}
	return parent          ? parent
	       : isinf(fewest) ? extreme_rows(g, e->rels, fmax)
			       : fewest;
}

static void
note_composite_key(const struct sql_join_graph *g, struct sql_edge *e)
{
	struct expr *keys[2][CL_KEY_COLUMNS_MAX];
	double product = 1, least = 1;
	uint64_t classes = 0;
	uint32_t n = 0;

	for (uint32_t i = 0; i < g->n_edges && n < CL_KEY_COLUMNS_MAX; i++) {
		const struct sql_edge *k = &g->edges[i];
		int first = k->sides[0] != e->sides[0];

		if (!are_parallel(k, e) || k->sides[first] != e->sides[0] ||
		    (k->class & classes))
			continue;
		if (k < e) {
			e->correlation = k->correlation;
			return;
		}
		classes |= k->class;
		keys[0][n] = k->conj.e->args[first];
		keys[1][n++] = k->conj.e->args[!first];
		product *= k->selectivity;
		least = fmin(least, k->selectivity);
	}
	if (n > 1 && product > 0)
		e->correlation = fmax(
		    1, fmin(least, 1 / combinations(g, e, keys, n)) / product);
}

void
sql_estimate_edges(struct sql_join_graph *g)
{
	for (uint32_t i = 0; i < g->n_edges; i++)
		(g->edges[i].sides[0] ? estimate_equality : estimate_other)(
		    g, &g->edges[i]);
	for (uint32_t i = 0; i < g->n_edges && i < EDGES_COMPARED_MAX; i++)
		(g->edges[i].sides[0] ? note_composite_key : note_band)(
		    g, &g->edges[i]);
	for (uint32_t i = 0; i < g->n_edges; i++)
		if (g->edges[i].sides[0])
			note_pinned(g, &g->edges[i]);
}
