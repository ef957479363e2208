/* The order of geometries, which keeps neighbours together (order.h). */
#include <math.h>

#include "base/float_bits.h"
#include "expr/extension/postgis/float_box.h"
#include "expr/extension/postgis/order.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/type_impl.h"

#define PREFIX_MAX 14u

/* The position of a cell on the Hilbert curve that fills 2^32 by 2^32 cells. At
 * each level, the quadrant gives two bits, and turns the levels below it. */
static uint64_t
hilbert(uint32_t x, uint32_t y)
{
	uint32_t swapped = 0, mirrored = 0;
	uint64_t position = 0;

	for (int level = 31; level >= 0; level--) {
		uint32_t differ = ((x ^ y) >> level) & 1;
		uint32_t up =
		    ((y >> level) & 1) ^ mirrored ^ (swapped & differ);
		uint32_t left = 1 ^ up ^ differ;

		position = position << 2 | up << 1 | differ;
		swapped ^= left;
		mirrored ^= left & up;
	}
	return position;
}

/* The curve runs over the bits of floats, so it jumps where a sign or exponent
 * changes. A `range` above 0 first maps all coordinates to between 1 and 2. */
static uint32_t
cell_of(double low, double high, double range)
{
	struct geo_span span = ex_geo_float_span(low, high);
	float centre = (float)((span.min + span.max) / 2);

	if (range > 0)
		centre = (float)(1.5 + (double)centre / range);
	/* Hosts differ in the sign of a NaN that they compute. */
	return isnan(centre) ? INT32_MAX : float_bits(centre);
}

static uint64_t
position_of(struct geo_box box, int32_t srid)
{
	double range = srid == 3857 || srid == 3395 ? 0x1p26 : 0;

	return hilbert(cell_of(box.xmin, box.xmax, srid == 4326 ? 512 : range),
	    cell_of(box.ymin, box.ymax, srid == 4326 ? 256 : range));
}

/* The box of a geography depends on the host, so its first vertex places it. */
static struct geo_box
place_of(struct val v, const struct geo_head *h)
{
	struct cur c = cur_of(h->node);
	double x, y;

	if (v.type == EX_GEOMETRY && h->has_box)
		return h->box;
	for (bool found = false; !found && cur_ok(&c);) {
		found = ex_geo_is_leaf(cur_u8(&c));
		found = cur_le32(&c) && found;
	}
	x = cur_double(&c);
	y = cur_double(&c);
	return (struct geo_box){x, y, x, y};
}

/* Writes the part of the key before the node. */
static struct str
key_prefix(struct val v, const struct geo_head *h, uint8_t room[PREFIX_MAX])
{
	uint8_t *p = room;

	*p++ = !h->is_empty;
	if (!h->is_empty) {
		uint64_t position = position_of(place_of(v, h), h->srid);

		for (int shift = 56; shift >= 0; shift -= 8)
			*p++ = (uint8_t)(position >> shift);
	}
	for (int shift = 24; shift >= 0; shift -= 8)
		*p++ = (uint8_t)(h->srid >> shift);
	*p++ = (uint8_t)(h->has_z + 2 * h->has_m);
	return str_of(room, (size_t)(p - room));
}

int
ex_geo_cmp(struct val x, struct val y)
{
	uint8_t x_room[PREFIX_MAX], y_room[PREFIX_MAX];
	struct geo_head g, h;
	int c;

	if (str_eq(x.u.s, y.u.s))
		return 0;
	g = ex_geo_head(x);
	h = ex_geo_head(y);
	c = str_cmp(key_prefix(x, &g, x_room), key_prefix(y, &h, y_room));
	return c ? c : str_cmp(g.node, h.node);
}

static struct str
key_of(struct arena *a, struct val v)
{
	struct geo_head h = ex_geo_head(v);
	uint8_t *key = arena_alloc_raw(a, PREFIX_MAX + h.node.len);
	size_t len = key_prefix(v, &h, key).len;

	memcpy(key + len, h.node.p, h.node.len);
	return str_of(key, len + h.node.len);
}

void
ex_geo_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	cl_key_bytes(b, tag, o, key_of(b->arena, v));
}

bool
ex_geo_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct geo_head h = {0};
	struct str key;
	struct cur fields;
	uint8_t dimensions;

	if (!ex_key_dec_bytes(c, o, a, v))
		return false;
	key = v->u.s;
	fields = cur_of(key);
	h.is_empty = !cur_u8(&fields);
	cur_bytes(&fields, h.is_empty ? 0 : sizeof(uint64_t));
	h.srid = (int32_t)cur_be32(&fields);
	dimensions = cur_u8(&fields);
	h.has_z = dimensions & 1;
	h.has_m = dimensions & 2;
	h.node = cur_bytes(&fields, fields.left);
	v->u.s = ex_geo_assemble(a, &h);
	if (!ex_geo_is_well_formed(v->u.s) ||
	    (v->type == EX_GEOMETRY &&
		ex_geo_encode(a, ex_geo_decode(a, *v), v)))
		return false;
	return str_eq(key, key_of(a, *v));
}

BODY(hash)
{
	struct geo_head h = ex_geo_head(args[0]);

	UNUSED(ctx), UNUSED(n);
	ex_set_int(
	    out, (int32_t)str_fnv(STR_FNV_START ^ (uint32_t)h.srid, h.node));
	return NULL;
}

#define GEOM EX_GEOMETRY
#define GEOG EX_GEOGRAPHY
#define COMPARISON(id, name, body, ret)                                        \
	{                                                                      \
		FN_HEAD(id, "postgis.geometry_" name, ret, GEOM, GEOM),        \
		    .fn = body, .strict = true,                                \
		    .properties = ret == EX_BOOL ? EX_SAFE : EX_INFALLIBLE,    \
		    FN_NAMES("geom1", "geom2")                                 \
	}

static const struct ex_func funcs[] = {
    COMPARISON(2200050, "eq", ex_order_eq, EX_BOOL),
    COMPARISON(2200051, "neq", ex_order_ne, EX_BOOL),
    COMPARISON(2200052, "lt", ex_order_lt, EX_BOOL),
    COMPARISON(2200053, "le", ex_order_le, EX_BOOL),
    COMPARISON(2200054, "gt", ex_order_gt, EX_BOOL),
    COMPARISON(2200055, "ge", ex_order_ge, EX_BOOL),
    COMPARISON(2200056, "cmp", ex_order_cmp, EX_INT4),
    FN_IS(EX_INFALLIBLE, 2200057, "postgis.geometry_hash", hash, EX_INT4, GEOM),
    ORDER_FUNCS("postgis.geography_", GEOG, 2200060, 2200061, 2200062, 2200063,
	2200064, 2200065),
    FN_IS(EX_INFALLIBLE, 2200066, "postgis.geography_cmp", ex_order_cmp,
	EX_INT4, GEOG, GEOG),
};

static const struct ex_op ops[] = {
    ORDER_OPS(GEOM, 2200050, 2200051, 2200052, 2200053, 2200054, 2200055),
    ORDER_OPS(GEOG, 2200060, 2200061, 2200062, 2200063, 2200064, 2200065),
};
GEO_AREA(order, EX_WITH(ops));
