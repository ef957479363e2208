/* Derives the goal of a query from its first step that needs an order. */
#include "sql/plan/goal.h"

#include <math.h>

#include "sql/plan/session_use.h"
#include "sql/rewrite/leakproof.h"
#include "sql/routine/effects.h"

#define SUBQUERY_DEPTH_MAX 4u /* deeper outputs are taken to fail */

#define HAVING_SELECTIVITY 0.33

struct sql_query *
sql_with_demand(struct arena *a, const struct sql_query *q)
{
	struct sql_query *copy = arena_dup(a, q, sizeof *q);

	copy->demand = NEW(a, struct sql_demand);
	if (q->demand)
		*copy->demand = *q->demand;
	copy->demand->cost = INFINITY;
	return copy;
}

bool
sql_has_volatile_output(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_expr_volatile(q->outs[i].expr))
			return true;
	return false;
}

bool
sql_sets_follow_sort(const struct sql_query *q)
{
	if (!q->returns_sets || q->grouped || q->windows || q->distinct ||
	    q->n_distinct_on)
		return false;
	for (uint32_t i = 0; i < q->n_sort; i++)
		if (sql_expr_returns_set(q->outs[q->sort[i].out].expr))
			return false;
	return true;
}

bool
sql_is_among(const struct expr *e, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (ex_equal(es[i], e))
			return true;
	return false;
}

/* ---- from later rows back to the base row ---- */

/* The columns from `first` on that a step copies from its input. */
struct passed {
	struct expr *const *es;
	uint32_t first, n;
	bool missing;
};

static struct err *
replace_passed(struct expr *e, void *arg, struct expr **out)
{
	struct passed *p = arg;

	*out = NULL;
	if (e->node == EX_COLUMN && e->u.col - p->first < p->n)
		*out = p->es[e->u.col - p->first];
	p->missing |= e->node == EX_COLUMN && !*out;
	return NULL;
}

static struct expr *
below(struct sql_exec *x, struct expr *e, struct passed p)
{
	struct sql_rewrite how = {.before = replace_passed, .arg = &p};

	return !e || sql_expr_rewrite(x->arena, e, &how, &e) || p.missing ? NULL
									  : e;
}

static struct expr *
below_groups(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	return q->grouped ? below(x, e,
				(struct passed){
				    q->groups, q->n_aggs, q->n_groups, false})
			  : e;
}

struct expr *
sql_base_output(struct sql_exec *x, const struct sql_query *q, uint32_t out)
{
	const struct sql_windows *w = q->windows;
	struct expr *e = q->outs[out].expr;

	if (w)
		e = below(
		    x, e, (struct passed){w->inputs, 0, w->n_inputs, false});
	return below_groups(x, q, e);
}

/* ---- windows ---- */

static uint32_t
n_keys(const struct sql_window_spec *s)
{
	return s->n_partition + s->n_order;
}

/* A window runs before those whose keys are a prefix of its own, so that they
 * need no sort. Otherwise the window with the later keys runs first. */
static bool
runs_before(const struct sql_window_spec *s, const struct sql_window_spec *t)
{
	for (uint32_t i = 0; i < n_keys(s) && i < n_keys(t); i++) {
		const struct sql_sort_key *x = &s->keys[i], *y = &t->keys[i];

		if (x->out != y->out)
			return x->out > y->out;
		if (x->desc != y->desc)
			return x->desc;
		if (x->nulls_first != y->nulls_first)
			return x->nulls_first;
	}
	return n_keys(s) > n_keys(t);
}

static bool
is_called(const struct sql_windows *w, uint32_t spec)
{
	for (uint32_t i = 0; i < w->n_calls; i++)
		if (w->calls[i].spec == spec)
			return true;
	return false;
}

uint32_t
sql_next_window(const struct sql_windows *w, const bool *pending)
{
	uint32_t best = w->n_specs;

	for (uint32_t i = 0; i < w->n_specs; i++)
		if ((pending ? pending[i] : is_called(w, i)) &&
		    (best == w->n_specs ||
			runs_before(&w->specs[i], &w->specs[best])))
			best = i;
	return best;
}

uint32_t
sql_shared_window_keys(
    const struct sql_window_spec *s, const struct sql_window_spec *t)
{
	uint32_t n = 0;

	while (n < n_keys(s) && n < n_keys(t) &&
	       sql_same_keys(&s->keys[n], &t->keys[n], 1))
		n++;
	return n;
}

uint32_t
sql_window_presorts(const struct sql_query *q, const struct sql_window_spec *s)
{
	uint32_t n = 0;

	for (; n < q->n_sort && n < n_keys(s); n++) {
		const struct expr *e = q->outs[q->sort[n].out].expr;
		struct sql_sort_key k = q->sort[n];

		if (e->node != EX_COLUMN)
			break;
		k.out = e->u.col;
		if (!sql_same_keys(&k, &s->keys[n], 1))
			break;
	}
	return n;
}

/* Notes a step that reads each run of n terms to its end. */
static void
block(struct sql_goal *g, uint32_t n)
{
	if (!n)
		g->wanted = 0;
	else if (!g->n_blocking || n < g->n_blocking)
		g->n_blocking = n;
}

static void
block_by_windows(struct sql_exec *x, const struct sql_query *q,
    const struct sql_window_spec *first, struct sql_goal *g)
{
	const struct sql_windows *w = q->windows;

	for (uint32_t i = 0; i < w->n_specs && g->wanted > 0; i++) {
		const struct sql_window_spec *s = &w->specs[i];

		block(g, sql_shared_window_keys(s, first));
		if (sql_window_reach(x, w, i) == SQL_WHOLE_PARTITION)
			block(g, s->n_partition);
	}
	if (q->n_sort)
		block(g, sql_window_presorts(q, first));
}

/* ---- the goal ---- */

/* The keys index the window inputs if q has windows, else its outputs. */
static void
set_terms(struct sql_exec *x, const struct sql_query *q,
    const struct sql_sort_key *keys, uint32_t n, struct sql_goal *g)
{
	g->terms = NEW_N(x->arena, struct sql_term, n + 1);
	for (const struct sql_sort_key *k = keys; g->n_terms < n; k++) {
		struct expr *e = q->windows ? q->windows->inputs[k->out]
					    : q->outs[k->out].expr;

		/* HAVING may remove the groups for which an expression fails.
		 */
		if (q->having && e->node != EX_COLUMN)
			break;
		e = below_groups(x, q, e);
		if (!e || sql_expr_volatile(e))
			break;
		g->terms[g->n_terms++] =
		    (struct sql_term){e, k->desc, k->nulls_first};
	}
	if (g->n_terms < n)
		block(g, g->n_terms);
}

static void
group_by_terms(struct sql_exec *x, uint32_t n, struct sql_goal *g)
{
	g->groups = NEW_N(x->arena, struct expr *, n + 1);
	for (g->n_groups = 0; g->n_groups < n; g->n_groups++)
		g->groups[g->n_groups] = g->terms[g->n_groups].e;
}

/* LIMIT in the order of the only window needs just the rows that its calls
 * reach. */
static void
limit_window(struct sql_exec *x, const struct sql_query *q, uint64_t limit,
    struct sql_goal *g)
{
	const struct sql_windows *w = q->windows;
	uint64_t reach;

	if (!limit || limit > UINT32_MAX || w->n_specs > 1 || q->distinct ||
	    q->n_distinct_on || q->n_ties ||
	    sql_window_presorts(q, w->specs) < q->n_sort)
		return;
	reach = sql_window_reach(x, w, 0);
	g->first = reach < UINT32_MAX ? limit + reach : 0;
	g->ties = EX_TIES_LAST;
}

static bool
window_goal(struct sql_exec *x, const struct sql_query *q, uint64_t limit,
    const struct sql_demand *demand, struct sql_goal *g)
{
	uint32_t first = sql_next_window(q->windows, NULL);
	const struct sql_window_spec *s;

	if (first == q->windows->n_specs)
		return false;
	for (uint32_t i = 0; i < q->windows->n_inputs; i++)
		if (sql_expr_volatile(q->windows->inputs[i]))
			return false;
	s = &q->windows->specs[first];
	block_by_windows(x, q, s, g);
	if (demand->rank && !s->n_partition && demand->ties != EX_TIES_DENSE)
		g->wanted = (double)demand->rank;
	set_terms(x, q, s->keys, n_keys(s), g);
	if (demand->rank && !q->grouped) {
		group_by_terms(x, s->n_partition, g);
		g->first = demand->rank;
		g->ties = demand->ties;
	} else if (!q->grouped) {
		limit_window(x, q, limit, g);
	}
	return g->n_terms > 0;
}

static bool
group_goal(const struct sql_query *q, struct sql_goal *g)
{
	for (uint32_t i = 0; i < q->n_groups; i++)
		if (sql_expr_volatile(q->groups[i]) ||
		    sql_expr_returns_set(q->groups[i]))
			return false;
	g->groups = q->groups;
	g->n_groups = q->n_groups - q->n_dependent;
	g->aggregates = true;
	if (q->having)
		g->wanted /= HAVING_SELECTIVITY;
	return true;
}

static bool
projection_goal(struct sql_exec *x, const struct sql_query *q,
    const struct sql_demand *demand, struct sql_goal *g)
{
	set_terms(x, q, q->sort, q->n_sort, g);
	if (g->n_terms < q->n_sort)
		return false;
	if (q->distinct) {
		g->groups = NEW_N(x->arena, struct expr *, q->n_visible + 1);
		for (; g->n_groups < q->n_visible; g->n_groups++)
			g->groups[g->n_groups] = q->outs[g->n_groups].expr;
		g->first = 1;
	} else if (q->n_distinct_on) {
		group_by_terms(x, q->n_distinct_on, g);
		g->first = demand->per_group ? demand->per_group : 1;
	}
	return true;
}

/* Whether the reader could tell, by changing a parameter between two fetches,
 * when a row was computed. A subquery in an expression runs without a pause. */
static bool
reader_observes(const struct sql_exec *x)
{
	const struct sql_nested *n = &x->plan->nested;

	if (!x->plan->settings_vary || !(x->plan->effects & SQL_READER_PAUSES))
		return false;
	for (; x->parent; x = x->parent)
		for (uint32_t i = 0; i < n->n_subs; i++)
			if (n->subs[i]->boundary == x->boundary)
				return false;
	return true;
}

/* Calls, locks or the reader may be able to tell that a sort or a grouping has
 * left some of its input for later. A sort computes the outputs at the first
 * fetch, and a buffer can do that in its place. */
static void
note_timing(
    const struct sql_exec *x, const struct sql_query *q, struct sql_goal *g)
{
	g->exact = sql_has_volatile_output(q) || sql_locks_in_steps(x->plan, q);
	if (g->exact || !reader_observes(x))
		return;
	g->buffered = q->n_sort && (q->limit || q->n_distinct_on) &&
		      !q->grouped && !q->windows && !q->returns_sets &&
		      !q->n_locked && !x->plan->calls_routines &&
		      !sql_observes_own_effects(x->plan);
	g->exact = !g->buffered;
}

/* Every plan computes the first sort key for all rows, or finds it in an index.
 */
static bool
outputs_may_fail(const struct sql_query *q, unsigned depth)
{
	bool over_base = q->from && !q->grouped && !q->windows;

	for (uint32_t i = 0; i < q->n_outs; i++) {
		const struct expr *e = q->outs[i].expr;

		if (!(!depth && q->n_sort && q->sort[0].out == i) &&
		    !sql_is_leakproof(e) &&
		    !(over_base && sql_may_test_early(q, e)))
			return true;
	}
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind == SQL_REL_QUERY &&
		    (depth == SUBQUERY_DEPTH_MAX ||
			outputs_may_fail(q->rels[i]->query, depth + 1)))
			return true;
	return false;
}

bool
sql_may_skip_outputs(const struct sql_query *q)
{
	return !outputs_may_fail(q, 0);
}

bool
sql_goal_of(struct sql_exec *x, const struct sql_query *q,
    const struct sql_demand *demand, uint64_t limit, uint64_t offset,
    struct sql_goal *g)
{
	bool one_to_one =
	    !q->grouped && !q->windows && !q->distinct && !q->n_distinct_on;

	*g = (struct sql_goal){
	    .wanted = (double)limit, .share = demand->share, .n_inputs = 1};
	if (demand->rows > 0 &&
	    (!limit || demand->rows + (double)offset < g->wanted))
		g->wanted = demand->rows + (double)offset;
	if (!q->from || (q->returns_sets && !sql_sets_follow_sort(q)) ||
	    q->n_sets || q->partial || (q->grouped && !q->n_groups) ||
	    (one_to_one && !q->n_sort && !(g->wanted > 0)))
		return false;
	note_timing(x, q, g);
	/* A set may be empty, so LIMIT does not bound the base rows. */
	if (one_to_one && !q->returns_sets && !q->n_locked && !g->exact) {
		g->first = limit;
		g->ties = q->n_ties ? EX_TIES_LAST : EX_TIES_NONE;
		g->offset = offset && sql_may_skip_outputs(q) ? offset : 0;
	}
	g->needs_snapshot = !one_to_one;
	if (!one_to_one && (g->exact || !x->src || x->src->lags))
		return false;
	if (!q->grouped && !q->windows)
		return projection_goal(x, q, demand, g);
	if (!q->windows)
		set_terms(x, q, q->sort, q->n_sort, g);
	else if (!window_goal(x, q, limit, demand, g))
		return false;
	return !q->grouped || group_goal(q, g);
}

/* ---- how far a window reads ---- */

static uint64_t
offset_reach(struct sql_exec *x, struct expr *offset)
{
	const struct expr *e = sql_fold(x, offset);

	return e->node == EX_CONST && !e->u.con.null && e->u.con.u.i >= 0
		   ? (uint64_t)e->u.con.u.i
		   : SQL_WHOLE_PARTITION;
}

static uint64_t
frame_reach(struct sql_exec *x, const struct sql_window_spec *s)
{
	if (s->frame.bounds[1] == SQL_BOUND_CURRENT)
		return 0;
	return s->frame.unit == SQL_FRAME_ROWS && s->offsets[1]
		   ? offset_reach(x, s->offsets[1])
		   : SQL_WHOLE_PARTITION;
}

static uint64_t
call_reach(struct sql_exec *x, const struct sql_windows *all,
    const struct sql_window_call *c)
{
	if (c->agg->kind != EX_AGG_WINDOW || c->agg->variant >= EX_FIRST_VALUE)
		return frame_reach(x, &all->specs[c->spec]);
	if (c->agg->variant == EX_LAG || c->agg->variant == EX_LEAD)
		return c->n_args > 1
			   ? offset_reach(x, all->inputs[c->inputs[1]])
			   : 1;
	return c->agg->variant <= EX_DENSE_RANK ? 0 : SQL_WHOLE_PARTITION;
}

uint64_t
sql_window_reach(
    struct sql_exec *x, const struct sql_windows *all, uint32_t window)
{
	uint64_t most = 0;

	for (uint32_t i = 0; i < all->n_calls; i++) {
		const struct sql_window_call *c = &all->calls[i];
		uint64_t reach = c->spec == window ? call_reach(x, all, c) : 0;

		most = reach > most ? reach : most;
	}
	return most;
}
