/* The types geometry and geography. */
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/order.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/typmod.h"
#include "expr/geometry/shape.h"
#include "expr/type_impl.h"

struct err *
ex_geo_read_text(struct arena *a, struct str text, struct geo **out)
{
	struct str rest = text;
	int32_t srid = 0;

	if (str_has_prefix(text, STR("{")))
		return ex_geo_read_geojson(a, text, 0, out);
	ex_geo_take_srid(&rest, &srid);
	if (!str_has_prefix(rest, STR("0")))
		return ex_geo_read_wkt(a, text, out);
	TRY(ex_geo_read_hex_wkb(a, rest, out));
	(*out)->srid = srid ? srid : (*out)->srid;
	return NULL;
}

struct err *
ex_geo_make(struct arena *a, struct geo *g, struct val *out)
{
	return out->type == EX_GEOGRAPHY ? ex_geo_make_geography(a, g, out)
					 : ex_geo_encode(a, g, out);
}

struct err *
ex_geo_read_argument(struct arena *a, struct val v, struct geo **out)
{
	if (v.type != EX_GEOMETRY && v.type != EX_GEOGRAPHY)
		return ex_geo_read_text(a, v.u.s, out);
	*out = ex_geo_decode(a, v);
	return NULL;
}

struct err *
ex_geo_return_bytes(
    const struct ex_ctx *ctx, const struct buf *b, struct val *out)
{
	TRY(b->len > EX_VALUE_MAX ? ex_room(ctx, b->len) : NULL);
	ex_set_str(out, b->len ? buf_view(b) : STR(""));
	return NULL;
}

static struct err *
input(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct geo *g;

	UNUSED(env);
	TRY(ex_geo_read_text(a, text, &g));
	TRY(ex_geo_make(a, g, out));
	return ex_geo_apply_typmod(a, *out, typmod, true, out);
}

static void
output(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	ex_geo_write_wkb(b, v, GEO_WKB_EXTENDED | GEO_WKB_HEX);
}

/* As the text form, it admits short lines and open rings, so that each value
 * can be read back. */
static struct err *
receive(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct geo *g;

	TRY(ex_geo_read_wkb(a, bytes, &g));
	TRY(ex_geo_make(a, g, out));
	return ex_geo_apply_typmod(a, *out, typmod, true, out);
}

static void
send_ewkb(struct buf *b, struct val v)
{
	ex_geo_write_wkb(b, v, GEO_WKB_EXTENDED);
}

static bool
row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_geo_is_well_formed(bytes) && ex_row_dec_bytes(a, bytes, v);
}

BODY(from_geography)
{
	UNUSED(n);
	return ex_geo_encode(
	    ctx->arena, ex_geo_decode(ctx->arena, args[0]), out);
}

/* From the built-in point or polygon. The ring of a polygon is closed. */
BODY(from_shape)
{
	struct ex_shape_view s = ex_shape_open(args[0]);
	struct arena *a = ctx->arena;
	struct geo *polygon = ex_geo_new(a, GEO_POLYGON, NULL);
	struct geo *g = ex_geo_new(
	    a, s.type == EX_POINT ? GEO_POINT : GEO_LINESTRING, NULL);

	UNUSED(n);
	for (uint32_t i = 0; i < s.n; i++) {
		struct ex_point p = ex_shape_point(&s, i);

		ex_geo_add_point(a, g, (struct geo_point){p.x, p.y, 0, 0});
	}
	if (g->kind == GEO_POINT)
		return ex_geo_encode(a, g, out);
	if (!ex_geo_same_place(g->points[0], g->points[g->n - 1]))
		ex_geo_add_point(a, g, g->points[0]);
	ex_geo_add_part(a, polygon, g);
	return ex_geo_encode(a, polygon, out);
}

/* To the built-in point or polygon, which has no holes. */
BODY(to_shape)
{
	enum geo_kind kind = out->type == EX_POINT ? GEO_POINT : GEO_POLYGON;
	const struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	struct buf b;

	UNUSED(n);
	if (g->kind != kind)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "only a %s can be cast to %s", ex_geo_kind_name(kind),
		    ex_type(out->type)->name);
	if (ex_geo_is_empty(g))
		return NULL;
	buf_init(&b, ctx->arena);
	if (kind == GEO_POLYGON) {
		g = g->parts[0];
		buf_be32(&b, g->n);
	}
	for (uint32_t i = 0; i < g->n; i++)
		ex_point_put(
		    &b, (struct ex_point){g->points[i].x, g->points[i].y});
	return ex_geo_return_bytes(ctx, &b, out);
}

#define GEOM EX_GEOMETRY
#define GEOG EX_GEOGRAPHY

static const struct ex_func funcs[] = {
    EX_TYPE_IO("postgis.geometry_", GEOM),
    EX_TYPE_IO("postgis.geography_", GEOG),
    FN_ROBUST(2200000, "postgis.geometry", from_geography, GEOM, GEOG),
    FN(2200001, "postgis.geometry", ex_io_input, GEOM, EX_TEXT),
    FN_ROBUST(2200002, "postgis.text", ex_io_output, EX_TEXT, GEOM),
    FN_ROBUST(2200003, "postgis.bytea", ex_io_output, EX_BYTEA, GEOM),
    FN_ROBUST(2200004, "postgis.bytea", ex_io_output, EX_BYTEA, GEOG),
    FN_ROBUST(2200005, "postgis.geometry", from_shape, GEOM, EX_POINT),
    FN_ROBUST(2200006, "postgis.geometry", from_shape, GEOM, EX_POLYGON),
    FN(2200007, "postgis.point", to_shape, EX_POINT, GEOM),
    FN(2200008, "postgis.polygon", to_shape, EX_POLYGON, GEOM),
};

static const struct ex_cast casts[] = {
    {GEOG, GEOM, EX_EXPLICIT, 2200000},
    {EX_TEXT, GEOM, EX_IMPLICIT, 2200001},
    {GEOM, EX_TEXT, EX_IMPLICIT, 2200002},
    {GEOM, EX_BYTEA, EX_IMPLICIT, 2200003},
    {GEOG, EX_BYTEA, EX_IMPLICIT, 2200004},
    {EX_POINT, GEOM, EX_EXPLICIT, 2200005},
    {EX_POLYGON, GEOM, EX_EXPLICIT, 2200006},
    {GEOM, EX_POINT, EX_EXPLICIT, 2200007},
    {GEOM, EX_POLYGON, EX_EXPLICIT, 2200008},
};

#define SPATIAL_TYPE(oid_, id)                                                 \
	.oid = (oid_), .name = #id, .sql_name = #id, .len = -1,                \
	.category = 'U', .array = (oid_) + 1, .tag = CL_TAG_BYTEA,             \
	.in = input, .out = output, .recv = receive, .send = send_ewkb,        \
	.cmp = ex_geo_cmp, .key_enc = ex_geo_key_enc,                          \
	.key_dec = ex_geo_key_dec, .row_enc = ex_row_enc_bytes,                \
	.row_dec = row_dec, .apply_typmod = ex_geo_apply_typmod,               \
	.typmod_in = ex_geo_##id##_typmod_in,                                  \
	.typmod_out = ex_geo_##id##_typmod_out

static const struct ex_type geometry = {
    SPATIAL_TYPE(GEOM, geometry), .key_exact = true};
static const struct ex_type geography = {SPATIAL_TYPE(GEOG, geography)};
static const struct ex_type *const types[] = {&geometry, &geography};
GEO_AREA(types, EX_WITH(casts), EX_WITH(types));
