/* Functions that change the dimensions, the direction or single vertices of a
 * geometry. */
#include <string.h>

#include "expr/extension/postgis/planar.h"

/* Gives `fill` to the ordinates that g lacks. An empty collection loses its
 * parts. */
static void
fill_ordinates(struct geo *g, struct geo_point fill)
{
	guard_poll();
	if (ex_geo_is_empty(g))
		g->n = 0;
	for (uint32_t i = 0; i < g->n; i++) {
		if (!ex_geo_is_leaf(g->kind)) {
			fill_ordinates(g->parts[i], fill);
			continue;
		}
		if (!g->has_z)
			g->points[i].z = fill.z;
		if (!g->has_m)
			g->points[i].m = fill.m;
	}
}

/* The arguments after the first are the values for Z and M. */
static struct err *
force_dimensions(struct arena *a, const struct val *args, bool has_z,
    bool has_m, struct val *out)
{
	struct geo_head h = ex_geo_head(args[0]);
	struct geo *g;

	*out = args[0];
	if (h.has_z == has_z && h.has_m == has_m)
		return NULL;
	g = ex_geo_decode(a, args[0]);
	fill_ordinates(g, (struct geo_point){.z = has_z ? args[1].u.d : 0,
			      .m = has_m ? args[1 + has_z].u.d : 0});
	g->has_z = has_z;
	g->has_m = has_m;
	return ex_geo_encode(a, g, out);
}

#define FORCE(name, has_z, has_m)                                              \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return force_dimensions(ctx->arena, args, has_z, has_m, out);  \
	}
FORCE(force_2d, false, false)
FORCE(force_3dz, true, false)
FORCE(force_3dm, false, true)
FORCE(force_4d, true, true)

void
ex_geo_reverse_points(struct geo *leaf)
{
	for (uint32_t i = 0; i < leaf->n / 2; i++) {
		struct geo_point p = leaf->points[i];

		leaf->points[i] = leaf->points[leaf->n - 1 - i];
		leaf->points[leaf->n - 1 - i] = p;
	}
}

static void
reverse_tree(struct geo *g)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind)) {
		ex_geo_reverse_points(g);
		return;
	}
	for (uint32_t i = 0; i < g->n; i++)
		reverse_tree(g->parts[i]);
	for (uint32_t i = 0; g->kind == GEO_COMPOUNDCURVE && i < g->n / 2;
	     i++) {
		struct geo *part = g->parts[i];

		g->parts[i] = g->parts[g->n - 1 - i];
		g->parts[g->n - 1 - i] = part;
	}
}

BODY(reverse)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]);

	UNUSED(n);
	reverse_tree(g);
	return ex_geo_encode(ctx->arena, g, out);
}

/* Makes outer rings run as `clockwise` says, and holes the other way. Returns
 * whether they did so before. An outer ring without area runs neither way. */
static bool
orient(struct geo *g, bool clockwise)
{
	bool was_right = true;

	guard_poll();
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++) {
		double area;

		if (ex_geo_has_members(g->kind)) {
			was_right &= orient(g->parts[i], clockwise);
			continue;
		}
		area = ex_geo_ring_area(g->parts[i]);
		if (g->parts[i]->n)
			was_right &= (clockwise ? area < 0 : area > 0) == !i;
		if (((area < 0) == !i) != clockwise)
			ex_geo_reverse_points(g->parts[i]);
	}
	return was_right;
}

#define ORIENTATION(force, test, function, clockwise)                          \
	BODY(force)                                                            \
	{                                                                      \
		struct geo *g;                                                 \
		UNUSED(n);                                                     \
		TRY(ex_geo_decode_linear(                                      \
		    ctx->arena, args[0], "ST_Force" function, &g));            \
		(void)orient(g, clockwise);                                    \
		return ex_geo_encode(ctx->arena, g, out);                      \
	}                                                                      \
	BODY(test)                                                             \
	{                                                                      \
		struct geo *g;                                                 \
		UNUSED(n);                                                     \
		TRY(ex_geo_decode_linear(                                      \
		    ctx->arena, args[0], "ST_Is" function, &g));               \
		ex_set_bool(out, orient(g, clockwise));                        \
		return NULL;                                                   \
	}
ORIENTATION(force_cw, is_cw, "PolygonCW", true)
ORIENTATION(force_ccw, is_ccw, "PolygonCCW", false)

static struct err *
bad_position(struct arena *a, const struct geo *line, int64_t at)
{
	return GEO_INVALID(a,
	    "position %d is out of range for a line of %u points", (int)at,
	    line->n);
}

BODY(add_point)
{
	struct arena *a = ctx->arena;
	int64_t at = n > 2 ? args[2].u.i : -1;
	struct geo *line, *point;

	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_AddPoint", &line));
	TRY(ex_geo_decode_kind(a, args[1], GEO_POINT, "ST_AddPoint", &point));
	if (at < -1 || at > line->n)
		return bad_position(a, line, at);
	if (point->n) {
		at = at < 0 ? line->n : at;
		ex_geo_add_point(a, line, *point->points);
		memmove(line->points + at + 1, line->points + at,
		    (size_t)(line->n - 1 - at) * sizeof *line->points);
		line->points[at] = *point->points;
	}
	return ex_geo_encode(a, line, out);
}

BODY(set_point)
{
	struct arena *a = ctx->arena;
	int64_t at = args[1].u.i;
	struct geo *line;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_SetPoint", &line));
	if (at < -(int64_t)line->n || at >= line->n)
		return bad_position(a, line, at);
	TRY(ex_geo_decode_point(a, args[2], "ST_SetPoint",
	    &line->points[at < 0 ? at + line->n : at]));
	return ex_geo_encode(a, line, out);
}

BODY(remove_point)
{
	struct arena *a = ctx->arena;
	int64_t at = args[1].u.i;
	struct geo *line;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_RemovePoint", &line));
	if (at < 0 || at >= line->n)
		return bad_position(a, line, at);
	if (line->n < 3)
		return GEO_INVALID(
		    a, "cannot remove a point from a line of one segment");
	line->n--;
	memmove(line->points + at, line->points + at + 1,
	    (size_t)(line->n - at) * sizeof *line->points);
	return ex_geo_encode(a, line, out);
}

#define EDIT(id, name, body, ...)                                              \
	GEO_FN(EX_ROBUST, id, name, body, GEOMETRY, GEOMETRY, ##__VA_ARGS__)

static const struct ex_func funcs[] = {
    {EDIT(2201250, "st_force2d", force_2d)},
    {EDIT(2201251, "st_force3d", force_3dz, FLOAT8), FN_NAMES("geom", "zvalue"),
	FN_DEFAULTS("0.0")},
    {EDIT(2201252, "st_force3dz", force_3dz, FLOAT8),
	FN_NAMES("geom", "zvalue"), FN_DEFAULTS("0.0")},
    {EDIT(2201253, "st_force3dm", force_3dm, FLOAT8),
	FN_NAMES("geom", "mvalue"), FN_DEFAULTS("0.0")},
    {EDIT(2201254, "st_force4d", force_4d, FLOAT8, FLOAT8),
	FN_NAMES("geom", "zvalue", "mvalue"), FN_DEFAULTS("0.0", "0.0")},
    {EDIT(2201255, "st_reverse", reverse)},
    {EDIT(2201256, "st_forcerhr", force_cw)},
    {EDIT(2201257, "st_forcepolygoncw", force_cw)},
    {EDIT(2201258, "st_forcepolygonccw", force_ccw)},
    {GEO_FN(EX_ROBUST, 2201259, "st_ispolygoncw", is_cw, EX_BOOL, GEOMETRY)},
    {GEO_FN(EX_ROBUST, 2201260, "st_ispolygonccw", is_ccw, EX_BOOL, GEOMETRY)},
    {GEO_FN(0, 2201261, "st_addpoint", add_point, GEOMETRY, GEOMETRY, GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(0, 2201262, "st_addpoint", add_point, GEOMETRY, GEOMETRY, GEOMETRY,
	 EX_INT4),
	FN_NAMES("geom1", "geom2", "")},
    {GEO_FN(0, 2201263, "st_setpoint", set_point, GEOMETRY, GEOMETRY, EX_INT4,
	GEOMETRY)},
    {GEO_FN(0, 2201264, "st_removepoint", remove_point, GEOMETRY, GEOMETRY,
	EX_INT4)},
};
GEO_AREA(edit);
