/* The functions, operators, casts and operator classes of the extension vector.
 */
#include "expr/extension/vector/vector.h"

#include <math.h>

#include "base/guard.h"
#include "cluster/feature.h"
#include "expr/array/array.h"
#include "expr/extension/vector/sparse.h"
#include "expr/inverted/opclass.h"
#include "expr/scalar/bits.h"

#define FLOAT4_ARRAY  1021u
#define FLOAT8_ARRAY  1022u
#define NUMERIC_ARRAY 1231u

struct err *
ex_vec_check_same(struct arena *a, uint32_t type, uint32_t n, uint32_t other)
{
	return n == other ? NULL
			  : ERR(a, ERRCODE_DATA_EXCEPTION,
				"different %s dimensions %u and %u",
				ex_type(type)->name, n, other);
}

static struct err *
check_pair(const struct ex_ctx *ctx, const struct val *args)
{
	return ex_vec_check_same(ctx->arena, args[0].type, ex_vec_dims(args[0]),
	    ex_vec_dims(args[1]));
}

struct err *
ex_vec_overflow(struct arena *a)
{
	return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
	    "value out of range: overflow");
}

/* ---- distances and norms ---- */

#define DISTANCE(name, formula)                                                \
	BODY(name)                                                             \
	{                                                                      \
		struct val x = args[0], y = args[1];                           \
                                                                               \
		UNUSED(n);                                                     \
		TRY(check_pair(ctx, args));                                    \
		ex_set_double(out, formula);                                   \
		return NULL;                                                   \
	}

DISTANCE(l2, ex_vec_distance(EX_VEC_L2, x, y))
DISTANCE(l2_squared, ex_vec_squared_distance(x, y))
DISTANCE(negative_inner, ex_vec_distance(EX_VEC_INNER, x, y))
DISTANCE(inner, -ex_vec_distance(EX_VEC_INNER, x, y))
DISTANCE(cosine, ex_vec_distance(EX_VEC_COSINE, x, y))
DISTANCE(l1, ex_vec_distance(EX_VEC_L1, x, y))

static double
norm_of(struct val v)
{
	double sum = 0;

	/* The squares are exact, so a fused operation gives the same sum. */
	for (uint32_t i = 0; i < ex_vec_dims(v); i++) {
		double x = (double)ex_vec_get(v, i);

		sum += x * x;
	}
	return sqrt(sum);
}

BODY(norm)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_double(out, norm_of(args[0]));
	return NULL;
}

BODY(normalize)
{
	uint32_t dims = ex_vec_dims(args[0]);
	float *x = ex_vec_floats(ctx->arena, args[0]);
	double length = norm_of(args[0]);

	UNUSED(n);
	for (uint32_t i = 0; i < dims; i++)
		x[i] = length > 0 ? (float)((double)x[i] / length) : 0;
	return ex_vec_make(ctx->arena, x, dims, out);
}

/* ---- arithmetic ---- */

static struct err *
elementwise(
    const struct ex_ctx *ctx, const struct val *args, char op, struct val *out)
{
	uint32_t dims = ex_vec_dims(args[0]);
	float *result = NEW_N(ctx->arena, float, dims);

	TRY(check_pair(ctx, args));
	for (uint32_t i = 0; i < dims; i++) {
		float x = ex_vec_get(args[0], i), y = ex_vec_get(args[1], i);

		result[i] = ex_vec_round(out->type, op == '+'   ? x + y
						    : op == '-' ? x - y
								: x * y);
		if (isinf(result[i]))
			return ex_vec_overflow(ctx->arena);
		if (op == '*' && result[i] == 0 && x != 0 && y != 0)
			return ERR(ctx->arena,
			    ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
			    "value out of range: underflow");
	}
	return ex_vec_make(ctx->arena, result, dims, out);
}

#define ELEMENTWISE(name, op)                                                  \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return elementwise(ctx, args, op, out);                        \
	}

ELEMENTWISE(add, '+')
ELEMENTWISE(subtract, '-')
ELEMENTWISE(multiply, '*')

/* ---- parts ---- */

BODY(dimensions)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_vec_dims(args[0]));
	return NULL;
}

BODY(concat)
{
	struct buf b;

	UNUSED(n);
	TRY(ex_vec_check_dims(ctx->arena, out->type,
	    ex_vec_dims(args[0]) + ex_vec_dims(args[1])));
	buf_init(&b, ctx->arena);
	buf_str(&b, args[0].u.s);
	buf_str(&b, args[1].u.s);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* (vector, start, count), where the first element is number 1 */
BODY(subvector)
{
	int64_t from = args[1].u.i - 1, to = from + args[2].u.i;
	int64_t dims = ex_vec_dims(args[0]);
	size_t width = ex_vec_width(out->type);

	UNUSED(n);
	from = from < 0 ? 0 : from;
	to = to > dims ? dims : to;
	TRY(ex_vec_check_dims(ctx->arena, out->type, to - from));
	ex_set_str(out, str_of(args[0].u.s.p + (size_t)from * width,
			    (size_t)(to - from) * width));
	return NULL;
}

/* ---- bit strings ---- */

BODY(binary_quantize)
{
	uint32_t dims = ex_vec_dims(args[0]);
	struct str result;
	uint8_t *bits = ex_bits_new(ctx->arena, dims, &result);

	UNUSED(n);
	for (uint32_t i = 0; i < dims; i++)
		ex_bits_put(bits, i, ex_vec_get(args[0], i) > 0);
	ex_set_str(out, result);
	return NULL;
}

struct bit_counts {
	int64_t both, one; /* positions that are set in both strings; in one */
};

static struct err *
count_bits(
    const struct ex_ctx *ctx, const struct val *args, struct bit_counts *out)
{
	struct str x = args[0].u.s, y = args[1].u.s;

	*out = (struct bit_counts){0, 0};
	if (ex_bits_length(x) != ex_bits_length(y))
		return ERR(ctx->arena, ERRCODE_DATA_EXCEPTION,
		    "different bit lengths %zu and %zu", ex_bits_length(x),
		    ex_bits_length(y));
	for (size_t at = 1; at < x.len; at += sizeof(uint64_t)) {
		uint64_t a = 0, b = 0;
		size_t size = x.len - at < sizeof a ? x.len - at : sizeof a;

		guard_poll();
		memcpy(&a, x.p + at, size);
		memcpy(&b, y.p + at, size);
		out->both += __builtin_popcountll(a & b);
		out->one += __builtin_popcountll(a ^ b);
	}
	return NULL;
}

BODY(hamming)
{
	struct bit_counts c;

	UNUSED(n);
	TRY(count_bits(ctx, args, &c));
	ex_set_double(out, (double)c.one);
	return NULL;
}

BODY(jaccard)
{
	struct bit_counts c;

	UNUSED(n);
	TRY(count_bits(ctx, args, &c));
	ex_set_double(
	    out, c.both ? 1 - (double)c.both / (double)(c.both + c.one) : 1);
	return NULL;
}

/* ---- casts ---- */

BODY(from_array)
{
	struct arena *a = ctx->arena;
	struct ex_array array = ex_array_open(args[0]);
	const struct ex_func *cast = NULL;
	struct val v;
	float *x;

	UNUSED(n);
	if (array.dims.n > 1)
		return ERR(a, ERRCODE_DATA_EXCEPTION, "array must be 1-D");
	TRY(ex_vec_check_dims(a, out->type, array.n));
	x = NEW_N(a, float, array.n);
	if (array.elem != EX_FLOAT8)
		(void)ex_find_cast(array.elem, EX_FLOAT4, EX_EXPLICIT, &cast);
	for (uint32_t i = 0; ex_array_next(&array, &v); i++) {
		struct val number = v;

		guard_poll();
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "array must not contain nulls");
		if (cast) {
			number = val_null(EX_FLOAT4);
			TRY(cast->fn(ctx, &v, 1, &number));
		}
		x[i] = (float)number.u.d;
	}
	return ex_vec_make(a, x, array.n, out);
}

BODY(to_array)
{
	uint32_t dims = ex_vec_dims(args[0]);
	struct val *all = NEW_N(ctx->arena, struct val, dims);

	UNUSED(n);
	for (uint32_t i = 0; i < dims; i++)
		all[i] = val_double(EX_FLOAT4, (double)ex_vec_get(args[0], i));
	return ex_array_make(ctx->arena, EX_FLOAT4, all, dims, out);
}

BODY(convert)
{
	UNUSED(n);
	return ex_vec_make(ctx->arena, ex_vec_floats(ctx->arena, args[0]),
	    ex_vec_dims(args[0]), out);
}

/* ---- tables ---- */

#define V  EX_VECTOR
#define H  EX_HALFVEC
#define S  EX_SPARSEVEC
#define F8 EX_FLOAT8
#define I4 EX_INT4
#define ID EX_VEC_FN

/* A distance fails only for vectors of different dimensions. */
#define MEASURE(id, name, body, t) FN_ROBUST(id, "vector." name, body, F8, t, t)

#define FUNCS(t, type, other, other_type, norm_name)                           \
	EX_TYPE_IO("vector." type "_", t),                                     \
	    MEASURE(ID(t, EX_VEC_L2), "l2_distance", l2, t),                   \
	    MEASURE(ID(t, EX_VEC_INNER), type "_negative_inner_product",       \
		negative_inner, t),                                            \
	    MEASURE(ID(t, EX_VEC_COSINE), "cosine_distance", cosine, t),       \
	    MEASURE(ID(t, EX_VEC_L1), "l1_distance", l1, t),                   \
	    MEASURE(ID(t, 4), "inner_product", inner, t),                      \
	    MEASURE(ID(t, 5), type "_l2_squared_distance", l2_squared, t),     \
	    FN(ID(t, 6), "vector.vector_dims", dimensions, I4, t),             \
	    FN(ID(t, 7), "vector." norm_name, norm, F8, t),                    \
	    FN(ID(t, 8), "vector.l2_normalize", normalize, t, t),              \
	    FN(ID(t, 9), "vector.binary_quantize", binary_quantize, EX_BIT,    \
		t),                                                            \
	    FN(ID(t, 10), "vector.subvector", subvector, t, t, I4, I4),        \
	    FN(ID(t, 11), "vector." type "_add", add, t, t, t),                \
	    FN(ID(t, 12), "vector." type "_sub", subtract, t, t, t),           \
	    FN(ID(t, 13), "vector." type "_mul", multiply, t, t, t),           \
	    FN(ID(t, 14), "vector." type "_concat", concat, t, t, t),          \
	    ORDER_FUNCS("vector." type "_", t, ID(t, 15), ID(t, 16),           \
		ID(t, 17), ID(t, 18), ID(t, 19), ID(t, 20)),                   \
	    FN(ID(t, 21), "vector." type "_cmp", ex_order_cmp, I4, t, t),      \
	    FN(ID(t, 22), "vector.array_to_" type, from_array, t,              \
		EX_INT4_ARRAY),                                                \
	    FN(ID(t, 23), "vector.array_to_" type, from_array, t,              \
		FLOAT4_ARRAY),                                                 \
	    FN(ID(t, 24), "vector.array_to_" type, from_array, t,              \
		FLOAT8_ARRAY),                                                 \
	    FN(ID(t, 25), "vector.array_to_" type, from_array, t,              \
		NUMERIC_ARRAY),                                                \
	    FN(ID(t, 26), "vector." type "_to_float4", to_array, FLOAT4_ARRAY, \
		t),                                                            \
	    FN(ID(t, 27), "vector." type "_to_" other_type, convert, other, t)

static const struct ex_func funcs[] = {
    FUNCS(V, "vector", H, "halfvec", "vector_norm"),
    FUNCS(H, "halfvec", V, "vector", "l2_norm"),
    MEASURE(ID(V, 30), "hamming_distance", hamming, EX_BIT),
    MEASURE(ID(V, 31), "jaccard_distance", jaccard, EX_BIT),
    FN(EX_SPARSE_FN(22), "vector.array_to_sparsevec", from_array, S,
	EX_INT4_ARRAY),
    FN(EX_SPARSE_FN(23), "vector.array_to_sparsevec", from_array, S,
	FLOAT4_ARRAY),
    FN(EX_SPARSE_FN(24), "vector.array_to_sparsevec", from_array, S,
	FLOAT8_ARRAY),
    FN(EX_SPARSE_FN(25), "vector.array_to_sparsevec", from_array, S,
	NUMERIC_ARRAY),
    FN(EX_SPARSE_FN(28), "vector.vector_to_sparsevec", convert, S, V),
    FN(EX_SPARSE_FN(29), "vector.halfvec_to_sparsevec", convert, S, H),
};

#define OPS(t)                                                                 \
	OPERATOR_LINE("<->", t, t, ID(t, EX_VEC_L2)),                          \
	    OPERATOR_LINE("<#>", t, t, ID(t, EX_VEC_INNER)),                   \
	    OPERATOR_LINE("<=>", t, t, ID(t, EX_VEC_COSINE)),                  \
	    OPERATOR_LINE("<+>", t, t, ID(t, EX_VEC_L1)),                      \
	    OPERATOR_LINE("+", t, t, ID(t, 11)),                               \
	    OPERATOR_LINE("-", t, t, ID(t, 12)),                               \
	    OPERATOR_LINE("*", t, t, ID(t, 13)),                               \
	    OPERATOR_LINE("||", t, t, ID(t, 14)),                              \
	    ORDER_OPS(t, ID(t, 15), ID(t, 16), ID(t, 17), ID(t, 18),           \
		ID(t, 19), ID(t, 20))

static const struct ex_op ops[] = {
    OPS(V),
    OPS(H),
    {"<~>", EX_BIT, EX_BIT, ID(V, 30)},
    {"<%>", EX_BIT, EX_BIT, ID(V, 31)},
};

static const struct ex_cast casts[] = {
    {EX_INT4_ARRAY, V, EX_ASSIGNMENT, ID(V, 22)},
    {FLOAT4_ARRAY, V, EX_ASSIGNMENT, ID(V, 23)},
    {FLOAT8_ARRAY, V, EX_ASSIGNMENT, ID(V, 24)},
    {NUMERIC_ARRAY, V, EX_ASSIGNMENT, ID(V, 25)},
    {V, FLOAT4_ARRAY, EX_IMPLICIT, ID(V, 26)},
    {V, H, EX_IMPLICIT, ID(V, 27)},
    {EX_INT4_ARRAY, H, EX_ASSIGNMENT, ID(H, 22)},
    {FLOAT4_ARRAY, H, EX_ASSIGNMENT, ID(H, 23)},
    {FLOAT8_ARRAY, H, EX_ASSIGNMENT, ID(H, 24)},
    {NUMERIC_ARRAY, H, EX_ASSIGNMENT, ID(H, 25)},
    {H, FLOAT4_ARRAY, EX_ASSIGNMENT, ID(H, 26)},
    {H, V, EX_ASSIGNMENT, ID(H, 27)},
    {EX_INT4_ARRAY, S, EX_ASSIGNMENT, EX_SPARSE_FN(22)},
    {FLOAT4_ARRAY, S, EX_ASSIGNMENT, EX_SPARSE_FN(23)},
    {FLOAT8_ARRAY, S, EX_ASSIGNMENT, EX_SPARSE_FN(24)},
    {NUMERIC_ARRAY, S, EX_ASSIGNMENT, EX_SPARSE_FN(25)},
    {V, S, EX_IMPLICIT, EX_SPARSE_FN(28)},
    {H, S, EX_IMPLICIT, EX_SPARSE_FN(29)},
};

static const struct ex_opclass opclasses[] = {
    {2163500, "vector_ops", EX_BTREE, V, .is_default = true},
    {2163501, "vector_l2_ops", EX_HNSW, V, .is_default = false},
    {2163502, "vector_ip_ops", EX_HNSW, V, .is_default = false},
    {2163503, "vector_cosine_ops", EX_HNSW, V, .is_default = false},
    {2163504, "vector_l1_ops", EX_HNSW, V, .is_default = false},
    {2163505, "vector_l2_ops", EX_IVFFLAT, V, .is_default = true},
    {2163506, "vector_ip_ops", EX_IVFFLAT, V, .is_default = false},
    {2163507, "vector_cosine_ops", EX_IVFFLAT, V, .is_default = false},
    {2163510, "halfvec_ops", EX_BTREE, H, .is_default = true},
    {2163511, "halfvec_l2_ops", EX_HNSW, H, .is_default = false},
    {2163512, "halfvec_ip_ops", EX_HNSW, H, .is_default = false},
    {2163513, "halfvec_cosine_ops", EX_HNSW, H, .is_default = false},
    {2163514, "halfvec_l1_ops", EX_HNSW, H, .is_default = false},
    {2163515, "halfvec_l2_ops", EX_IVFFLAT, H, .is_default = false},
    {2163516, "halfvec_ip_ops", EX_IVFFLAT, H, .is_default = false},
    {2163517, "halfvec_cosine_ops", EX_IVFFLAT, H, .is_default = false},
    {2163520, "bit_hamming_ops", EX_HNSW, EX_BIT, .is_default = false},
    {2163521, "bit_jaccard_ops", EX_HNSW, EX_BIT, .is_default = false},
    {2163522, "bit_hamming_ops", EX_IVFFLAT, EX_BIT, .is_default = false},
    {2163530, "sparsevec_ops", EX_BTREE, S, .is_default = true},
    {2163531, "sparsevec_l2_ops", EX_HNSW, S, .is_default = false},
    {2163532, "sparsevec_ip_ops", EX_HNSW, S, .is_default = false},
    {2163533, "sparsevec_cosine_ops", EX_HNSW, S, .is_default = false},
    {2163534, "sparsevec_l1_ops", EX_HNSW, S, .is_default = false},
};

static const char *const unsupported[] = {"vector_accum", "vector_avg",
    "vector_combine", "vector_spherical_distance", "halfvec_accum",
    "halfvec_avg", "halfvec_combine", "halfvec_spherical_distance"};

static const struct ex_type *const types[] = {
    &ex_type_def_vector, &ex_type_def_halfvec};
static EX_AREA(area, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
static const struct ex_funcs *const areas[] = {&area, &ex_sparse_area};

EX_EXTENSION(vector, .name = "vector", .version = "0.8.1",
    .comment = "vectors of numbers, and the search for the nearest ones",
    .level = CL_FEATURE_VECTORS, EX_WITH(areas), .aggs = ex_vec_aggs,
    .n_aggs = sizeof ex_vec_aggs / sizeof *ex_vec_aggs, EX_WITH(opclasses),
    EX_WITH(unsupported));
