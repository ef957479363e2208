/* int2, int4, int8 and oid; regclass, an oid that is written as a name. */
#include <ctype.h>

#include "base/ascii.h"
#include "expr/extension/extension.h"
#include "expr/level.h"
#include "expr/numeric/digits.h"
#include "expr/scalar/oid.h"
#include "expr/scalar/reg.h"
#include "expr/type_impl.h"
#include "expr/val_set.h"

#define SAFE_DIGITS 18u

struct width {
	uint32_t type;
	const char *name;
	int64_t min, max;
};
static const struct width w2 = {EX_INT2, "smallint", INT16_MIN, INT16_MAX};
static const struct width w4 = {EX_INT4, "integer", INT32_MIN, INT32_MAX};
static const struct width w8 = {EX_INT8, "bigint", INT64_MIN, INT64_MAX};
static const struct width wo = {EX_OID, "oid", 0, UINT32_MAX};
static const struct width wr = {EX_REGCLASS, "regclass", 0, UINT32_MAX};

/* Reads a number with underscores or a prefix. `t` is the text after its sign.
 */
__attribute__((noinline)) static struct err *
spelled_in(struct arena *a, const struct width *w, struct str text,
    struct str t, bool neg, struct val *out)
{
	int radix = num_radix(t);
	size_t from = radix == 10 ? 0 : 2, end = num_digits_end(t, from, radix);
	int64_t v = 0;

	for (size_t i = from; i < end; i++)
		if (t.p[i] != '_' &&
		    (__builtin_mul_overflow(v, radix, &v) ||
			__builtin_sub_overflow(v, str_hex_digit(t.p[i]), &v) ||
			v < (neg ? w->min : -w->max)))
			return ex_bad_range(a, w->name, text);
	if (end == from || ex_trim(str_skip(t, end)).len)
		return ex_bad_text(a, w->name, text);
	*out = val_int(w->type, neg ? v : -v);
	return NULL;
}

/* As PostgreSQL, an overflow is told before garbage behind it is seen. */
__attribute__((noinline)) static struct err *
general_in(struct arena *a, const struct ex_env *env, const struct width *w,
    struct str text, struct val *out)
{
	struct str t = text, digits;
	bool neg = false;
	int64_t v = 0;

	while (t.len && ascii_is_space(t.p[0]))
		t = str_skip(t, 1);
	if (t.len && (t.p[0] == '-' || t.p[0] == '+')) {
		neg = t.p[0] == '-';
		t = str_skip(t, 1);
	}
	if (!t.len || !ascii_is_digit(t.p[0]))
		return ex_bad_text(a, w->name, text);
	digits = t;
	for (; t.len && ascii_is_digit(t.p[0]); t = str_skip(t, 1)) {
		int d = t.p[0] - '0';

		/* Downwards, for the sake of the smallest value. */
		if (__builtin_mul_overflow(v, 10, &v) ||
		    __builtin_sub_overflow(v, d, &v) ||
		    v < (neg ? w->min : -w->max))
			return ex_bad_range(a, w->name, text);
	}
	while (t.len && ascii_is_space(t.p[0]))
		t = str_skip(t, 1);
	if (t.len && w->type != EX_OID && w->type != EX_REGCLASS &&
	    ex_has_number_forms(env))
		return spelled_in(a, w, text, digits, neg, out);
	if (t.len)
		return ex_bad_text(a, w->name, text);
	val_set_int(out, w->type, neg ? v : -v);
	return NULL;
}

/* Most texts are only digits, and too few of them to overflow 64 bits. */
static inline struct err *
int_in(struct arena *a, const struct ex_env *env, const struct width *w,
    struct str text, struct val *out)
{
	int64_t v = 0;
	size_t i = 0;

	if (text.len <= SAFE_DIGITS)
		for (; i < text.len && ascii_is_digit(text.p[i]); i++)
			v = v * 10 + (text.p[i] - '0');
	if (!i || i < text.len || v > w->max)
		return general_in(a, env, w, text, out);
	val_set_int(out, w->type, v);
	return NULL;
}

static struct err *
int2_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)typmod;
	return int_in(a, env, &w2, text, out);
}

static struct err *
int4_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)typmod;
	return int_in(a, env, &w4, text, out);
}

static struct err *
int8_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)typmod;
	return int_in(a, env, &w8, text, out);
}

/* A negative one wraps, as strtoul has it: '-1' is 4294967295. */
static struct err *
oid_in_as(
    struct arena *a, const struct width *w, struct str text, struct val *out)
{
	struct str t = ex_trim(text);
	struct width wide = {w->type, w->name, INT32_MIN, UINT32_MAX};

	TRY(int_in(a, NULL, &wide, text, out));
	if (t.p[0] == '-' && out->u.i < 0)
		out->u.i = (int64_t)(uint32_t)out->u.i;
	return NULL;
}

static struct err *
oid_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)env;
	(void)typmod;
	return oid_in_as(a, &wo, text, out);
}

static struct err *
regclass_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str t = ex_trim(text);
	uint32_t id = 0;

	(void)typmod;
	if (!env->relation_id || (t.len && isdigit((unsigned char)t.p[0])))
		return oid_in_as(a, &wr, text, out);
	if (str_eq(t, STR("-"))) {
		*out = val_int(EX_REGCLASS, 0);
		return NULL;
	}
	TRY(ex_reg_error(a, env, EX_REGCLASS, text,
	    env->relation_id(env->relation_arg ? env->relation_arg : env->arg,
		a, text, &id)));
	*out = val_int(EX_REGCLASS, id);
	return NULL;
}

static void
int_out(struct buf *b, const struct ex_env *env, struct val v)
{
	uint64_t m = v.u.i < 0 ? -(uint64_t)v.u.i : (uint64_t)v.u.i;
	size_t digits = 1;
	char *to;

	(void)env;
	/* m is below 10^19, so the power cannot overflow. */
	for (uint64_t power = 10; power <= m; power *= 10)
		digits++;
	if (v.u.i < 0)
		buf_u8(b, '-');
	to = buf_reserve(b, digits);
	b->len += digits;
	/* Each division waits for the previous one, so it takes two digits. */
	for (; digits > 1; m /= 100) {
		unsigned pair = (unsigned)(m % 100);

		to[--digits] = (char)('0' + pair % 10);
		to[--digits] = (char)('0' + pair / 10);
	}
	if (digits)
		to[0] = (char)('0' + m);
}

/* What is gone has only its number left. */
static void
regclass_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct str name = STR_NONE;

	if (env->relation_name && !v.u.i)
		name = STR("-");
	else if (env->relation_name)
		name = env->relation_name(env->arg, b->arena, (uint32_t)v.u.i);
	if (name.len)
		buf_str(b, name);
	else
		int_out(b, env, v);
}

static struct err *
int2_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)typmod;
	*out = val_int(EX_INT2, (int16_t)cur_be16(&c));
	return ex_recv_end(a, &c);
}

static struct err *
int4_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)typmod;
	*out = val_int(EX_INT4, (int32_t)cur_be32(&c));
	return ex_recv_end(a, &c);
}

static struct err *
int8_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)typmod;
	*out = val_int(EX_INT8, (int64_t)cur_be64(&c));
	return ex_recv_end(a, &c);
}

static struct err *
oid_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)typmod;
	*out = val_int(EX_OID, cur_be32(&c));
	return ex_recv_end(a, &c);
}

static struct err *
regclass_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(oid_recv(a, bytes, typmod, out));
	out->type = EX_REGCLASS;
	return NULL;
}

static void
int2_send(struct buf *b, struct val v)
{
	buf_be16(b, (uint16_t)v.u.i);
}

bool
ex_is_oid_type(uint32_t type)
{
	switch (type) {
	case EX_OID:
	case EX_REGCLASS:
	case EX_REGCOLLATION:
	case EX_REGCONFIG:
	case EX_REGDICTIONARY:
	case EX_REGNAMESPACE:
	case EX_REGOPER:
	case EX_REGOPERATOR:
	case EX_REGPROC:
	case EX_REGPROCEDURE:
	case EX_REGROLE:
	case EX_REGTYPE:
		return true;
	default:
		return false;
	}
}

bool
ex_relabel_keeps_order(uint32_t from, uint32_t to)
{
	/* An extension's type has an order of its own, as citext does. */
	if (ex_is_extension_type(from) || ex_is_extension_type(to))
		return from == to;
	return ex_is_oid_type(from) == ex_is_oid_type(to);
}

struct val
ex_relabel(struct val v, uint32_t type)
{
	if (!v.null && ex_is_oid_type(v.type) != ex_is_oid_type(type))
		v.u.i = type == EX_INT4 ? (int64_t)(int32_t)v.u.i
					: (int64_t)(uint32_t)v.u.i;
	v.type = type;
	return v;
}

/* ---- rows and keys: one form for all widths ---- */

/* Checks the range of a stored number.  Earlier releases stored the result of
 * a cast between int4 and oid without wrapping it, so it is wrapped here. */
static bool
accept_stored(struct val *v)
{
	int64_t i = v->u.i;

	if (v->type == EX_INT8)
		return true;
	if (v->type == EX_INT2)
		return i >= w2.min && i <= w2.max;
	v->u.i =
	    v->type == EX_INT4 ? (int64_t)(int32_t)i : (int64_t)(uint32_t)i;
	return i >= INT32_MIN && i <= UINT32_MAX;
}

static bool
int_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct cur c = cur_of(bytes);

	(void)a;
	v->u.i = ex_unzigzag(cur_varint(&c));
	return cur_done(&c) && accept_stored(v);
}

static bool
int_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_int(c, o, a, v) && accept_stored(v);
}

#define INT_COMMON                                                             \
	.category = 'N', .tag = CL_TAG_INT, .cmp = ex_cmp_int,                 \
	.key_enc = ex_key_enc_int, .key_dec = int_key_dec, .key_exact = true,  \
	.row_enc = ex_row_enc_int, .row_dec = int_row_dec

const struct ex_type ex_type_def_int2 = {
    .oid = EX_INT2,
    .name = "int2",
    .sql_name = "smallint",
    .len = 2,
    .array = 1005,
    .in = int2_in,
    .recv = int2_recv,
    .send = int2_send,
    .out = int_out,
    INT_COMMON,
};

const struct ex_type ex_type_def_int4 = {
    .oid = EX_INT4,
    .name = "int4",
    .sql_name = "integer",
    .len = 4,
    .array = 1007,
    .in = int4_in,
    .recv = int4_recv,
    .send = ex_send_be32,
    .out = int_out,
    INT_COMMON,
};

const struct ex_type ex_type_def_int8 = {
    .oid = EX_INT8,
    .name = "int8",
    .sql_name = "bigint",
    .len = 8,
    .array = 1016,
    .in = int8_in,
    .recv = int8_recv,
    .send = ex_send_be64,
    .out = int_out,
    INT_COMMON,
};

const struct ex_type ex_type_def_oid = {
    .oid = EX_OID,
    .name = "oid",
    .sql_name = "oid",
    .len = 4,
    .preferred = true,
    .array = 1028,
    .in = oid_in,
    .recv = oid_recv,
    .send = ex_send_be32,
    .out = int_out,
    INT_COMMON,
};

const struct ex_type ex_type_def_regclass = {
    .oid = EX_REGCLASS,
    .name = "regclass",
    .sql_name = "regclass",
    .len = 4,
    .array = 2210,
    .in = regclass_in,
    .recv = regclass_recv,
    .send = ex_send_be32,
    .out = regclass_out,
    INT_COMMON,
};
