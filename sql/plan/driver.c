/* Chooses a driving relation for a goal. The relation gets its order from a
 * key, from a search for neighbours, from its own plan if it is a subquery, or
 * from a sort below the joins. It is priced for the share of its rows that the
 * goal will probably read. */
#include <math.h>

#include "base/mutate.h"
#include "expr/text/collation.h"
#include "sql/bind/match.h"
#include "sql/plan/append.h"
#include "sql/plan/estimate.h"
#include "sql/plan/fallible.h"
#include "sql/plan/goal.h"
#include "sql/plan/join_facts.h"
#include "sql/plan/methods.h"
#include "sql/plan/nearest.h"
#include "sql/plan/plan_vector.h"
#include "sql/plan/point.h"
#include "sql/plan/pushdown.h"
#include "sql/rewrite/leakproof.h"

/* Without an order, so many relations are tried. */
#define DRIVERS_MAX 4u
#define TERMS_MAX   8u
/* A subquery is planned in order to price it, so each level doubles the work.
 */
#define HEIGHT_MAX 5u
/* Matches are rarely spread evenly, so a join reads more than its share. */
#define SHARE_MARGIN       2.0
#define FILTER_SELECTIVITY 0.3
/* The first stage of a sort has so many times the rows that are expected. */
#define STAGE_MARGIN       8.0
#define STAGE_ROWS_MAX     2000.0
#define STAGE_LOCKED_ROWS  64.0 /* that others may have locked or changed */
#define PAGE_ROWS          4000.0
#define FIRST_PAGE_KIB_MAX 30.0
/* A plain plan of this cost for each relation is not worth a search. */
#define COST_TRIVIAL (1.5 * SQL_COST_ROUND_TRIP)
/* Nor is one of this cost worth planning again, with joins at the nodes. */
#define COST_SMALL (8 * SQL_COST_ROUND_TRIP)

struct search {
	struct sql_planning p;
	struct sql_part part;
	const struct sql_goal *goal;
	struct sql_conjs equalities;
	struct sql_path *plain;
	double rows_wanted; /* of the plain path, if they were in order */
};

struct candidate {
	enum { NONE, BY_KEY, BY_SORT, BY_DISTANCE, BY_SUBQUERY } method;
	const struct sql_path *rel;
	/* BY_SORT: the relation as it is sorted, and the conditions that it
	 * lacks, which follow the sort. */
	const struct sql_path *sorted;
	struct expr *late;
	bool ranked; /* the stages are ranked rings (nearest.h) */
	enum sql_fanout fanout;
	/* The order, as the goal names it and over the relation alone. */
	struct sql_term *terms, *local;
	uint32_t n;
	double share, cost;
	struct sql_plan_node *node; /* BY_SUBQUERY */
	struct sql_path *path;      /* with the joins */
};

static bool
is_join(const struct search *s)
{
	return s->part.tree->kind != SQL_FROM_REL;
}

/* ---- how much is read ---- */

static bool
is_useful(const struct search *s, uint32_t n)
{
	const struct sql_goal *g = s->goal;

	if (n >= g->n_terms)
		return n || !g->aggregates;
	return n && !g->exact &&
	       !(s->p.x->env->disabled & SQL_METHOD_INCREMENTAL_SORT);
}

/* Returns the expected share of the rows that have a term's first value, as far
 * as NULLs and the most common value decide it. */
static double
first_value_share(
    const struct search *s, const struct candidate *c, const struct sql_term *t)
{
	struct sql_values_estimate v;

	if (c->rel->rel->kind != SQL_REL_TABLE || t->e->node != EX_COLUMN)
		return 0;
	sql_estimate_values(s->p.x, c->rel->rel, t->e, &v);
	if (!t->nulls_first ||
	    sql_conditions_read(&c->rel->filter, t->e->u.col))
		v.null_fraction = 0;
	return v.sampled
		   ? fmax(v.null_fraction, v.top_fraction * v.top_fraction / 2)
		   : 0;
}

/* Estimates the rows of a run that the goal has to read to its end. */
static double
run_length(const struct search *s, const struct candidate *c)
{
	const struct sql_goal *g = s->goal;
	struct expr **es = NEW_N(s->p.x->arena, struct expr *, c->n + 1);
	uint32_t n =
	    g->n_blocking && g->n_blocking < c->n ? g->n_blocking : c->n;
	double skewed = 1;

	if (n >= g->n_terms && !g->n_blocking && !g->aggregates)
		return 0;
	for (uint32_t i = 0; i < n; i++) {
		es[i] = c->local[i].e;
		skewed *= first_value_share(s, c, &c->local[i]);
	}
	return s->plain->rows *
	       fmax(skewed, 1 / sql_values_under(&s->p, &c->rel->filter, es, n,
				    c->rel->rows));
}

/* Sets the share, and as the cost that of the work left for the gateway. */
static void
price_reader(const struct search *s, struct candidate *c)
{
	double run = run_length(s, c);
	double rows = fmin(s->plain->rows, s->rows_wanted + run);

	c->share =
	    fmin(1, rows / s->plain->rows *
			(c->fanout == SQL_FANOUT_ANY ? SHARE_MARGIN : 1));
	c->cost = s->goal->n_groups ? rows * SQL_COST_GROUP_ROW : 0;
	if (c->n < s->goal->n_terms)
		c->cost += run < s->plain->rows || s->goal->n_blocking
			       ? sql_sort_cost(rows, run)
			       : INFINITY;
}

static double
rows_read(const struct candidate *c)
{
	return fmax(1, c->share * c->rel->rows);
}

/* Returns how many rows of the relation are enough for the goal; 0: unknown. */
static uint64_t
hard_limit(const struct search *s, const struct candidate *c)
{
	const struct sql_goal *g = s->goal;

	return c->fanout != SQL_FANOUT_ANY && c->n == g->n_terms &&
		       !g->n_groups && !g->ties
		   ? g->first
		   : 0;
}

/* Returns the share of the relation that reaches the joins. */
static double
joined_share(const struct search *s, const struct candidate *c)
{
	const struct sql_goal *g = s->goal;

	return c->fanout == SQL_FANOUT_ONE && hard_limit(s, c) > g->offset
		   ? fmin(c->share,
			 (double)(g->first - g->offset) / c->rel->rows)
		   : c->share;
}

/* The joins are not priced yet, so the plain plan stands in for them. */
static void
offer(const struct search *s, const struct candidate *c, struct candidate *best)
{
	double joins = is_join(s) ? s->plain->cost : 0;

	if (!best->method || c->cost + joins * joined_share(s, c) <=
				 best->cost + joins * joined_share(s, best))
		*best = *c;
}

/* ---- by a key ---- */

/* Appends a term, if it can be computed from the relation. */
static bool
add_term(const struct search *s, struct candidate *c, struct sql_term t)
{
	c->terms[c->n] = t;
	t.e = sql_equated_in(&s->p, &s->equalities, t.e, c->rel->rels);
	c->local[c->n] = t;
	c->n += t.e != NULL;
	return t.e != NULL;
}

/* Whether the scan reads most of its rows without their columns. */
static bool
passes_offset(const struct search *s, const struct candidate *c)
{
	const struct sql_goal *g = s->goal;
	const struct sql_rel *r = c->rel->rel;

	return g->offset >= SQL_OFFSET_BY_KEYS_MIN &&
	       g->offset > g->first / 2 && hard_limit(s, c) &&
	       c->fanout == SQL_FANOUT_ONE && r->n_used && !r->partitions &&
	       sql_may_pass_offset(s->p.x, r->table);
}

/* Each node may have all of a few wanted rows. Of many, it is asked only for
 * its part and one more page. Returns 0 for all rows. */
static double
rows_of_each_node(const struct search *s, const struct candidate *c)
{
	double nodes = fmax(1, sql_rel_network(s->p.x, c->rel->rel).nodes);

	return c->share < 1
		   ? fmin(rows_read(c), rows_read(c) / nodes + PAGE_ROWS)
		   : 0;
}

static bool
price_key(const struct search *s, struct candidate *c)
{
	const struct sql_path *rel = c->rel;
	const struct sql_query *q =
	    sql_sorted_query(&s->p, rel->rel, c->local, c->n, 0);
	const struct sql_rel *read = rel->rel;
	struct sql_estimate e;

	price_reader(s, c);
	if (passes_offset(s, c))
		read = sql_narrowed_rel(s->p.x, rel, c->local, c->n);
	if (!q->n_sort)
		e.cost = fmin(rel->cost,
		    rel->cost * c->share +
			sql_round_trip_cost(s->p.x, rel->rel->table));
	else if (!sql_estimate_ordered(s->p.x, q, read, rel->filter.items,
		     rel->filter.n, rows_of_each_node(s, c), &e))
		return false;
	c->cost += e.cost;
	return true;
}

/* Appends a term, if some key has the longer order too. */
static bool
extend_key(const struct search *s, struct candidate *c, struct sql_term t)
{
	struct candidate longer = *c;

	if (!add_term(s, &longer, t) ||
	    (!c->n && !sql_may_be_keyed(
			  s->p.x, s->p.q, c->rel->rel, longer.local[0].e)) ||
	    !price_key(s, &longer))
		return false;
	*c = longer;
	return true;
}

/* Grouping takes its keys in any sequence and direction. */
static bool
extend_by_group(const struct search *s, struct candidate *c)
{
	const struct sql_goal *g = s->goal;
	bool desc = c->n && c->terms[c->n - 1].desc;

	for (uint32_t i = 0; g->aggregates && i < g->n_groups && i < TERMS_MAX;
	     i++) {
		uint32_t at = 0;

		while (at < c->n && !ex_equal(c->terms[at].e, g->groups[i]))
			at++;
		if (at == c->n &&
		    extend_key(
			s, c, (struct sql_term){g->groups[i], desc, desc}))
			return true;
	}
	return false;
}

static void
try_keys(const struct search *s, struct candidate c, struct candidate *best)
{
	const struct sql_goal *g = s->goal;

	c.method = BY_KEY;
	if (is_useful(s, 0) && price_key(s, &c))
		offer(s, &c, best);
	if (g->needs_snapshot &&
	    !sql_rel_network(s->p.x, c.rel->rel).one_snapshot)
		return;
	while (c.n < g->n_terms ? extend_key(s, &c, g->terms[c.n])
				: extend_by_group(s, &c))
		if (is_useful(s, c.n))
			offer(s, &c, best);
}

/* Keeps a scan from reading far beyond the rows that the goal needs. */
static void
bound_scan(const struct search *s, const struct candidate *c,
    const struct sql_query *sorted, struct sql_plan_node *scan)
{
	const struct sql_goal *g = s->goal;
	const struct sql_rel *r = c->rel->rel;
	double bytes;

	if (g->first && !g->n_groups && c->fanout != SQL_FANOUT_ANY &&
	    g->ties != EX_TIES_DENSE && !hard_limit(s, c) &&
	    sql_end_after_ties(scan, sorted, g->first))
		return;
	if (c->share >= 1 && !s->p.q->n_locked)
		return;
	bytes = (g->share > 0 ? g->wanted : rows_read(c)) *
		(sql_row_width(s->p.x, r) + SQL_PAGE_ROW_BYTES) /
		fmax(1, sql_rel_network(s->p.x, r).nodes);
	sql_scan_expect_few(scan);
	sql_scan_expect_more(
	    scan, (uint16_t)fmin(bytes / 1024, FIRST_PAGE_KIB_MAX));
}

/* Sets *out to NULL if the scan has no such order after all. */
static struct err *
build_key(const struct search *s, const struct candidate *c,
    struct sql_plan_node **out)
{
	struct sql_query *q = sql_sorted_query(&s->p, c->rel->rel, c->local,
	    c->n, c->share < 1 ? rows_read(c) : 0);
	struct sql_query unlimited = *q;

	unlimited.limit = NULL;
	TRY(sql_goal_scan(&s->p, c->rel, q, out));
	if (q->n_sort &&
	    !(sql_is_scan_plan(*out) ? sql_scan_order(*out, &unlimited)
				     : (*out)->sorted))
		*out = NULL;
	else if (sql_is_scan_plan(*out))
		bound_scan(s, c, q, *out);
	else if (sql_is_append_plan(*out) && hard_limit(s, c))
		sql_append_take_limit(*out, q, hard_limit(s, c));
	else if (sql_is_append_plan(*out) && c->share < 1)
		sql_append_expect_few(*out);
	return NULL;
}

/* ---- by a sort below the joins ---- */

static bool
never_fails(struct sql_exec *x, struct expr *e)
{
	if (sql_distance_never_fails(x, e))
		return true;
	return !sql_has_subquery(e) &&
	       sql_is_leakproof(sql_is_call_of(e, EX_FN_COLLATION_KEY) ||
					sql_is_call_of(e, EX_FN_ORDER_KEY)
				    ? e->args[0]
				    : e);
}

/* Adds the goal's first terms. Unless `all_rows` of the relation reach the
 * goal, a term must not fail for one that does not. */
static void
add_safe_terms(const struct search *s, struct candidate *c, bool all_rows)
{
	const struct sql_goal *g = s->goal;

	while (c->n < g->n_terms &&
	       (all_rows || never_fails(s->p.x, g->terms[c->n].e)))
		if (!add_term(s, c, g->terms[c->n]))
			break;
}

/* The goal of the sort's first stage; its `first` is 0 if there is none. */
static struct sql_goal
first_stage(const struct search *s, const struct candidate *c)
{
	struct sql_goal g = {.terms = c->local,
	    .n_terms = c->n,
	    .first = hard_limit(s, c),
	    .n_inputs = 1};
	double read = fmax(1, c->share * c->sorted->rows);
	double rows =
	    is_join(s) ? STAGE_MARGIN * read : read + STAGE_LOCKED_ROWS;
	double most =
	    c->ranked ? sql_ranked_rows_max(c->sorted) : STAGE_ROWS_MAX;
	bool staged;

	if (c->late)
		rows = fmax(read,
		    fmin(STAGE_MARGIN * read,
			fmin(STAGE_ROWS_MAX, c->sorted->rows / STAGE_MARGIN)));
	staged = !g.first &&
		 sql_rel_network(s->p.x, c->rel->rel).one_snapshot &&
		 rows <= most && STAGE_MARGIN * rows <= c->sorted->rows;
	for (uint32_t i = 0; i < c->sorted->filter.n; i++)
		staged &= !sql_expr_volatile(c->sorted->filter.items[i].e);
	if (staged) {
		g.first = (uint64_t)fmin(rows, EX_PROGRAM_LIMIT_MAX);
		g.ties = EX_TIES_LAST;
	}
	return g;
}

/* The nodes use a vector index only if they can test all conditions. So those
 * that a policy keeps at the gateway follow the sort, as a join would. The
 * distance is then computed for hidden rows too, and must not fail. */
static struct err *
postpone_policy(const struct search *s, struct candidate *c)
{
	struct sql_exec *x = s->p.x;
	struct sql_conjs late = {0};
	struct sql_path *early;

	if (c->rel->rel->kind != SQL_REL_TABLE ||
	    !sql_is_secured_vector_goal(s->goal, c->rel->rel))
		return NULL;
	early = arena_dup(x->arena, c->rel, sizeof *early);
	early->filter = (struct sql_conjs){0};
	for (uint32_t i = 0; i < c->rel->filter.n; i++) {
		struct sql_conj conj = c->rel->filter.items[i];
		/* A condition may rely on an earlier one not to fail. */
		bool stays = !sql_nodes_can_test(x, conj.e) ||
			     (late.n && !sql_is_leakproof(conj.e));

		sql_conjs_add(x, stays ? &late : &early->filter, conj);
	}
	c->late = sql_conjs_expr(x, &late);
	if (!c->late)
		return NULL;
	c->sorted = early;
	c->fanout = SQL_FANOUT_ANY;
	return sql_price_rel(&s->p, early);
}

static struct err *
try_sort(const struct search *s, struct candidate c, struct candidate *best)
{
	struct sql_goal stage;

	c.method = BY_SORT;
	c.sorted = c.rel;
	TRY(postpone_policy(s, &c));
	add_safe_terms(s, &c, c.fanout != SQL_FANOUT_ANY);
	/* Row locks may reject rows, as joins do. */
	if (!(is_join(s) || s->p.q->n_locked || c.late) || !c.n ||
	    !is_useful(s, c.n) || s->goal->exact)
		return NULL;
	c.ranked = c.late && !c.local->desc && !c.local->nulls_first &&
		   sql_has_vector_index(s->p.x, c.sorted, c.local->e);
	price_reader(s, &c);
	stage = first_stage(s, &c);
	c.cost += sql_plain_cost(&s->p, &stage, c.sorted);
	if (joined_share(s, &c) <= 1 / SHARE_MARGIN &&
	    ((is_join(s) && !c.late) || stage.first))
		offer(s, &c, best);
	return NULL;
}

/* The rows of a sort: the relation's part of the base row, then the terms. */
struct layout {
	uint32_t *positions;
	uint32_t n;
	struct expr **es;
	struct sql_sort_key *keys;
};

static void
carry(struct arena *a, struct layout *l, uint32_t position, uint32_t type)
{
	l->positions[l->n] = position;
	l->es[l->n++] = ex_column(a, position, type, -1);
}

static struct layout
lay_out(struct sql_exec *x, const struct candidate *c)
{
	const struct sql_rel *r = c->rel->rel;
	struct arena *a = x->arena;
	struct layout l = {NEW_N(a, uint32_t, r->n_used + 2), 0,
	    NEW_N(a, struct expr *, r->n_used + 2 + c->n),
	    NEW_N(a, struct sql_sort_key, c->n)};

	for (uint32_t i = 0; i < r->n_used; i++)
		carry(a, &l, r->cols[r->used[i]].pos - 1,
		    r->cols[r->used[i]].type);
	if (r->lock) {
		carry(a, &l, r->lock_pos, EX_BYTEA);
		carry(a, &l, r->lock_pos + 1, EX_INT8);
	}
	for (uint32_t i = 0; i < c->n; i++) {
		l.es[l.n + i] = sql_fold(x, c->local[i].e);
		l.keys[i] = (struct sql_sort_key){.out = l.n + i,
		    .desc = c->local[i].desc,
		    .nulls_first = c->local[i].nulls_first};
	}
	return l;
}

static struct sql_plan_node *
sorted(const struct search *s, const struct candidate *c,
    const struct layout *l, struct sql_plan_node *n)
{
	struct sql_exec *x = s->p.x;
	struct sql_query base = *s->p.q;

	n = sql_select_plan(x, n, base.width, l->es, l->n + c->n);
	n = sql_sort_plan(x, n, l->n + c->n, l->keys, c->n, hard_limit(s, c));
	base.grouped = false;
	sql_note_sort(n, &base, l->es);
	return n;
}

static struct err *
build_stages(const struct search *s, const struct candidate *c,
    const struct layout *l, struct sql_plan_node **out)
{
	struct sql_goal stage = first_stage(s, c);
	struct sql_driver none = {0};
	struct sql_plan_node *n, *all;
	bool pushed;

	if (c->ranked) {
		*out = sql_rings_plan(&(struct sql_rings){.planning = s->p,
		    .table = c->sorted,
		    .goal = stage,
		    .sort = sorted(s, c, l, NULL),
		    .ranked = stage.first});
		return NULL;
	}
	TRY(sql_build_from(&s->p, &s->part, c->sorted, none, &n));
	pushed = sql_push_first_rows(n, s->p.q, &stage);
	n = sorted(s, c, l, n);
	if (pushed && stage.ties) {
		TRY(sql_build_from(&s->p, &s->part, c->sorted, none, &all));
		n = sql_limit_plan(s->p.x, n, 0, stage.first, l->keys, c->n);
		n = SQL_PLAN(n->x, STAGED, .left = n,
		    .right = sorted(s, c, l, all), .keys = l->keys,
		    .n_keys = c->n, .u.limit.count = stage.first);
	}
	*out = n;
	return NULL;
}

static struct err *
build_sort(const struct search *s, const struct candidate *c,
    struct sql_plan_node **out)
{
	struct layout l = lay_out(s->p.x, c);
	struct sql_plan_node *n;

	TRY(build_stages(s, c, &l, &n));
	*out = SQL_PLAN(n->x, SCATTER, .left = n, .width = l.n,
	    .flat = s->p.flat, .u.scatter.positions = l.positions);
	if (c->late)
		*out =
		    sql_filter_plan(n->x, s->p.q, *out, c->late, s->p.q->width);
	return NULL;
}

/* ---- by distance ---- */

/* Rings grow as they are read, so a cursor loses little by a small first one.
 */
static double
first_ring_rows(const struct search *s, const struct candidate *c)
{
	return s->goal->share > 0 ? fmin(rows_read(c), s->goal->wanted)
				  : rows_read(c);
}

static void
try_distance(const struct search *s, struct candidate c, struct candidate *best)
{
	c.method = BY_DISTANCE;
	if (!sql_may_be_nearest(s->goal) || !add_term(s, &c, s->goal->terms[0]))
		return;
	add_safe_terms(s, &c, c.fanout != SQL_FANOUT_ANY);
	if (!is_useful(s, c.n))
		return;
	price_reader(s, &c);
	c.local[0].e =
	    s->p.x->services->run_ahead(s->p.x, sql_fold(s->p.x, c.local[0].e));
	c.cost +=
	    sql_rings_cost(s->p.x, c.rel, c.local, first_ring_rows(s, &c));
	if (isfinite(c.cost))
		offer(s, &c, best);
}

static struct sql_plan_node *
build_distance(const struct search *s, const struct candidate *c)
{
	struct layout l = lay_out(s->p.x, c);
	struct sql_rings rings = {.planning = s->p,
	    .table = c->rel,
	    .goal = {.terms = c->local,
		.n_terms = c->n,
		.wanted = first_ring_rows(s, c),
		.first = hard_limit(s, c)},
	    .sort = sorted(s, c, &l, NULL)};

	return SQL_PLAN(s->p.x, SCATTER, .left = sql_rings_plan(&rings),
	    .width = l.n, .flat = s->p.flat,
	    .u.scatter.positions = l.positions);
}

/* ---- by a subquery ---- */

static bool
is_shallow(const struct sql_query *q, unsigned height)
{
	for (uint32_t i = 0; height && q->setop && i < q->setop->n; i++)
		if (!is_shallow(q->setop->branches[i], height - 1))
			return false;
	for (uint32_t i = 0; height && i < q->n_rels; i++)
		if (q->rels[i]->kind == SQL_REL_QUERY &&
		    !is_shallow(q->rels[i]->query, height - 1))
			return false;
	return height > 0;
}

/* Returns the candidate's terms over the outputs of its subquery. */
static struct sql_term *
over_outputs(const struct search *s, const struct candidate *c)
{
	struct arena *a = s->p.x->arena;
	struct expr **outs = NEW_N(a, struct expr *, s->p.q->width + 1);
	struct sql_term *terms =
	    arena_dup(a, c->local, (c->n + 1) * sizeof *terms);
	const struct sql_rel *r = c->rel->rel;

	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *col = &r->cols[r->used[i]];

		outs[col->pos - 1] =
		    ex_column(a, r->used[i], col->type, col->typmod);
	}
	for (uint32_t i = 0; i < c->n; i++)
		terms[i].e = sql_substitute(a, terms[i].e, outs);
	return terms;
}

static struct err *
try_subquery(const struct search *s, struct candidate c, struct candidate *best)
{
	const struct sql_rel *r = c.rel->rel;
	struct sql_exec *x = s->p.x;
	struct sql_conjs conjs = {0};
	const struct sql_query *q;
	struct expr *filter;

	c.method = BY_SUBQUERY;
	for (uint32_t i = 0; i < c.rel->filter.n; i++)
		sql_conjs_add(x, &conjs, c.rel->filter.items[i]);
	q = sql_push_down(x, s->p.q, r, &conjs);
	filter = sql_conjs_expr(x, &conjs);
	add_safe_terms(s, &c, !filter && c.fanout != SQL_FANOUT_ANY);
	if (!is_useful(s, c.n) || !is_shallow(q, HEIGHT_MAX))
		return NULL;
	price_reader(s, &c);
	q = sql_demand_of(x, q, over_outputs(s, &c), &c.n,
	    rows_read(&c) / (filter ? FILTER_SELECTIVITY : 1),
	    filter ? 0 : hard_limit(s, &c));
	if (!q || !is_useful(s, c.n))
		return NULL;
	TRY(sql_subquery_plan(x, s->p.q, r, q, s->p.flat, &c.node));
	if (filter)
		c.node =
		    sql_filter_plan(x, s->p.q, c.node, filter, s->p.q->width);
	/* Unless it has got a sort without a bound, it costs no more than
	 * before. */
	c.cost += q->limit || q->n_sort == r->query->n_sort
		      ? fmin(q->demand->cost, c.rel->cost)
		      : q->demand->cost;
	offer(s, &c, best);
	return NULL;
}

/* ---- the choice ---- */

static const struct sql_path *
find_rel(const struct sql_path *path, uint64_t rel)
{
	while (path && path->kind != SQL_PATH_REL)
		path = path->outer->rels & rel ? path->outer : path->inner;
	return path && path->rels == rel ? path : NULL;
}

static const struct sql_path *
first_rel(const struct sql_path *path)
{
	while (path->outer)
		path = path->outer;
	return path;
}

/* The driver is planned with the conditions that the plain path gives it. */
static bool
has_filter(const struct sql_path *rel, const struct sql_conjs *filter)
{
	for (uint32_t i = 0; i < filter->n && i < rel->filter.n; i++)
		if (!ex_equal(rel->filter.items[i].e, filter->items[i].e))
			return false;
	return rel->filter.n == filter->n;
}

/* A quick test, before any path is priced. */
static bool
may_drive(const struct search *s, uint32_t i)
{
	const struct sql_rel *r = s->p.q->rels[i];
	const struct sql_goal *g = s->goal;
	uint32_t n = g->n_terms ? 1 : g->aggregates ? g->n_groups : 0;

	if (r->mark.pos || r->lateral ||
	    (r->kind != SQL_REL_TABLE && r->kind != SQL_REL_QUERY))
		return false;
	for (uint32_t k = 0; k < n; k++) {
		struct expr *e = sql_equated_in(&s->p, &s->equalities,
		    g->n_terms ? g->terms[0].e : g->groups[k],
		    UINT64_C(1) << i);

		if (e && (r->kind == SQL_REL_QUERY ||
			     (g->n_terms && (is_join(s) || s->p.q->n_locked)) ||
			     sql_may_be_nearest(g) ||
			     sql_is_secured_vector_goal(g, r) ||
			     sql_may_be_keyed(s->p.x, s->p.q, r, e)))
			return true;
	}
	return !n && i < DRIVERS_MAX && g->wanted > 0;
}

/* The scan of a queue has already weighed its keys for a single sort term. It
 * has asked the nodes, whereas the statistics used here may be stale. But it
 * knows only of LIMIT, and not of a reader that stops early. */
static bool
scan_has_chosen(const struct search *s, const struct sql_rel *r)
{
	return !is_join(s) && r->lock && s->p.q->n_sort == 1 &&
	       (s->p.q->limit || !(s->goal->wanted > 0) ||
		   mutate("cursor_sorts_all")) &&
	       !(s->p.x->env->disabled & SQL_METHOD_SORT);
}

/* Sets best->path, unless the relation cannot drive. */
static struct err *
price_driver(const struct search *s, uint32_t i, struct candidate *best)
{
	uint32_t room = s->goal->n_terms + s->goal->n_groups + 1;
	struct sql_path any = {.rows = s->plain->rows, .cost = INFINITY};
	const struct sql_rel *r = s->p.q->rels[i];
	struct candidate c = {.rel = find_rel(s->plain, UINT64_C(1) << i),
	    .fanout = sql_fanout_of(&s->p, &s->part, r),
	    .terms = NEW_N(s->p.x->arena, struct sql_term, room),
	    .local = NEW_N(s->p.x->arena, struct sql_term, room)};

	if (!c.rel)
		return NULL;
	if (r->kind != SQL_REL_TABLE || !r->table->open)
		TRY(try_sort(s, c, best));
	if (r->kind == SQL_REL_TABLE) {
		if (!scan_has_chosen(s, r))
			try_keys(s, c, best);
		try_distance(s, c, best);
	} else {
		TRY(try_subquery(s, c, best));
	}
	best->path = best->method ? s->plain : NULL;
	if (!best->path || !is_join(s))
		return NULL;
	TRY(sql_ordered_path(&s->p, &s->part, r,
	    joined_share(s, best) * any.rows / 2, &any, &best->path));
	if (best->path && !has_filter(first_rel(best->path), &c.rel->filter))
		best->path = NULL;
	if (best->path)
		best->cost += best->path->cost - first_rel(best->path)->cost;
	return NULL;
}

/* Applies LIMIT and OFFSET below the joins, as far as they allow it. */
static struct sql_plan_node *
limited(const struct search *s, const struct candidate *c,
    struct sql_plan_node *n, bool *offset_done)
{
	uint64_t limit = hard_limit(s, c), offset = 0;
	struct sql_exec *x = s->p.x;

	if (!limit)
		return n;
	if (c->fanout == SQL_FANOUT_ONE && s->goal->offset < limit)
		offset = s->goal->offset;
	if (offset >= SQL_OFFSET_BY_KEYS_MIN && sql_is_scan_plan(n) &&
	    sql_scan_offset(n, offset)) {
		*offset_done = true;
		limit -= offset;
		offset = 0;
	}
	if (sql_is_scan_plan(n))
		sql_scan_limit(n, limit);
	if (!is_join(s))
		return n;
	*offset_done |= offset > 0;
	return sql_limit_plan(x, n, offset, limit - offset, NULL, 0);
}

static struct err *
build(const struct search *s, const struct candidate *c, struct sql_input *in)
{
	struct sql_driver driver = {first_rel(c->path), c->node};

	if (c->method == BY_KEY)
		TRY(build_key(s, c, &driver.node));
	else if (c->method == BY_SORT)
		TRY(build_sort(s, c, &driver.node));
	else if (c->method == BY_DISTANCE)
		driver.node = build_distance(s, c);
	if (!driver.node)
		return NULL;
	*in = (struct sql_input){.cost = c->cost,
	    .terms = c->terms,
	    .n_sorted = c->n,
	    .streams = c->method != BY_SORT};
	driver.node = limited(s, c, driver.node, &in->offset_done);
	return sql_build_from(&s->p, &s->part, c->path, driver, &in->node);
}

static struct err *
price_plain(struct search *s, struct sql_input *in)
{
	const struct sql_goal *g = s->goal;
	double rows;

	TRY(sql_best_path(&s->p, &s->part, &s->plain));
	if (!is_join(s))
		TRY(sql_price_rel(&s->p, s->plain));
	rows = s->plain->rows;
	s->rows_wanted = g->wanted > 0 ? g->wanted : rows;
	if (g->wanted > 0 && g->n_groups)
		s->rows_wanted *= rows / sql_values_under(&s->p, &s->part.conjs,
					     g->groups, g->n_groups, rows);
	s->rows_wanted = fmax(s->rows_wanted, g->share * rows);
	if (!(in->cost > 0))
		in->cost = sql_plain_cost(&s->p, g, s->plain);
	return NULL;
}

/* If all rows are read, an order can only replace the sort of one table. */
static bool
may_gain(
    struct sql_exec *x, const struct sql_query *q, const struct sql_goal *g)
{
	const struct sql_rel *r = q->from->rel;

	if (x->env->disabled & (SQL_METHOD_SORT | SQL_METHOD_HASHAGG))
		return true;
	/* A join of single rows has no order, and no rows to leave out. */
	if (sql_is_point_join(x) && q == x->plan->points->query)
		return false;
	if (q->from->kind != SQL_FROM_REL || r->kind != SQL_REL_TABLE)
		return g->wanted > 0;
	if (!(g->wanted > 0) &&
	    (x->parent || (g->aggregates && sql_agg_is_partial(q))))
		return false;
	return r->partitions ||
	       sql_table_rows(x, r->table) >= SQL_GOAL_ROWS_MIN;
}

/* Row locks and volatile outputs can tell how far a plan reads ahead. */
static bool
is_trivial(const struct search *s, const struct sql_input *in)
{
	return in->cost < COST_TRIVIAL * s->p.q->n_rels && !s->goal->exact &&
	       !s->p.q->n_locked;
}

struct err *
sql_try_driver(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in)
{
	struct candidate best = {.cost = INFINITY};
	struct search s = {.goal = g};

	if (!may_gain(x, q, g))
		return NULL;
	sql_begin_from(x, q, &s.p, &s.part);
	s.equalities = sql_equated_columns(&s.p, &s.part);
	for (uint32_t i = 0; i < q->n_rels; i++) {
		struct candidate c = {.method = NONE};

		if (!may_drive(&s, i))
			continue;
		if (!s.plain)
			TRY(price_plain(&s, in));
		if (is_trivial(&s, in))
			break;
		TRY(price_driver(&s, i, &c));
		if (c.path && c.cost < best.cost)
			best = c;
	}
	if (best.path && best.cost < in->cost)
		return build(&s, &best, in);
	if (in->node || !s.plain || !is_join(&s) || g->aggregates || g->exact ||
	    in->cost > COST_SMALL * q->n_rels)
		return NULL;
	return sql_build_from(
	    &s.p, &s.part, s.plain, (struct sql_driver){0}, &in->node);
}
