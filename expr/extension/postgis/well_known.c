/* The SQL functions that read and write WKT and WKB. */
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/postgis.h"

/* ---- writers ---- */

static struct err *
write_text(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    bool extended, struct val *out)
{
	struct geo *g;
	struct buf b;

	TRY(ex_geo_read_argument(ctx->arena, args[0], &g));
	buf_init(&b, ctx->arena);
	ex_geo_write_wkt(&b, g, extended, n > 1 ? args[1].u.i : GEO_DECIMALS);
	return ex_geo_return_bytes(ctx, &b, out);
}

BODY(as_text)
{
	return write_text(ctx, args, n, false, out);
}

BODY(as_ewkt)
{
	return write_text(ctx, args, n, true, out);
}

static struct err *
write_binary(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    unsigned options, struct val *out)
{
	struct buf b;

	if (args[0].null)
		return NULL;
	if (n > 1 && !args[1].null &&
	    (str_has_prefix(args[1].u.s, STR("xdr")) ||
		str_has_prefix(args[1].u.s, STR("XDR"))))
		options |= GEO_WKB_BIG_ENDIAN;
	buf_init(&b, ctx->arena);
	ex_geo_write_wkb(&b, args[0], options);
	return ex_geo_return_bytes(ctx, &b, out);
}

BODY(as_binary)
{
	return write_binary(ctx, args, n, 0, out);
}

BODY(as_ewkb)
{
	return write_binary(ctx, args, n, GEO_WKB_EXTENDED, out);
}

BODY(as_hex_ewkb)
{
	return write_binary(ctx, args, n, GEO_WKB_EXTENDED | GEO_WKB_HEX, out);
}

/* ---- readers ---- */

/* Reads WKT or WKB, with an optional SRID. The result is NULL unless it has
 * the wanted kind. */
static struct err *
read_kind(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    enum geo_kind wanted, struct val *out)
{
	struct geo *g;

	if (args[0].type != EX_BYTEA) {
		TRY(ex_geo_read_wkt(ctx->arena, args[0].u.s, &g));
	} else {
		TRY(ex_geo_read_wkb(ctx->arena, args[0].u.s, &g));
		if (out->type == EX_GEOMETRY)
			TRY(ex_geo_check_counts(ctx->arena, g));
	}
	if (wanted && g->kind != wanted)
		return NULL;
	if (n > 1)
		g->srid = ex_geo_clamp_srid(args[1].u.i);
	return ex_geo_make(ctx->arena, g, out);
}

#define READER(name, kind)                                                     \
	BODY(name)                                                             \
	{                                                                      \
		return read_kind(ctx, args, n, kind, out);                     \
	}
READER(any, GEO_ANY)
READER(point, GEO_POINT)
READER(line, GEO_LINESTRING)
READER(polygon, GEO_POLYGON)
READER(points, GEO_MULTIPOINT)
READER(lines, GEO_MULTILINESTRING)
READER(polygons, GEO_MULTIPOLYGON)
READER(collection, GEO_COLLECTION)

#define GEOM EX_GEOMETRY
#define GEOG EX_GEOGRAPHY

/* Two lines each, without and with the second argument. */
#define WRITES(id, name, body, ret, type, second)                              \
	FN_ROBUST(id, "postgis." name, body, ret, type),                       \
	    FN_ROBUST((id) + 1, "postgis." name, body, ret, type, second)
#define READS(id, name, body, type)                                            \
	FN(id, "postgis." name, body, GEOM, type),                             \
	    FN((id) + 1, "postgis." name, body, GEOM, type, EX_INT4)

static const struct ex_func funcs[] = {
    WRITES(2200200, "st_astext", as_text, EX_TEXT, GEOM, EX_INT4),
    WRITES(2200202, "st_astext", as_text, EX_TEXT, GEOG, EX_INT4),
    WRITES(2200204, "st_asewkt", as_ewkt, EX_TEXT, GEOM, EX_INT4),
    WRITES(2200206, "st_asewkt", as_ewkt, EX_TEXT, GEOG, EX_INT4),
    FN(2200208, "postgis.st_astext", as_text, EX_TEXT, EX_TEXT),
    FN(2200209, "postgis.st_asewkt", as_ewkt, EX_TEXT, EX_TEXT),
    WRITES(2200210, "st_asbinary", as_binary, EX_BYTEA, GEOM, EX_TEXT),
    FN_ROBUST(2200212, "postgis.st_asbinary", as_binary, EX_BYTEA, GEOG),
    FN_NULLS(2200213, "postgis.st_asbinary", as_binary, EX_IMMUTABLE, EX_BYTEA,
	GEOG, EX_TEXT),
    WRITES(2200214, "st_asewkb", as_ewkb, EX_BYTEA, GEOM, EX_TEXT),
    WRITES(2200216, "st_ashexewkb", as_hex_ewkb, EX_TEXT, GEOM, EX_TEXT),

    READS(2200220, "st_geomfromtext", any, EX_TEXT),
    READS(2200222, "st_geometryfromtext", any, EX_TEXT),
    READS(2200224, "st_pointfromtext", point, EX_TEXT),
    READS(2200226, "st_linefromtext", line, EX_TEXT),
    READS(2200228, "st_polyfromtext", polygon, EX_TEXT),
    READS(2200230, "st_polygonfromtext", polygon, EX_TEXT),
    READS(2200232, "st_mpointfromtext", points, EX_TEXT),
    READS(2200234, "st_mlinefromtext", lines, EX_TEXT),
    READS(2200236, "st_multilinestringfromtext", lines, EX_TEXT),
    READS(2200238, "st_mpolyfromtext", polygons, EX_TEXT),
    READS(2200240, "st_multipolygonfromtext", polygons, EX_TEXT),
    READS(2200242, "st_geomcollfromtext", collection, EX_TEXT),
    FN(2200244, "postgis.st_multipointfromtext", points, GEOM, EX_TEXT),
    FN(2200245, "postgis.st_wkttosql", any, GEOM, EX_TEXT),
    FN(2200246, "postgis.st_geomfromewkt", ex_io_input, GEOM, EX_TEXT),
    FN(2200247, "postgis.geomfromewkt", ex_io_input, GEOM, EX_TEXT),
    FN_IS(EX_BY_HOST, 2200248, "postgis.st_geogfromtext", any, GEOG, EX_TEXT),
    FN_IS(EX_BY_HOST, 2200249, "postgis.st_geographyfromtext", any, GEOG,
	EX_TEXT),

    READS(2200250, "st_geomfromwkb", any, EX_BYTEA),
    READS(2200252, "st_pointfromwkb", point, EX_BYTEA),
    READS(2200254, "st_linefromwkb", line, EX_BYTEA),
    READS(2200256, "st_linestringfromwkb", line, EX_BYTEA),
    READS(2200258, "st_polyfromwkb", polygon, EX_BYTEA),
    READS(2200260, "st_polygonfromwkb", polygon, EX_BYTEA),
    READS(2200262, "st_mpointfromwkb", points, EX_BYTEA),
    READS(2200264, "st_multipointfromwkb", points, EX_BYTEA),
    READS(2200266, "st_mlinefromwkb", lines, EX_BYTEA),
    READS(2200268, "st_mpolyfromwkb", polygons, EX_BYTEA),
    READS(2200270, "st_multipolyfromwkb", polygons, EX_BYTEA),
    READS(2200272, "st_geomcollfromwkb", collection, EX_BYTEA),
    FN(2200274, "postgis.st_multilinefromwkb", lines, GEOM, EX_BYTEA),
    {FN_HEAD(2200275, "postgis.st_wkbtosql", GEOM, EX_BYTEA), .fn = any,
	.strict = true, FN_NAMES("wkb")},
    FN(2200276, "postgis.st_geomfromewkb", any, GEOM, EX_BYTEA),
    FN(2200277, "postgis.geomfromewkb", any, GEOM, EX_BYTEA),
    FN(2200278, "postgis.geometry", any, GEOM, EX_BYTEA),
    FN_IS(EX_BY_HOST, 2200279, "postgis.st_geogfromwkb", any, GEOG, EX_BYTEA),
    FN_IS(EX_BY_HOST, 2200280, "postgis.geography", any, GEOG, EX_BYTEA),
};

static const struct ex_cast casts[] = {
    {EX_BYTEA, GEOM, EX_IMPLICIT, 2200278},
    {EX_BYTEA, GEOG, EX_IMPLICIT, 2200280},
};
GEO_AREA(well_known, EX_WITH(casts));
