#include "expr/geometry/edge.h"

/* The points with y = slope * x + offset or, if it is vertical, x = offset. */
struct line {
	double slope, offset;
};

static struct line
line_through(struct ex_point p, double slope)
{
	if (isinf(slope))
		return (struct line){slope, p.x};
	return (struct line){
	    slope, slope == 0 ? p.y : ex_minus(p.y, ex_times(slope, p.x))};
}

double
ex_edge_slope(struct ex_edge e)
{
	if (ex_is_near(e.from.x, e.to.x))
		return HUGE_VAL;
	if (ex_is_near(e.from.y, e.to.y))
		return 0;
	return ex_over(ex_minus(e.from.y, e.to.y), ex_minus(e.from.x, e.to.x));
}

static double
normal_slope(struct ex_edge e)
{
	struct ex_edge turned = {{-e.from.y, e.from.x}, {-e.to.y, e.to.x}};

	return ex_is_near(e.from.x, e.to.x) ? 0 : ex_edge_slope(turned);
}

static bool
lines_meet(struct line first, struct line second, struct ex_point *at)
{
	struct line l = isinf(first.slope) ? second : first;
	struct line m = isinf(first.slope) ? first : second;

	if (isinf(l.slope) || ex_is_near(l.slope, m.slope))
		return false;
	if (isinf(m.slope))
		at->x = isfinite(l.offset) ? m.offset : (double)NAN;
	else
		at->x = ex_over(
		    ex_minus(l.offset, m.offset), ex_minus(m.slope, l.slope));
	/* Adding 0 removes the sign of a zero. */
	at->x += 0.0;
	at->y = ex_plus(ex_times(l.slope, at->x), l.offset) + 0.0;
	return true;
}

static double
line_distance(struct line l, struct ex_point p)
{
	double normal = ex_is_near(l.slope, 0) ? HUGE_VAL : -1 / l.slope;
	struct ex_point foot;

	return lines_meet(line_through(p, normal), l, &foot)
		   ? ex_point_distance(foot, p)
		   : (double)NAN;
}

bool
ex_edge_has(struct ex_edge e, struct ex_point p)
{
	return ex_is_near(ex_point_distance(e.from, e.to),
	    ex_point_distance(e.from, p) + ex_point_distance(p, e.to));
}

/* A point within the tolerance of an end becomes that end. */
static bool
meets_line(struct ex_edge e, struct line l, struct ex_point *at)
{
	if (!lines_meet(line_through(e.from, ex_edge_slope(e)), l, at) ||
	    !ex_edge_has(e, *at))
		return false;
	*at = ex_point_same(e.from, *at) ? e.from
	      : ex_point_same(e.to, *at) ? e.to
					 : *at;
	return true;
}

bool
ex_edges_meet(struct ex_edge e, struct ex_edge f, struct ex_point *at)
{
	return meets_line(e, line_through(f.from, ex_edge_slope(f)), at) &&
	       ex_edge_has(f, *at);
}

static struct ex_point
nearest(struct ex_edge e, struct ex_point p)
{
	struct line normal = line_through(p, normal_slope(e));
	struct ex_point foot;

	if (meets_line(e, normal, &foot))
		return foot;
	return line_distance(normal, e.from) < line_distance(normal, e.to)
		   ? e.from
		   : e.to;
}

double
ex_edge_distance(struct ex_edge e, struct ex_point p)
{
	return ex_point_distance(nearest(e, p), p);
}

double
ex_rect_distance(struct ex_rect r, struct ex_point p, struct ex_point *at)
{
	struct ex_point corners[] = {{r.low.x, r.high.y}, {r.high.x, r.low.y}};
	double least = (double)NAN;

	*at = p;
	if (ex_rect_covers(r, (struct ex_rect){p, p}, 0))
		return 0;
	for (unsigned i = 0; i < 4; i++) {
		struct ex_edge side = {i % 2 ? r.high : r.low, corners[i / 2]};
		struct ex_point q = nearest(side, p);
		double d = ex_point_distance(q, p);

		if (isnan(least) || d < least) {
			least = d;
			*at = q;
		}
	}
	return least;
}
