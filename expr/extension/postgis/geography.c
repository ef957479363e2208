/* Values of the type geography, and their boxes. */
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/geodetic.h"

/* A coordinate that exceeds its range by no more degrees is a rounding error.
 */
#define NUDGE 1e-10
/* The margin of boxes in radians, which is 0.6 mm on the earth. It exceeds the
 * tolerance of the predicates and the error of any host's trigonometry. */
#define MARGIN 1e-10
/* The course of an edge whose ends are this close to antipodes is uncertain. */
#define NEARLY_ANTIPODAL 1e-4

static const struct geo_box whole_globe = {-180, -90, 180, 90};

static double
longitude_in_range(double x)
{
	if (fabs(x) <= 180 + NUDGE)
		return fabs(x) <= 180 ? x : copysign(180, x);
	x = remainder(x, 360);
	return x == -180 ? 180 : x + 0.0;
}

/* As in PostGIS, a latitude beyond a pole keeps its longitude. */
static double
latitude_in_range(double y)
{
	if (fabs(y) <= 90 + NUDGE)
		return fabs(y) <= 90 ? y : copysign(90, y);
	y = remainder(y, 360);
	return fabs(y) > 90 ? copysign(180, y) - y : y + 0.0;
}

static void
bring_into_range(struct geo *leaf, void *arg)
{
	UNUSED(arg);
	for (uint32_t i = 0; i < leaf->n; i++) {
		guard_poll();
		leaf->points[i].x = longitude_in_range(leaf->points[i].x);
		leaf->points[i].y = latitude_in_range(leaf->points[i].y);
	}
}

void
ex_geo_bring_into_range(struct geo *g)
{
	ex_geo_each_leaf(g, bring_into_range, NULL);
}

static struct err *
check_kinds(struct arena *a, const struct geo *g)
{
	if (g->kind > GEO_COLLECTION)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "Geography type does not support %s",
		    ex_geo_kind_name(g->kind));
	for (uint32_t i = 0; g->kind == GEO_COLLECTION && i < g->n; i++)
		TRY(check_kinds(a, g->parts[i]));
	return NULL;
}

/* The longitudes are kept twice: from -180 to 180, and from 0 to 360. A range
 * that leaves its frame is of no use. */
struct extent {
	double west[2], east[2], south, north;
	bool unbounded, has_antipodes;
};

static void
include_longitudes(struct extent *e, double west, double east)
{
	for (int frame = 0; frame < 2; frame++) {
		double start = frame ? 0 : -180;
		double shift = west < start ? 360 : 0;

		e->west[frame] = fmin(e->west[frame], west + shift);
		e->east[frame] = fmax(e->east[frame], east + shift);
	}
}

/* An edge that first climbs and then falls includes the top of its circle. */
static void
include_bulge(struct extent *e, struct geo_vector p, struct geo_vector q)
{
	struct geo_vector normal = ex_geo_edge_normal(p, q);
	double from = ex_geo_outer(normal, p).z, to = ex_geo_outer(normal, q).z;
	double from_antipode = ex_geo_norm(ex_geo_add_scaled(p, 1, q)), top;

	e->unbounded |= from_antipode < NEARLY_ANTIPODAL;
	e->has_antipodes |= from_antipode <= GEO_SPHERE_TOLERANCE;
	if (!(from * to < 0))
		return;
	top = atan2(hypot(normal.x, normal.y), fabs(normal.z)) / GEO_DEGREE;
	if (from > 0)
		e->north = fmax(e->north, top);
	else
		e->south = fmin(e->south, -top);
}

static void
include_leaf(struct geo *leaf, void *arg)
{
	struct extent *e = arg;
	struct geo_vector before = {0, 0, 0};

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point p = leaf->points[i];
		struct geo_vector v = ex_geo_vector_of(p);
		double other = leaf->points[i ? i - 1 : 0].x;
		double west = fmin(p.x, other), east = fmax(p.x, other);

		guard_poll();
		e->unbounded |= isnan(p.x) || isnan(p.y);
		e->south = fmin(e->south, p.y);
		e->north = fmax(e->north, p.y);
		if (east - west > 180)
			include_longitudes(e, east, west + 360);
		else
			include_longitudes(e, west, east);
		if (i > 0)
			include_bulge(e, before, v);
		before = v;
	}
}

static struct geo_box
widen_by_angle(struct geo_box box, double angle)
{
	double degrees = angle / GEO_DEGREE, sideways;
	double width = box.xmax - box.xmin + (box.xmin > box.xmax ? 360 : 0);
	double latitude = fmax(fabs(box.ymin), fabs(box.ymax));

	box.ymin = fmax(box.ymin - degrees, -90);
	box.ymax = fmin(box.ymax + degrees, 90);
	sideways = latitude + degrees < 90
		       ? asin(sin(angle) / cos(latitude * GEO_DEGREE))
		       : NAN;
	sideways /= GEO_DEGREE;
	if (!(width + 2 * sideways < 360 - NUDGE))
		return (struct geo_box){-180, box.ymin, 180, box.ymax};
	box.xmin -= sideways;
	box.xmax += sideways;
	box.xmin += box.xmin < -180 ? 360 : 0;
	box.xmax -= box.xmax > 180 ? 360 : 0;
	return box;
}

static struct geo_box
box_of(struct geo *g, bool *has_antipodes)
{
	struct extent e = {{INFINITY, INFINITY}, {-INFINITY, -INFINITY}, 90,
	    -90, false, false};
	struct geo_box box = whole_globe;

	ex_geo_each_leaf(g, include_leaf, &e);
	*has_antipodes = e.has_antipodes;
	if (e.unbounded)
		return whole_globe;
	if (e.east[0] <= 180) {
		box.xmin = e.west[0];
		box.xmax = e.east[0];
	}
	if (e.east[1] <= 360 && e.west[1] <= 180 && e.east[1] >= 180 &&
	    e.east[1] - e.west[1] < box.xmax - box.xmin) {
		box.xmin = e.west[1];
		box.xmax = e.east[1] - 360;
	}
	/* Rings within a narrower lune cannot enclose a pole. */
	if (box.xmax - box.xmin + (box.xmin > box.xmax ? 360 : 0) >= 180) {
		struct arena *scratch = guard_arena("geography box");
		const struct geo_globe *globe = ex_geo_globe(scratch, g);

		if (ex_geo_globe_encloses(globe, (struct geo_vector){0, 0, 1}))
			e.north = 90;
		if (ex_geo_globe_encloses(globe, (struct geo_vector){0, 0, -1}))
			e.south = -90;
		arena_free(scratch);
	}
	box.ymin = e.south;
	box.ymax = e.north;
	return widen_by_angle(box, MARGIN);
}

struct err *
ex_geo_make_geography(struct arena *a, struct geo *g, struct val *out)
{
	struct geo_box box;
	bool has_antipodes;

	TRY(check_kinds(a, g));
	if (g->srid == 0)
		g->srid = GEO_SRID_WGS84;
	TRY(ex_geo_need_geographic(a, g->srid));
	ex_geo_bring_into_range(g);
	if (g->kind == GEO_POINT || ex_geo_is_empty(g))
		return ex_geo_encode_boxed(a, EX_GEOGRAPHY, g, NULL, out);
	box = box_of(g, &has_antipodes);
	/* No edge between antipodes is the shortest, so the shape is unknown.
	 * As in PostGIS, one such edge alone is allowed, since it has a length.
	 */
	if (has_antipodes && ex_geo_count_points(g) > 2)
		return err_hint(
		    GEO_INVALID(
			a, "Antipodal (180 degrees long) edge detected!"),
		    "Add a vertex between the ends of the edge.");
	return ex_geo_encode_boxed(a, EX_GEOGRAPHY, g, &box, out);
}

struct geo_box
ex_geo_widen_box(const struct geo_box *box, int32_t srid, double metres)
{
	struct geo_ellipsoid e;

	if (metres <= 0)
		return widen_by_angle(*box, MARGIN);
	if (isnan(metres) || !ex_geo_known_ellipsoid(srid, &e))
		return whole_globe;
	return widen_by_angle(*box, metres / ex_geo_least_radius(e) + MARGIN);
}

BODY(from_geometry)
{
	UNUSED(n);
	return ex_geo_make_geography(
	    ctx->arena, ex_geo_decode(ctx->arena, args[0]), out);
}

BODY(srid)
{
	UNUSED(ctx), UNUSED(n);
	ex_set_int(out, ex_geo_head(args[0]).srid);
	return NULL;
}

BODY(set_srid)
{
	UNUSED(n);
	*out = ex_geo_with_srid(
	    ctx->arena, args[0], ex_geo_clamp_srid(args[1].u.i));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_IS(EX_BY_HOST, 2203100, "postgis.geography", from_geometry, EX_GEOGRAPHY,
	EX_GEOMETRY),
    {GEO_FN(EX_INFALLIBLE, 2203101, "st_srid", srid, EX_INT4, EX_GEOGRAPHY),
	FN_NAMES("geog")},
    {GEO_FN(EX_INFALLIBLE, 2203102, "st_setsrid", set_srid, EX_GEOGRAPHY,
	 EX_GEOGRAPHY, EX_INT4),
	FN_NAMES("geog", "srid")},
};

static const struct ex_cast casts[] = {
    {EX_GEOMETRY, EX_GEOGRAPHY, EX_IMPLICIT, 2203100}};
GEO_AREA(geography, EX_WITH(casts));
