#include "expr/geometry/polygon.h"

#include "base/guard.h"

struct edge {
	struct ex_point from, to;
};

static struct edge
edge_at(const struct ex_shape_view *s, uint32_t i)
{
	guard_poll();
	return (struct edge){
	    ex_shape_point(s, i), ex_shape_point(s, i + 1 < s->n ? i + 1 : 0)};
}

static struct ex_rect
edge_bounds(struct edge e)
{
	return ex_rect_extend((struct ex_rect){e.from, e.from}, e.to);
}

/* Returns a positive number if p lies to the left of the edge's line. */
static double
side_of(struct edge e, struct ex_point p)
{
	return (e.to.x - e.from.x) * (p.y - e.from.y) -
	       (e.to.y - e.from.y) * (p.x - e.from.x);
}

/* Returns the point at position t, which runs from 0 to 1 along the edge. */
static struct ex_point
along(struct edge e, double t)
{
	return (struct ex_point){e.from.x + t * (e.to.x - e.from.x),
	    e.from.y + t * (e.to.y - e.from.y)};
}

/* Returns the position on the edge that is nearest to p. */
static double
projection(struct edge e, struct ex_point p)
{
	double dx = e.to.x - e.from.x, dy = e.to.y - e.from.y;
	double dot = (p.x - e.from.x) * dx + (p.y - e.from.y) * dy;
	double square = dx * dx + dy * dy;

	return !(dot > 0) ? 0 : dot >= square ? 1 : dot / square;
}

static double
edge_distance(struct edge e, struct ex_point p)
{
	double t = projection(e, p);

	if (e.from.x == e.to.x || e.from.y == e.to.y)
		return ex_point_distance(p, ex_rect_nearest(edge_bounds(e), p));
	return ex_point_distance(p, t == 0   ? e.from
				    : t == 1 ? e.to
					     : along(e, t));
}

/* Whether the ends of f lie on opposite sides of the line of e. */
static bool
separates(struct edge e, struct edge f)
{
	double from = side_of(e, f.from), to = side_of(e, f.to);

	return (from < 0 && to > 0) || (from > 0 && to < 0);
}

/* The bounds rule out edges on one line, whose sides are rounding errors. */
static bool
crosses(struct edge e, struct edge f)
{
	return separates(e, f) && separates(f, e) &&
	       ex_rect_overlaps(edge_bounds(e), edge_bounds(f));
}

/* Returns 1 if the edge passes upwards to the right of p, and -1 if downwards.
 */
static int
winding(struct edge e, struct ex_point p)
{
	int direction = (e.from.y <= p.y) - (e.to.y <= p.y);

	if (!direction || p.x > fmax(e.from.x, e.to.x))
		return 0;
	return p.x < fmin(e.from.x, e.to.x) || side_of(e, p) * direction > 0
		   ? direction
		   : 0;
}

double
ex_polygon_point_distance(const struct ex_shape_view *s, struct ex_point p)
{
	double least = (double)NAN;
	int turns = 0;

	for (uint32_t i = 0; i < s->n; i++) {
		struct edge e = edge_at(s, i);

		turns += winding(e, p);
		least = fmin(least, edge_distance(e, p));
	}
	return turns || least <= EX_TOLERANCE ? 0 : least;
}

static double
nearest_vertex(const struct ex_shape_view *s, const struct ex_shape_view *of)
{
	double least = (double)NAN;

	for (uint32_t i = 0; i < of->n && least != 0; i++)
		least = fmin(
		    least, ex_polygon_point_distance(s, ex_shape_point(of, i)));
	return least;
}

double
ex_polygon_distance(
    const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	double least;

	for (uint32_t i = 0; i < s->n; i++) {
		struct edge e = edge_at(s, i);

		for (uint32_t k = 0; k < t->n; k++)
			if (crosses(e, edge_at(t, k)))
				return 0;
	}
	least = nearest_vertex(s, t);
	return least == 0 ? 0 : fmin(least, nearest_vertex(t, s));
}

static int
by_position(const void *left, const void *right)
{
	const double *x = left, *y = right;

	return (*x > *y) - (*x < *y);
}

/* The boundary of s cuts the edge into pieces, each of which is wholly inside
 * or outside. `cuts` has room for two more than twice the vertices of s. */
static bool
has_edge(const struct ex_shape_view *s, struct edge e, double *cuts)
{
	size_t n = 0;

	cuts[n++] = 0;
	cuts[n++] = 1;
	for (uint32_t i = 0; i < s->n; i++) {
		struct edge f = edge_at(s, i);
		double from = side_of(f, e.from), to = side_of(f, e.to);

		if (edge_distance(e, f.from) <= EX_TOLERANCE)
			cuts[n++] = projection(e, f.from);
		if (crosses(e, f))
			cuts[n++] = fmin(1, from / (from - to));
	}
	guard_sort(cuts, n, sizeof *cuts, by_position);
	for (size_t i = 1; i < n; i++)
		if (ex_polygon_point_distance(
			s, along(e, (cuts[i - 1] + cuts[i]) / 2)) != 0)
			return false;
	return ex_polygon_point_distance(s, e.from) == 0;
}

bool
ex_polygon_contains(struct arena *scratch, const struct ex_shape_view *s,
    const struct ex_shape_view *t)
{
	double *cuts = NEW_N(scratch, double, 2 * (size_t)s->n + 2);

	for (uint32_t i = 0; i < t->n; i++)
		if (!has_edge(s, edge_at(t, i), cuts))
			return false;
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
