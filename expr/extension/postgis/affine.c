/* Functions that map each vertex of a geometry on its own. */
#include <string.h>

#include "expr/extension/postgis/planar.h"
#include "expr/scalar/system_types.h"

static struct err *
map_leaves(struct arena *a, struct val v, void (*fn)(struct geo *, void *),
    void *arg, struct val *out)
{
	struct geo *g = ex_geo_decode(a, v);

	ex_geo_each_leaf(g, fn, arg);
	return ex_geo_encode(a, g, out);
}

struct affine {
	double rows[3][3], offset[3];
};

static void
transform_leaf(struct geo *leaf, void *arg)
{
	const struct affine *t = arg;

	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++) {
		double to[3];

		for (int i = 0; i < 3; i++) {
			to[i] = t->rows[i][0] * p->x + t->rows[i][1] * p->y;
			if (leaf->has_z)
				to[i] += t->rows[i][2] * p->z;
			to[i] += t->offset[i];
		}
		*p = (struct geo_point){to[0], to[1], to[2], p->m};
	}
}

/* Defines a body from the initializer of a struct affine. ARG(i) is an argument
 * of the call, and 0 if the call has none there. */
#define ARG(i) ((i) < n ? args[i].u.d : 0)
#define AFFINE(name, ...)                                                      \
	BODY(name)                                                             \
	{                                                                      \
		return map_leaves(ctx->arena, args[0], transform_leaf,         \
		    &(struct affine){__VA_ARGS__}, out);                       \
	}

AFFINE(affine_3d,
    {{ARG(1), ARG(2), ARG(3)}, {ARG(4), ARG(5), ARG(6)},
	{ARG(7), ARG(8), ARG(9)}},
    {ARG(10), ARG(11), ARG(12)})
AFFINE(affine_2d, {{ARG(1), ARG(2), 0}, {ARG(3), ARG(4), 0}, {0, 0, 1}},
    {ARG(5), ARG(6), 0})
AFFINE(translate, {{1, 0, 0}, {0, 1, 0}, {0, 0, 1}}, {ARG(1), ARG(2), ARG(3)})
AFFINE(trans_scale, {{ARG(3), 0, 0}, {0, ARG(4), 0}, {0, 0, 1}},
    {ARG(1) * ARG(3), ARG(2) * ARG(4), 0})

/* Turns the axis `from` towards the axis `to`, about a point in their plane. */
static struct err *
rotate_about(struct arena *a, const struct val *args, int from, int to,
    struct geo_point origin, struct val *out)
{
	struct affine t = {{{1, 0, 0}, {0, 1, 0}, {0, 0, 1}}, {0, 0, 0}};
	double c = cos(args[1].u.d), s = sin(args[1].u.d);

	if (isinf(args[1].u.d))
		return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "input is out of range");
	t.rows[from][from] = t.rows[to][to] = c;
	t.rows[from][to] = -s;
	t.rows[to][from] = s;
	t.offset[from] = origin.x - c * origin.x + s * origin.y;
	t.offset[to] = origin.y - s * origin.x - c * origin.y;
	return map_leaves(a, args[0], transform_leaf, &t, out);
}

#define ROTATION(name, from, to)                                               \
	BODY(name)                                                             \
	{                                                                      \
		return rotate_about(ctx->arena, args, from, to,                \
		    (struct geo_point){ARG(2), ARG(3), 0, 0}, out);            \
	}
ROTATION(rotate, 0, 1)
ROTATION(rotate_x, 1, 2)
ROTATION(rotate_y, 2, 0)

BODY(rotate_about_point)
{
	struct geo *origin;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    ctx->arena, args[2], GEO_POINT, "ST_Rotate", &origin));
	return origin->n
		   ? rotate_about(ctx->arena, args, 0, 1, *origin->points, out)
		   : NULL;
}

struct scaling {
	struct geo_point factor, origin;
};

static void
scale_leaf(struct geo *leaf, void *arg)
{
	const struct geo_point f = ((struct scaling *)arg)->factor;
	const struct geo_point o = ((struct scaling *)arg)->origin;

	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++) {
		/* Adding 0 would turn -0 into 0. */
		p->x = o.x != 0 ? (p->x - o.x) * f.x + o.x : p->x * f.x;
		p->y = o.y != 0 ? (p->y - o.y) * f.y + o.y : p->y * f.y;
		p->z = o.z != 0 ? (p->z - o.z) * f.z + o.z : p->z * f.z;
		p->m *= f.m;
	}
}

BODY(scale)
{
	struct scaling s = {.factor = {ARG(1), ARG(2), n > 3 ? ARG(3) : 1, 1}};

	return map_leaves(ctx->arena, args[0], scale_leaf, &s, out);
}

/* An origin that is no point is ignored. */
BODY(scale_by_point)
{
	struct geo_head h = ex_geo_head(args[1]);
	const struct geo *origin =
	    n > 2 ? ex_geo_decode(ctx->arena, args[2]) : NULL;
	struct scaling s = {.origin.x = 0};

	TRY(ex_geo_decode_point(ctx->arena, args[1], "ST_Scale", &s.factor));
	s.factor.z = h.has_z ? s.factor.z : 1;
	s.factor.m = h.has_m ? s.factor.m : 1;
	if (origin && origin->kind == GEO_POINT && origin->n)
		s.origin = *origin->points;
	return map_leaves(ctx->arena, args[0], scale_leaf, &s, out);
}

/* `arg` has the numbers of two ordinates. */
static void
swap_in_leaf(struct geo *leaf, void *arg)
{
	const int *which = arg;

	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++) {
		double *ordinates[] = {&p->x, &p->y, &p->z, &p->m};
		double first = *ordinates[which[0]];

		*ordinates[which[0]] = *ordinates[which[1]];
		*ordinates[which[1]] = first;
	}
}

BODY(flip_coordinates)
{
	UNUSED(n);
	return map_leaves(
	    ctx->arena, args[0], swap_in_leaf, (int[]){0, 1}, out);
}

BODY(swap_ordinates)
{
	static const char letters[] = "xyzmXYZM";
	struct geo_head h = ex_geo_head(args[0]);
	struct str names = args[1].u.s;
	int which[2];

	UNUSED(n);
	for (int i = 0; i < 2; i++) {
		const char *at = names.len == 2 ? memchr(letters, names.p[i],
						      sizeof letters - 1)
						: NULL;

		if (!at)
			return GEO_INVALID(ctx->arena,
			    "ST_SwapOrdinates needs two of the letters x, y, z "
			    "and m");
		which[i] = (int)(at - letters) % 4;
		if ((which[i] == 2 && !h.has_z) || (which[i] == 3 && !h.has_m))
			return GEO_INVALID(ctx->arena,
			    "geometry has no %c ordinate",
			    letters[4 + which[i]]);
	}
	return map_leaves(ctx->arena, args[0], swap_in_leaf, which, out);
}

static void
shift_leaf(struct geo *leaf, void *arg)
{
	UNUSED(arg);
	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++)
		if (p->x < 0 || p->x > 180)
			p->x += p->x < 0 ? 360 : -360;
}

BODY(shift_longitude)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_ShiftLongitude", &g));
	ex_geo_each_leaf(g, shift_leaf, NULL);
	return ex_geo_encode(ctx->arena, g, out);
}

#define MAP(properties, id, name, body, ...)                                   \
	GEO_FN(properties, id, name, body, GEOMETRY, GEOMETRY, ##__VA_ARGS__)
#define TWO   FLOAT8, FLOAT8
#define THREE TWO, FLOAT8

static const struct ex_func funcs[] = {
    {MAP(EX_ROBUST, 2201300, "st_affine", affine_3d, THREE, THREE, THREE,
	THREE)},
    {MAP(EX_ROBUST, 2201301, "st_affine", affine_2d, THREE, THREE)},
    {MAP(EX_ROBUST, 2201302, "st_translate", translate, TWO)},
    {MAP(EX_ROBUST, 2201303, "st_translate", translate, THREE)},
    {MAP(EX_ROBUST, 2201304, "st_transscale", trans_scale, TWO, TWO)},
    {MAP(EX_ROBUST, 2201305, "st_scale", scale, TWO)},
    {MAP(EX_ROBUST, 2201306, "st_scale", scale, THREE)},
    {MAP(0, 2201307, "st_scale", scale_by_point, GEOMETRY)},
    {MAP(0, 2201308, "st_scale", scale_by_point, GEOMETRY, GEOMETRY),
	FN_NAMES("", "", "origin")},
    {MAP(EX_BY_HOST, 2201309, "st_rotate", rotate, FLOAT8)},
    {MAP(EX_BY_HOST, 2201310, "st_rotate", rotate, THREE)},
    {MAP(EX_BY_HOST, 2201311, "st_rotate", rotate_about_point, FLOAT8,
	GEOMETRY)},
    {MAP(EX_BY_HOST, 2201312, "st_rotatex", rotate_x, FLOAT8)},
    {MAP(EX_BY_HOST, 2201313, "st_rotatey", rotate_y, FLOAT8)},
    {MAP(EX_BY_HOST, 2201314, "st_rotatez", rotate, FLOAT8)},
    {MAP(EX_ROBUST, 2201315, "st_flipcoordinates", flip_coordinates)},
    {MAP(0, 2201316, "st_swapordinates", swap_ordinates, EX_CSTRING),
	FN_NAMES("geom", "ords")},
    {MAP(EX_ROBUST, 2201317, "st_shiftlongitude", shift_longitude)},
};
GEO_AREA(affine);
