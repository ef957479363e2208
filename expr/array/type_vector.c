/* int2vector and oidvector: arrays whose text form is a list of numbers. */
#include <ctype.h>

#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/scalar/ordering.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"

static struct err *
finish(struct arena *a, const struct ex_array_builder *b, uint32_t type,
    struct val *out)
{
	const struct ex_dims dims = {b->n > 0, {(int32_t)b->n}, {0}};

	TRY(ex_array_finish(b, a, &dims, out));
	out->type = type;
	return NULL;
}

struct err *
ex_vector_make(struct arena *a, uint32_t type, const struct val *values,
    uint32_t n, struct val *out)
{
	struct ex_array_builder b;

	ex_array_begin(&b, a, ex_type_elem(type));
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_array_add(&b, values[i]));
	return finish(a, &b, type, out);
}

static struct err *
vector_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct ex_array_builder b;

	ex_array_begin(&b, a, ex_type_elem(out->type));
	for (text = ex_trim(text); text.len; text = ex_trim(text)) {
		size_t len = 0;
		struct val v;

		guard_poll();
		while (len < text.len && !isspace((unsigned char)text.p[len]))
			len++;
		TRY(ex_in(a, env, b.elem, typmod, str_of(text.p, len), &v));
		TRY(ex_array_add(&b, v));
		text = str_skip(text, len);
	}
	return finish(a, &b, out->type, out);
}

static void
vector_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_array r = ex_array_open(v);
	struct val x;

	for (bool first = true; ex_array_next(&r, &x); first = false) {
		if (!first)
			buf_u8(b, ' ');
		ex_out(b, env, x);
	}
}

static bool
is_vector(struct val v, uint32_t type)
{
	struct ex_array r = ex_array_open(v);
	struct val x;

	while (ex_array_next(&r, &x))
		if (x.null)
			return false;
	return r.elem == ex_type_elem(type) && r.dims.n <= 1 &&
	       (!r.dims.n || !r.dims.lower[0]);
}

static struct err *
vector_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	uint32_t type = out->type;

	TRY(ex_array_recv(a, bytes, typmod, out));
	out->type = type;
	if (is_vector(*out, type))
		return NULL;
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION, "invalid %s data",
	    ex_type(type)->name);
}

/* An empty vector has a dimension, unlike an empty array. */
static void
vector_send(struct buf *b, struct val v)
{
	struct ex_array r = ex_array_open(v);
	const uint32_t empty[] = {1, 0, r.elem, 0, 0};

	if (r.n)
		ex_array_send(b, v);
	for (size_t i = 0; !r.n && i < sizeof empty / sizeof *empty; i++)
		buf_be32(b, empty[i]);
}

static const struct ex_type *
array_of(uint32_t vector)
{
	return ex_type(ex_type_array(ex_type_elem(vector)));
}

static void
vector_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	array_of(v.type)->key_enc(b, tag, o, v);
}

static bool
vector_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	uint32_t type = v->type;
	bool ok = array_of(type)->key_dec(c, o, a, v);

	v->type = type;
	return ok && is_vector(*v, type);
}

static bool
vector_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	uint32_t type = v->type;
	bool ok = ex_array_row_dec(a, bytes, v);

	v->type = type;
	return ok && is_vector(*v, type);
}

#define VECTOR(oid_, name_, elem_)                                             \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = oid_, .name = name_, .sql_name = name_, .len = -1,      \
		.category = 'A', .elem = elem_, .tag = CL_TAG_ARRAY,           \
		.in = vector_in, .out = vector_out, .recv = vector_recv,       \
		.send = vector_send, .cmp = ex_array_cmp,                      \
		.key_enc = vector_key_enc, .key_dec = vector_key_dec,          \
		.row_enc = ex_row_enc_bytes, .row_dec = vector_row_dec         \
	}

/* PostgreSQL stores a name as a vector of 64 bytes, padded with zeros. */
BODY(name_byte)
{
	struct str name = args[0].u.s;
	int64_t i = args[1].u.i;

	UNUSED(ctx);
	UNUSED(n);
	if (i >= 0 && i < 64)
		ex_set_str(out,
		    (size_t)i < name.len ? str_of(name.p + i, 1) : STR(""));
	return NULL;
}

static const struct ex_type *const types[] = {
    VECTOR(EX_INT2VECTOR, "int2vector", EX_INT2),
    VECTOR(EX_OIDVECTOR, "oidvector", EX_OID),
};
static const struct ex_func funcs[] = {
    FN(EX_FN_NAME_BYTE, "skaidb_name_byte", name_byte, EX_CHAR, EX_NAME,
	EX_INT4),
    ORDER_FUNCS("oidvector", EX_OIDVECTOR, 679, 619, 677, 678, 681, 680),
    ORDER_FUNCS("int2vector", EX_INT2VECTOR, 1470000, 1470001, 1470002, 1470003,
	1470004, 1470005),
};
static const struct ex_op ops[] = {
    ORDER_OPS(EX_OIDVECTOR, 679, 619, 677, 678, 681, 680),
    ORDER_OPS(
	EX_INT2VECTOR, 1470000, 1470001, 1470002, 1470003, 1470004, 1470005),
};
EX_AREA(ex_funcs_vector, EX_WITH(ops), EX_WITH(types));
