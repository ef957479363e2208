/* The row form of geometry and geography (value.h). */
#include <endian.h>
#include <math.h>
#include <string.h>

#include "base/guard.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/value.h"
#include "expr/func_define.h"

#define FORMAT     1
#define SRID_AT    2u
#define HEAD_BYTES 6u
#define BOX_BYTES  32u
#define NODE_BYTES 5u
/* Larger numbers are folded into the SRIDs from here on. */
#define FIRST_RESERVED_SRID 999000

enum { HAS_Z = 1, HAS_M = 2, HAS_BOX = 4, IS_EMPTY = 8, ALL_FLAGS = 15 };

static uint32_t
load_u32(const uint8_t *p)
{
	uint32_t bits;

	memcpy(&bits, p, sizeof bits);
	return le32toh(bits);
}

static double
load_double(const uint8_t **p)
{
	uint64_t bits;
	double d;

	memcpy(&bits, *p, sizeof bits);
	*p += sizeof bits;
	bits = le64toh(bits);
	memcpy(&d, &bits, sizeof d);
	return d;
}

static void
store_u32(uint8_t *p, uint32_t n)
{
	n = htole32(n);
	memcpy(p, &n, sizeof n);
}

static uint8_t *
store_double(uint8_t *p, double d)
{
	uint64_t bits;

	memcpy(&bits, &d, sizeof bits);
	bits = htole64(bits);
	memcpy(p, &bits, sizeof bits);
	return p + sizeof bits;
}

static size_t
point_bytes(bool has_z, bool has_m)
{
	return sizeof(double) * (2u + has_z + has_m);
}

/* Clears *empty as ex_geo_is_empty would. */
static bool
node_is_well_formed(struct cur *c, enum geo_kind whole, size_t point_size,
    unsigned depth, bool *empty)
{
	uint8_t kind = cur_u8(c);
	uint32_t n = cur_le32(c);
	bool hole_is_empty;

	if (!cur_ok(c) || kind >= GEO_KINDS || !ex_geo_may_hold(whole, kind) ||
	    depth > GEO_DEPTH_MAX ||
	    ((kind == GEO_POINT || kind == GEO_TRIANGLE) && n > 1))
		return false;
	if (ex_geo_is_leaf(kind)) {
		*empty = *empty && n == 0;
		cur_bytes(c, n * point_size);
		return cur_ok(c);
	}
	for (uint32_t i = 0; i < n; i++) {
		hole_is_empty = true;
		if (!node_is_well_formed(c, kind, point_size, depth + 1,
			kind == GEO_POLYGON && i > 0 ? &hole_is_empty : empty))
			return false;
	}
	return true;
}

bool
ex_geo_is_well_formed(struct str bytes)
{
	struct cur c = cur_of(bytes);
	uint8_t version = cur_u8(&c), flags = cur_u8(&c);
	bool empty = true;

	if (version != FORMAT || flags > ALL_FLAGS ||
	    cur_le32(&c) > GEO_SRID_MAX)
		return false;
	cur_bytes(&c, flags & HAS_BOX ? BOX_BYTES : 0);
	return node_is_well_formed(&c, GEO_COLLECTION,
		   point_bytes(flags & HAS_Z, flags & HAS_M), 1, &empty) &&
	       cur_done(&c) && empty == ((flags & IS_EMPTY) != 0);
}

struct geo_head
ex_geo_head(struct val v)
{
	const uint8_t *start = (const uint8_t *)v.u.s.p,
		      *p = start + HEAD_BYTES;
	struct geo_head h = {.has_z = start[1] & HAS_Z,
	    .has_m = start[1] & HAS_M,
	    .has_box = start[1] & HAS_BOX,
	    .is_empty = start[1] & IS_EMPTY,
	    .srid = (int32_t)load_u32(start + SRID_AT)};

	if (h.has_box) {
		h.box.xmin = load_double(&p);
		h.box.ymin = load_double(&p);
		h.box.xmax = load_double(&p);
		h.box.ymax = load_double(&p);
	}
	h.kind = *p;
	h.node = (struct str){(const char *)p, v.u.s.len - (size_t)(p - start)};
	if (h.kind == GEO_POINT && !h.is_empty) {
		p += NODE_BYTES;
		h.box.xmin = h.box.xmax = load_double(&p);
		h.box.ymin = h.box.ymax = load_double(&p);
		h.has_box = !isnan(h.box.xmin) && !isnan(h.box.ymin);
	}
	return h;
}

static struct geo *
decode_node(struct arena *a, const uint8_t **at, const struct geo *like)
{
	struct geo *g = ex_geo_new(a, **at, like);
	const uint8_t *p = *at + NODE_BYTES;

	guard_poll();
	g->n = load_u32(*at + 1);
	if (g->n && ex_geo_is_leaf(g->kind)) {
		g->points = arena_alloc_raw(a, g->n * sizeof *g->points);
		for (uint32_t i = 0; i < g->n; i++) {
			g->points[i].x = load_double(&p);
			g->points[i].y = load_double(&p);
			g->points[i].z = g->has_z ? load_double(&p) : 0;
			g->points[i].m = g->has_m ? load_double(&p) : 0;
		}
	} else if (g->n) {
		g->parts = NEW_N(a, struct geo *, g->n);
		for (uint32_t i = 0; i < g->n; i++)
			g->parts[i] = decode_node(a, &p, like);
	}
	*at = p;
	return g;
}

struct geo *
ex_geo_decode(struct arena *a, struct val v)
{
	struct geo_head h = ex_geo_head(v);
	const struct geo like = {
	    .has_z = h.has_z, .has_m = h.has_m, .srid = h.srid};
	const uint8_t *p = (const uint8_t *)h.node.p;

	return decode_node(a, &p, &like);
}

/* Adds the node's size. Stops with false once it is too deep or too large. */
static bool
measure(const struct geo *g, size_t point_size, unsigned depth, size_t *bytes)
{
	guard_poll();
	*bytes += NODE_BYTES;
	ASSERT(g->n <= 1 || (g->kind != GEO_POINT && g->kind != GEO_TRIANGLE));
	if (ex_geo_is_leaf(g->kind))
		*bytes += g->n * point_size;
	if (depth > GEO_DEPTH_MAX || *bytes > EX_VALUE_MAX)
		return false;
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++) {
		ASSERT(ex_geo_may_hold(g->kind, g->parts[i]->kind));
		if (!measure(g->parts[i], point_size, depth + 1, bytes))
			return false;
	}
	return true;
}

static uint8_t *
encode_node(uint8_t *p, const struct geo *g, const struct geo *root)
{
	*p = (uint8_t)g->kind;
	store_u32(p + 1, g->n);
	p += NODE_BYTES;
	if (!ex_geo_is_leaf(g->kind)) {
		for (uint32_t i = 0; i < g->n; i++)
			p = encode_node(p, g->parts[i], root);
		return p;
	}
	for (uint32_t i = 0; i < g->n; i++) {
		p = store_double(p, g->points[i].x);
		p = store_double(p, g->points[i].y);
		if (root->has_z)
			p = store_double(p, g->points[i].z);
		if (root->has_m)
			p = store_double(p, g->points[i].m);
	}
	return p;
}

struct err *
ex_geo_encode_boxed(struct arena *a, uint32_t type, const struct geo *g,
    const struct geo_box *box, struct val *out)
{
	bool boxed = box && g->kind != GEO_POINT && !ex_geo_is_empty(g);
	size_t len = HEAD_BYTES + (boxed ? BOX_BYTES : 0);
	uint8_t *start, *p;

	ASSERT(g->kind != GEO_ANY && g->srid >= 0 && g->srid <= GEO_SRID_MAX);
	if (!measure(g, point_bytes(g->has_z, g->has_m), 1, &len))
		return len > EX_VALUE_MAX
			   ? ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				 "geometry exceeds %zu MB", EX_VALUE_MAX >> 20)
			   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				 "geometry is nested deeper than %u levels",
				 GEO_DEPTH_MAX);
	start = arena_alloc_raw(a, len);
	start[0] = FORMAT;
	start[1] = (uint8_t)((g->has_z ? HAS_Z : 0) | (g->has_m ? HAS_M : 0) |
			     (boxed ? HAS_BOX : 0) |
			     (ex_geo_is_empty(g) ? IS_EMPTY : 0));
	store_u32(start + SRID_AT, (uint32_t)g->srid);
	p = start + HEAD_BYTES;
	if (boxed) {
		p = store_double(store_double(p, box->xmin), box->ymin);
		p = store_double(store_double(p, box->xmax), box->ymax);
	}
	p = encode_node(p, g, g);
	ASSERT(p == start + len);
	*out = val_str(type, (struct str){(const char *)start, len});
	return NULL;
}

struct err *
ex_geo_encode(struct arena *a, const struct geo *g, struct val *out)
{
	struct geo_box box;
	bool bounded = g->kind != GEO_POINT && ex_geo_bounds(g, &box);

	return ex_geo_encode_boxed(
	    a, EX_GEOMETRY, g, bounded ? &box : NULL, out);
}

struct str
ex_geo_assemble(struct arena *a, const struct geo_head *h)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, (uint8_t)((h->has_z ? HAS_Z : 0) | (h->has_m ? HAS_M : 0) |
			     (h->is_empty ? IS_EMPTY : 0)));
	buf_le32(&b, (uint32_t)h->srid);
	buf_str(&b, h->node);
	return buf_view(&b);
}

struct val
ex_geo_with_srid(struct arena *a, struct val v, int32_t srid)
{
	uint8_t *copy = arena_dup(a, v.u.s.p, v.u.s.len);

	ASSERT(srid >= 0 && srid <= GEO_SRID_MAX);
	store_u32(copy + SRID_AT, (uint32_t)srid);
	v.u.s.p = (const char *)copy;
	return v;
}

struct err *
ex_geo_need_same_srid(struct arena *a, int32_t x, int32_t y)
{
	if (x == y)
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "Operation on mixed SRID geometries (%d != %d)", x, y);
}

int32_t
ex_geo_clamp_srid(int64_t srid)
{
	if (srid > GEO_SRID_MAX)
		return (int32_t)(FIRST_RESERVED_SRID +
				 srid % (GEO_SRID_MAX - FIRST_RESERVED_SRID));
	return srid < 0 ? 0 : (int32_t)srid;
}
