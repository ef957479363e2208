/* The elements of vector and halfvec, and their text, binary and key forms. */
#include <endian.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "base/float_bits.h"
#include "expr/extension/vector/sparse.h"

#define FLOAT_EXPONENT 0x7f800000u
#define HALF_EXPONENT  0x7c00u
#define HALF_SIGN      0x8000u

/* ---- elements ---- */

static const char *
name_of(uint32_t type)
{
	return type == EX_HALFVEC     ? "halfvec"
	       : type == EX_SPARSEVEC ? "sparsevec"
				      : "vector";
}

static uint32_t
dims_max(uint32_t type)
{
	return type == EX_SPARSEVEC ? EX_SPARSE_DIMS_MAX : EX_VEC_DIMS_MAX;
}

static float
half_to_float(uint32_t half)
{
	uint32_t exponent = (half & HALF_EXPONENT) >> 10;
	float fraction = (float)(half & 0x3ff);
	float x = exponent == 31 ? (half & 0x3ff ? NAN : INFINITY)
		  : exponent ? (fraction + 1024) * (float)(1u << exponent) / 2
			     : fraction;

	return half & HALF_SIGN ? x * -0x1p-24f : x * 0x1p-24f;
}

/* Rounds to the nearest half, and to the even one of two. x is not NaN. */
static uint32_t
float_to_half(float x)
{
	uint32_t sign = signbit(x) ? HALF_SIGN : 0, bits;

	x = fabsf(x);
	if (x >= 65520)
		return sign | HALF_EXPONENT;
	if (x < 0x1p-14f)
		return sign | (uint32_t)rintf(x * 0x1p24f);
	bits = float_bits(x);
	return sign | ((bits + 0xfff + (bits >> 13 & 1) - (112u << 23)) >> 13);
}

static float
from_bits(uint32_t type, uint32_t bits)
{
	return type == EX_HALFVEC ? half_to_float(bits) : float_of_bits(bits);
}

static uint32_t
bits_at(struct val v, uint32_t i)
{
	uint32_t wide;
	uint16_t narrow;

	if (v.type == EX_HALFVEC) {
		memcpy(&narrow, v.u.s.p + sizeof narrow * i, sizeof narrow);
		return le16toh(narrow);
	}
	memcpy(&wide, v.u.s.p + sizeof wide * i, sizeof wide);
	return le32toh(wide);
}

float
ex_vec_get(struct val v, uint32_t i)
{
	return from_bits(v.type, bits_at(v, i));
}

float *
ex_vec_floats(struct arena *a, struct val v)
{
	uint32_t n = ex_vec_dims(v);
	float *all = arena_alloc_raw(a, n * sizeof *all);

	for (uint32_t i = 0; i < n; i++)
		all[i] = ex_vec_get(v, i);
	return all;
}

float
ex_vec_round(uint32_t type, float x)
{
	return type == EX_HALFVEC ? half_to_float(float_to_half(x)) : x;
}

static struct err *
out_of_range(struct arena *a, uint32_t type, struct str number)
{
	return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
	    "\"%.*s\" is out of range for type %s", STR_FMT(number),
	    name_of(type));
}

struct err *
ex_vec_append(struct buf *b, uint32_t type, float x)
{
	uint32_t bits;

	if (!isfinite(x))
		return ERR(b->arena, ERRCODE_DATA_EXCEPTION,
		    "%s not allowed in %s", isnan(x) ? "NaN" : "infinite value",
		    name_of(type));
	if (type != EX_HALFVEC) {
		buf_le32(b, float_bits(x));
		return NULL;
	}
	bits = float_to_half(x);
	if ((bits & HALF_EXPONENT) == HALF_EXPONENT) {
		b->len = 0;
		ex_out(b, &ex_env_default, val_double(EX_FLOAT4, (double)x));
		return out_of_range(b->arena, type, buf_view(b));
	}
	buf_le16(b, (uint16_t)bits);
	return NULL;
}

struct err *
ex_vec_check_dims(struct arena *a, uint32_t type, int64_t n)
{
	if (n < 1)
		return ERR(a, ERRCODE_DATA_EXCEPTION,
		    "%s must have at least 1 dimension", name_of(type));
	if (n > dims_max(type))
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "%s cannot have more than %u dimensions", name_of(type),
		    dims_max(type));
	return NULL;
}

struct err *
ex_vec_make(struct arena *a, const float *elements, uint32_t n, struct val *out)
{
	struct buf b;

	TRY(ex_vec_check_dims(a, out->type, n));
	if (out->type == EX_SPARSEVEC)
		return ex_sparse_make(a, elements, n, out);
	buf_init(&b, a);
	(void)buf_reserve(&b, n * ex_vec_width(out->type));
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_vec_append(&b, out->type, elements[i]));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- the number of dimensions as a type modifier ---- */

struct err *
ex_vec_check_expected(struct arena *a, uint32_t want, uint32_t n)
{
	return want == n ? NULL
			 : ERR(a, ERRCODE_DATA_EXCEPTION,
			       "expected %u dimensions, not %u", want, n);
}

static struct err *
apply_typmod(struct arena *a, struct val v, int32_t typmod, bool is_explicit,
    struct val *out)
{
	UNUSED(is_explicit);
	*out = v;
	return typmod < 0
		   ? NULL
		   : ex_vec_check_expected(a, (uint32_t)typmod, ex_vec_dims(v));
}

struct err *
ex_vec_typmod_in(
    struct arena *a, uint32_t type, const int32_t *args, size_t n, int32_t *out)
{
	if (n != 1)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid type modifier");
	if (args[0] < 1)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "dimensions for type %s must be at least 1", name_of(type));
	if (args[0] > (int32_t)dims_max(type))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "dimensions for type %s cannot exceed %u", name_of(type),
		    dims_max(type));
	*out = args[0];
	return NULL;
}

/* ---- text ---- */

struct err *
ex_vec_read_element(
    struct buf *b, uint32_t type, struct str text, const char **at)
{
	const char *start = *at + strspn(*at, EX_VEC_SPACES);
	char *end;
	float x;

	errno = 0;
	x = strtof(start, &end);
	if (end == start)
		return ex_bad_text(b->arena, name_of(type), text);
	/* An underflow would make an element of a sparsevec disappear. */
	if (isinf(x) || (x == 0 && type == EX_SPARSEVEC)
		? errno == ERANGE
		: !isnan(x) && isinf(ex_vec_round(type, x)))
		return out_of_range(
		    b->arena, type, str_of(start, (size_t)(end - start)));
	*at = end + strspn(end, EX_VEC_SPACES);
	return ex_vec_append(b, type, x);
}

static struct err *
text_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	const char *at = arena_cstr(a, text), *name = name_of(out->type);
	int64_t n = 0;
	struct buf b;

	UNUSED(env);
	buf_init(&b, a);
	at += strspn(at, EX_VEC_SPACES);
	if (*at != '[')
		return err_detail(ex_bad_text(a, name, text),
		    "Vector contents must start with \"[\".");
	if (at[1 + strspn(at + 1, EX_VEC_SPACES)] == ']')
		return ex_vec_check_dims(a, out->type, 0);
	do {
		at++;
		TRY(ex_vec_check_dims(a, out->type, ++n));
		TRY(ex_vec_read_element(&b, out->type, text, &at));
	} while (*at == ',');
	if (*at++ != ']')
		return ex_bad_text(a, name, text);
	if (at[strspn(at, EX_VEC_SPACES)])
		return err_detail(ex_bad_text(a, name, text),
		    "Junk after closing right brace.");
	return apply_typmod(
	    a, val_str(out->type, buf_view(&b)), typmod, true, out);
}

/* As in pgvector, extra_float_digits has no effect. */
static void
text_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	for (uint32_t i = 0; i < ex_vec_dims(v); i++) {
		buf_u8(b, i ? ',' : '[');
		ex_type_def_float4.out(b, &ex_env_default,
		    val_double(EX_FLOAT4, (double)ex_vec_get(v, i)));
	}
	buf_u8(b, ']');
}

/* ---- the binary protocol: dimensions (2), zero (2), big-endian elements ----
 */

static uint32_t
get_be(struct cur *c, uint32_t type)
{
	return type == EX_HALFVEC ? cur_be16(c) : cur_be32(c);
}

static void
put_be(struct buf *b, uint32_t type, uint32_t bits)
{
	if (type == EX_HALFVEC)
		buf_be16(b, (uint16_t)bits);
	else
		buf_be32(b, bits);
}

static struct err *
binary_in(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	int16_t n = (int16_t)cur_be16(&c), unused = (int16_t)cur_be16(&c);
	struct buf b;

	if (!cur_ok(&c))
		return ex_recv_end(a, &c);
	TRY(ex_vec_check_dims(a, out->type, n));
	if (typmod >= 0)
		TRY(ex_vec_check_expected(a, (uint32_t)typmod, (uint32_t)n));
	if (unused)
		return ERR(a, ERRCODE_DATA_EXCEPTION,
		    "expected unused to be 0, not %d", unused);
	buf_init(&b, a);
	for (int i = 0; i < n && cur_ok(&c); i++)
		TRY(ex_vec_append(&b, out->type,
		    from_bits(out->type, get_be(&c, out->type))));
	ex_set_str(out, buf_view(&b));
	return ex_recv_end(a, &c);
}

static void
binary_out(struct buf *b, struct val v)
{
	buf_be16(b, (uint16_t)ex_vec_dims(v));
	buf_be16(b, 0);
	for (uint32_t i = 0; i < ex_vec_dims(v); i++)
		put_be(b, v.type, bits_at(v, i));
}

/* ---- rows ---- */

/* Adding the lowest bit of an exponent carries into the sign only if the number
 * is not finite. This tests eight bytes at a time. */
static bool
is_finite(struct val v)
{
	bool half = v.type == EX_HALFVEC;
	uint64_t ones = half ? 0x0001000100010001u : 0x0000000100000001u;
	uint64_t exponents = ones * (half ? HALF_EXPONENT : FLOAT_EXPONENT);
	uint64_t lowest = exponents & ~(exponents << 1), all = 0, word = 0;
	size_t whole = v.u.s.len - v.u.s.len % sizeof word;

	for (size_t at = 0; at < whole; at += sizeof word) {
		memcpy(&word, v.u.s.p + at, sizeof word);
		all |= (le64toh(word) & exponents) + lowest;
	}
	memcpy(&word, v.u.s.p + whole, v.u.s.len - whole);
	all |= (le64toh(word) & exponents) + lowest;
	return !(all & ones << (half ? 15 : 31));
}

bool
ex_vec_is_valid(uint32_t type, struct str bytes)
{
	size_t width = ex_vec_width(type);

	return bytes.len && bytes.len % width == 0 &&
	       bytes.len <= EX_VEC_DIMS_MAX * width &&
	       is_finite(val_str(type, bytes));
}

static bool
row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_vec_is_valid(v->type, bytes) && ex_row_dec_bytes(a, bytes, v);
}

/* ---- order: by the elements, and then by their number ---- */

static uint32_t
sign_bit(uint32_t type)
{
	return type == EX_HALFVEC ? HALF_SIGN : 1u << 31;
}

/* Both zeros have the same rank. */
static uint32_t
rank_at(struct val v, uint32_t i)
{
	uint32_t sign = sign_bit(v.type), bits = bits_at(v, i);

	return bits & sign ? sign - (bits ^ sign) : sign + bits;
}

static int
compare(struct val x, struct val y)
{
	uint32_t nx = ex_vec_dims(x), ny = ex_vec_dims(y);

	for (uint32_t i = 0; i < nx && i < ny; i++)
		if (rank_at(x, i) != rank_at(y, i))
			return rank_at(x, i) < rank_at(y, i) ? -1 : 1;
	return (nx > ny) - (nx < ny);
}

static void
key_enc(struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct buf ranks;

	buf_init(&ranks, b->arena);
	(void)buf_reserve(&ranks, v.u.s.len);
	for (uint32_t i = 0; i < ex_vec_dims(v); i++)
		put_be(&ranks, v.type, rank_at(v, i));
	cl_key_bytes(b, tag, o, buf_view(&ranks));
}

static bool
key_dec(struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	uint32_t type = v->type, sign = sign_bit(type);
	struct cur ranks;
	struct buf b;

	if (!ex_key_dec_bytes(c, o, a, v))
		return false;
	buf_init(&b, a);
	for (ranks = cur_of(v->u.s); ranks.left && cur_ok(&ranks);) {
		uint32_t rank = get_be(&ranks, type);
		uint32_t bits =
		    rank < sign ? sign | (sign - rank) : rank - sign;

		if (!rank || ex_vec_append(&b, type, from_bits(type, bits)))
			return false;
	}
	return cur_ok(&ranks) && row_dec(a, buf_view(&b), v);
}

#define TYPE(id, oid_)                                                         \
	static struct err *id##_typmod_in(                                     \
	    struct arena *a, const int32_t *args, size_t n, int32_t *out)      \
	{                                                                      \
		return ex_vec_typmod_in(a, oid_, args, n, out);                \
	}                                                                      \
	const struct ex_type ex_type_def_##id = {.oid = (oid_),                \
	    .name = #id,                                                       \
	    .sql_name = #id,                                                   \
	    .len = -1,                                                         \
	    .category = 'U',                                                   \
	    .array = (oid_) + 1,                                               \
	    .tag = CL_TAG_BYTEA,                                               \
	    .in = text_in,                                                     \
	    .out = text_out,                                                   \
	    .recv = binary_in,                                                 \
	    .send = binary_out,                                                \
	    .cmp = compare,                                                    \
	    .apply_typmod = apply_typmod,                                      \
	    .key_enc = key_enc,                                                \
	    .key_dec = key_dec,                                                \
	    .row_enc = ex_row_enc_bytes,                                       \
	    .row_dec = row_dec,                                                \
	    .typmod_in = id##_typmod_in}

TYPE(vector, EX_VECTOR);
TYPE(halfvec, EX_HALFVEC);
