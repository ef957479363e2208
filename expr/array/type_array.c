/* The entries of array types: binary form, order and keys.
 *
 * The key is one byte string (cl_key_bytes) that holds the element type, the
 * keys of the elements, an end mark, the number of dimensions, their lengths
 * and their lower bounds.  That is the order in which arrays compare. */
#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"

/* ---- binary form ---- */

static struct err *
bad_binary(struct arena *a, const char *message)
{
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION, "%s", message);
}

static struct err *
recv_head(struct arena *a, struct cur *c, uint32_t elem, struct ex_dims *dims)
{
	uint32_t flags, given;

	dims->n = (int32_t)cur_be32(c);
	flags = cur_be32(c);
	given = cur_be32(c);
	if (!cur_ok(c))
		return ex_recv_end(a, c);
	if (dims->n < 0)
		return bad_binary(
		    a, arena_printf(
			   a, "invalid number of dimensions: %d", dims->n));
	if (dims->n > EX_DIMS_MAX)
		return ex_dims_too_many(a, dims->n);
	if (flags > 1)
		return bad_binary(a, "invalid array flags");
	TRY(ex_item_recv_type(a, given, elem, 0));
	for (int i = 0; i < dims->n; i++) {
		dims->length[i] = (int32_t)cur_be32(c);
		dims->lower[i] = (int32_t)cur_be32(c);
	}
	return cur_ok(c) ? NULL : ex_recv_end(a, c);
}

struct err *
ex_array_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	struct ex_array_builder b;
	struct ex_dims dims;
	uint32_t n;

	ex_array_begin(&b, a, ex_type_elem(out->type));
	TRY(recv_head(a, &c, b.elem, &dims));
	TRY(ex_dims_count(a, &dims, &n));
	for (uint32_t i = 0; i < n; i++) {
		struct val v;

		TRY(ex_item_recv(a, &c, b.elem, typmod, &v));
		TRY(ex_array_add(&b, v));
	}
	TRY(ex_recv_end(a, &c));
	return ex_array_finish(&b, a, &dims, out);
}

void
ex_array_send(struct buf *b, struct val v)
{
	struct ex_array r = ex_array_open(v);
	size_t flags = b->len + 7;
	struct val x;

	buf_be32(b, (uint32_t)r.dims.n);
	buf_be32(b, 0);
	buf_be32(b, r.elem);
	for (int i = 0; i < r.dims.n; i++) {
		buf_be32(b, (uint32_t)r.dims.length[i]);
		buf_be32(b, (uint32_t)r.dims.lower[i]);
	}
	while (ex_array_next(&r, &x)) {
		b->p[flags] |= x.null;
		ex_item_send(b, x);
	}
}

/* ---- order and keys ---- */

static int
order(int64_t x, int64_t y)
{
	return (x > y) - (x < y);
}

/* Arrays of different record types compare with each other. */
static uint32_t
family(uint32_t elem)
{
	return ex_type_is_record(elem) ? EX_RECORD : elem;
}

int
ex_array_cmp(struct val x, struct val y)
{
	struct ex_array p = ex_array_open(x), q = ex_array_open(y);
	int c = order(family(p.elem), family(q.elem));
	struct val u, v;

	while (!c && ex_array_next(&p, &u) && ex_array_next(&q, &v))
		c = ex_item_cmp(u, v);
	if (!c)
		c = p.n != q.n ? order(p.n, q.n) : order(p.dims.n, q.dims.n);
	for (int i = 0; !c && i < p.dims.n; i++)
		c = order(p.dims.length[i], q.dims.length[i]);
	for (int i = 0; !c && i < p.dims.n; i++)
		c = order(p.dims.lower[i], q.dims.lower[i]);
	return c;
}

static void
key_enc(struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct ex_array r = ex_array_open(v);
	struct buf body;
	struct val x;

	/* Not in b's arena: a sort may reuse b for millions of keys. */
	buf_init(&body, guard_arena("key"));
	ex_item_key_number(&body, family(r.elem));
	while (ex_array_next(&r, &x))
		ex_item_key_put(&body, x);
	buf_u8(&body, EX_ITEM_KEY_END);
	buf_u8(&body, (uint8_t)r.dims.n);
	for (int i = 0; i < r.dims.n; i++)
		ex_item_key_number(&body, r.dims.length[i]);
	for (int i = 0; i < r.dims.n; i++)
		ex_item_key_number(&body, r.dims.lower[i]);
	cl_key_bytes(b, tag, o, buf_view(&body));
	arena_free(body.arena);
}

static bool
key_dims(struct cur *c, struct ex_dims *dims)
{
	dims->n = cur_u8(c);
	if (dims->n > EX_DIMS_MAX)
		return false;
	for (int i = 0; i < 2 * dims->n; i++) {
		int64_t v;

		if (!ex_item_key_read_number(c, &v) || v != (int32_t)v)
			return false;
		if (i < dims->n)
			dims->length[i] = (int32_t)v;
		else
			dims->lower[i - dims->n] = (int32_t)v;
	}
	return cur_done(c);
}

static bool
key_dec(struct cur *from, struct cl_key_order o, struct arena *a, struct val *v)
{
	uint32_t declared = ex_type_elem(v->type), n;
	struct ex_array_builder b;
	struct ex_dims dims;
	struct str body;
	struct cur c;
	int64_t elem;

	if (!cl_key_read_bytes(from, o, a, &body))
		return false;
	c = cur_of(body);
	if (!ex_item_key_read_number(&c, &elem) || elem != family(declared))
		return false;
	ex_array_begin(&b, a, declared);
	while (c.left && *c.p != EX_ITEM_KEY_END) {
		struct val x;

		if (!ex_item_key_get(&c, a, b.elem, &x) || ex_array_add(&b, x))
			return false;
	}
	(void)cur_u8(&c);
	return key_dims(&c, &dims) && !ex_dims_count(a, &dims, &n) &&
	       n == b.n && !ex_array_finish(&b, a, &dims, v);
}

/* ---- entries ---- */

static struct err *
apply_typmod(struct arena *a, struct val v, int32_t typmod, bool is_explicit,
    struct val *out)
{
	struct ex_array r = ex_array_open(v);
	const struct ex_type *t = ex_type(r.elem);
	struct ex_array_builder b;
	struct val x;

	ex_array_begin(&b, a, r.elem);
	while (ex_array_next(&r, &x)) {
		struct val fitted = x;

		if (!x.null)
			TRY(t->apply_typmod(
			    a, x, typmod, is_explicit, &fitted));
		TRY(ex_array_add(&b, fitted));
	}
	return ex_array_finish(&b, a, &r.dims, out);
}

struct ex_type
ex_array_entry(const struct ex_type *elem)
{
	bool ordered = elem->cmp && elem->key_enc;

	return (struct ex_type){
	    .len = -1,
	    .category =
		elem->category == 'P' && elem->oid != EX_CSTRING ? 'P' : 'A',
	    .elem = elem->oid,
	    .tag = CL_TAG_ARRAY,
	    .in = ex_array_in,
	    .out = ex_array_out,
	    .recv = ex_array_recv,
	    .send = ex_array_send,
	    .cmp = ordered ? ex_array_cmp : NULL,
	    .apply_typmod = elem->apply_typmod ? apply_typmod : NULL,
	    .key_enc = ordered ? key_enc : NULL,
	    .key_dec = ordered ? key_dec : NULL,
	    .row_enc = ex_row_enc_bytes,
	    .row_dec = ex_array_row_dec,
	};
}

/* Also what CL_TAG_ARRAY stands for: row_dec takes the type from the bytes. */
const struct ex_type ex_type_def_anyarray = {
    .oid = EX_ANYARRAY,
    .name = "anyarray",
    .sql_name = "anyarray",
    .len = -1,
    .category = 'P',
    .tag = CL_TAG_ARRAY,
    .in = ex_pseudo_in,
    .out = ex_array_out,
    .recv = ex_pseudo_recv,
    .send = ex_array_send,
    .row_enc = ex_row_enc_bytes,
    .row_dec = ex_array_row_dec,
};
