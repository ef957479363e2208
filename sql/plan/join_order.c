/* Searches for the cheapest order of the joins of a graph (join_graph.h).
 *
 * A greedy search starts from each promising operand and adds the cheapest next
 * one. If its plan is expensive enough to repay the effort, dynamic programming
 * over the subsets of operands then considers every tree, bushy ones included.
 * Both abandon a partial plan that costs more than the best complete one. */
#include <math.h>

#include "sql/plan/estimate.h"
#include "sql/plan/fallible.h"
#include "sql/plan/join_graph.h"

#define STARTS_MAX     6u
#define EXHAUSTIVE_MAX 12u /* operands */
/* The exhaustive search visits 3^n pairs of subsets. It runs if the greedy plan
 * costs this much for each pair. */
#define COST_PER_PAIR (0.25 * SQL_COST_ROW_SENT)
/* It gives up after pricing one join for each so much of the plan's cost. */
#define COST_PER_JOIN (4 * SQL_COST_ROW_SENT)
#define JOINS_MIN     200.0
#define JOINS_MAX     50000.0

/* Returns the other relations that have a condition in common with these. */
static uint64_t
neighbors_of(const struct sql_join_graph *g, uint64_t rels)
{
	uint64_t found = 0;

	for (uint32_t i = 0; i < g->n_edges; i++)
		if (g->edges[i].rels & rels)
			found |= g->edges[i].rels;
	/* The written joins may be Cartesian products. */
	return (g->n_written ? g->rels : found) & ~rels;
}

/* Returns the path by which an operand can be the first, or NULL. */
static struct sql_path *
first_path(const struct sql_operand *o)
{
	return o->join == SQL_FROM_INNER && !o->lateral ? o->path : o->unique;
}

static bool
may_follow(const struct sql_join_graph *g, const struct sql_path *left,
    const struct sql_operand *o)
{
	if (o->rels & left->rels)
		return false;
	if (left->kind != SQL_PATH_UNIQUE)
		return !(o->required & ~left->rels);
	return o->join == SQL_FROM_INNER && !o->lateral &&
	       !(sql_operand_of(g, left->rels)->required & ~o->rels);
}

/* ---- the greedy search ---- */

/* Finds the next join, among the operands in `rels` and those that depend on
 * others. best->rels stays 0 if there is none. */
static struct err *
next_join(const struct sql_join_graph *g, struct sql_path *path, uint64_t rels,
    struct sql_path *best)
{
	for (struct sql_operand *o = g->operands; o < g->operands + g->n; o++) {
		struct sql_path j;

		if ((!(o->rels & rels) && !o->required) ||
		    !may_follow(g, path, o))
			continue;
		TRY(sql_join_paths(g, path, o->path, o, 0, &j));
		if (!best->rels || j.cost + SQL_COST_POINT * j.rows <
				       best->cost + SQL_COST_POINT * best->rows)
			*best = j;
	}
	return NULL;
}

/* Joins all other operands to `path`. The result replaces *best if that is NULL
 * or costs more. */
static struct err *
complete(const struct sql_join_graph *g, struct sql_path *path,
    struct sql_path **best)
{
	while (!*best || sql_is_cheaper(path->cost, (*best)->cost)) {
		struct sql_path next = {0};

		if (path->rels == g->rels) {
			*best = path;
			break;
		}
		TRY(sql_tick(g->p->x));
		TRY(next_join(g, path, neighbors_of(g, path->rels), &next));
		if (!next.rels)
			TRY(next_join(g, path, g->rels, &next));
		if (!next.rels)
			break;
		path = arena_dup(g->p->x->arena, &next, sizeof next);
	}
	return NULL;
}

/* Returns the operand with the lowest cost that has not been tried, or NULL. */
static const struct sql_operand *
next_start(const struct sql_join_graph *g, uint64_t tried)
{
	const struct sql_operand *best = NULL;
	double least = 0;

	for (uint32_t i = 0; i < g->n; i++) {
		const struct sql_path *path = first_path(&g->operands[i]);
		double cost =
		    path ? path->cost + SQL_COST_POINT * path->rows : 0;

		if (!path || (path->rels & tried) ||
		    (best && 2 * cost + SQL_COST_ROUND_TRIP > least))
			continue;
		best = &g->operands[i];
		least = cost;
	}
	return best;
}

static struct err *
search_greedily(const struct sql_join_graph *g, struct sql_path **best)
{
	const struct sql_operand *o;
	uint64_t tried = 0;

	for (uint32_t i = 0; i < STARTS_MAX && (o = next_start(g, tried));
	     i++) {
		tried |= o->rels;
		TRY(complete(g, first_path(o), best));
	}
	/* The order as written is always possible. */
	return tried & g->operands->rels ? NULL
					 : complete(g, g->operands->path, best);
}

/* ---- the exhaustive search ---- */

struct subset {
	struct sql_path *path; /* the cheapest so far, or NULL */
	uint64_t neighbors;
};

struct search {
	const struct sql_join_graph *g;
	struct subset *subsets; /* by the bits of their operands */
	double bound;           /* the cost of the greedy plan */
	double joins_left;
};

static bool
is_single(uint32_t set)
{
	return !(set & (set - 1));
}

/* A Cartesian product is considered only for a side that has no conditions
 * left: its cost grows with the square of an error in the estimates. */
static struct err *
try_pair(struct search *s, uint32_t left_set, uint32_t right_set)
{
	const struct subset *left = &s->subsets[left_set];
	const struct subset *right = &s->subsets[right_set];
	struct subset *both = &s->subsets[left_set | right_set];
	struct sql_operand *o = is_single(right_set)
				    ? &s->g->operands[__builtin_ctz(right_set)]
				    : NULL;
	struct sql_path j, *path = o ? o->path : right->path;
	double bound = both->path ? both->path->cost : s->bound;

	/* Either side may be hashed, so the mirror image adds only lookups. */
	if (o ? !may_follow(s->g, left->path, o)
	      : !path || is_single(left_set) || left_set > right_set)
		return NULL;
	if (!(left->neighbors & path->rels) && left->neighbors &&
	    right->neighbors && !(o && o->required))
		return NULL;
	if (left->path->cost - left->path->stream_cost >= bound)
		return NULL;
	s->joins_left--;
	TRY(sql_join_paths(
	    s->g, left->path, path, o, both->path ? both->path->rows : 0, &j));
	/* A key filter of a later join may save the cost of the stream. */
	if (j.cost - (both->path ? 0 : j.stream_cost) >= bound)
		return NULL;
	if (!both->path)
		both->path = NEW(s->g->p->x->arena, struct sql_path);
	*both->path = j;
	both->neighbors = (left->neighbors | right->neighbors) & ~j.rels;
	return NULL;
}

static struct err *
search_exhaustively(const struct sql_join_graph *g, struct sql_path **best)
{
	uint32_t all = (1u << g->n) - 1;
	struct search s = {.g = g,
	    .subsets = NEW_N(g->p->x->arena, struct subset, all + 1),
	    .bound = (*best)->cost,
	    .joins_left =
		fmin(JOINS_MAX, JOINS_MIN + (*best)->cost / COST_PER_JOIN)};

	for (uint32_t i = 0; i < g->n; i++)
		s.subsets[1u << i] =
		    (struct subset){first_path(&g->operands[i]),
			neighbors_of(g, g->operands[i].rels)};
	for (uint32_t set = 3; set <= all && s.joins_left > 0; set++) {
		TRY(sql_tick(g->p->x));
		for (uint32_t left = set & -set; left != set;
		     left = (left - set) & set)
			if (s.subsets[left].path)
				TRY(try_pair(&s, left, set ^ left));
	}
	if (s.subsets[all].path &&
	    sql_is_cheaper(s.subsets[all].path->cost, s.bound))
		*best = s.subsets[all].path;
	return NULL;
}

/* ---- entry points ---- */

static struct err *
search(const struct sql_join_graph *g, struct sql_path **out)
{
	*out = NULL;
	TRY(search_greedily(g, out));
	ASSERT(*out != NULL);
	if (g->n > 2 && g->n <= EXHAUSTIVE_MAX &&
	    (*out)->cost > COST_PER_PAIR * pow(3, g->n))
		TRY(search_exhaustively(g, out));
	return NULL;
}

static bool
lacks_guard(const struct sql_join_graph *g, const struct sql_path *j)
{
	return !sql_operand_of(g, j->rels) &&
	       (sql_is_unguarded(g, j->outer->rels, j->inner->rels) ||
		   lacks_guard(g, j->outer) || lacks_guard(g, j->inner));
}

struct err *
sql_best_path(const struct sql_planning *p, const struct sql_part *part,
    struct sql_path **out)
{
	struct sql_join_graph g = {.p = p};

	*out = NULL;
	/* One relation leaves no choice, and nothing may ask for its price. */
	if (part->tree->kind == SQL_FROM_REL)
		return sql_rel_path(p, part,
		    p->q->n_rels > 1 || !p->flat ||
			(p->x->plan->explain &&
			    part->tree->rel->kind == SQL_REL_FUNCTION),
		    out);
	TRY(sql_join_graph(&g, part));
	TRY(search(&g, out));
	/* Guards may contradict each other, and their penalty must not stay. */
	if (g.guarded && lacks_guard(&g, *out)) {
		g.guarded = NULL;
		TRY(search(&g, out));
	}
	sql_finish_path(&g, *out);
	for (uint32_t i = 0; g.n == 1 && i < g.pool.n; i++)
		sql_conjs_add(p->x, &(*out)->filter, g.pool.items[i]);
	return NULL;
}

struct err *
sql_ordered_path(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_rel *r, double wanted, const struct sql_path *best,
    struct sql_path **out)
{
	struct sql_join_graph g = {.p = p, .in_order = true};
	double share = fmin(1, 2 * wanted / best->rows), startup;
	const struct sql_operand *o;
	struct sql_path *first;

	*out = NULL;
	TRY(sql_join_graph(&g, part));
	o = sql_operand_of(&g, sql_rel_bit(p->q, r));
	if (!o || first_path(o) != o->path || o->path->rel != r)
		return NULL;
	first = o->path;
	startup = r->kind == SQL_REL_TABLE ? sql_round_trip_cost(p->x, r->table)
					   : SQL_COST_ROUND_TRIP;
	first->rows = fmax(1, first->rows * share);
	first->cost = fmin(first->cost, startup + first->cost * share);
	TRY(complete(&g, first, out));
	if (*out && (*out)->cost < best->cost)
		sql_finish_path(&g, *out);
	else
		*out = NULL;
	return NULL;
}
