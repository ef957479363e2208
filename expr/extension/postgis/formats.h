/* Readers and writers of the well-known formats, and of the numbers in all text
 * formats. A reader's error has class 22, or 54000 for too deep a nesting. */
#ifndef EXPR_EXTENSION_POSTGIS_FORMATS_H
#define EXPR_EXTENSION_POSTGIS_FORMATS_H

#include "expr/extension/postgis/geom.h"
#include "expr/val.h"

/* The number of decimals where a caller names none. */
#define GEO_DECIMALS 15

/* ---- number.c ---- */

/* Appends the shortest decimal that reads back as d, rounded half to even to at
 * most `decimals` places. Very large and very small numbers get an exponent. */
void ex_geo_put_number(struct buf *b, double d, int64_t decimals);
/* Appends x and y, and z if `with_z`. */
void ex_geo_put_point(struct buf *b, const struct geo_point *p, bool with_z,
    char separator, int64_t decimals);
/* Takes a decimal number without a plus sign off the start of *s. */
bool ex_geo_take_number(struct arena *a, struct str *s, double *out);

/* ---- wkt.c ---- */

/* Reads WKT or EWKT. */
struct err *ex_geo_read_wkt(
    struct arena *a, struct str text, struct geo **out) MUST_USE;
/* Takes "SRID=n;" off the start of *s, if it is there. */
bool ex_geo_take_srid(struct str *s, int32_t *srid);
/* Writes ISO WKT, or EWKT if `extended`. */
void ex_geo_write_wkt(
    struct buf *b, const struct geo *g, bool extended, int64_t decimals);

/* ---- wkb.c ---- */

/* Reads ISO WKB or EWKB, and ignores any bytes after it. */
struct err *ex_geo_read_wkb(
    struct arena *a, struct str bytes, struct geo **out) MUST_USE;
struct err *ex_geo_read_hex_wkb(
    struct arena *a, struct str text, struct geo **out) MUST_USE;
/* Fails if a line or ring has too few points, or a ring is open. */
struct err *ex_geo_check_counts(struct arena *a, const struct geo *g) MUST_USE;

enum geo_wkb_option {
	GEO_WKB_EXTENDED = 1,
	GEO_WKB_BIG_ENDIAN = 2,
	GEO_WKB_HEX = 4
};
/* Takes a geometry or geography, and allocates only the output. */
void ex_geo_write_wkb(struct buf *b, struct val v, unsigned options);

/* ---- geojson.c ---- */

struct err *ex_geo_read_geojson(struct arena *a, struct str text,
    int32_t default_srid, struct geo **out) MUST_USE;

/* ---- types.c ---- */

/* Reads any text form of the type geometry. */
struct err *ex_geo_read_text(
    struct arena *a, struct str text, struct geo **out) MUST_USE;
/* Makes a value of the type that *out has, geometry or geography. */
struct err *ex_geo_make(
    struct arena *a, struct geo *g, struct val *out) MUST_USE;
/* The first argument of a writer: a geometry, a geography or their text. */
struct err *ex_geo_read_argument(
    struct arena *a, struct val v, struct geo **out) MUST_USE;
/* Makes a writer's output its result, unless that is too long. */
struct ex_ctx;
struct err *ex_geo_return_bytes(
    const struct ex_ctx *ctx, const struct buf *b, struct val *out) MUST_USE;

static inline struct err *
ex_geo_too_deep(struct arena *a)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "geometry is nested deeper than %u levels", GEO_DEPTH_MAX);
}

static inline struct err *
ex_geo_not_in_format(struct arena *a, const char *format, enum geo_kind kind)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "writing a %s as %s is not supported", ex_geo_kind_name(kind),
	    format);
}

#endif
