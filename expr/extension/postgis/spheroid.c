/* The type spheroid, and the measures of geometries on one.
 *
 * A value is the equatorial radius and the inverse of the flattening (8 bytes
 * each, little-endian), and then the name. That is also its binary form. */
#include <string.h>

#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geodetic.h"
#include "expr/type_impl.h"

#define NUMBER_BYTES 16u
#define NAME_MAX_LEN 19u

/* Takes a word, and then one of the given characters. */
static bool
take(struct str *s, const char *word, const char *one_of)
{
	size_t len = strlen(word);

	if (s->len <= len || memcmp(s->p, word, len) != 0 || !s->p[len] ||
	    !strchr(one_of, s->p[len]))
		return false;
	*s = str_skip(*s, len + 1);
	return true;
}

static bool
take_parameter(struct arena *a, struct str *s, double *out)
{
	if (!take(s, "", ","))
		return false;
	while (take(s, "", " \t\r\n+"))
		;
	return ex_geo_take_number(a, s, out);
}

static bool
is_name(struct str name)
{
	return name.len > 0 && name.len <= NAME_MAX_LEN &&
	       !memchr(name.p, '"', name.len) && !memchr(name.p, 0, name.len) &&
	       str_utf8(name, &(size_t){0});
}

/* What follows the numbers, such as an authority, is ignored. */
static struct err *
spheroid_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str rest = text, name = {0};
	double major, inverse;
	const char *end;
	struct buf b;

	UNUSED(env), UNUSED(typmod);
	if (take(&rest, "SPHEROID", "[(") && take(&rest, "", "\"") &&
	    (end = memchr(rest.p, '"', rest.len))) {
		name = str_of(rest.p, (size_t)(end - rest.p));
		rest = str_skip(rest, name.len + 1);
	}
	if (!is_name(name) || !take_parameter(a, &rest, &major) ||
	    !take_parameter(a, &rest, &inverse))
		return err_hint(ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
				    "invalid input syntax for type spheroid"),
		    "Write SPHEROID[\"name\",radius,inverse flattening].");
	buf_init(&b, a);
	buf_double(&b, major);
	buf_double(&b, inverse);
	buf_str(&b, name);
	*out = val_str(EX_SPHEROID, buf_view(&b));
	return NULL;
}

static void
spheroid_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct cur c = cur_of(v.u.s);
	double major = cur_double(&c), inverse = cur_double(&c);

	UNUSED(env);
	buf_printf(b, "SPHEROID(\"%.*s\",%.15g,%.15g)", (int)c.left,
	    (const char *)c.p, major, inverse);
}

static bool
spheroid_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return bytes.len > NUMBER_BYTES &&
	       is_name(str_skip(bytes, NUMBER_BYTES)) &&
	       ex_row_dec_bytes(a, bytes, v);
}

static struct err *
spheroid_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	UNUSED(typmod);
	out->null = false;
	if (!spheroid_row_dec(a, arena_str(a, bytes), out))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid binary value of type spheroid");
	return NULL;
}

/* As in WKT, an inverse flattening of 0 stands for a sphere. */
static struct geo_ellipsoid
ellipsoid_of(struct val v)
{
	struct cur c = cur_of(v.u.s);
	double major = cur_double(&c), inverse = cur_double(&c);

	return (struct geo_ellipsoid){major, inverse == 0 ? 0 : 1 / inverse};
}

/* The coordinates count as degrees, whatever the SRID is. */
static struct err *
as_geography(
    struct arena *a, struct val v, const char *function, struct val *out)
{
	struct geo *g;

	TRY(ex_geo_decode_linear(a, v, function, &g));
	g->srid = GEO_SRID_WGS84;
	return ex_geo_make_geography(a, g, out);
}

static struct err *
measure_length(
    struct arena *a, const struct val *args, bool with_z, struct val *out)
{
	struct geo *g;

	TRY(ex_geo_decode_linear(a, args[0], "ST_LengthSpheroid", &g));
	ex_geo_bring_into_range(g);
	ex_set_double(
	    out, ex_geo_geodesic_length(ellipsoid_of(args[1]), g, with_z));
	return NULL;
}

BODY(length)
{
	UNUSED(n);
	return measure_length(ctx->arena, args, true, out);
}

BODY(length_2d)
{
	UNUSED(n);
	return measure_length(ctx->arena, args, false, out);
}

/* The third argument is a spheroid or the radius of a sphere. As in PostGIS,
 * the distance to an empty geometry is -1. */
BODY(distance)
{
	struct geo_ellipsoid e = GEO_WGS84;
	struct val x, y;

	TRY(ex_geo_need_same_srid(
	    ctx->arena, ex_geo_head(args[0]).srid, ex_geo_head(args[1]).srid));
	TRY(as_geography(ctx->arena, args[0], "ST_DistanceSpheroid", &x));
	TRY(as_geography(ctx->arena, args[1], "ST_DistanceSpheroid", &y));
	if (n > 2)
		e = args[2].type == EX_SPHEROID
			? ellipsoid_of(args[2])
			: (struct geo_ellipsoid){args[2].u.d, 0};
	ex_set_double(out, ex_geo_distance_on(ctx, e, x, y));
	return NULL;
}

static const struct ex_func funcs[] = {
    EX_TYPE_IO("postgis.spheroid_", EX_SPHEROID),
    {GEO_FN(GEO_MEASURE, 2203400, "st_lengthspheroid", length, FLOAT8, GEOMETRY,
	EX_SPHEROID)},
    {GEO_FN(GEO_MEASURE, 2203401, "st_length2dspheroid", length_2d, FLOAT8,
	GEOMETRY, EX_SPHEROID)},
    {GEO_FN(GEO_MEASURE, 2203402, "st_distancespheroid", distance, FLOAT8,
	 GEOMETRY, GEOMETRY),
	.wants_call = true, FN_NAMES("geom1", "geom2")},
    {GEO_FN(GEO_MEASURE, 2203403, "st_distancespheroid", distance, FLOAT8,
	 GEOMETRY, GEOMETRY, EX_SPHEROID),
	.wants_call = true, FN_NAMES("geom1", "geom2", "")},
    {GEO_FN(GEO_MEASURE, 2203404, "st_distancesphere", distance, FLOAT8,
	 GEOMETRY, GEOMETRY, FLOAT8),
	.wants_call = true, FN_NAMES("geom1", "geom2", "radius")},
};

static const struct ex_type spheroid = {.oid = EX_SPHEROID,
    .name = "spheroid",
    .sql_name = "spheroid",
    .len = -1,
    .category = 'U',
    .array = EX_SPHEROID + 1,
    .tag = CL_TAG_BYTEA,
    .in = spheroid_in,
    .out = spheroid_out,
    .recv = spheroid_recv,
    .send = ex_send_bytes,
    .row_enc = ex_row_enc_bytes,
    .row_dec = spheroid_row_dec};
static const struct ex_type *const types[] = {&spheroid};
GEO_AREA(spheroid, EX_WITH(types));
