/* The entries of range and multirange types: binary form, order and keys. */
#include "expr/array/item.h"
#include "expr/func_int.h"
#include "expr/range/range.h"
#include "expr/type_impl.h"

/* ---- binary form ---- */

#define WIRE_EMPTY 1
#define WIRE_INCLUSIVE                                                         \
	2 /* of the lower bound; the upper one has the next bit */
#define WIRE_INFINITE 8

static struct err *
recv_bound(struct arena *a, struct cur *c, unsigned flags, struct ex_bound *x)
{
	x->inclusive = flags & WIRE_INCLUSIVE;
	if (flags & WIRE_INFINITE)
		return NULL;
	TRY(ex_item_recv(a, c, x->v.type, -1, &x->v));
	c->bad |= x->v.null;
	return NULL;
}

static struct err *
recv_range(struct arena *a, struct str bytes, struct ex_spans *s)
{
	struct cur c = cur_of(bytes);
	unsigned flags = cur_u8(&c);
	struct ex_span span = {
	    {.v = val_null(s->subtype)}, {.v = val_null(s->subtype)}};

	if (flags & WIRE_EMPTY)
		return ex_recv_end(a, &c);
	TRY(recv_bound(a, &c, flags, &span.lower));
	TRY(recv_bound(a, &c, flags >> 1, &span.upper));
	TRY(ex_recv_end(a, &c));
	TRY(ex_bound_check(a, s->type, &span.lower.v));
	TRY(ex_bound_check(a, s->type, &span.upper.v));
	return ex_spans_add_given(a, s, span);
}

static struct err *
recv_multirange(struct arena *a, struct str bytes, struct ex_spans *s)
{
	struct cur c = cur_of(bytes);

	for (uint32_t n = cur_be32(&c); n > 0; n--) {
		struct str range = cur_bytes(&c, cur_be32(&c));

		if (!cur_ok(&c))
			break;
		TRY(recv_range(a, range, s));
	}
	ex_spans_merge(s);
	return ex_recv_end(a, &c);
}

static struct err *
range_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct ex_spans s;

	UNUSED(typmod);
	TRY(ex_spans_begin(a, out->type, &s));
	TRY(ex_is_multirange(s.type) ? recv_multirange(a, bytes, &s)
				     : recv_range(a, bytes, &s));
	return ex_spans_finish(a, &s, out);
}

static unsigned
wire_flags(const struct ex_bound *x)
{
	return x->v.null ? WIRE_INFINITE : x->inclusive ? WIRE_INCLUSIVE : 0;
}

static void
patch_be32(struct buf *b, size_t at, size_t v)
{
	for (unsigned i = 0; i < 4; i++)
		b->p[at + i] = (uint8_t)(v >> (24 - 8 * i));
}

static void
range_send(struct buf *b, struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	bool multi = ex_is_multirange(v.type);
	size_t start = b->len, n = 0;
	struct ex_span span;

	if (multi)
		buf_be32(b, 0);
	else if (!r.rest.left)
		buf_u8(b, WIRE_EMPTY);
	while (ex_span_next(&r, &span)) {
		size_t at = b->len;

		if (multi)
			buf_be32(b, 0);
		buf_u8(b, (uint8_t)(wire_flags(&span.lower) |
				    wire_flags(&span.upper) << 1));
		if (!span.lower.v.null)
			ex_item_send(b, span.lower.v);
		if (!span.upper.v.null)
			ex_item_send(b, span.upper.v);
		if (multi) {
			patch_be32(b, at, b->len - at - 4);
			patch_be32(b, start, ++n);
		}
	}
}

/* ---- order and keys ---- */

static int
range_cmp(struct val x, struct val y)
{
	struct ex_span_reader p = ex_span_open(x), q = ex_span_open(y);
	int order = (p.type > q.type) - (p.type < q.type);
	struct ex_span u, v;

	while (!order) {
		bool more_x = ex_span_next(&p, &u),
		     more_y = ex_span_next(&q, &v);

		if (!more_x || !more_y)
			return more_x - more_y;
		order = ex_bound_cmp(&u.lower, &v.lower);
		if (!order)
			order = ex_bound_cmp(&u.upper, &v.upper);
	}
	return order < 0 ? -1 : 1;
}

/* A bound is one of these bytes.  A finite one goes on with the key of its
 * value, and with BEFORE or AFTER that value. */
enum { KEY_BEFORE = 1, KEY_FINITE = 2, KEY_AFTER = 3 };

static void
put_bound(struct buf *b, const struct ex_bound *x)
{
	if (!x->v.null) {
		buf_u8(b, KEY_FINITE);
		ex_item_key_put(b, x->v);
	}
	buf_u8(b,
	    x->upper == (x->inclusive || x->v.null) ? KEY_AFTER : KEY_BEFORE);
}

static void
range_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	struct ex_span span;
	struct buf body;

	buf_init(&body, b->arena);
	buf_be32(&body, r.type);
	buf_be32(&body, r.subtype);
	while (ex_span_next(&r, &span)) {
		put_bound(&body, &span.lower);
		put_bound(&body, &span.upper);
	}
	cl_key_bytes(b, tag, o, buf_view(&body));
}

static bool
get_bound(struct cur *c, struct arena *a, uint32_t subtype, struct ex_bound *x)
{
	uint8_t mark = cur_u8(c);

	x->v = val_null(subtype);
	if (mark != KEY_FINITE)
		return mark == (x->upper ? KEY_AFTER : KEY_BEFORE);
	if (!ex_item_key_get(c, a, subtype, &x->v) || x->v.null)
		return false;
	mark = cur_u8(c);
	x->inclusive = x->upper == (mark == KEY_AFTER);
	return mark == KEY_BEFORE || mark == KEY_AFTER;
}

static bool
range_key_dec(
    struct cur *from, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct ex_spans s = {0};
	struct str body;
	struct val made;
	struct cur c;

	if (!cl_key_read_bytes(from, o, a, &body))
		return false;
	c = cur_of(body);
	s.type = cur_be32(&c);
	s.subtype = cur_be32(&c);
	if (!cur_ok(&c) || !ex_item_type(s.type) || !ex_item_type(s.subtype) ||
	    !ex_type(s.subtype)->row_dec)
		return false;
	for (uint32_t n = 1; c.left; n++) {
		struct ex_span span = {.upper.upper = true};

		if (!get_bound(&c, a, s.subtype, &span.lower) ||
		    !get_bound(&c, a, s.subtype, &span.upper))
			return false;
		ex_spans_add(a, &s, span);
		if (s.n != n || (n > 1 && !ex_is_multirange(s.type)))
			return false;
	}
	return !ex_spans_finish(a, &s, &made) &&
	       ex_range_row_dec(a, made.u.s, v);
}

/* ---- entries ---- */

#define ENTRY(tag_, oid_, name_, elem_, array_)                                \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = (oid_), .name = (name_), .sql_name = (name_),           \
		.len = -1, .category = 'R', .array = (array_),                 \
		.elem = (elem_), .tag = (tag_), .in = ex_range_in,             \
		.out = ex_range_out, .recv = range_recv, .send = range_send,   \
		.cmp = range_cmp, .key_enc = range_key_enc,                    \
		.key_dec = range_key_dec, .row_enc = ex_row_enc_bytes,         \
		.row_dec = ex_range_row_dec                                    \
	}
#define RANGE(...)      ENTRY(CL_TAG_RANGE, __VA_ARGS__)
#define MULTIRANGE(...) ENTRY(CL_TAG_MULTIRANGE, __VA_ARGS__)

static const struct ex_type *const types[] = {
    RANGE(EX_USER_TYPE(EX_KIND_RANGE, 0), "range", 0, 0),
    MULTIRANGE(EX_USER_TYPE(EX_KIND_MULTIRANGE, 0), "multirange", 0, 0),
    RANGE(EX_INT4RANGE, "int4range", EX_INT4, 3905),
    RANGE(EX_NUMRANGE, "numrange", EX_NUMERIC, 3907),
    RANGE(EX_TSRANGE, "tsrange", EX_TIMESTAMP, 3909),
    RANGE(EX_TSTZRANGE, "tstzrange", EX_TIMESTAMPTZ, 3911),
    RANGE(EX_DATERANGE, "daterange", EX_DATE, 3913),
    RANGE(EX_INT8RANGE, "int8range", EX_INT8, 3927),
    MULTIRANGE(EX_INT4MULTIRANGE, "int4multirange", EX_INT4RANGE, 6150),
    MULTIRANGE(EX_NUMMULTIRANGE, "nummultirange", EX_NUMRANGE, 6151),
    MULTIRANGE(EX_TSMULTIRANGE, "tsmultirange", EX_TSRANGE, 6152),
    MULTIRANGE(EX_TSTZMULTIRANGE, "tstzmultirange", EX_TSTZRANGE, 6153),
    MULTIRANGE(EX_DATEMULTIRANGE, "datemultirange", EX_DATERANGE, 6155),
    MULTIRANGE(EX_INT8MULTIRANGE, "int8multirange", EX_INT8RANGE, 6157),
};
const struct ex_funcs ex_funcs_range_types = {EX_WITH(types)};
