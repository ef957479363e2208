#include "expr/geometry/polygon.h"

#include "base/guard.h"
#include "expr/geometry/edge.h"

/* Returns the edge that ends at vertex i. */
static struct ex_edge
edge_at(const struct ex_shape_view *s, uint32_t i)
{
	guard_poll();
	return (struct ex_edge){
	    ex_shape_point(s, (i ? i : s->n) - 1), ex_shape_point(s, i)};
}

/* ---- points ---- */

/* Signs within the tolerance, as bits. NaN has none of them. */
enum { NEGATIVE = 1, ZERO = 2, POSITIVE = 4 };

static unsigned
sign_of(double x)
{
	return ex_is_near(x, 0) ? ZERO
	       : x > 0          ? POSITIVE
	       : x < 0          ? NEGATIVE
				: 0;
}

/* Whether the edge from p to q touches the origin. Otherwise counts its passage
 * of the positive x axis: arriving and leaving are half a turn each. */
static bool
touches_origin(struct ex_point p, struct ex_point q, int64_t *half_turns)
{
	unsigned px = sign_of(p.x), py = sign_of(p.y);
	unsigned qx = sign_of(q.x), qy = sign_of(q.y);
	unsigned heading = qy == POSITIVE ? POSITIVE : NEGATIVE, side = 0;
	int step = heading == POSITIVE ? 1 : -1;

	if (qy == ZERO) {
		if (qx == POSITIVE && py != ZERO)
			*half_turns += py == NEGATIVE ? 1 : -1;
		return qx == ZERO || (py == ZERO && px != (qx ? qx : NEGATIVE));
	}
	if (py == ZERO) {
		*half_turns += px == NEGATIVE ? 0 : step;
		return false;
	}
	if (py == heading || (qx == NEGATIVE && px & (NEGATIVE | ZERO)))
		return false;
	if (px != POSITIVE || !(qx & (ZERO | POSITIVE)))
		side = sign_of(
		    ex_cross(ex_minus(q.x, p.x), q.y, ex_minus(q.y, p.y), q.x));
	*half_turns += side == heading ? 0 : 2 * step;
	return side == ZERO;
}

static struct ex_point
relative(struct ex_point p, struct ex_point origin)
{
	return (struct ex_point){
	    ex_minus(p.x, origin.x), ex_minus(p.y, origin.y)};
}

bool
ex_polygon_has(const struct ex_shape_view *s, struct ex_point p)
{
	int64_t half_turns = 0;

	for (uint32_t i = 1; i <= s->n; i++) {
		struct ex_edge e = edge_at(s, i < s->n ? i : 0);

		if (touches_origin(
			relative(e.from, p), relative(e.to, p), &half_turns))
			return true;
	}
	return half_turns != 0;
}

double
ex_polygon_point_distance(const struct ex_shape_view *s, struct ex_point p)
{
	struct ex_edge closing = edge_at(s, 0);
	double least;

	if (ex_polygon_has(s, p))
		return 0;
	least = ex_edge_distance((struct ex_edge){closing.to, closing.from}, p);
	for (uint32_t i = 1; i < s->n; i++)
		least = fmin(least, ex_edge_distance(edge_at(s, i), p));
	return least;
}

/* ---- two polygons ---- */

static bool
boundaries_meet(const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	struct ex_point at;

	for (uint32_t i = 0; i < s->n; i++)
		for (uint32_t k = 0; k < t->n; k++)
			if (ex_edges_meet(edge_at(s, i), edge_at(t, k), &at))
				return true;
	return false;
}

bool
ex_polygon_overlaps(
    const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	return ex_rect_overlaps(ex_shape_bounds(s), ex_shape_bounds(t)) &&
	       (boundaries_meet(s, t) ||
		   ex_polygon_has(t, ex_shape_point(s, 0)) ||
		   ex_polygon_has(s, ex_shape_point(t, 0)));
}

static double
nearer_end(struct ex_edge e, struct ex_edge of)
{
	return fmin(ex_edge_distance(e, of.from), ex_edge_distance(e, of.to));
}

static double
gap_between(struct ex_edge e, struct ex_edge f)
{
	struct ex_point at;

	return ex_edges_meet(e, f, &at)
		   ? 0
		   : fmin(nearer_end(e, f), nearer_end(f, e));
}

double
ex_polygon_distance(
    const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	double least = (double)NAN;

	if (ex_polygon_overlaps(s, t))
		return 0;
	for (uint32_t i = 0; i < s->n; i++)
		for (uint32_t k = 0; k < t->n; k++)
			least = fmin(
			    least, gap_between(edge_at(s, i), edge_at(t, k)));
	return least;
}

/* A part of an edge that has to lie in a polygon. */
struct piece {
	struct ex_edge e;
	uint32_t next; /* the polygon's first edge that may still cut it */
	bool cut;      /* its parts answer for it */
};

/* A stack, with at most two pieces for each value of `next`. */
struct pieces {
	struct arena *arena;
	struct piece *items;
	uint32_t n, cap;
};

static void
push(struct pieces *all, struct ex_edge e, uint32_t next)
{
	all->items = arena_more(
	    all->arena, all->items, all->n, &all->cap, sizeof *all->items);
	all->items[all->n++] = (struct piece){e, next, false};
}

/* For an edge that starts on `border`, finds the end of the border over which
 * it leaves, if any. */
static bool
runs_past(struct ex_edge e, struct ex_edge border, struct ex_point *end)
{
	if (!ex_point_same(e.from, border.from)) {
		*end = border.from;
		if (ex_edge_has(e, *end))
			return true;
		if (ex_point_same(e.from, border.to))
			return false;
	}
	*end = border.to;
	return ex_edge_has(e, *end);
}

/* Compares the top piece with the next edge of s. */
static void
cut_piece(struct pieces *all, const struct ex_shape_view *s)
{
	struct piece *top = &all->items[all->n - 1];
	struct ex_edge e = top->e, border = edge_at(s, top->next);
	bool starts = ex_edge_has(border, e.from);
	bool ends = ex_edge_has(border, e.to);
	uint32_t next = ++top->next;
	struct ex_point at;

	if (starts && ends) {
		all->n--;
	} else if (starts || ends) {
		e = starts ? e : (struct ex_edge){e.to, e.from};
		if (runs_past(e, border, &at))
			push(all, (struct ex_edge){e.to, at}, next);
	} else if (ex_edges_meet(e, border, &at)) {
		top->cut = true;
		push(all, (struct ex_edge){e.to, at}, next);
		push(all, (struct ex_edge){e.from, at}, next);
	}
}

static struct ex_point
middle(struct ex_edge e)
{
	return (struct ex_point){ex_over(ex_plus(e.from.x, e.to.x), 2),
	    ex_over(ex_plus(e.from.y, e.to.y), 2)};
}

/* A piece that no edge cuts is wholly inside or outside. */
bool
ex_polygon_contains(struct arena *scratch, const struct ex_shape_view *s,
    const struct ex_shape_view *t)
{
	struct pieces all = {.arena = scratch};

	for (uint32_t i = 0; i < t->n; i++) {
		push(&all, edge_at(t, i), 0);
		while (all.n) {
			const struct piece *top = &all.items[all.n - 1];

			if (top->next < s->n)
				cut_piece(&all, s);
			else if (top->cut || ex_polygon_has(s, middle(top->e)))
				all.n--;
			else
				return false;
		}
	}
	return true;
}

static bool
same_from(const struct ex_shape_view *s, const struct ex_shape_view *t,
    uint32_t at, uint32_t step)
{
	for (uint32_t i = 0; i < s->n; i++, at = (at + step) % s->n) {
		guard_poll();
		if (!ex_point_same(ex_shape_point(s, i), ex_shape_point(t, at)))
			return false;
	}
	return true;
}

bool
ex_polygon_same(const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	for (uint32_t i = 0; s->n == t->n && i < s->n; i++)
		if (same_from(s, t, i, 1) || same_from(s, t, i, s->n - 1))
			return true;
	return false;
}
