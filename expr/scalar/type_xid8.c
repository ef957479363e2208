/* xid8: a transaction number of 64 bits without sign, held in u.i. */
#include <errno.h>
#include <stdlib.h>

#include "expr/scalar/ordering.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"

static struct err *
xid8_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	const char *digits = arena_cstr(a, ex_trim(text));
	unsigned long long n;
	char *end;

	UNUSED(env);
	UNUSED(typmod);
	errno = 0;
	n = strtoull(digits, &end, 10);
	if (end == digits || *end)
		return ex_bad_text(a, "xid8", text);
	if (errno)
		return ex_bad_range(a, "xid8", text);
	*out = val_int(EX_XID8, (int64_t)n);
	return NULL;
}

static void
xid8_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	buf_printf(b, "%llu", (unsigned long long)v.u.i);
}

static struct err *
xid8_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct val n;

	TRY(ex_recv(a, EX_INT8, typmod, bytes, &n));
	*out = val_int(EX_XID8, n.u.i);
	return NULL;
}

/* The int8 that has the same place in the order. It is its own inverse. */
static struct val
ordered(struct val v)
{
	v.u.i ^= INT64_MIN;
	return v;
}

static int
xid8_cmp(struct val x, struct val y)
{
	return ex_cmp_int(ordered(x), ordered(y));
}

static void
xid8_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	ex_key_enc_int(b, tag, o, ordered(v));
}

static bool
xid8_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	if (!ex_key_dec_int(c, o, a, v))
		return false;
	*v = ordered(*v);
	return true;
}

static void
xid8_row_enc(struct buf *b, struct val v)
{
	ex_type_def_int8.row_enc(b, val_int(EX_INT8, v.u.i));
}

BODY(low_half)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, (uint32_t)args[0].u.i);
	return NULL;
}

static const struct ex_type xid8 = {.oid = EX_XID8,
    .name = "xid8",
    .sql_name = "xid8",
    .len = 8,
    .category = 'U',
    .array = 271,
    .tag = CL_TAG_INT,
    .by_value = true,
    .in = xid8_in,
    .out = xid8_out,
    .recv = xid8_recv,
    .send = ex_send_be64,
    .cmp = xid8_cmp,
    .key_enc = xid8_key_enc,
    .key_dec = xid8_key_dec,
    .key_exact = true,
    .row_enc = xid8_row_enc,
    .row_dec = ex_row_dec_int8};

static const struct ex_type *const types[] = {&xid8};
static const struct ex_func funcs[] = {
    FN(5071, "xid", low_half, EX_XID, EX_XID8),
    ORDER_FUNCS("xid8", EX_XID8, 5084, 5085, 5034, 5036, 5035, 5037),
};
static const struct ex_op ops[] = {
    ORDER_OPS(EX_XID8, 5084, 5085, 5034, 5036, 5035, 5037),
};
static const struct ex_cast casts[] = {{EX_XID8, EX_XID, EX_EXPLICIT, 5071}};
EX_AREA(ex_funcs_xid8, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
