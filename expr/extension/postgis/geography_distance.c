/* Distances between geographies, and the predicates. As in PostGIS, the nearest
 * places are found on the sphere, and then measured on the ellipsoid. */
#include <string.h>

#include "expr/extension/postgis/geodetic.h"

/* A shorter value is prepared again for each call. */
#define WORTH_KEEPING 128u
/* The relative error that a decision by the sphere allows for. */
#define SLACK 1e-9
/* ST_Distance rounds to 10 nanometres. */
#define STEPS_PER_METRE 1e8

/* The last long value that a call site has seen as each of its two arguments.
 */
struct recent {
	struct arena *arena;
	struct str bytes;
	const struct geo_globe *globe;
};

static const struct geo_globe *
globe_of(const struct ex_ctx *ctx, struct val v, int position)
{
	struct arena *lasting;
	struct recent *r;
	struct str bytes;

	if (v.u.s.len < WORTH_KEEPING || !ctx->call || !ctx->call->site)
		return ex_geo_globe(ctx->arena, ex_geo_decode(ctx->arena, v));
	r = ex_site_state(ctx, 2 * sizeof *r, &lasting);
	r += position;
	if (str_eq(r->bytes, v.u.s))
		return r->globe;
	if (!r->arena)
		r->arena = arena_new(lasting, "geography");
	r->bytes = (struct str){0};
	arena_reset(r->arena);
	bytes = arena_str(r->arena, v.u.s);
	r->globe = ex_geo_globe(r->arena, ex_geo_decode(r->arena, v));
	r->bytes = bytes;
	return r->globe;
}

/* Two arguments and the surface on which they are measured. */
struct pair {
	struct val values[2];
	struct geo_ellipsoid surface;
	bool has_empty, are_points;
	struct geo_point points[2];
};

static struct pair
pair_on(struct geo_ellipsoid e, struct val x, struct val y)
{
	struct geo_head p = ex_geo_head(x), q = ex_geo_head(y);

	return (struct pair){{x, y}, e, p.is_empty || q.is_empty,
	    p.kind == GEO_POINT && q.kind == GEO_POINT,
	    {{p.box.xmin, p.box.ymin, 0, 0}, {q.box.xmin, q.box.ymin, 0, 0}}};
}

static struct err *
read_pair(struct arena *a, const struct val *args, bool use_spheroid,
    struct pair *out)
{
	struct geo_ellipsoid e;

	TRY(ex_geo_need_same_srid(
	    a, ex_geo_head(args[0]).srid, ex_geo_head(args[1]).srid));
	TRY(ex_geo_surface_of(a, args[0], use_spheroid, &e));
	*out = pair_on(e, args[0], args[1]);
	return NULL;
}

static struct geo_nearest
nearest(const struct ex_ctx *ctx, const struct pair *p, double enough)
{
	const struct geo_globe *x = globe_of(ctx, p->values[0], 0);

	return ex_geo_globe_nearest(x, globe_of(ctx, p->values[1], 1), enough);
}

static double
metres_between(const struct ex_ctx *ctx, const struct pair *p, double enough)
{
	struct geo_nearest near;

	if (p->has_empty)
		return -1;
	if (p->are_points) {
		double metres = ex_geo_geodesic(
		    p->surface, p->points[0], p->points[1], NULL);

		return fabs(metres / p->surface.major) <= GEO_SPHERE_TOLERANCE
			   ? 0
			   : metres;
	}
	near = nearest(ctx, p, enough);
	return near.chord == 0 ? 0
			       : ex_geo_geodesic(p->surface, near.places[0],
				     near.places[1], NULL);
}

/* Appends the globes of those parts of g that come within `chord` of `other`.
 */
static void
gather_near(struct buf *near, const struct geo *g,
    const struct geo_globe *other, double chord)
{
	const struct geo_globe *globe;

	guard_poll();
	if (ex_geo_is_collection(g->kind)) {
		for (uint32_t i = 0; i < g->n; i++)
			gather_near(near, g->parts[i], other, chord);
	} else if ((globe = ex_geo_globe(near->arena, g)) &&
		   ex_geo_globe_nearest(globe, other, chord).chord <= chord) {
		buf_put(near, &globe, sizeof globe);
	}
}

/* The parts that are nearest on the sphere need not be so on the ellipsoid.
 * This measures all that may be nearer than `metres`. */
static double
least_between_parts(
    const struct ex_ctx *ctx, const struct pair *p, double metres)
{
	const struct geo_globe **parts[2];
	double angle = metres / ex_geo_least_radius(p->surface);
	size_t n[2];

	for (int i = 0; i < 2; i++) {
		struct buf near = {.arena = ctx->arena};

		gather_near(&near, ex_geo_decode(ctx->arena, p->values[i]),
		    globe_of(ctx, p->values[!i], !i),
		    2 * sin(fmin(angle, M_PI) / 2));
		parts[i] = (const struct geo_globe **)(void *)near.p;
		n[i] = near.len / sizeof *parts[i];
	}
	for (size_t i = 0; i < n[0] * n[1]; i++) {
		struct geo_nearest near = ex_geo_globe_nearest(
		    parts[0][i / n[1]], parts[1][i % n[1]], 0);

		metres =
		    fmin(metres, ex_geo_geodesic(p->surface, near.places[0],
				     near.places[1], NULL));
	}
	return metres;
}

double
ex_geo_distance_on(const struct ex_ctx *ctx, struct geo_ellipsoid e,
    struct val x, struct val y)
{
	struct pair p = pair_on(e, x, y);
	double metres = metres_between(ctx, &p, 0);

	if (metres > 0 && e.flattening > 0 &&
	    (ex_geo_is_collection(ex_geo_head(x).kind) ||
		ex_geo_is_collection(ex_geo_head(y).kind)))
		return least_between_parts(ctx, &p, metres);
	return metres;
}

struct err *
ex_geo_sphere_distance(
    struct arena *a, struct val x, struct val y, double *metres)
{
	struct pair p;

	TRY(read_pair(a, (struct val[]){x, y}, false, &p));
	*metres = metres_between(&(struct ex_ctx){.arena = a}, &p, 0);
	return NULL;
}

static struct err *
rounded_distance(const struct ex_ctx *ctx, const struct val *args,
    bool use_spheroid, struct val *out)
{
	struct pair p;

	TRY(read_pair(ctx->arena, args, use_spheroid, &p));
	if (!p.has_empty)
		ex_set_double(
		    out, round(metres_between(ctx, &p, 0) * STEPS_PER_METRE) /
			     STEPS_PER_METRE);
	return NULL;
}

BODY(distance)
{
	UNUSED(n);
	return rounded_distance(ctx, args, args[2].u.b, out);
}

BODY(distance_sphere)
{
	struct val cast[2];

	UNUSED(n);
	for (int i = 0; i < 2; i++)
		TRY(ex_geo_make_geography(
		    ctx->arena, ex_geo_decode(ctx->arena, args[i]), &cast[i]));
	return rounded_distance(ctx, cast, false, out);
}

/* Decides for two points by the haversine of their angle, unless the answer
 * depends on the flattening. */
static bool
is_decided(const struct pair *p, double metres, bool *within)
{
	double near = metres / ex_geo_greatest_radius(p->surface) * (1 - SLACK);
	double far = metres / ex_geo_least_radius(p->surface) * (1 + SLACK) +
		     2 * GEO_SPHERE_TOLERANCE;
	struct geo_point from = p->points[0], to = p->points[1];
	double north = fabs(to.y - from.y) * GEO_DEGREE, up, across, half_chord;

	*within = false;
	if (north > far)
		return true;
	if (far > 1)
		return false;
	up = sin(north / 2);
	across = sin((to.x - from.x) * GEO_DEGREE / 2);
	half_chord =
	    sqrt(up * up + cos(from.y * GEO_DEGREE) * cos(to.y * GEO_DEGREE) *
			       across * across);
	/* For x below 1, x - x^3 / 6 <= sin(x) <= x. */
	*within = 2 * half_chord <
		  near * (1 - near * near / 24) - 2 * GEO_SPHERE_TOLERANCE;
	return *within || 2 * half_chord > far;
}

BODY(dwithin)
{
	double metres = args[2].u.d, angle;
	struct pair p;
	bool within = false;

	UNUSED(n);
	TRY(read_pair(ctx->arena, args, args[3].u.b, &p));
	if (!p.has_empty && metres >= 0 &&
	    !(p.are_points && is_decided(&p, metres, &within))) {
		angle = metres / ex_geo_greatest_radius(p.surface);
		within = metres_between(ctx, &p,
			     2 * sin(fmin(angle, M_PI) / 2) * (1 - SLACK) -
				 GEO_SPHERE_TOLERANCE) <= metres;
	}
	ex_set_bool(out, within);
	return NULL;
}

/* The predicates need no ellipsoid. */
static struct err *
read_spherical(struct arena *a, struct val x, struct val y, struct pair *out)
{
	*out = pair_on((struct geo_ellipsoid){1, 0}, x, y);
	return ex_geo_need_same_srid(
	    a, ex_geo_head(x).srid, ex_geo_head(y).srid);
}

BODY(intersects)
{
	struct pair p;

	UNUSED(n);
	TRY(read_spherical(ctx->arena, args[0], args[1], &p));
	ex_set_bool(out,
	    !p.has_empty &&
		(p.are_points ? metres_between(ctx, &p, 0) == 0
			      : ex_geo_globes_meet(globe_of(ctx, args[0], 0),
				    globe_of(ctx, args[1], 1))));
	return NULL;
}

static struct err *
test_cover(
    const struct ex_ctx *ctx, struct val x, struct val y, struct val *out)
{
	struct pair p;

	TRY(read_spherical(ctx->arena, x, y, &p));
	ex_set_bool(
	    out, !p.has_empty && ex_geo_globe_covers(ctx->arena,
				     globe_of(ctx, x, 0), globe_of(ctx, y, 1)));
	return NULL;
}

BODY(covers)
{
	UNUSED(n);
	return test_cover(ctx, args[0], args[1], out);
}

BODY(covered_by)
{
	UNUSED(n);
	return test_cover(ctx, args[1], args[0], out);
}

static struct err *
nearest_places(const struct ex_ctx *ctx, const struct val *args,
    enum geo_kind kind, struct val *out)
{
	struct geo *g = ex_geo_new(ctx->arena, kind, NULL);
	struct geo_nearest near;
	struct pair p;

	TRY(read_spherical(ctx->arena, args[0], args[1], &p));
	if (p.has_empty)
		return NULL;
	near = nearest(ctx, &p, 0);
	g->srid = ex_geo_head(args[0]).srid;
	g->points = near.places;
	g->n = kind == GEO_POINT ? 1 : 2;
	return ex_geo_make_geography(ctx->arena, g, out);
}

BODY(closest_point)
{
	UNUSED(n);
	return nearest_places(ctx, args, GEO_POINT, out);
}

BODY(shortest_line)
{
	UNUSED(n);
	return nearest_places(ctx, args, GEO_LINESTRING, out);
}

#define OF_TWO(id, name, body, ret, ...)                                       \
	GEO_FN(GEO_MEASURE, id, name, body, ret, GEOGRAPHY, GEOGRAPHY,         \
	    ##__VA_ARGS__),                                                    \
	    .wants_call = true
#define PREDICATE(id, name, body)                                              \
	{                                                                      \
		OF_TWO(id, name, body, EX_BOOL), FN_NAMES("geog1", "geog2")    \
	}
#define DWITHIN(id, name)                                                      \
	{                                                                      \
		OF_TWO(id, name, dwithin, EX_BOOL, FLOAT8, EX_BOOL),           \
		    FN_NAMES("geog1", "geog2", "tolerance", "use_spheroid"),   \
		    FN_DEFAULTS("true")                                        \
	}

static const struct ex_func funcs[] = {
    PREDICATE(GEO_FN_GEOGRAPHY_INTERSECTS, "st_intersects", intersects),
    PREDICATE(GEO_FN_GEOGRAPHY_COVERS, "st_covers", covers),
    PREDICATE(GEO_FN_GEOGRAPHY_COVEREDBY, "st_coveredby", covered_by),
    DWITHIN(GEO_FN_GEOGRAPHY_DWITHIN, "st_dwithin"),
    PREDICATE(2203004, "_st_covers", covers),
    PREDICATE(2203005, "_st_coveredby", covered_by),
    DWITHIN(2203006, "_st_dwithin"),
    {OF_TWO(2203007, "st_distance", distance, FLOAT8, EX_BOOL),
	FN_NAMES("geog1", "geog2", "use_spheroid"), FN_DEFAULTS("true")},
    {OF_TWO(2203008, "st_closestpoint", closest_point, GEOGRAPHY, EX_BOOL),
	FN_NAMES("", "", "use_spheroid"), FN_DEFAULTS("true")},
    {OF_TWO(2203009, "st_shortestline", shortest_line, GEOGRAPHY, EX_BOOL),
	FN_NAMES("", "", "use_spheroid"), FN_DEFAULTS("true")},
    {GEO_FN(EX_BY_HOST, GEO_FN_DISTANCE_SPHERE, "st_distancesphere",
	 distance_sphere, FLOAT8, GEOMETRY, GEOMETRY),
	.wants_call = true, FN_NAMES("geom1", "geom2")},
};
GEO_AREA(geography_distance);
