/* Functions that make, widen and read bounding boxes. */
#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/float_box.h"
#include "expr/extension/postgis/planar.h"

BODY(envelope)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]), *shape;
	struct geo_box3d box;

	UNUSED(n);
	*out = args[0];
	if (!ex_geo_bounds3d(g, &box))
		return NULL;
	shape = ex_geo_from_box2d(ctx->arena, &box.xy);
	shape->srid = g->srid;
	return ex_geo_encode(ctx->arena, shape, out);
}

/* The margins follow the first argument. A single one counts for all axes. */
static struct geo_point
margins_of(const struct val *args, uint32_t n)
{
	double d = args[1].u.d;

	if (n == 2)
		return (struct geo_point){d, d, d, d};
	return (struct geo_point){
	    d, args[2].u.d, n > 3 ? args[3].u.d : 0, n > 4 ? args[4].u.d : 0};
}

static void
widen(struct geo_box3d *box, struct geo_point by)
{
	box->xy.xmin -= by.x;
	box->xy.ymin -= by.y;
	box->xy.xmax += by.x;
	box->xy.ymax += by.y;
	box->zmin -= by.z;
	box->zmax += by.z;
}

/* As for Z, holes and the middle points of arcs do not count. */
static void
include_measures(const struct geo *g, double range[2])
{
	uint32_t step = g->kind == GEO_POLYGON          ? g->n
			: g->kind == GEO_CIRCULARSTRING ? 2
							: 1;

	guard_poll();
	for (uint32_t i = 0; i < g->n; i += step)
		if (ex_geo_is_leaf(g->kind)) {
			range[0] = fmin(range[0], g->points[i].m);
			range[1] = fmax(range[1], g->points[i].m);
		} else {
			include_measures(g->parts[i], range);
		}
}

/* The left corners get the least Z and M, and the right ones the greatest. */
BODY(expand)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]), *rectangle;
	struct geo_point by = margins_of(args, n);
	double measures[2] = {NAN, NAN};
	struct geo_box3d box;

	*out = args[0];
	if (!ex_geo_bounds3d(g, &box))
		return NULL;
	widen(&box, by);
	if (g->has_m)
		include_measures(g, measures);
	rectangle = ex_geo_new_rectangle(ctx->arena, &box.xy, g);
	for (uint32_t i = 0; i < rectangle->parts[0]->n; i++) {
		struct geo_point *p = &rectangle->parts[0]->points[i];
		bool right = i == 2 || i == 3;

		p->z = right ? box.zmax : box.zmin;
		p->m = right ? measures[1] + by.m : measures[0] - by.m;
	}
	return ex_geo_encode(ctx->arena, rectangle, out);
}

/* Unless the line must fit, it spans the box that an index has. */
BODY(bounding_diagonal)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	struct geo *line = ex_geo_new(ctx->arena, GEO_LINESTRING, g);
	double measures[2] = {NAN, NAN};
	struct geo_span s[4];
	struct geo_box3d b;

	UNUSED(n);
	if (!ex_geo_bounds3d(g, &b))
		return ex_geo_encode(ctx->arena, line, out);
	include_measures(g, measures);
	s[0] = (struct geo_span){b.xy.xmin, b.xy.xmax};
	s[1] = (struct geo_span){b.xy.ymin, b.xy.ymax};
	s[2] = (struct geo_span){b.zmin, b.zmax};
	s[3] = (struct geo_span){measures[0], measures[1]};
	for (int d = 0; d < 4 && !args[1].u.b; d++)
		s[d] = ex_geo_float_span(s[d].min, s[d].max);
	ex_geo_add_point(ctx->arena, line,
	    (struct geo_point){s[0].min, s[1].min, s[2].min, s[3].min});
	ex_geo_add_point(ctx->arena, line,
	    (struct geo_point){s[0].max, s[1].max, s[2].max, s[3].max});
	return ex_geo_encode(ctx->arena, line, out);
}

BODY(expand_box)
{
	struct geo_box3d box = ex_geo_box3d_of(args[0]);

	widen(&box, margins_of(args, n));
	*out = args[0].type == EX_BOX2D ? ex_geo_box2d_val(ctx->arena, &box.xy)
					: ex_geo_box3d_val(ctx->arena, &box);
	return NULL;
}

static struct err *
box_of_corners(struct arena *a, const struct val *args, const char *function,
    struct geo_box3d *out)
{
	int32_t srid = ex_geo_head(args[0]).srid;
	struct geo_point p = {.x = 0}, q = {.x = 0};

	TRY(ex_geo_decode_point(a, args[0], function, &p));
	TRY(ex_geo_decode_point(a, args[1], function, &q));
	*out = (struct geo_box3d){{p.x, p.y, q.x, q.y}, p.z, q.z, srid};
	return ex_geo_need_same_srid(a, srid, ex_geo_head(args[1]).srid);
}

BODY(make_box_2d)
{
	struct geo_box3d b;

	UNUSED(n);
	TRY(box_of_corners(ctx->arena, args, "ST_MakeBox2D", &b));
	*out = ex_geo_box2d_val(ctx->arena,
	    &(struct geo_box){fmin(b.xy.xmin, b.xy.xmax),
		fmin(b.xy.ymin, b.xy.ymax), fmax(b.xy.xmin, b.xy.xmax),
		fmax(b.xy.ymin, b.xy.ymax)});
	return NULL;
}

/* As in PostGIS, the corners are not put in order. */
BODY(make_box_3d)
{
	struct geo_box3d b;

	UNUSED(n);
	TRY(box_of_corners(ctx->arena, args, "ST_3DMakeBox", &b));
	*out = ex_geo_box3d_val(ctx->arena, &b);
	return NULL;
}

#define BOUND(name, pick, low, high)                                           \
	BODY(name)                                                             \
	{                                                                      \
		struct geo_box3d b = ex_geo_box3d_of(args[0]);                 \
		UNUSED(ctx), UNUSED(n);                                        \
		ex_set_double(out, b.low pick b.high ? b.low : b.high);        \
		return NULL;                                                   \
	}
BOUND(x_min, <, xy.xmin, xy.xmax)
BOUND(x_max, >, xy.xmin, xy.xmax)
BOUND(y_min, <, xy.ymin, xy.ymax)
BOUND(y_max, >, xy.ymin, xy.ymax)
BOUND(z_min, <, zmin, zmax)
BOUND(z_max, >, zmin, zmax)

static const struct ex_func funcs[] = {
    {GEO_FN(
	EX_INFALLIBLE, 2201500, "st_envelope", envelope, GEOMETRY, GEOMETRY)},
    {GEO_FN(EX_INFALLIBLE, 2201501, "st_expand", expand, GEOMETRY, GEOMETRY,
	FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201502, "st_expand", expand, GEOMETRY, GEOMETRY,
	 FLOAT8, FLOAT8, FLOAT8, FLOAT8),
	FN_NAMES("geom", "dx", "dy", "dz", "dm"), FN_DEFAULTS("0", "0")},
    {GEO_FN(EX_INFALLIBLE, 2201503, "st_expand", expand_box, EX_BOX2D, EX_BOX2D,
	FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201504, "st_expand", expand_box, EX_BOX2D, EX_BOX2D,
	 FLOAT8, FLOAT8),
	FN_NAMES("box", "dx", "dy")},
    {GEO_FN(EX_INFALLIBLE, 2201505, "st_expand", expand_box, EX_BOX3D, EX_BOX3D,
	FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201506, "st_expand", expand_box, EX_BOX3D, EX_BOX3D,
	 FLOAT8, FLOAT8, FLOAT8),
	FN_NAMES("box", "dx", "dy", "dz"), FN_DEFAULTS("0")},
    {GEO_FN(
	 0, 2201507, "st_makebox2d", make_box_2d, EX_BOX2D, GEOMETRY, GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(
	 0, 2201508, "st_3dmakebox", make_box_3d, EX_BOX3D, GEOMETRY, GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(EX_INFALLIBLE, 2201509, "st_xmin", x_min, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201510, "st_xmax", x_max, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201511, "st_ymin", y_min, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201512, "st_ymax", y_max, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201513, "st_zmin", z_min, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201514, "st_zmax", z_max, FLOAT8, EX_BOX3D)},
    {GEO_FN(EX_INFALLIBLE, 2201515, "st_boundingdiagonal", bounding_diagonal,
	 GEOMETRY, GEOMETRY, EX_BOOL),
	FN_NAMES("geom", "fits"), FN_DEFAULTS("false")},
};
GEO_AREA(envelope);
