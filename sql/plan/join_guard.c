/* Places the fallible expressions of a join graph (fallible.h). */
#include <math.h>

#include "sql/plan/fallible.h"
#include "sql/plan/join_graph.h"

/* A join with fewer partners for each row is taken to remove rows. */
#define REMOVING_MAX 0.9
/* With up to so many partners for each row, a join needs no further key. */
#define PARTNERS_FEW 8.0
/* The search for guards takes quadratic time. */
#define EDGES_MAX 256u
#define DEPTH_MAX 3u /* of the subqueries that are inspected */

/* The lowest join that has the relations `at` evaluates a fallible expression
 * over `input`, which must have been joined with `guards` before. */
struct sql_guarded {
	struct sql_guarded *next;
	uint64_t at, input, guards;
};

/* ---- checks ---- */

void
sql_defer_error(
    struct sql_exec *x, struct sql_conj *c, struct sql_conjs *checks)
{
	if (!sql_wants_check(x, c))
		return;
	sql_conjs_add(x, checks, *c);
	c->e = ex_lenient(x->arena, c->e);
}

/* Returns the relations whose joins or conditions can remove rows. */
static uint64_t
removing_rels(const struct sql_join_graph *g)
{
	uint64_t rels = 0;

	for (uint32_t i = 0; i < g->n; i++)
		if (g->operands[i].join != SQL_FROM_LEFT)
			rels |= g->operands[i].rels;
	for (uint32_t i = 0; i < g->pool.n; i++)
		rels |= g->pool.items[i].rels;
	return rels & g->rels;
}

void
sql_defer_errors(struct sql_join_graph *g)
{
	uint64_t removing = g->n > 1 ? removing_rels(g) : 0;
	struct sql_exec *x = g->p->x;

	for (uint32_t i = 0; i < g->pool.n; i++) {
		struct sql_conj *c = &g->pool.items[i];

		if (removing & ~c->rels &&
		    (sql_operand_of(g, c->rels) || !sql_is_hashable(c->e)))
			sql_defer_error(x, c, &g->checks);
	}
	for (struct sql_operand *o = g->operands; o < g->operands + g->n; o++) {
		/* A semi join returns each row with one partner, unless it has
		 * to keep an order. The other kinds need the exact answer. */
		bool late = o->join == SQL_FROM_SEMI && !g->in_order;

		for (uint32_t i = 0; i < o->on.n; i++)
			if (!(o->on.items[i].rels & ~o->rels))
				sql_defer_error(x, &o->on.items[i],
				    late ? &g->checks : &o->checks);
	}
}

/* ---- guards ---- */

static bool
is_fallible_key(
    const struct sql_join_graph *g, const struct sql_edge *e, int side)
{
	const struct sql_operand *o;

	if (!e->sides[side] || !sql_is_fallible_in_join(e->conj.e->args[side]))
		return false;
	o = sql_operand_of(g, e->sides[side]);
	return !o || !sql_is_indexed(g->p->x, o->path, e->conj.e->args[side]);
}

/* Whether the join that tests the edge can raise its error. */
static bool
raises(const struct sql_join_graph *g, const struct sql_edge *e)
{
	if (e->sides[0])
		return is_fallible_key(g, e, 0) || is_fallible_key(g, e, 1);
	return !ex_is_lenient(e->conj.e) && sql_is_fallible_in_join(e->conj.e);
}

/* Follows the edges that raise no error from `from` to relations that are in
 * *open. Returns those that remove rows, and those on the way to them. */
static uint64_t
guards_of(const struct sql_join_graph *g, uint64_t from, uint64_t *open)
{
	uint64_t guards = 0;

	for (uint32_t i = 0; i < g->n_edges; i++) {
		const struct sql_edge *e = &g->edges[i];
		const struct sql_operand *o =
		    e->rels & from && e->rels & *open
			? sql_operand_of(g, e->rels & ~from)
			: NULL;
		uint64_t beyond;

		if (!o || o->rels & ~*open || o->join == SQL_FROM_LEFT ||
		    o->lateral || o->checks.n || o->required & ~from ||
		    (e->owner && e->owner != o) || raises(g, e))
			continue;
		*open &= ~o->rels;
		beyond = guards_of(g, o->rels, open);
		if (beyond || o->part.conjs.n || e->owner ||
		    !sql_only_table(g->p->q, o->rels) ||
		    e->selectivity * o->path->rows < REMOVING_MAX)
			guards |= o->rels | beyond;
	}
	return guards;
}

static void
guard(struct sql_join_graph *g, uint64_t at, uint64_t input)
{
	uint64_t open = g->rels & ~at;
	struct sql_guarded entry = {
	    g->guarded, at, input, guards_of(g, input, &open)};

	if (entry.guards)
		g->guarded = arena_dup(g->p->x->arena, &entry, sizeof entry);
}

/* Whether the other keys of its join leave few partners to one side of e. */
static bool
has_better_keys(
    const struct sql_join_graph *g, const struct sql_edge *e, int side)
{
	const struct sql_operand *other = sql_operand_of(g, e->sides[!side]);
	double share = 1;

	for (uint32_t i = 0; i < g->n_edges; i++) {
		const struct sql_edge *k = &g->edges[i];

		if (k->sides[0] && k->rels == e->rels && k->owner == e->owner &&
		    !raises(g, k))
			share *= k->selectivity;
	}
	return other && share < 1 && share * other->path->rows <= PARTNERS_FEW;
}

/* A key is computed for all rows, but a join filter only for matching ones. */
static void
make_filter(struct arena *a, struct sql_edge *e)
{
	e->conj.e = ex_op(a, EX_IS_TRUE, EX_BOOL,
	    arena_dup(a, &e->conj.e, sizeof e->conj.e), 1);
	e->sides[0] = e->sides[1] = 0;
	e->selectivity = fmin(1, e->selectivity * e->correlation);
}

static void
guard_edge(struct sql_join_graph *g, struct sql_edge *e)
{
	const struct sql_operand *o = e->owner;
	uint64_t at = o ? o->rels | o->required : e->rels;

	for (int side = 0; side < 2; side++)
		if (is_fallible_key(g, e, side) && has_better_keys(g, e, side))
			make_filter(g->p->x->arena, e);
	for (int side = 0; side < 2; side++)
		if (is_fallible_key(g, e, side))
			guard(g, at, e->sides[side]);
	if (!e->sides[0])
		guard(g, at, o ? o->required : at);
}

static bool
calls_fallible(const struct sql_rel *r)
{
	for (uint32_t i = 0; r && i < r->n_calls; i++)
		if (sql_is_fallible_in_join(r->calls[i].call))
			return true;
	return false;
}

static bool
any_fallible(struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (es[i] && sql_is_fallible_in_join(es[i]))
			return true;
	return false;
}

static bool
query_raises(const struct sql_query *q, unsigned depth)
{
	bool found;

	if (!q || depth == DEPTH_MAX || q->limit || q->offset)
		return false;
	found = any_fallible(&q->where, 1) || any_fallible(&q->having, 1) ||
		any_fallible(q->groups, q->n_groups);
	for (uint32_t i = 0; i < q->n_aggs; i++)
		found |= any_fallible(q->aggs[i].args, q->aggs[i].n_args);
	for (uint32_t i = 0; q->from && i < q->n_outs; i++)
		found |= any_fallible(&q->outs[i].expr, 1);
	for (uint32_t i = 0; i < q->n_rels; i++)
		found |= query_raises(q->rels[i]->query, depth + 1);
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		found |= query_raises(q->setop->branches[i], depth + 1);
	return found;
}

static bool
prefers_lookup(const struct sql_join_graph *g, const struct sql_operand *o)
{
	const struct sql_rel *r = o->path->rel;
	uint64_t open = g->rels & ~o->rels;
	bool found;

	if (!r || o->lateral ||
	    (r->kind != SQL_REL_TABLE && r->kind != SQL_REL_QUERY))
		return false;
	found = query_raises(r->query, 0);
	for (uint32_t i = 0; i < o->part.conjs.n; i++) {
		const struct expr *e = o->part.conjs.items[i].e;

		found |= !sql_may_test_twice(g->p->x, e) && sql_is_fallible(e);
	}
	return found && (o->required || guards_of(g, o->rels, &open));
}

void
sql_find_guards(struct sql_join_graph *g)
{
	if (g->n_edges > EDGES_MAX)
		return;
	for (uint32_t i = 0; i < g->n_edges; i++)
		if (raises(g, &g->edges[i]))
			guard_edge(g, &g->edges[i]);
	for (struct sql_operand *o = g->operands; o < g->operands + g->n; o++) {
		g->raising |= prefers_lookup(g, o) ? o->rels : 0;
		if (o->checks.n || (o->lateral && calls_fallible(o->path->rel)))
			guard(g, o->rels | o->required, o->required);
	}
	/* The user has fixed the order. */
	if (g->n_written)
		g->guarded = NULL;
}

bool
sql_is_unguarded(const struct sql_join_graph *g, uint64_t left, uint64_t right)
{
	for (const struct sql_guarded *k = g->guarded; k; k = k->next) {
		uint64_t joined = (k->input & left ? left : 0) |
				  (k->input & right ? right : 0);

		if (k->at & left && k->at & right &&
		    !(k->at & ~(left | right)) && k->guards & ~joined)
			return true;
	}
	return false;
}
