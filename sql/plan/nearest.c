#include "sql/plan/nearest.h"

#include "cluster/feature.h"
#include "expr/inverted/classes.h"
#include "expr/inverted/proximity.h"
#include "expr/lenient.h"
#include "sql/plan/index_tree.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_vector.h"

#define FN_FLOAT8_LE 296u
/* The density around the constant is that of so many sample rows. */
#define NEIGHBOURS 8u
/* Too small a radius costs round trips, and too large a one a full scan. */
#define RADIUS_MIN        1e-4
#define RADIUS_MIN_METRES 10.0
#define GROWTH_MIN        1.5
#define GROWTH_MAX        6.0
#define RINGS_MAX         24u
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
	       ex_is_spatial(e->args[0]->type) &&
	       ex_is_spatial(e->args[1]->type);
}

static bool
is_index_column(struct sql_exec *x, const struct sql_rel *rel,
    const struct cl_index *index, uint32_t i, const struct expr *e)
{
	const struct expr *tree;

	if (e->node == EX_COLUMN)
		return index->columns[i].column == sql_column_id(rel, e);
	tree = sql_index_column_tree(x, rel, index, i);
	return tree && ex_equal(tree, e);
}

static const struct cl_index *
index_for(struct sql_exec *x, const struct sql_path *table,
    const struct expr *e, uint32_t *column)
{
	const struct cl_index *index;
	size_t at = 0;

	if (x->env->disabled & (SQL_METHOD_INDEXSCAN | SQL_METHOD_BITMAPSCAN) ||
	    !sql_rel_network(x, table->rel).one_snapshot)
		return NULL;
	while ((index = cl_index_each(
		    x->env->catalog, table->rel->table->id, &at))) {
		if (!index->all_classes ||
		    !sql_index_serves(x, table, index, e))
			continue;
		for (*column = 0; *column < index->n_columns; ++*column)
			if (is_index_column(x, table->rel, index, *column, e))
				return index;
	}
	return NULL;
}

/* The windows of rings also limit what a serializable transaction has read, and
 * which of a transaction's own writes it has to look at. */
const struct cl_index *
sql_searchable_index(struct sql_exec *x, const struct sql_path *table,
    const struct expr *e, uint32_t *column)
{
	if (!cl_has_level(x->env->catalog, CL_FEATURE_POSTGIS) ||
	    table->rel->partitions ||
	    !sql_can_run(x, table->rel, EX_PROGRAM_TOP) || x->src->repeatable ||
	    sql_has_written(x, table->rel))
		return NULL;
	return index_for(x, table, e, column);
}

/* A distance from a constant. */
struct measure {
	const struct expr *operand; /* NULL: it is none, or has no origin */
	struct ex_metric metric;
	struct ex_rect origin;
};

static struct measure
measure_of(const struct expr *distance)
{
	struct measure m = {.operand = NULL};
	struct val from;

	m.operand = ex_distance_operand(distance, &from);
	if (m.operand &&
	    !ex_origin_of(distance->u.func, from, &m.metric, &m.origin))
		m.operand = NULL;
	return m;
}

double
sql_rings_cost(struct sql_exec *x, const struct sql_path *table,
    const struct sql_term *term, double wanted)
{
	const struct cl_table *t = table->rel->table;
	const struct expr *e = measure_of(sql_fold(x, term->e)).operand;
	uint32_t column;

	if (!e || term->desc || term->nulls_first ||
	    !index_for(x, table, e, &column))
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

/* Scales the gaps of the nearest sample rows to the rows that are wanted, as if
 * the rows around the origin were spread evenly. One corner of each value
 * stands for it. */
static double
first_radius(const struct sql_rings *r, struct sql_ring_position *at)
{
	struct measure m = measure_of(r->distance);
	double radius =
	    m.metric.kind == EX_ON_SPHERE ? RADIUS_MIN_METRES : RADIUS_MIN;
	double least[NEIGHBOURS + 1], most = 0;
	const struct sql_column_statistics *c;
	uint32_t kept = 0, n = 0;
	struct sql_profile p;

	sql_profile_open(&p, r->planning.x, r->table->rel);
	c = sql_profile_column(&p, sql_subject_of(p.rel, m.operand).column);
	if (c && c->sample && c->values.type == m.operand->type)
		n = p.statistics->n_sample;
	for (uint32_t i = 0; i < n; i++) {
		struct ex_rect bounds[2];
		uint32_t to = kept;
		double gap;

		if (c->sample[i].null)
			continue;
		(void)ex_indexed_bounds(c->sample[i], bounds);
		bounds->high = bounds->low;
		gap = ex_gap(m.metric, &m.origin, bounds, HUGE_VAL);
		if (!isfinite(gap))
			continue;
		most = gap > most ? gap : most;
		for (; to && least[to - 1] > gap; to--)
			least[to] = least[to - 1];
		least[to] = gap;
		kept += kept < NEIGHBOURS;
	}
	at->farthest = kept ? most + radius : HUGE_VAL;
	if (!kept)
		return radius;
	at->nearest = least[0] + radius;
	return radius + least[kept - 1] * sqrt(with_margin(r->goal.wanted) * n /
					       kept / fmax(1, r->table->rows));
}

struct sql_plan_node *
sql_rings_plan(const struct sql_rings *how)
{
	struct sql_exec *x = how->planning.x;
	struct sql_rings *r = arena_dup(x->arena, how, sizeof *r);

	r->distance = sql_fold_top_key(x, r->goal.terms[0].e);
	ASSERT(r->ranked || measure_of(r->distance).operand);
	return SQL_PLAN(x, RINGS, .u.rings = r);
}

static double
next_radius(const struct sql_rings *r, const struct sql_ring_position *at)
{
	double rows = (double)at->rows;
	double aim = with_margin(fmax(r->goal.wanted, 2 * rows));
	double growth = at->rows ? sqrt(aim / rows) : GROWTH_MAX;
	double radius = fmax(at->radius, RADIUS_MIN) *
			fmin(GROWTH_MAX, fmax(GROWTH_MIN, growth));

	if (at->rings == RINGS_MAX || !(at->radius < at->farthest) ||
	    rows >
		SHARE_MAX * sql_table_rows(r->planning.x, r->table->rel->table))
		return HUGE_VAL;
	/* A search from outside the data should stop at its edge. */
	return !at->rows && at->radius < at->nearest ? fmin(radius, at->nearest)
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

void
sql_scan_by_terms(struct sql_plan_node *scan, const struct cl_index *index,
    const struct ex_term_query *q)
{
	scan->u.scan->req.inverted = index;
	scan->u.scan->req.terms = arena_dup(scan->x->arena, q, sizeof *q);
}

/* Plans a search at the nodes for the first rows of a path, or leaves *out
 * NULL.
 */
static struct err *
plan_search(const struct sql_rings *r, const struct sql_path *ring,
    const struct sql_goal *first, struct sql_plan_node **out)
{
	struct measure m = measure_of(r->distance);
	struct ex_proximity how = {
	    .metric = m.metric, .origins = &m.origin, .n_origins = 1};
	const struct cl_index *index = sql_searchable_index(
	    r->planning.x, r->table, m.operand, &how.column);
	struct sql_plan_node *scan, *sorted;
	const struct sql_scan_req *req;
	struct ex_term_query q;

	if (!index)
		return NULL;
	TRY(plan_ring(r, ring, &scan, &sorted));
	if (!sql_is_scan_plan(scan) ||
	    !sql_push_first_rows(scan, r->planning.q, first))
		return NULL;
	req = &scan->u.scan->req;
	if (req->index || req->n_candidates ||
	    (req->inverted && (req->inverted != index ||
				  !ex_proximity_confine(&how, req->terms))))
		return NULL;
	q = ex_proximity_query(r->planning.x->arena, &how);
	sql_scan_by_terms(scan, index, &q);
	*out = sorted;
	return NULL;
}

static bool
is_last(const struct sql_rings *r, const struct sql_ring_position *at)
{
	if (at->full)
		return at->rows < at->full || at->last.null;
	/* A ring omits the rows beyond the goal's first, so none may follow. */
	return isinf(at->radius) ||
	       (r->goal.first && at->rows >= r->goal.first);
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

	if (at->rings && is_last(r, at))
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

/* Plans a ring with a number of rows instead of a radius, or leaves *out NULL.
 * The nodes read the rows of earlier rings again, so it suits only the first
 * few. */
static struct err *
search_ring(const struct sql_rings *r, const struct sql_path *ring,
    struct sql_ring_position *at, struct sql_plan_node **out)
{
	double size = fmax(with_margin(r->goal.wanted),
	    (RANKED_GROWTH - 1) * (double)at->rows);
	struct sql_goal first = {
	    .terms = r->goal.terms, .n_terms = 1, .ties = EX_TIES_LAST};

	if (r->goal.first && !at->rings) {
		TRY(plan_search(r, ring, &r->goal, out));
		at->radius = *out ? HUGE_VAL : 0;
	}
	if (r->goal.first || size > SQL_TOP_MAX || (at->rings && !at->full))
		return NULL;
	first.first = (uint64_t)size;
	TRY(plan_search(r, ring, &first, out));
	if (!*out)
		return NULL;
	at->full = at->rows + first.first;
	*out = sql_limit_plan(
	    r->planning.x, *out, 0, first.first, r->sort->keys, 1);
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
	if (is_last(r, at))
		return NULL;
	if (at->full) {
		at->radius = at->last.u.d;
		at->farthest = HUGE_VAL;
	}
	ring = whole_table(r);
	if (at->rings)
		add_limit(r, at->radius, false, &ring.filter);
	TRY(search_ring(r, &ring, at, out));
	if (*out) {
		at->rings++;
		return NULL;
	}
	at->full = 0;
	at->radius = at->rings ? next_radius(r, at) : first_radius(r, at);
	at->rings++;
	if (!isinf(at->radius))
		add_limit(r, at->radius, true, &ring.filter);
	TRY(plan_ring(r, &ring, &scan, out));
	sql_push_first_rows(scan, r->planning.q, &r->goal);
	return NULL;
}
