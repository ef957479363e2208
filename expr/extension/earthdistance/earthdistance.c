/* earthdistance: distances on a spherical Earth. In PostgreSQL `earth` is a
 * domain over cube. Here it is a type with implicit casts to and from cube,
 * which checks the same constraints. */
#include <math.h>

#include "expr/extension/cube/cube.h"
#include "expr/geometry/shape.h"

#define RADIUS_METERS 6378168.0
#define RADIUS_MILES  3958.747716
#define DEGREE        (M_PI / 180)

/* ---- the type ---- */

/* Returns the name of a constraint that the cube violates, or NULL. */
static const char *
violated(struct val v)
{
	const struct val center = val_str(EX_CUBE, STR("\x80\0\0\0"));

	if (ex_cube_dims(v) > 3)
		return "not_3d";
	if (!ex_cube_is_point(v))
		return "not_point";
	return fabs(ex_cube_distance(v, center) / RADIUS_METERS - 1) < 1e-6
		   ? NULL
		   : "on_surface";
}

static struct err *
check(struct arena *a, struct val v)
{
	const char *name = violated(v);

	return name ? ERR(a, ERRCODE_CHECK_VIOLATION,
			  "value for domain earth violates check constraint "
			  "\"%s\"",
			  name)
		    : NULL;
}

static struct err *
earth_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	TRY(ex_cube_in(a, env, text, typmod, out));
	return check(a, *out);
}

static struct err *
earth_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_cube_recv(a, bytes, typmod, out));
	return check(a, *out);
}

static bool
earth_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_cube_key_dec(c, o, a, v) && !violated(*v);
}

static bool
earth_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_cube_row_dec(a, bytes, v) && !violated(*v);
}

BODY(from_cube)
{
	UNUSED(n);
	ex_set_str(out, args[0].u.s);
	return check(ctx->arena, *out);
}

/* ---- functions ---- */

static double
clamp(double x, double low, double high)
{
	return fmax(fmin(x, high), low);
}

static double
arc_of(double chord)
{
	return 2 * RADIUS_METERS *
	       asin(clamp(chord / (2 * RADIUS_METERS), 0, 1));
}

static double
chord_of(double arc)
{
	return 2 * RADIUS_METERS *
	       sin(clamp(arc / (2 * RADIUS_METERS), 0, M_PI / 2));
}

BODY(ll_to_earth)
{
	double north = args[0].u.d * DEGREE, east = args[1].u.d * DEGREE;
	double x = RADIUS_METERS * cos(north) * cos(east);
	double y = RADIUS_METERS * cos(north) * sin(east);
	double z = RADIUS_METERS * sin(north);
	const struct cube_side sides[] = {{x, x}, {y, y}, {z, z}};

	UNUSED(n);
	if (isinf(north) || isinf(east))
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "input is out of range");
	ex_cube_make(ctx->arena, sides, 3, out);
	return check(ctx->arena, *out);
}

BODY(earth_box)
{
	const struct val all[] = {args[0],
	    val_double(EX_FLOAT8, chord_of(args[1].u.d)), val_int(EX_INT4, 3)};

	return ex_cube_enlarge(ctx, all, n + 1, out);
}

static double
angle_of(struct val point, size_t i)
{
	struct ex_point p = ex_point_of(point);

	return (i ? p.y : p.x) / 360 * (2 * M_PI);
}

/* The haversine formula, for points of longitude and latitude. */
static double
miles_between(struct val p, struct val q)
{
	double turn = fabs(angle_of(p, 0) - angle_of(q, 0));
	double east = sin(fmin(turn, 2 * M_PI - turn) / 2);
	double north = sin((angle_of(p, 1) - angle_of(q, 1)) / 2);
	double half_chord =
	    sqrt(north * north +
		 cos(angle_of(p, 1)) * cos(angle_of(q, 1)) * east * east);

	return 2 * RADIUS_MILES * asin(half_chord > 1 ? 1 : half_chord);
}

#define MEASURE(name, result)                                                  \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(args);                                                  \
		UNUSED(n);                                                     \
		ex_set_double(out, result);                                    \
		return NULL;                                                   \
	}

MEASURE(radius, RADIUS_METERS)
MEASURE(sec_to_gc, arc_of(args[0].u.d))
MEASURE(gc_to_sec, chord_of(args[0].u.d))
MEASURE(latitude,
    asin(clamp(ex_cube_side(args[0], 2).from / RADIUS_METERS, -1, 1)) / DEGREE)
MEASURE(longitude,
    atan2(ex_cube_side(args[0], 1).from, ex_cube_side(args[0], 0).from) /
	DEGREE)
MEASURE(earth_distance, arc_of(ex_cube_distance(args[0], args[1])))
MEASURE(geo_distance, miles_between(args[0], args[1]))

#define E  EX_EARTH
#define F8 EX_FLOAT8

static const struct ex_func funcs[] = {
    EX_TYPE_IO("earthdistance.earth_", E),
    FN(2140300, "skaidb.cube_to_earth", from_cube, E, EX_CUBE),
    FN(2140301, "earthdistance.geo_distance", geo_distance, F8, EX_POINT,
	EX_POINT),
    FN(2140302, "earthdistance.earth", radius, F8),
    FN(2140303, "earthdistance.sec_to_gc", sec_to_gc, F8, F8),
    FN(2140304, "earthdistance.gc_to_sec", gc_to_sec, F8, F8),
    FN(2140305, "earthdistance.ll_to_earth", ll_to_earth, E, F8, F8),
    FN(2140306, "earthdistance.latitude", latitude, F8, E),
    FN(2140307, "earthdistance.longitude", longitude, F8, E),
    FN(2140308, "earthdistance.earth_distance", earth_distance, F8, E, E),
    FN(2140309, "earthdistance.earth_box", earth_box, EX_CUBE, E, F8),
};
static const struct ex_op ops[] = {{"<@>", EX_POINT, EX_POINT, 2140301}};
static const struct ex_cast casts[] = {
    {E, EX_CUBE, EX_IMPLICIT, 0}, {EX_CUBE, E, EX_IMPLICIT, 2140300}};

static const struct ex_type type = {CUBE_TYPE(E, "earth"), .in = earth_in,
    .recv = earth_recv, .key_dec = earth_key_dec, .row_dec = earth_row_dec};
static const struct ex_type *const types[] = {&type};
static EX_AREA(area, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(earthdistance, .name = "earthdistance", .version = "1.1",
    .comment = "distances on the surface of the Earth", .prerequisite = "cube",
    EX_WITH(areas));
