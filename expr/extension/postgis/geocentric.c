#include "expr/extension/postgis/geocentric.h"

#include "base/guard.h"
#include "expr/extension/postgis/sphere.h"
#include "expr/extension/postgis/value.h"

/* It exceeds the rounding to float4, and the errors of trigonometry. */
#define ROUNDING 0x1p-22

/* The ends of the axes. */
static const struct geo_vector ends[] = {
    {1, 0, 0}, {-1, 0, 0}, {0, 1, 0}, {0, -1, 0}, {0, 0, 1}, {0, 0, -1}};
#define N_ENDS (sizeof ends / sizeof *ends)

static void
include(struct geo_cuboid *c, struct geo_vector v)
{
	const double numbers[] = {v.x, v.y, v.z};

	for (int d = 0; d < 3 && !isnan(v.x + v.y + v.z); d++) {
		c->axes[d].min = fmin(c->axes[d].min, numbers[d]);
		c->axes[d].max = fmax(c->axes[d].max, numbers[d]);
	}
}

/* An edge reaches farthest along an axis where it is nearest to its end. */
static void
include_leaf(struct geo *leaf, void *arg)
{
	struct geo_vector before = {0, 0, 0};

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_vector v = ex_geo_vector_of(leaf->points[i]);

		guard_poll();
		include(arg, v);
		for (size_t k = 0; i && k < N_ENDS; k++)
			include(
			    arg, ex_geo_nearest_on_edge(before, v, ends[k]));
		before = v;
	}
}

/* A polygon reaches beyond its rings only if it encloses the end of an axis.
 * They then surround that axis. */
static void
include_interior(struct arena *a, const struct geo *g, struct geo_cuboid *c)
{
	const struct geo_globe *globe = NULL;

	for (size_t k = 0; k < N_ENDS; k++) {
		struct geo_span u = c->axes[(k / 2 + 1) % 3];
		struct geo_span v = c->axes[(k / 2 + 2) % 3];

		if (u.min >= 0 || u.max <= 0 || v.min >= 0 || v.max <= 0)
			continue;
		globe = globe ? globe : ex_geo_globe(a, g);
		if (globe && ex_geo_globe_encloses(globe, ends[k]))
			include(c, ends[k]);
	}
}

bool
ex_geo_geocentric_box(
    struct arena *scratch, struct val v, struct geo_cuboid *out)
{
	struct geo *g = ex_geo_decode(scratch, v);

	for (int d = 0; d < 3; d++)
		out->axes[d] = (struct geo_span){INFINITY, -INFINITY};
	ex_geo_each_leaf(g, include_leaf, out);
	if (ex_geo_is_empty(g) || out->axes[0].min > out->axes[0].max)
		return false;
	include_interior(scratch, g, out);
	for (int d = 0; d < 3; d++)
		out->axes[d] =
		    ex_geo_float_span(out->axes[d].min, out->axes[d].max);
	return true;
}

struct geo_box
ex_geo_places_in(struct geo_cuboid c, double margin)
{
	const struct geo_span *x = &c.axes[0], *y = &c.axes[1], *z = &c.axes[2];
	struct geo_box box = {.xmin = -180, .xmax = 180};
	double west = INFINITY, east = -INFINITY;

	for (int d = 0; d < 3; d++) {
		c.axes[d].min -= margin + ROUNDING;
		c.axes[d].max += margin + ROUNDING;
	}
	box.ymin = z->min > -1 ? asin(z->min) / GEO_DEGREE : -90;
	box.ymax = z->max < 1 ? asin(z->max) / GEO_DEGREE : 90;
	if (x->min <= 0 && x->max >= 0 && y->min <= 0 && y->max >= 0)
		return box;
	/* Seen from the polar axis, the corners span the longitudes. */
	for (int i = 0; i < 4; i++) {
		double longitude =
		    atan2(i & 1 ? y->max : y->min, i & 2 ? x->max : x->min) /
		    GEO_DEGREE;

		longitude += longitude < 0 && x->max < 0 ? 360 : 0;
		west = fmin(west, longitude);
		east = fmax(east, longitude);
	}
	box.xmin = west > 180 ? west - 360 : west;
	box.xmax = east >= 180 ? east - 360 : east;
	return box;
}
