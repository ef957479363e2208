/* Well-known binary (OGC 06-103r4), and its extended form, which has flags for
 * Z, M and an SRID in the high bits of the type. An empty point is written with
 * NaN for its coordinates. */
#include <endian.h>
#include <math.h>

#include "base/float_bits.h"
#include "base/guard.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/value.h"

#define FLAG_Z    0x80000000u
#define FLAG_M    0x40000000u
#define FLAG_SRID 0x20000000u
#define TYPE_BITS 0x0fffffffu
#define ISO_Z     1000u
#define ISO_M     2000u
#define QUIET_NAN UINT64_C(0x7ff8000000000000)

/* The types that have other numbers than their kinds. */
enum { CURVE = 13, SURFACE, POLYHEDRALSURFACE, TIN, TRIANGLE };

/* The rings of these kinds have no header. */
static bool
has_rings(enum geo_kind k)
{
	return k == GEO_POLYGON || k == GEO_TRIANGLE;
}

/* ---- reading ---- */

struct reader {
	struct arena *arena;
	struct cur c;
	bool big_endian;
};

#define BAD(a, ...) ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION, __VA_ARGS__)

static struct err *
too_short(const struct reader *r)
{
	return BAD(r->arena, "WKB structure does not match expected size!");
}

static uint32_t
read_u32(struct reader *r)
{
	return r->big_endian ? cur_be32(&r->c) : cur_le32(&r->c);
}

static double
load_double(const char **p, bool big_endian)
{
	uint64_t bits;

	memcpy(&bits, *p, sizeof bits);
	*p += sizeof bits;
	return double_of_bits(big_endian ? be64toh(bits) : le64toh(bits));
}

static struct err *
read_points(struct reader *r, struct geo *g, uint32_t n)
{
	const char *p =
	    cur_bytes(&r->c, sizeof(double) * (2u + g->has_z + g->has_m) * n).p;

	if (!cur_ok(&r->c))
		return too_short(r);
	g->n = n;
	g->points = n ? arena_alloc_raw(r->arena, n * sizeof *g->points) : NULL;
	for (uint32_t i = 0; i < n; i++) {
		g->points[i].x = load_double(&p, r->big_endian);
		g->points[i].y = load_double(&p, r->big_endian);
		g->points[i].z = g->has_z ? load_double(&p, r->big_endian) : 0;
		g->points[i].m = g->has_m ? load_double(&p, r->big_endian) : 0;
	}
	if (g->kind == GEO_POINT && isnan(g->points->x) && isnan(g->points->y))
		g->n = 0;
	return NULL;
}

static enum geo_kind
kind_of_type(uint32_t type)
{
	static const enum geo_kind others[] = {GEO_CURVEPOLYGON, GEO_MULTICURVE,
	    GEO_POLYHEDRALSURFACE, GEO_TIN, GEO_TRIANGLE};

	if (type >= 2 * ISO_M || (type %= ISO_Z) > TRIANGLE)
		return GEO_ANY;
	return type < CURVE ? type : others[type - CURVE];
}

static struct err *
read_header(struct reader *r, struct geo *g)
{
	uint8_t order = cur_u8(&r->c);
	uint32_t bits, type;

	if (order > 1)
		return BAD(r->arena, "Invalid endian flag value encountered.");
	r->big_endian = order == 0;
	bits = read_u32(r);
	type = bits & TYPE_BITS;
	g->kind = kind_of_type(type);
	g->has_z = (bits & FLAG_Z) || type / ISO_Z % 2;
	g->has_m = (bits & FLAG_M) || type >= ISO_M;
	if (bits & FLAG_SRID)
		g->srid = ex_geo_clamp_srid((int32_t)read_u32(r));
	if (!cur_ok(&r->c))
		return too_short(r);
	return g->kind ? NULL : BAD(r->arena, "Unknown WKB type (%u)!", type);
}

static struct err *
read_node(struct reader *r, unsigned depth, struct geo **out)
{
	struct geo *g = *out = NEW(r->arena, struct geo), *part;
	uint32_t n;

	if (depth > GEO_DEPTH_MAX)
		return ex_geo_too_deep(r->arena);
	TRY(read_header(r, g));
	n = g->kind == GEO_POINT ? 1 : read_u32(r);
	if (ex_geo_is_leaf(g->kind))
		return read_points(r, g, n);
	if (g->kind == GEO_TRIANGLE && n > 1)
		return BAD(
		    r->arena, "Triangle has wrong number of rings: %u", n);
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		if (has_rings(g->kind)) {
			part = ex_geo_new(r->arena, GEO_LINESTRING, g);
			TRY(read_points(r, part, read_u32(r)));
			if (!part->n)
				continue;
		} else {
			TRY(read_node(r, depth + 1, &part));
		}
		if (!ex_geo_may_hold(g->kind, part->kind))
			return BAD(r->arena, "%s cannot contain %s element",
			    ex_geo_kind_name(g->kind),
			    ex_geo_kind_name(part->kind));
		if (part->has_z != g->has_z || part->has_m != g->has_m)
			return BAD(r->arena, "Dimensions mismatch in %s",
			    ex_geo_kind_name(g->kind));
		ex_geo_add_part(r->arena, g, part);
	}
	return cur_ok(&r->c) ? NULL : too_short(r);
}

struct err *
ex_geo_read_wkb(struct arena *a, struct str bytes, struct geo **out)
{
	return read_node(&(struct reader){a, cur_of(bytes), false}, 1, out);
}

/* The value of a digit, or more than 15 for any other character. */
static unsigned
hex_value(uint8_t c)
{
	unsigned digit = c - (unsigned)'0', letter = (c | 0x20u) - 'a';

	return digit < 10 ? digit : letter < 6 ? letter + 10 : 16;
}

struct err *
ex_geo_read_hex_wkb(struct arena *a, struct str text, struct geo **out)
{
	uint8_t *bytes = arena_alloc_raw(a, text.len / 2 + 1);
	unsigned seen = 0;

	if (text.len % 2)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "Invalid hex string, length (%zu) has to be a multiple of "
		    "two!",
		    text.len);
	for (size_t i = 0; i < text.len / 2; i++) {
		unsigned high = hex_value((uint8_t)text.p[2 * i]);
		unsigned low = hex_value((uint8_t)text.p[2 * i + 1]);

		seen |= high | low;
		bytes[i] = (uint8_t)(high << 4 | low);
	}
	if (seen > 15)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "Invalid hex character encountered");
	return ex_geo_read_wkb(a, str_of(bytes, text.len / 2), out);
}

static struct err *
check_ring(struct arena *a, const struct geo *ring, enum geo_kind whole)
{
	const struct geo_point *first = ring->points,
			       *last = first + ring->n - 1;

	if (ring->n < 4)
		return BAD(a, "%s must have at least four points in each ring",
		    ex_geo_kind_name(whole));
	if (double_bits(first->x) != double_bits(last->x) ||
	    double_bits(first->y) != double_bits(last->y) ||
	    (whole == GEO_TRIANGLE &&
		double_bits(first->z) != double_bits(last->z)))
		return BAD(
		    a, "%s must have closed rings", ex_geo_kind_name(whole));
	return NULL;
}

struct err *
ex_geo_check_counts(struct arena *a, const struct geo *g)
{
	guard_poll();
	if (g->kind == GEO_LINESTRING && g->n == 1)
		return BAD(a, "LineString must have at least two points");
	if (g->kind == GEO_CIRCULARSTRING && g->n &&
	    (g->n < 3 || g->n % 2 == 0))
		return BAD(a,
		    "CircularString must have an odd number of points, "
		    "and at least three");
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++)
		TRY(has_rings(g->kind) && g->parts[i]->n
			? check_ring(a, g->parts[i], g->kind)
			: ex_geo_check_counts(a, g->parts[i]));
	return NULL;
}

/* ---- writing ----
 *
 * The writer copies from the row form (value.h), whose points are those of
 * little-endian WKB. */

struct writer {
	struct buf *b;
	struct geo_head head;
	struct cur c;
	bool extended, big_endian;
};

static void
write_u32(const struct writer *w, uint32_t n)
{
	(w->big_endian ? buf_be32 : buf_le32)(w->b, n);
}

static void
write_header(const struct writer *w, enum geo_kind kind, int32_t srid)
{
	uint32_t type = kind == GEO_POLYHEDRALSURFACE ? POLYHEDRALSURFACE
			: kind == GEO_TIN             ? TIN
			: kind == GEO_TRIANGLE        ? TRIANGLE
						      : (uint32_t)kind;

	if (w->head.has_z)
		type += w->extended ? FLAG_Z : ISO_Z;
	if (w->head.has_m)
		type += w->extended ? FLAG_M : ISO_M;
	buf_u8(w->b, !w->big_endian);
	write_u32(w, srid ? type | FLAG_SRID : type);
	if (srid)
		write_u32(w, (uint32_t)srid);
}

static void
write_points(struct writer *w, enum geo_kind kind, uint32_t n)
{
	size_t dimensions = 2u + w->head.has_z + w->head.has_m;

	if (kind == GEO_POINT && !n)
		for (size_t i = 0; i < dimensions; i++)
			(w->big_endian ? buf_be64 : buf_le64)(w->b, QUIET_NAN);
	else if (w->big_endian)
		for (size_t i = 0; i < n * dimensions; i++)
			buf_be64(w->b, cur_le64(&w->c));
	else
		buf_str(
		    w->b, cur_bytes(&w->c, n * dimensions * sizeof(double)));
}

/* Returns whether the node has a point. If it has none, ISO WKB omits its
 * parts. */
static bool
write_node(struct writer *w, bool is_ring, int32_t srid)
{
	enum geo_kind kind = cur_u8(&w->c);
	uint32_t n = cur_le32(&w->c);
	bool has_points = false;
	size_t count_at;

	guard_poll();
	if (!is_ring)
		write_header(w, kind, srid);
	count_at = w->b->len;
	if (kind != GEO_POINT)
		write_u32(w, n);
	if (ex_geo_is_leaf(kind)) {
		write_points(w, kind, n);
		return n > 0;
	}
	for (uint32_t i = 0; i < n; i++)
		has_points |= write_node(w, has_rings(kind), 0);
	if (!has_points && !w->extended) {
		w->b->len = count_at;
		write_u32(w, 0);
	}
	return has_points;
}

/* Replaces the bytes from `start` on by their digits, from the last one back.
 */
static void
spell_in_hex(struct buf *b, size_t start)
{
	size_t n = b->len - start;
	uint8_t *p = (uint8_t *)buf_reserve(b, n) - n;

	b->len += n;
	while (n--) {
		uint8_t byte = p[n];

		p[2 * n] = (uint8_t) "0123456789ABCDEF"[byte >> 4];
		p[2 * n + 1] = (uint8_t) "0123456789ABCDEF"[byte & 15];
	}
}

void
ex_geo_write_wkb(struct buf *b, struct val v, unsigned options)
{
	struct writer w = {b, ex_geo_head(v),
	    .extended = options & GEO_WKB_EXTENDED,
	    .big_endian = options & GEO_WKB_BIG_ENDIAN};
	size_t start = b->len;

	w.c = cur_of(w.head.node);
	write_node(&w, false, w.extended ? w.head.srid : 0);
	if (options & GEO_WKB_HEX)
		spell_in_hex(b, start);
}
