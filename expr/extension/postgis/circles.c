/* The smallest circle around a geometry, and arcs as line strings. */
#include "expr/extension/postgis/planar.h"
#include "expr/record/record.h"

/* ---- the smallest enclosing circle ---- */

struct circle {
	struct geo_point centre;
	double radius;
};

/* The slack keeps rounding from expelling a point that lies on the circle. */
static bool
is_outside(const struct circle *c, struct geo_point p)
{
	return ex_geo_gap(c->centre, p) > c->radius * (1 + 1e-14);
}

static struct circle
on_diameter(struct geo_point p, struct geo_point q)
{
	struct geo_point centre = {(p.x + q.x) / 2, (p.y + q.y) / 2, 0, 0};

	return (struct circle){
	    centre, fmax(ex_geo_gap(centre, p), ex_geo_gap(centre, q))};
}

/* The smallest circle around the first n points that passes through p and q. */
static struct circle
through_two(const struct geo_point *points, uint32_t n, struct geo_point p,
    struct geo_point q)
{
	struct circle c = on_diameter(p, q), wider;

	guard_poll();
	for (uint32_t i = 0; i < n; i++) {
		const struct geo_point three[] = {p, q, points[i]};

		if (!is_outside(&c, points[i]) ||
		    !ex_geo_circle(three, &wider.centre, &wider.radius))
			continue;
		for (int k = 0; k < 3; k++)
			wider.radius = fmax(
			    wider.radius, ex_geo_gap(wider.centre, three[k]));
		c = wider;
	}
	return c;
}

/* Welzl's algorithm, which takes linear time on shuffled points. The shuffle is
 * fixed, so that the function is immutable. */
static struct circle
enclose(struct geo_point *p, uint32_t n)
{
	struct circle c;
	uint64_t state = n;

	for (uint32_t i = 1; i < n; i++) {
		struct geo_point moved = p[i];
		uint32_t to;

		state = state * 6364136223846793005u + 1442695040888963407u;
		to = (uint32_t)(state >> 32) % (i + 1);
		p[i] = p[to];
		p[to] = moved;
	}
	c = (struct circle){p[0], 0};
	for (uint32_t i = 1; i < n; i++, guard_poll()) {
		if (!is_outside(&c, p[i]))
			continue;
		c = (struct circle){p[i], 0};
		for (uint32_t j = 0; j < i; j++)
			if (is_outside(&c, p[j]))
				c = through_two(p, j, p[i], p[j]);
	}
	return c;
}

static void
gather_points(struct geo *leaf, void *arg)
{
	struct geo *all = arg;

	for (uint32_t i = 0; i < leaf->n; i++)
		all->points[all->n++] = leaf->points[i];
}

/* The centre is an empty point if v is empty. */
static struct err *
bounding_circle(struct arena *a, struct val v, const char *function,
    struct geo **centre, double *radius)
{
	struct geo *g, all = {GEO_LINESTRING, .n = 0};
	struct circle c;

	TRY(ex_geo_decode_linear(a, v, function, &g));
	*centre = ex_geo_new(a, GEO_POINT, &(struct geo){.srid = g->srid});
	*radius = 0;
	if (ex_geo_is_empty(g))
		return NULL;
	all.points = NEW_N(a, struct geo_point, ex_geo_count_points(g));
	ex_geo_each_leaf(g, gather_points, &all);
	for (uint32_t i = 0; i < all.n; i++)
		if (!isfinite(all.points[i].x) || !isfinite(all.points[i].y))
			return GEO_INVALID(
			    a, "%s needs finite coordinates", function);
	c = enclose(all.points, all.n);
	ex_geo_add_point(a, *centre, c.centre);
	*radius = c.radius;
	return NULL;
}

static const struct ex_field centre_and_radius[] = {
    {"center", GEOMETRY, -1}, {"radius", FLOAT8, -1}};

BODY(bounding_radius)
{
	const struct ex_shape shape = {2, centre_and_radius, NULL};
	struct val fields[2];
	struct geo *centre;
	double radius;

	UNUSED(n);
	TRY(bounding_circle(
	    ctx->arena, args[0], "ST_MinimumBoundingRadius", &centre, &radius));
	TRY(ex_geo_encode(ctx->arena, centre, &fields[0]));
	fields[1] = val_double(FLOAT8, radius);
	return ex_record_make(ctx->arena, EX_RECORD, &shape, fields, 2, out);
}

/* The polygon lies around the circle, so that it covers the geometry. */
BODY(bounding_polygon)
{
	static const char function[] = "ST_MinimumBoundingCircle";
	struct arena *a = ctx->arena;
	int64_t sides = 4 * args[1].u.i;
	struct geo *centre, *ring, *polygon;
	double radius, step;

	UNUSED(n);
	TRY(bounding_circle(a, args[0], function, &centre, &radius));
	if (radius == 0)
		return ex_geo_encode(a, centre, out);
	if (sides <= 0)
		return GEO_INVALID(
		    a, "%s needs at least one segment per quarter", function);
	if (sides > (int64_t)GEO_POINTS_MAX)
		return ex_geo_too_many_points(a, function);
	step = 2 * M_PI / (double)sides;
	radius /= cos(step / 2);
	ring = ex_geo_new(a, GEO_LINESTRING, centre);
	for (uint32_t i = 0; i < sides; i++, guard_poll())
		ex_geo_add_point(a, ring,
		    (struct geo_point){
			centre->points->x + radius * sin(i * step),
			centre->points->y + radius * cos(i * step), 0, 0});
	ex_geo_add_point(a, ring, ring->points[0]);
	polygon = ex_geo_new(a, GEO_POLYGON, centre);
	ex_geo_add_part(a, polygon, ring);
	return ex_geo_encode(a, polygon, out);
}

/* ---- arcs ---- */

enum tolerance_kind {
	SEGMENTS_PER_QUARTER,
	GREATEST_DEVIATION,
	GREATEST_ANGLE
};
enum { SYMMETRIC = 1, RETAIN_ANGLE = 2 };

struct stroking {
	struct arena *arena;
	double tolerance;
	int64_t kind, flags;
	double points; /* that have been added to arcs */
};

static struct err *
greatest_step(const struct stroking *s, double radius, double *out)
{
	double t = s->tolerance;

	if (s->kind < SEGMENTS_PER_QUARTER || s->kind > GREATEST_ANGLE)
		return GEO_INVALID(
		    s->arena, "the type of tolerance must be 0, 1 or 2");
	if (!(t > 0))
		return GEO_INVALID(s->arena, "the tolerance must be positive");
	if (s->kind == SEGMENTS_PER_QUARTER && t != rint(t))
		return GEO_INVALID(s->arena,
		    "the number of segments per quarter must be an integer");
	*out = s->kind == SEGMENTS_PER_QUARTER ? M_PI / 2 / t
	       : s->kind == GREATEST_ANGLE
		   ? t
		   : 4 * asin(sqrt(fmin(t / radius / 2, 1)));
	return NULL;
}

/* The angle from `start` to p in the direction `turn`, up to a full circle. */
static double
sweep(struct geo_point centre, double start, double turn, struct geo_point p)
{
	double angle = turn * (atan2(p.y - centre.y, p.x - centre.x) - start);

	return angle <= 0 ? angle + 2 * M_PI : angle;
}

/* Adds the points between the ends of an arc. Z and M change evenly on each
 * side of its middle point. A full circle runs counterclockwise. */
static struct err *
stroke_arc(struct stroking *s, struct geo *line, const struct geo_point arc[3])
{
	double turn = ex_geo_cross(arc[0], arc[1], arc[2]) < 0 ? -1 : 1;
	double least = ex_geo_same_place(arc[0], arc[2]) ? 3 : 2;
	double radius, start, middle, whole, step = 0, steps, first;
	struct geo_point centre;

	if (!ex_geo_circle(arc, &centre, &radius) || radius == 0) {
		ex_geo_add_distinct(s->arena, line, arc[1]);
		return NULL;
	}
	TRY(greatest_step(s, radius, &step));
	start = atan2(arc[0].y - centre.y, arc[0].x - centre.x);
	middle = sweep(centre, start, turn, arc[1]);
	whole = sweep(centre, start, turn, arc[2]);
	/* Rounding must not add a step of no length. */
	steps = ceil(whole / step * (1 - 1e-12));
	if (steps < least ||
	    (s->flags & (SYMMETRIC | RETAIN_ANGLE)) == SYMMETRIC)
		step = whole / (steps = fmax(steps, least));
	first = step;
	if ((s->flags & SYMMETRIC) && steps * step > whole * (1 + 1e-12))
		first = (whole - (steps++ - 1) * step) / 2;
	s->points += steps;
	if (!(s->points <= GEO_POINTS_MAX))
		return ex_geo_too_many_points(s->arena, "ST_CurveToLine");
	for (uint32_t i = 0; i + 1 < steps; i++, guard_poll()) {
		double angle = first + i * step;
		struct geo_point p =
		    angle <= middle
			? ex_geo_between(arc[0], arc[1], angle / middle)
			: ex_geo_between(arc[1], arc[2],
			      (angle - middle) / (whole - middle));

		p.x = centre.x + radius * cos(start + turn * angle);
		p.y = centre.y + radius * sin(start + turn * angle);
		ex_geo_add_distinct(s->arena, line, p);
	}
	return NULL;
}

static struct err *
stroke_curve(struct stroking *s, struct geo *line, const struct geo *g)
{
	for (uint32_t i = 0; i < g->n; i++, guard_poll())
		if (g->kind == GEO_COMPOUNDCURVE)
			TRY(stroke_curve(s, line, g->parts[i]));
		else if (g->kind == GEO_CIRCULARSTRING && i % 2 && i + 1 < g->n)
			TRY(stroke_arc(s, line, &g->points[i - 1]));
		else
			ex_geo_add_distinct(s->arena, line, g->points[i]);
	return NULL;
}

static struct err *
stroke(struct stroking *s, struct geo *g)
{
	if (g->kind == GEO_CIRCULARSTRING || g->kind == GEO_COMPOUNDCURVE) {
		struct geo *line = ex_geo_new(s->arena, GEO_LINESTRING, g);

		TRY(stroke_curve(s, line, g));
		*g = *line;
		return NULL;
	}
	for (uint32_t i = 0; ex_geo_has_members(g->kind) && i < g->n; i++)
		TRY(stroke(s, g->parts[i]));
	g->kind = g->kind == GEO_CURVEPOLYGON   ? GEO_POLYGON
		  : g->kind == GEO_MULTICURVE   ? GEO_MULTILINESTRING
		  : g->kind == GEO_MULTISURFACE ? GEO_MULTIPOLYGON
						: g->kind;
	return NULL;
}

BODY(curve_to_line)
{
	struct stroking s = {
	    ctx->arena, args[1].u.d, args[2].u.i, args[3].u.i, 0};
	struct geo *g = ex_geo_decode(ctx->arena, args[0]);

	UNUSED(n);
	TRY(stroke(&s, g));
	return ex_geo_encode(ctx->arena, g, out);
}

static const struct ex_func funcs[] = {
    {GEO_FN(EX_ROBUST, 2201450, "st_minimumboundingradius", bounding_radius,
	 EX_RECORD, GEOMETRY),
	.columns = {2, centre_and_radius, NULL}},
    {GEO_FN(EX_BY_HOST, 2201451, "st_minimumboundingcircle", bounding_polygon,
	 GEOMETRY, GEOMETRY, EX_INT4),
	FN_NAMES("inputgeom", "segs_per_quarter"), FN_DEFAULTS("48")},
    {GEO_FN(EX_BY_HOST, 2201452, "st_curvetoline", curve_to_line, GEOMETRY,
	 GEOMETRY, FLOAT8, EX_INT4, EX_INT4),
	FN_NAMES("geom", "tol", "toltype", "flags"),
	FN_DEFAULTS("32", "0", "0")},
};
GEO_AREA(circles);
