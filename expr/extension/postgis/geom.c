/* Building and walking geometries in memory. */
#include <float.h>
#include <math.h>
#include <string.h>

#include "base/guard.h"
#include "expr/extension/postgis/geom.h"

#define BIT(kind) (1u << (kind))
#define CURVES                                                                 \
	(BIT(GEO_LINESTRING) | BIT(GEO_CIRCULARSTRING) | BIT(GEO_COMPOUNDCURVE))

static const struct {
	const char *name;
	enum geo_kind multi;
	unsigned parts; /* the kinds that it may hold */
} kinds[GEO_KINDS] = {
    [GEO_ANY] = {"Geometry", GEO_COLLECTION, 0},
    [GEO_POINT] = {"Point", GEO_MULTIPOINT, 0},
    [GEO_LINESTRING] = {"LineString", GEO_MULTILINESTRING, 0},
    [GEO_POLYGON] = {"Polygon", GEO_MULTIPOLYGON, BIT(GEO_LINESTRING)},
    [GEO_MULTIPOINT] = {"MultiPoint", GEO_MULTIPOINT, BIT(GEO_POINT)},
    [GEO_MULTILINESTRING] = {"MultiLineString", GEO_MULTILINESTRING,
	BIT(GEO_LINESTRING)},
    [GEO_MULTIPOLYGON] = {"MultiPolygon", GEO_MULTIPOLYGON, BIT(GEO_POLYGON)},
    [GEO_COLLECTION] = {"GeometryCollection", GEO_COLLECTION,
	BIT(GEO_KINDS) - 1 - BIT(GEO_ANY)},
    [GEO_CIRCULARSTRING] = {"CircularString", GEO_MULTICURVE, 0},
    [GEO_COMPOUNDCURVE] = {"CompoundCurve", GEO_MULTICURVE,
	BIT(GEO_LINESTRING) | BIT(GEO_CIRCULARSTRING)},
    [GEO_CURVEPOLYGON] = {"CurvePolygon", GEO_MULTISURFACE, CURVES},
    [GEO_MULTICURVE] = {"MultiCurve", GEO_MULTICURVE, CURVES},
    [GEO_MULTISURFACE] = {"MultiSurface", GEO_MULTISURFACE,
	BIT(GEO_POLYGON) | BIT(GEO_CURVEPOLYGON)},
    [GEO_POLYHEDRALSURFACE] = {"PolyhedralSurface", GEO_POLYHEDRALSURFACE,
	BIT(GEO_POLYGON)},
    [GEO_TRIANGLE] = {"Triangle", GEO_TIN, BIT(GEO_LINESTRING)},
    [GEO_TIN] = {"Tin", GEO_TIN, BIT(GEO_TRIANGLE)},
};

bool
ex_geo_is_collection(enum geo_kind k)
{
	return kinds[k].multi == k;
}

bool
ex_geo_may_hold(enum geo_kind whole, enum geo_kind part)
{
	return (kinds[whole].parts & BIT(part)) != 0;
}

enum geo_kind
ex_geo_multi_kind(enum geo_kind k)
{
	return kinds[k].multi;
}

const char *
ex_geo_kind_name(enum geo_kind k)
{
	return kinds[k].name;
}

struct geo *
ex_geo_new(struct arena *a, enum geo_kind kind, const struct geo *like)
{
	struct geo *g = NEW(a, struct geo);

	g->kind = kind;
	if (like) {
		g->has_z = like->has_z;
		g->has_m = like->has_m;
		g->srid = like->srid;
	}
	return g;
}

struct geo *
ex_geo_new_point(struct arena *a, struct geo_point p, const struct geo *like)
{
	struct geo *g = ex_geo_new(a, GEO_POINT, like);

	g->points = arena_dup(a, &p, sizeof p);
	g->n = 1;
	return g;
}

struct geo *
ex_geo_new_rectangle(
    struct arena *a, const struct geo_box *box, const struct geo *like)
{
	struct geo *g = ex_geo_new(a, GEO_POLYGON, like);
	struct geo *ring = ex_geo_new(a, GEO_LINESTRING, like);
	const struct geo_point corners[] = {{box->xmin, box->ymin, 0, 0},
	    {box->xmin, box->ymax, 0, 0}, {box->xmax, box->ymax, 0, 0},
	    {box->xmax, box->ymin, 0, 0}, {box->xmin, box->ymin, 0, 0}};

	ring->points = arena_dup(a, corners, sizeof corners);
	ring->n = sizeof corners / sizeof *corners;
	ex_geo_add_part(a, g, ring);
	return g;
}

/* Returns the node's items with room for one more. The old array stays valid,
 * because another node may share it. */
static void *
with_room(struct arena *a, struct geo *g, void *items, size_t size)
{
	void *larger;

	if (g->n < g->room)
		return items;
	ASSERT(g->n < UINT32_MAX / 2);
	g->room = g->n < 2 ? 4 : 2 * g->n;
	larger = arena_alloc_raw(a, g->room * size);
	if (g->n)
		memcpy(larger, items, g->n * size);
	return larger;
}

void
ex_geo_add_point(struct arena *a, struct geo *leaf, struct geo_point p)
{
	leaf->points = with_room(a, leaf, leaf->points, sizeof p);
	leaf->points[leaf->n++] = p;
}

void
ex_geo_add_part(struct arena *a, struct geo *whole, struct geo *part)
{
	whole->parts = with_room(a, whole, whole->parts, sizeof(struct geo *));
	whole->parts[whole->n++] = part;
}

struct geo *
ex_geo_copy(struct arena *a, const struct geo *g)
{
	struct geo *copy = ex_geo_new(a, g->kind, g);

	guard_poll();
	copy->n = g->n;
	if (g->n == 0)
		return copy;
	if (ex_geo_is_leaf(g->kind)) {
		copy->points =
		    arena_dup(a, g->points, g->n * sizeof *g->points);
		return copy;
	}
	copy->parts = NEW_N(a, struct geo *, g->n);
	for (uint32_t i = 0; i < g->n; i++)
		copy->parts[i] = ex_geo_copy(a, g->parts[i]);
	return copy;
}

bool
ex_geo_is_empty(const struct geo *g)
{
	if (g->n == 0 || ex_geo_is_leaf(g->kind))
		return g->n == 0;
	if (g->kind == GEO_POLYGON)
		return g->parts[0]->n == 0;
	for (uint32_t i = 0; i < g->n; i++)
		if (!ex_geo_is_empty(g->parts[i]))
			return false;
	return true;
}

uint64_t
ex_geo_count_points(const struct geo *g)
{
	uint64_t n = 0;

	if (ex_geo_is_leaf(g->kind))
		return g->n;
	for (uint32_t i = 0; i < g->n; i++)
		n += ex_geo_count_points(g->parts[i]);
	return n;
}

void
ex_geo_each_leaf(
    struct geo *g, void (*fn)(struct geo *leaf, void *arg), void *arg)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind))
		fn(g, arg);
	else
		for (uint32_t i = 0; i < g->n; i++)
			ex_geo_each_leaf(g->parts[i], fn, arg);
}

struct err *
ex_geo_need_linear(struct arena *a, const struct geo *g, const char *function)
{
	if (g->kind > GEO_COLLECTION)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s does not support the geometry type %s", function,
		    ex_geo_kind_name(g->kind));
	for (uint32_t i = 0; g->kind == GEO_COLLECTION && i < g->n; i++)
		TRY(ex_geo_need_linear(a, g->parts[i], function));
	return NULL;
}

bool
ex_geo_circle(
    const struct geo_point arc[3], struct geo_point *centre, double *radius)
{
	double ax = arc[1].x - arc[0].x, ay = arc[1].y - arc[0].y;
	double bx = arc[2].x - arc[0].x, by = arc[2].y - arc[0].y;
	double twice_area = ax * by - ay * bx, dx = ax / 2, dy = ay / 2;

	if (!ex_geo_same_place(arc[0], arc[2])) {
		double a2 = ax * ax + ay * ay, b2 = bx * bx + by * by;
		/* Points on a line can miss it by the rounding of their
		 * coordinates. */
		double noise = 4 * DBL_EPSILON *
			       (fabs(arc[0].x) + fabs(arc[0].y)) *
			       (sqrt(a2) + sqrt(b2));

		if (fabs(twice_area) <= noise)
			return false;
		dx = (a2 * by - b2 * ay) / (2 * twice_area);
		dy = (b2 * ax - a2 * bx) / (2 * twice_area);
	}
	*centre = (struct geo_point){arc[0].x + dx, arc[0].y + dy, 0, 0};
	*radius = sqrt(dx * dx + dy * dy);
	return isfinite(*radius);
}

/* A NaN fails each comparison, and so changes nothing. */
static void
include(struct geo_box *box, double x, double y)
{
	box->xmin = x < box->xmin ? x : box->xmin;
	box->xmax = x > box->xmax ? x : box->xmax;
	box->ymin = y < box->ymin ? y : box->ymin;
	box->ymax = y > box->ymax ? y : box->ymax;
}

static double
side_of_chord(const struct geo_point arc[3], double x, double y)
{
	return (arc[2].x - arc[0].x) * (y - arc[0].y) -
	       (arc[2].y - arc[0].y) * (x - arc[0].x);
}

/* An extreme of the circle belongs to the arc if it lies on the same side of
 * the chord as the arc's middle point. */
static void
include_arc(struct geo_box *box, const struct geo_point arc[3])
{
	static const int directions[4][2] = {{-1, 0}, {1, 0}, {0, -1}, {0, 1}};
	bool whole = ex_geo_same_place(arc[0], arc[2]);
	bool left = side_of_chord(arc, arc[1].x, arc[1].y) > 0;
	struct geo_point centre;
	double radius;

	if (!ex_geo_circle(arc, &centre, &radius))
		return;
	for (int i = 0; i < 4; i++) {
		double x = centre.x + directions[i][0] * radius;
		double y = centre.y + directions[i][1] * radius;

		if (whole || (side_of_chord(arc, x, y) > 0) == left)
			include(box, x, y);
	}
}

static void
include_all(struct geo_box *box, const struct geo *g)
{
	guard_poll();
	if (!ex_geo_is_leaf(g->kind)) {
		for (uint32_t i = 0; i < g->n; i++)
			include_all(box, g->parts[i]);
		return;
	}
	for (uint32_t i = 0; i < g->n; i++)
		include(box, g->points[i].x, g->points[i].y);
	for (uint32_t i = 2; g->kind == GEO_CIRCULARSTRING && i < g->n; i += 2)
		include_arc(box, &g->points[i - 2]);
}

bool
ex_geo_bounds(const struct geo *g, struct geo_box *out)
{
	*out = (struct geo_box){INFINITY, INFINITY, -INFINITY, -INFINITY};
	include_all(out, g);
	return out->xmin <= out->xmax && out->ymin <= out->ymax;
}
