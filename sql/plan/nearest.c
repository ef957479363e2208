#include "sql/plan/nearest.h"

#include "expr/geometry/shape.h"
#include "expr/inverted/classes.h"
#include "expr/lenient.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_vector.h"

#define FN_FLOAT8_LE 296u
/* The distance from a constant beyond this could overflow for ordinary rows. */
#define COORDINATE_MAX 1e100
/* The density around the constant is that of so many sample rows. */
#define NEIGHBOURS 8u
/* Too small a radius costs round trips, and too large a one a full scan. */
#define RADIUS_MIN 1e-4
#define GROWTH_MIN 1.5
#define GROWTH_MAX 6.0
#define RINGS_MAX  24u
/* After this share of the table, one scan reads the rest. */
#define SHARE_MAX 0.1
/* Beyond this share, a node scans its rows instead of using a vector index. */
#define RANKED_SHARE_MAX 0.125
/* A row that such an index selects costs as much as so many of a full read. */
#define RANKED_ROW_COST 4.0
#define RANKED_GROWTH   4.0

/* Returns the rows to aim for, so that chance rarely leaves too few. */
static double
with_margin(double rows)
{
	return 1.5 * rows + 6;
}

/* ---- whether rings apply ---- */

bool
sql_may_be_nearest(const struct sql_goal *g)
{
	const struct expr *e = g->n_terms ? g->terms[0].e : NULL;

	return e && e->type == EX_FLOAT8 && e->n_args == 2 &&
	       ex_is_shape(e->args[0]->type) && ex_is_shape(e->args[1]->type);
}

static bool
has_index(
    struct sql_exec *x, const struct sql_path *table, const struct expr *e)
{
	const struct cl_index *index;
	size_t at = 0;

	while ((
	    index = cl_index_each(x->env->catalog, table->rel->table->id, &at)))
		if (index->all_classes && sql_index_serves(x, table, index, e))
			return true;
	return false;
}

static bool
is_moderate(struct ex_rect r)
{
	return fmin(r.low.x, r.low.y) > -COORDINATE_MAX &&
	       fmax(r.high.x, r.high.y) < COORDINATE_MAX;
}

double
sql_rings_cost(struct sql_exec *x, const struct sql_path *table,
    const struct sql_term *term, double wanted)
{
	const struct cl_table *t = table->rel->table;
	struct val from;
	const struct expr *e = ex_distance_operand(sql_fold(x, term->e), &from);

	if (!e || term->desc || term->nulls_first ||
	    x->env->disabled & (SQL_METHOD_INDEXSCAN | SQL_METHOD_BITMAPSCAN) ||
	    !is_moderate(ex_shape_envelope(from)) || !has_index(x, table, e) ||
	    !sql_rel_network(x, table->rel).one_snapshot)
		return HUGE_VAL;
	/* Several rings may test the same row. */
	for (uint32_t i = 0; i < table->filter.n; i++)
		if (!table->filter.items[i].of_policy &&
		    sql_expr_volatile(sql_unguarded(table->filter.items[i].e)))
			return HUGE_VAL;
	return 2 * sql_round_trip_cost(x, t) +
	       SQL_COST_POINT * sql_table_rows(x, t) *
		   fmin(1, with_margin(wanted) / fmax(1, table->rows));
}

/* A node takes its keys in batches, so a ring of the largest size L takes
 * a = ln(N / L) reads for each row. The node also reads the rows of all earlier
 * rings again. This solves a r + r r / 2L = N / RANKED_ROW_COST for r. */
double
sql_ranked_rows_max(const struct sql_path *table)
{
	double rings = table->rows / EX_PROGRAM_LIMIT_MAX;
	double a = log(fmax(M_E, rings));

	return fmin(RANKED_SHARE_MAX * table->rows,
	    EX_PROGRAM_LIMIT_MAX *
		(sqrt(a * a + 2 * rings / RANKED_ROW_COST) - a));
}

/* ---- radii ---- */

static double
gap(double low, double high, double x)
{
	return x < low ? low - x : x > high ? x - high : 0;
}

/* Scales the distance of the nearest sample rows to the rows that are wanted,
 * as if the rows around the constant were spread evenly. One point of each
 * shape stands for it. */
static void
measure_sample(struct sql_rings *r, struct ex_rect from,
    const struct val *sample, uint32_t n)
{
	double least[NEIGHBOURS + 1], most = 0; /* squared distances */
	uint32_t kept = 0;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t at = kept;
		struct ex_point p;
		double x, y, square;

		if (sample[i].null)
			continue;
		p = ex_point_of(sample[i]);
		x = gap(from.low.x, from.high.x, p.x);
		y = gap(from.low.y, from.high.y, p.y);
		square = x * x + y * y;
		if (!isfinite(square + p.x + p.y))
			continue;
		most = square > most ? square : most;
		for (; at && least[at - 1] > square; at--)
			least[at] = least[at - 1];
		least[at] = square;
		kept += kept < NEIGHBOURS;
	}
	if (!kept)
		return;
	r->nearest = sqrt(least[0]) + RADIUS_MIN;
	r->farthest = sqrt(most) + RADIUS_MIN;
	r->first_radius += sqrt(least[kept - 1] * with_margin(r->goal.wanted) *
				n / kept / fmax(1, r->table->rows));
}

struct sql_plan_node *
sql_rings_plan(const struct sql_rings *how)
{
	struct sql_exec *x = how->planning.x;
	struct sql_rings *r = arena_dup(x->arena, how, sizeof *r);
	const struct sql_column_statistics *c;
	struct sql_profile p;
	const struct expr *e;
	struct val from;

	r->distance = sql_fold_top_key(x, r->goal.terms[0].e);
	if (r->ranked)
		return SQL_PLAN(x, RINGS, .u.rings = r);
	r->first_radius = RADIUS_MIN;
	r->farthest = HUGE_VAL;
	e = ex_distance_operand(r->distance, &from);
	ASSERT(e != NULL);
	sql_profile_open(&p, x, r->table->rel);
	c = sql_profile_column(&p, sql_subject_of(p.rel, e).column);
	if (c && c->sample && c->values.type == e->type)
		measure_sample(r, ex_shape_envelope(from), c->sample,
		    p.statistics->n_sample);
	return SQL_PLAN(x, RINGS, .u.rings = r);
}

static double
next_radius(const struct sql_rings *r, const struct sql_ring_position *at)
{
	double rows = (double)at->rows;
	double aim = with_margin(fmax(r->goal.wanted, 2 * rows));
	double growth = at->rows ? sqrt(aim / rows) : GROWTH_MAX;
	double radius = at->radius * fmin(GROWTH_MAX, fmax(GROWTH_MIN, growth));

	if (!at->rings)
		return r->first_radius;
	if (at->rings == RINGS_MAX || at->radius >= r->farthest ||
	    rows >
		SHARE_MAX * sql_table_rows(r->planning.x, r->table->rel->table))
		return HUGE_VAL;
	/* A search from outside the data should stop at its edge. */
	return !at->rows && at->radius < r->nearest ? fmin(radius, r->nearest)
						    : radius;
}

/* ---- one ring ---- */

/* Adds the condition that a row is within the radius, or else that it is not,
 * which includes a distance that is NULL or NaN. */
static void
add_limit(
    const struct sql_rings *r, double radius, bool within, struct sql_conjs *to)
{
	struct sql_exec *x = r->planning.x;
	struct expr **args = NEW_N(x->arena, struct expr *, 3), *test;

	args[0] = r->distance;
	args[1] = ex_const(x->arena, val_double(EX_FLOAT8, radius));
	/* EXPLAIN shows ?, since the sample may have rows that are hidden. */
	args[1]->position = -1;
	args[2] = ex_call(x->arena, ex_func(FN_FLOAT8_LE), args, 2);
	test = within ? args[2]
		      : ex_op(x->arena, EX_IS_NOT_TRUE, EX_BOOL, &args[2], 1);
	/* The distance of a hidden row may overflow. For a visible row the sort
	 * raises that error. That of ranked rings cannot fail. */
	if (r->table->rel->security && !r->ranked)
		test = ex_lenient(x->arena, test);
	sql_conjs_add(
	    x, to, (struct sql_conj){.rels = r->table->rels, .e = test});
}

static struct sql_path
whole_table(const struct sql_rings *r)
{
	struct sql_path ring = *r->table;

	ring.filter = (struct sql_conjs){0};
	for (uint32_t i = 0; i < r->table->filter.n; i++)
		sql_conjs_add(
		    r->planning.x, &ring.filter, r->table->filter.items[i]);
	return ring;
}

/* Sets *out to the sorted rows of the path, and *scan to the scan below. */
static struct err *
plan_ring(const struct sql_rings *r, const struct sql_path *ring,
    struct sql_plan_node **scan, struct sql_plan_node **out)
{
	const struct sql_planning *p = &r->planning;
	struct sql_query *unordered =
	    sql_sorted_query(p, ring->rel, NULL, 0, 0);

	unordered->limit = NULL;
	TRY(sql_goal_scan(p, ring, unordered, scan));
	*out = sql_plan_new(p->x, r->sort);
	(*out)->left = sql_plan_new(p->x, r->sort->left);
	(*out)->left->left = *scan;
	return NULL;
}

/* Returns 0 if the next ring should have all remaining rows. */
static uint64_t
next_size(const struct sql_rings *r, const struct sql_ring_position *at)
{
	double rows = (double)at->rows;
	double size = at->rings ? fmin((RANKED_GROWTH - 1) * rows,
				      sql_ranked_rows_max(r->table) - rows)
				: (double)r->ranked;

	return size < RANKED_SHARE_MAX * rows
		   ? 0
		   : (uint64_t)fmin(size, EX_PROGRAM_LIMIT_MAX);
}

/* A ring also has all rows that are as far as its last one, so the next ring
 * can start above that distance. NULL sorts last. */
static struct err *
next_ranked_ring(const struct sql_rings *r, struct sql_ring_position *at,
    struct sql_plan_node **out)
{
	const struct sql_goal first = {.terms = r->goal.terms,
	    .n_terms = 1,
	    .first = next_size(r, at),
	    .ties = EX_TIES_LAST};
	struct sql_plan_node *scan;
	struct sql_path ring;

	if (at->rings && (at->rows < at->full || at->last.null))
		return NULL;
	ring = whole_table(r);
	if (at->rings++)
		add_limit(r, at->last.u.d, false, &ring.filter);
	TRY(plan_ring(r, &ring, &scan, out));
	at->full = UINT64_MAX;
	if (sql_push_first_rows(scan, r->planning.q, &first)) {
		at->full = at->rows + first.first;
		*out = sql_limit_plan(
		    r->planning.x, *out, 0, first.first, r->sort->keys, 1);
	}
	return NULL;
}

struct err *
sql_next_ring(const struct sql_rings *r, struct sql_ring_position *at,
    struct sql_plan_node **out)
{
	struct sql_plan_node *scan;
	struct sql_path ring;

	*out = NULL;
	if (r->ranked)
		return next_ranked_ring(r, at, out);
	/* A ring omits the rows beyond the goal's first, so none may follow. */
	if (isinf(at->radius) || (r->goal.first && at->rows >= r->goal.first))
		return NULL;
	ring = whole_table(r);
	if (at->rings)
		add_limit(r, at->radius, false, &ring.filter);
	at->radius = next_radius(r, at);
	at->rings++;
	if (!isinf(at->radius))
		add_limit(r, at->radius, true, &ring.filter);
	TRY(plan_ring(r, &ring, &scan, out));
	sql_push_first_rows(scan, r->planning.q, &r->goal);
	return NULL;
}
