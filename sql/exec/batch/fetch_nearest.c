/* Serves requests for the rows nearest to their origins by one scan.
 *
 * For each origin, every node returns the `rank` rows with the least gaps
 * (expr/inverted/proximity.h). So no row is missing whose distance is below the
 * rank-th least gap among all that were returned. Only such rows are served.
 * The nodes test no condition, since a row that they dropped would not be
 * counted.
 */
#include "base/order.h"
#include "expr/inverted/classes.h"
#include "expr/inverted/proximity.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/plan/nearest.h"
#include "sql/plan/path.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/scan.h"

/* With a higher rank, a request is cheaper to run alone. */
#define RANK_MAX    96u
#define RANK_GROWTH 4u

struct neighbour {
	struct ex_rect bounds[2];
	uint32_t n_bounds;
	struct val *row;
	bool kept; /* `row` is in the arena of the batch */
};

struct ranked {
	double by; /* the gap, and then the distance */
	struct neighbour *neighbour;
};

struct search {
	struct sql_exec *run;
	struct sql_batch_fetch *f;
	const struct cl_index *index;
	struct ex_proximity how;
	struct sql_request *requests[EX_PROXIMITY_ORIGINS_MAX]; /* by origin */
	struct expr *where, *operand, *distance;
	struct sql_node *scan;
	struct arena *arena, *scratch; /* of one scan; of one row */
	struct val *flat;              /* the base row, then the inputs */
	struct neighbour *neighbours;
	uint32_t n, cap;
};

static struct ex_ctx
row_context(const struct search *s)
{
	arena_reset(s->scratch);
	return sql_ctx(
	    s->run, s->scratch, s->flat, s->f->query.width + s->f->inputs.n);
}

/* ---- the scan ---- */

static struct err *
open_scan(struct search *s)
{
	struct ex_term_query q = ex_proximity_query(s->run->arena, &s->how);
	struct sql_conjs none = {0};
	struct sql_plan_node *plan;

	TRY(sql_scan_plan(s->run, &s->f->query, sql_fetch_table(s->f), &none,
	    s->flat, &plan));
	sql_scan_by_terms(plan, s->index, &q);
	return sql_build(s->run, plan, &s->scan);
}

/* Sets f->no_ranges if the rows take too much memory, as they do if a node
 * cannot use the index. */
static struct err *
read_neighbours(struct search *s)
{
	struct sql_batch_fetch *f = s->f;
	struct val *vals = NEW_N(s->arena, struct val, f->side.n + 1), *row, v;

	s->neighbours = NULL;
	s->n = s->cap = 0;
	while (!f->no_ranges) {
		struct neighbour *next;
		struct ex_ctx ctx;

		TRY(sql_pull(s->scan, &row));
		if (!row)
			break;
		ctx = row_context(s);
		TRY(ex_eval(&ctx, s->operand, &v));
		if (v.null)
			continue;
		s->neighbours = arena_more(s->arena, s->neighbours, s->n,
		    &s->cap, sizeof *s->neighbours);
		next = &s->neighbours[s->n++];
		next->n_bounds = ex_indexed_bounds(v, next->bounds);
		sql_side_save(&f->side, row, vals);
		next->row = sql_row_copy(s->arena, vals, f->side.n);
		next->kept = false;
		f->no_ranges = arena_bytes(s->arena) > f->owner->bytes_max;
	}
	return NULL;
}

/* ---- one request ---- */

/* Inserts into a sorted list of n items, which has room for one more. */
static void
insert(struct ranked *list, uint32_t n, struct ranked x)
{
	for (; n && list[n - 1].by > x.by; n--)
		list[n] = list[n - 1];
	list[n] = x;
}

/* Lists the rows with the least gaps, and returns their number. No other row is
 * nearer than *complete. */
static uint32_t
least_gaps(const struct search *s, const struct ex_rect *origin,
    struct ranked *list, double *complete)
{
	uint32_t n = 0, rank = s->how.rank;

	*complete = ex_horizon(s->how.metric);
	for (struct neighbour *x = s->neighbours; x < s->neighbours + s->n;
	     x++) {
		double gap =
		    ex_gap(s->how.metric, origin, x->bounds, *complete);

		if (x->n_bounds > 1)
			gap = fmin(gap, ex_gap(s->how.metric, origin,
					    x->bounds + 1, *complete));
		if (gap >= *complete)
			continue;
		insert(list, n, (struct ranked){gap, x});
		n += n < rank;
		if (n == rank)
			*complete = list[n - 1].by;
	}
	return n;
}

/* Sets *distance to infinity unless the row satisfies all conditions. */
static struct err *
measure(struct search *s, const struct neighbour *x, double *distance)
{
	const struct sql_operands *templates = &s->f->templates;
	struct ex_ctx ctx = row_context(s);
	struct val v = {.null = true};
	bool passes = true;

	sql_side_load(&s->f->side, x->row, s->flat);
	if (s->where)
		TRY(ex_test(&ctx, s->where, &passes));
	for (uint32_t i = 0; passes && i < templates->n; i++)
		TRY(ex_test(&ctx, templates->items[i], &passes));
	if (passes)
		TRY(ex_eval(&ctx, s->distance, &v));
	*distance = v.null ? HUGE_VAL : v.u.d;
	return NULL;
}

static void
give_rows(struct search *s, struct sql_request *r, const struct ranked *list,
    uint32_t n)
{
	struct arena *a = s->f->owner->arena;

	r->state = SQL_REQUEST_SERVED;
	r->exact = r->sorted = r->truncated = true;
	for (uint32_t i = 0; i < n; i++) {
		struct neighbour *x = list[i].neighbour;

		if (!x->kept)
			x->row = sql_row_copy(a, x->row, s->f->side.n);
		x->kept = true;
		sql_request_add_row(a, r, x->row);
	}
}

/* Leaves the request open if it needs a higher rank. */
static struct err *
serve(struct search *s, struct sql_request *r, const struct ex_rect *origin)
{
	struct ranked list[RANK_MAX + 1];
	double complete, d;
	uint32_t n = least_gaps(s, origin, list, &complete), kept = 0;

	memcpy(s->flat + s->f->query.width, r->inputs,
	    s->f->inputs.n * sizeof *r->inputs);
	for (uint32_t i = 0; i < n; i++) {
		TRY(measure(s, list[i].neighbour, &d));
		if (d < complete)
			insert(list, kept++,
			    (struct ranked){d, list[i].neighbour});
	}
	if (kept < r->wanted)
		return NULL;
	/* Further sort keys would decide between equal distances. */
	for (uint32_t i = 1; s->f->nearest.has_more_keys && i < kept; i++)
		if (list[i].by == list[i - 1].by)
			kept = i - 1;
	give_rows(s, r, list, kept);
	return NULL;
}

/* ---- all requests ---- */

/* Serves those requests for which the rank suffices, and keeps the others. */
static struct err *
search_once(struct search *s)
{
	uint32_t left = 0;

	arena_reset(s->arena);
	TRY(open_scan(s));
	TRY(read_neighbours(s));
	for (uint32_t i = 0; i < s->how.n_origins && !s->f->no_ranges; i++) {
		TRY(sql_tick(s->run));
		TRY(serve(s, s->requests[i], &s->how.origins[i]));
		if (s->requests[i]->state != SQL_REQUEST_OPEN)
			continue;
		s->requests[left] = s->requests[i];
		s->how.origins[left++] = s->how.origins[i];
	}
	s->how.n_origins = left;
	return NULL;
}

/* Lists the requests that share the metric of the first one, and returns the
 * most rows that one of them wants. */
static uint32_t
list_origins(struct search *s, const struct sql_requests *rs)
{
	struct ex_proximity *how = &s->how;
	uint32_t wanted = 0;

	how->origins = NEW_N(s->run->arena, struct ex_rect, rs->n);
	for (uint32_t i = 0; i < rs->n; i++) {
		struct sql_request *r = rs->items[i];
		struct val v = r->inputs[s->f->nearest.origin];
		struct ex_metric m;

		if (v.null || !r->wanted ||
		    !ex_origin_of(s->distance->u.func, v, &m,
			&how->origins[how->n_origins]) ||
		    (wanted && m.radius != how->metric.radius))
			continue;
		how->metric = m;
		s->requests[how->n_origins++] = r;
		wanted = r->wanted > wanted ? r->wanted : wanted;
	}
	return wanted;
}

static struct err *
search(struct search *s, const struct sql_requests *rs)
{
	struct sql_batch_fetch *f = s->f;
	struct sql_path *path;
	double rank;

	TRY(sql_fetch_path(s->run, f, NULL, &path));
	s->distance = sql_fold(s->run, f->nearest.distance);
	s->operand = sql_fold(s->run, f->nearest.operand);
	s->index =
	    sql_searchable_index(s->run, path, s->operand, &s->how.column);
	if (!s->index)
		return NULL;
	if (f->query.where)
		s->where = sql_fold_condition(s->run, f->query.where);
	s->flat =
	    NEW_N(s->run->arena, struct val, f->query.width + f->inputs.n + 1);
	s->arena = arena_new(s->run->arena, "neighbours");
	s->scratch = arena_new(s->run->arena, "neighbour");
	/* One row marks the end of the complete ones, and a condition often
	 * rejects the origin's own row. */
	rank = (1.25 * list_origins(s, rs) + 1 + (f->templates.n > 0)) *
	       fmax(1, sql_table_rows(s->run, path->rel->table) /
			   fmax(1, path->rows));
	while (s->how.n_origins && rank <= RANK_MAX) {
		s->how.rank = (uint32_t)rank;
		TRY(search_once(s));
		rank *= RANK_GROWTH;
	}
	return NULL;
}

struct err *
sql_fetch_nearest(struct sql_batch_fetch *f, struct sql_requests all)
{
	for (uint32_t at = 0, n; at < all.n && !f->no_ranges; at += n) {
		struct search s = {.f = f};
		struct err *e;

		if (sql_batch_is_full(f->owner))
			return NULL;
		n = (uint32_t)u64_min(all.n - at, EX_PROXIMITY_ORIGINS_MAX);
		s.run = sql_nested_open(f->owner->x, NULL, NULL);
		e = search(&s, &(struct sql_requests){all.items + at, n, n});
		TRY(sql_fetch_end(s.run, s.scan, e, &f->no_ranges));
	}
	for (uint32_t i = 0; i < all.n; i++)
		if (all.items[i]->state == SQL_REQUEST_OPEN)
			all.items[i]->state = SQL_REQUEST_REFUSED;
	return NULL;
}
