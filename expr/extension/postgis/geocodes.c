/* Two compact texts for longitudes and latitudes: geohashes and encoded
 * polylines. */
#include <math.h>

#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/type_impl.h"

#define INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

/* Both have five bits in a character. */
#define CHARACTER_BITS 5

/* ---- geohashes ----
 *
 * Each bit halves a cell, in turns by longitude and by latitude. */

#define GLOBE             ((struct geo_box){-180, -90, 180, 90})
#define POINT_HASH_LENGTH 20

static const char alphabet[] = "0123456789bcdefghjkmnpqrstuvwxyz";

static double
middle(const struct geo_box *cell, size_t bit)
{
	return bit % 2 ? (cell->ymin + cell->ymax) / 2
		       : (cell->xmin + cell->xmax) / 2;
}

static void
halve(struct geo_box *cell, size_t bit, bool upper)
{
	double *edge = bit % 2 ? (upper ? &cell->ymin : &cell->ymax)
			       : (upper ? &cell->xmin : &cell->xmax);

	*edge = middle(cell, bit);
}

/* The length of the longest hash whose cell has the box in its interior. */
static size_t
enclosing_length(const struct geo_box *box)
{
	struct geo_box cell = GLOBE;

	if (box->xmin == box->xmax && box->ymin == box->ymax)
		return POINT_HASH_LENGTH;
	for (size_t bit = 0;; bit++) {
		double mid = middle(&cell, bit);
		bool upper = (bit % 2 ? box->ymin : box->xmin) > mid;

		if (!upper && (bit % 2 ? box->ymax : box->xmax) >= mid)
			return bit / CHARACTER_BITS;
		halve(&cell, bit, upper);
	}
}

BODY(geohash)
{
	struct geo_box cell = GLOBE, box;
	struct geo_box3d bounds;
	uint8_t digit = 0;
	size_t length;
	struct buf b;

	UNUSED(n);
	if (!ex_geo_bounds3d(ex_geo_decode(ctx->arena, args[0]), &bounds))
		return NULL;
	box = bounds.xy;
	if (!ex_geo_box_covers(&cell, &box))
		return INVALID(ctx->arena,
		    "Geohash requires inputs in decimal degrees, got (%g %g, "
		    "%g %g).",
		    box.xmin, box.ymin, box.xmax, box.ymax);
	length = args[1].u.i > 0 ? (size_t)args[1].u.i : enclosing_length(&box);
	TRY(ex_room(ctx, length));
	buf_init(&b, ctx->arena);
	for (size_t bit = 0; b.len < length; bit++) {
		bool upper = (bit % 2 ? box.ymin + (box.ymax - box.ymin) / 2
				      : box.xmin + (box.xmax - box.xmin) / 2) >=
			     middle(&cell, bit);

		guard_poll();
		halve(&cell, bit, upper);
		digit = (uint8_t)(digit << 1 | upper) & 31;
		if (bit % CHARACTER_BITS == CHARACTER_BITS - 1)
			buf_u8(&b, (uint8_t)alphabet[digit]);
	}
	return ex_geo_return_bytes(ctx, &b, out);
}

/* (hash, the number of its characters that count) */
static struct err *
cell_of(struct arena *a, const struct val *args, struct geo_box *cell)
{
	struct str hash = args[0].u.s;

	if (!args[1].null && args[1].u.i >= 0 && (size_t)args[1].u.i < hash.len)
		hash.len = (size_t)args[1].u.i;
	*cell = GLOBE;
	for (size_t i = 0; i < hash.len; i++) {
		char c = hash.p[i];
		const char *digit = memchr(alphabet,
		    c >= 'A' && c <= 'Z' ? c | ' ' : c, sizeof alphabet - 1);

		guard_poll();
		if (!digit)
			return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "invalid character at position %zu of a geohash",
			    i + 1);
		for (size_t k = 0; k < CHARACTER_BITS; k++)
			halve(cell, i * CHARACTER_BITS + k,
			    (digit - alphabet) >> (CHARACTER_BITS - 1 - k) & 1);
	}
	return NULL;
}

/* The cell as a box2d or as a geometry. */
BODY(cell_from_hash)
{
	struct geo_box cell;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	TRY(cell_of(ctx->arena, args, &cell));
	if (out->type == EX_GEOMETRY)
		return ex_geo_encode(
		    ctx->arena, ex_geo_from_box2d(ctx->arena, &cell), out);
	*out = ex_geo_box2d_val(ctx->arena, &cell);
	return NULL;
}

BODY(point_from_hash)
{
	struct geo_box cell;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	TRY(cell_of(ctx->arena, args, &cell));
	return ex_geo_encode(ctx->arena,
	    ex_geo_new_point(ctx->arena,
		(struct geo_point){middle(&cell, 0), middle(&cell, 1), 0, 0},
		NULL),
	    out);
}

/* ---- encoded polylines ----
 *
 * Each latitude and longitude is scaled to an integer. Its distance from the
 * one before is written from the lowest bits on. */

#define MORE            32
#define FIRST_CHARACTER '?'
#define DEFAULT_DIGITS  5

static double
scale_of(int64_t digits)
{
	double scale = 1;

	for (digits = digits < 0 ? DEFAULT_DIGITS : digits;
	     digits > 0 && isfinite(scale); digits--)
		scale *= 10;
	return scale;
}

static struct err *
put_step(struct buf *b, double scaled, int64_t *last)
{
	uint64_t bits;

	guard_poll();
	if (!(fabs(scaled) < 0x1p61))
		return ERR(b->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "coordinate is out of range for an encoded polyline");
	bits = ex_zigzag(llround(scaled) - *last);
	*last = llround(scaled);
	for (; bits >= MORE; bits >>= CHARACTER_BITS)
		buf_u8(b, (uint8_t)(FIRST_CHARACTER + MORE + bits % MORE));
	buf_u8(b, (uint8_t)(FIRST_CHARACTER + bits));
	return NULL;
}

BODY(as_polyline)
{
	const struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	double scale = scale_of(args[1].u.i);
	int64_t x = 0, y = 0;
	struct buf b;

	UNUSED(n);
	if (g->srid != GEO_SRID_WGS84)
		return INVALID(ctx->arena, "Only SRID 4326 is supported.");
	if (g->kind != GEO_LINESTRING && g->kind != GEO_MULTIPOINT)
		return ex_geo_not_in_format(
		    ctx->arena, "an encoded polyline", g->kind);
	buf_init(&b, ctx->arena);
	for (uint32_t i = 0; i < g->n; i++) {
		const struct geo_point *p = g->kind == GEO_LINESTRING
						? &g->points[i]
						: g->parts[i]->points;

		if (!p)
			continue;
		TRY(put_step(&b, p->y * scale, &y));
		TRY(put_step(&b, p->x * scale, &x));
	}
	return ex_geo_return_bytes(ctx, &b, out);
}

/* Adds the next step to *sum, which wraps around. */
static bool
take_step(struct cur *c, uint64_t *sum)
{
	uint64_t bits = 0;

	for (int shift = 0; shift < 64; shift += CHARACTER_BITS) {
		unsigned digit = cur_u8(c) - (unsigned)FIRST_CHARACTER;

		if (digit >= 2 * MORE)
			return false;
		bits |= (uint64_t)(digit % MORE) << shift;
		if (digit < MORE) {
			*sum += (uint64_t)ex_unzigzag(bits);
			return true;
		}
	}
	return false;
}

BODY(from_polyline)
{
	struct geo *g = ex_geo_new(ctx->arena, GEO_LINESTRING, NULL);
	double scale = scale_of(args[1].u.i);
	struct cur c = cur_of(args[0].u.s);
	uint64_t x = 0, y = 0;

	UNUSED(n);
	g->srid = GEO_SRID_WGS84;
	while (c.left) {
		struct geo_point p = {0};

		guard_poll();
		if (!take_step(&c, &y) || !take_step(&c, &x))
			return ERR(ctx->arena,
			    ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "invalid encoded polyline");
		p.x = (double)(int64_t)x / scale;
		p.y = (double)(int64_t)y / scale;
		if (!g->n || !ex_geo_same_place(p, g->points[g->n - 1]))
			ex_geo_add_point(ctx->arena, g, p);
	}
	return ex_geo_encode(ctx->arena, g, out);
}

#define GEOM EX_GEOMETRY
#define HEAD(id, name, body, ret, type)                                        \
	FN_HEAD(id, "postgis." name, ret, type, EX_INT4), .fn = body

static const struct ex_func funcs[] = {
    {HEAD(2200350, "st_geohash", geohash, EX_TEXT, GEOM), .strict = true,
	FN_NAMES("geom", "maxchars"), FN_DEFAULTS("0")},
    {HEAD(2200351, "st_geohash", geohash, EX_TEXT, EX_GEOGRAPHY),
	.strict = true, FN_NAMES("geog", "maxchars"), FN_DEFAULTS("0")},
    {HEAD(2200352, "st_box2dfromgeohash", cell_from_hash, EX_BOX2D, EX_TEXT),
	FN_DEFAULTS(NULL)},
    {HEAD(2200353, "st_geomfromgeohash", cell_from_hash, GEOM, EX_TEXT),
	FN_DEFAULTS(NULL)},
    {HEAD(2200354, "st_pointfromgeohash", point_from_hash, GEOM, EX_TEXT),
	FN_DEFAULTS(NULL)},
    {HEAD(2200355, "st_asencodedpolyline", as_polyline, EX_TEXT, GEOM),
	.strict = true, FN_NAMES("geom", "nprecision"), FN_DEFAULTS("5")},
    {HEAD(2200356, "st_linefromencodedpolyline", from_polyline, GEOM, EX_TEXT),
	.strict = true, FN_NAMES("txtin", "nprecision"), FN_DEFAULTS("5")},
};
GEO_AREA(geocodes);
