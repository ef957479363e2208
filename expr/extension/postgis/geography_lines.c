/* Places along the lines of a geography. */
#include "expr/extension/postgis/geodetic.h"

/* The point at a fraction of the shortest way from p to q. */
static struct geo_point
along_edge(struct geo_ellipsoid e, struct geo_point p, struct geo_point q,
    double fraction)
{
	struct geo_point between = ex_geo_between(p, q, fraction), place;
	double azimuth, metres;

	if (fraction <= 0 || fraction >= 1)
		return fraction <= 0 ? p : q;
	metres = ex_geo_geodesic(e, p, q, &azimuth);
	place = ex_geo_travel(e, p, azimuth, fraction * metres);
	return (struct geo_point){place.x, place.y, between.z, between.m};
}

struct division {
	struct arena *arena;
	double longest; /* as an angle */
	double points;  /* so far */
};

/* Halves each edge until its pieces are short enough. Adds no more points once
 * there are too many. */
static void
divide_leaf(struct geo *leaf, void *arg)
{
	const struct geo_point *old = leaf->points;
	struct division *d = arg;
	uint32_t n = leaf->n;

	if (n < 2)
		return;
	leaf->n = leaf->room = 0;
	for (uint32_t i = 0; i + 1 < n; i++) {
		struct geo_vector from = ex_geo_vector_of(old[i]);
		struct geo_vector to = ex_geo_vector_of(old[i + 1]);
		double angle = ex_geo_angle(from, to);
		uint32_t pieces = 1;

		guard_poll();
		if (n > 2 && ex_geo_same_point(old[i], old[i + 1]))
			continue;
		while (angle / pieces > d->longest && pieces <= GEO_POINTS_MAX)
			pieces *= 2;
		if ((d->points += pieces) > GEO_POINTS_MAX)
			return;
		ex_geo_add_point(d->arena, leaf, old[i]);
		for (uint32_t k = 1; k < pieces; k++) {
			double part = (double)k / pieces;
			struct geo_point p =
			    ex_geo_between(old[i], old[i + 1], part);
			struct geo_point place = ex_geo_place_of(
			    ex_geo_toward(from, to, part * angle));

			guard_poll();
			ex_geo_add_point(d->arena, leaf,
			    (struct geo_point){place.x, place.y, p.z, p.m});
		}
	}
	/* A degenerate line or ring stays well-formed. */
	do
		ex_geo_add_point(d->arena, leaf, old[n - 1]);
	while (leaf->n < (n < 4 ? 2u : 4u) &&
	       ex_geo_same_point(old[0], old[n - 1]));
}

BODY(segmentize)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	struct division d = {ctx->arena, 0, 0};
	struct geo_ellipsoid e;

	UNUSED(n);
	*out = args[0];
	if (ex_geo_multi_kind(g->kind) == GEO_MULTIPOINT || ex_geo_is_empty(g))
		return NULL;
	if (!(args[1].u.d > 0))
		return GEO_INVALID(
		    ctx->arena, "maximum segment length must be positive");
	TRY(ex_geo_surface_of(ctx->arena, args[0], false, &e));
	d.longest = args[1].u.d / e.major;
	ex_geo_each_leaf(g, divide_leaf, &d);
	if (d.points > GEO_POINTS_MAX)
		return ex_geo_too_many_points(ctx->arena, "ST_Segmentize");
	return ex_geo_make_geography(ctx->arena, g, out);
}

/* A line string, with the distance of each vertex from its start. */
struct route {
	struct geo_ellipsoid surface;
	struct geo *line;
	double *metres, length;
	uint32_t edge; /* at which the last search ended */
};

static struct err *
read_route(struct arena *a, struct val v, bool use_spheroid,
    const char *function, struct route *r)
{
	*r = (struct route){0};
	TRY(ex_geo_decode_kind(a, v, GEO_LINESTRING, function, &r->line));
	TRY(ex_geo_surface_of(a, v, use_spheroid, &r->surface));
	r->metres = NEW_N(a, double, r->line->n);
	for (uint32_t i = 1; i < r->line->n; i++) {
		guard_poll();
		r->metres[i] = r->length += ex_geo_geodesic(r->surface,
		    r->line->points[i - 1], r->line->points[i], NULL);
	}
	return NULL;
}

/* The fractions of successive calls must not decrease. */
static struct geo_point
place_at(struct route *r, double fraction)
{
	const struct geo_point *p = r->line->points;
	double metres = fraction * r->length;
	uint32_t i = r->edge;

	while (
	    i + 2 < r->line->n && (r->metres[i + 1] < metres || fraction >= 1))
		i++;
	r->edge = i;
	if (fraction >= 1)
		return p[r->line->n - 1];
	if (!(metres > r->metres[i]))
		return p[i];
	return along_edge(r->surface, p[i], p[i + 1],
	    (metres - r->metres[i]) / (r->metres[i + 1] - r->metres[i]));
}

static struct err *
check_fraction(struct arena *a, double fraction, const char *function)
{
	if (fraction >= 0 && fraction <= 1)
		return NULL;
	return GEO_INVALID(a, "%s needs a fraction from 0 to 1", function);
}

BODY(interpolate)
{
	static const char function[] = "ST_LineInterpolatePoint";
	struct arena *a = ctx->arena;
	double step = args[1].u.d;
	double count = n > 3 && args[3].u.b && step > 0 ? floor(1 / step) : 1;
	struct route r;
	struct geo *g;

	if (ex_geo_head(args[0]).is_empty)
		return NULL;
	TRY(check_fraction(a, step, function));
	TRY(read_route(a, args[0], args[2].u.b, function, &r));
	if (count > GEO_POINTS_MAX)
		return ex_geo_too_many_points(a, function);
	g = ex_geo_new(a, GEO_MULTIPOINT, r.line);
	for (uint32_t i = 1; i <= count; i++) {
		guard_poll();
		ex_geo_add_part(
		    a, g, ex_geo_new_point(a, place_at(&r, i * step), r.line));
	}
	return ex_geo_make_geography(a, g->n > 1 ? g : g->parts[0], out);
}

BODY(substring)
{
	static const char function[] = "ST_LineSubstring";
	struct arena *a = ctx->arena;
	double from = args[1].u.d, to = args[2].u.d;
	struct geo_point last;
	struct route r;
	struct geo *g;
	uint32_t next;

	UNUSED(n);
	if (ex_geo_head(args[0]).is_empty)
		return NULL;
	TRY(check_fraction(a, from, function));
	TRY(check_fraction(a, to, function));
	if (from > to)
		return GEO_INVALID(
		    a, "%s needs the smaller fraction first", function);
	TRY(read_route(a, args[0], true, function, &r));
	g = ex_geo_new(a, GEO_LINESTRING, r.line);
	ex_geo_add_point(a, g, place_at(&r, from));
	next = r.edge + 1;
	last = place_at(&r, to);
	for (; next <= r.edge + 1 && from < to; next++) {
		struct geo_point p =
		    next <= r.edge ? r.line->points[next] : last;

		guard_poll();
		if (!ex_geo_same_point(p, g->points[g->n - 1]))
			ex_geo_add_point(a, g, p);
	}
	if (g->n == 1)
		g->kind = GEO_POINT;
	return ex_geo_make_geography(a, g, out);
}

BODY(locate)
{
	static const char function[] = "ST_LineLocatePoint";
	struct geo_head line = ex_geo_head(args[0]),
			point = ex_geo_head(args[1]);
	struct geo_vector target, from, best;
	struct geo_point place;
	uint32_t edge = 0;
	struct route r;

	UNUSED(n);
	TRY(ex_geo_need_same_srid(ctx->arena, line.srid, point.srid));
	if (line.is_empty || point.is_empty)
		return NULL;
	TRY(read_route(ctx->arena, args[0], args[2].u.b, function, &r));
	TRY(ex_geo_decode_point(ctx->arena, args[1], function, &place));
	target = ex_geo_vector_of(place);
	best = from = ex_geo_vector_of(r.line->points[0]);
	place = r.line->points[0];
	for (uint32_t i = 1; i < r.line->n; i++) {
		struct geo_vector to = ex_geo_vector_of(r.line->points[i]);
		struct geo_vector v = ex_geo_nearest_on_edge(from, to, target);

		guard_poll();
		if (ex_geo_chord(v, target) <
		    ex_geo_chord(best, target) - GEO_SPHERE_TOLERANCE) {
			best = v;
			edge = i - 1;
			place = ex_geo_chord(v, to) == 0 ? r.line->points[i]
							 : ex_geo_place_of(v);
		}
		from = to;
	}
	ex_set_double(out,
	    r.length == 0 ? 0
			  : fmin(1, (r.metres[edge] + ex_geo_geodesic(r.surface,
							  r.line->points[edge],
							  place, NULL)) /
					r.length));
	return NULL;
}

static const struct ex_func funcs[] = {
    {GEO_FN(EX_BY_HOST, 2203300, "st_segmentize", segmentize, GEOGRAPHY,
	 GEOGRAPHY, FLOAT8),
	FN_NAMES("geog", "max_segment_length")},
    {GEO_FN(EX_BY_HOST, 2203301, "st_lineinterpolatepoint", interpolate,
	 GEOGRAPHY, GEOGRAPHY, FLOAT8, EX_BOOL),
	FN_NAMES("", "", "use_spheroid"), FN_DEFAULTS("true")},
    {GEO_FN(EX_BY_HOST, 2203302, "st_lineinterpolatepoints", interpolate,
	 GEOGRAPHY, GEOGRAPHY, FLOAT8, EX_BOOL, EX_BOOL),
	FN_NAMES("", "", "use_spheroid", "repeat"),
	FN_DEFAULTS("true", "true")},
    {GEO_FN(EX_BY_HOST, 2203303, "st_linesubstring", substring, GEOGRAPHY,
	GEOGRAPHY, FLOAT8, FLOAT8)},
    {GEO_FN(EX_BY_HOST, 2203304, "st_linelocatepoint", locate, FLOAT8,
	 GEOGRAPHY, GEOGRAPHY, EX_BOOL),
	FN_NAMES("", "", "use_spheroid"), FN_DEFAULTS("true")},
};
GEO_AREA(geography_lines);
