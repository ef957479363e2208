/* The functions and operators of sparsevec. vector.c has the casts to it. */
#include "expr/extension/vector/sparse.h"

#include <math.h>

#include "expr/extension/vector/simd.h" /* no fused operations */

/* ---- distances ---- */

struct sums {
	float main, xx, yy;
};

static struct ex_sparse_element
element_or_end(struct val v, uint32_t i)
{
	return i < ex_sparse_count(v)
		   ? ex_sparse_get(v, i)
		   : (struct ex_sparse_element){UINT32_MAX, 0};
}

/* Sums over the positions at which either vector has an element, in order. */
static struct err *
sum_pairs(const struct ex_ctx *ctx, enum ex_vec_metric metric,
    const struct val *args, struct sums *s)
{
	*s = (struct sums){0, 0, 0};
	for (uint32_t i = 0, k = 0;;) {
		struct ex_sparse_element a = element_or_end(args[0], i);
		struct ex_sparse_element b = element_or_end(args[1], k);
		float x = a.at <= b.at ? a.x : 0, y = b.at <= a.at ? b.x : 0;

		if (x == 0 && y == 0)
			break;
		s->main += metric == EX_VEC_L2   ? (x - y) * (x - y)
			   : metric == EX_VEC_L1 ? fabsf(x - y)
						 : x * y;
		s->xx += x * x;
		s->yy += y * y;
		i += a.at <= b.at;
		k += b.at <= a.at;
	}
	return ex_vec_check_same(ctx->arena, EX_SPARSEVEC,
	    ex_sparse_dims(args[0]), ex_sparse_dims(args[1]));
}

#define DISTANCE(name, metric, formula)                                        \
	BODY(name)                                                             \
	{                                                                      \
		struct sums s;                                                 \
                                                                               \
		UNUSED(n);                                                     \
		TRY(sum_pairs(ctx, metric, args, &s));                         \
		ex_set_double(out, formula);                                   \
		return NULL;                                                   \
	}
#define OF_SUMS(metric) ex_vec_distance_of_sums(metric, s.main, s.xx, s.yy)

DISTANCE(l2, EX_VEC_L2, OF_SUMS(EX_VEC_L2))
DISTANCE(l2_squared, EX_VEC_L2, (double)s.main)
DISTANCE(negative_inner, EX_VEC_INNER, OF_SUMS(EX_VEC_INNER))
DISTANCE(inner, EX_VEC_INNER, -OF_SUMS(EX_VEC_INNER))
DISTANCE(cosine, EX_VEC_COSINE, OF_SUMS(EX_VEC_COSINE))
DISTANCE(l1, EX_VEC_L1, OF_SUMS(EX_VEC_L1))

/* ---- norms ---- */

static double
norm_of(struct val v)
{
	double sum = 0;

	for (uint32_t i = 0; i < ex_sparse_count(v); i++) {
		double x = (double)ex_sparse_get(v, i).x;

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
	double length = norm_of(args[0]);
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	buf_le32(&b, ex_sparse_dims(args[0]));
	for (uint32_t i = 0; i < ex_sparse_count(args[0]); i++) {
		struct ex_sparse_element e = ex_sparse_get(args[0], i);

		e.x = (float)((double)e.x / length);
		TRY(ex_sparse_append(&b, e));
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- casts ---- */

BODY(to_dense)
{
	uint32_t dims = ex_sparse_dims(args[0]);
	float *all;

	UNUSED(n);
	TRY(ex_vec_check_dims(ctx->arena, out->type, dims));
	all = NEW_N(ctx->arena, float, dims);
	for (uint32_t i = 0; i < ex_sparse_count(args[0]); i++) {
		struct ex_sparse_element e = ex_sparse_get(args[0], i);

		all[e.at] = e.x;
	}
	return ex_vec_make(ctx->arena, all, dims, out);
}

/* ---- tables ---- */

#define S  EX_SPARSEVEC
#define ID EX_SPARSE_FN

#define MEASURE(n, name, body)                                                 \
	FN_ROBUST(ID(n), "vector." name, body, EX_FLOAT8, S, S)

static const struct ex_func funcs[] = {
    EX_TYPE_IO("vector.sparsevec_", S),
    MEASURE(EX_VEC_L2, "l2_distance", l2),
    MEASURE(EX_VEC_INNER, "sparsevec_negative_inner_product", negative_inner),
    MEASURE(EX_VEC_COSINE, "cosine_distance", cosine),
    MEASURE(EX_VEC_L1, "l1_distance", l1),
    MEASURE(4, "inner_product", inner),
    MEASURE(5, "sparsevec_l2_squared_distance", l2_squared),
    FN(ID(7), "vector.l2_norm", norm, EX_FLOAT8, S),
    FN(ID(8), "vector.l2_normalize", normalize, S, S),
    ORDER_FUNCS(
	"vector.sparsevec_", S, ID(15), ID(16), ID(17), ID(18), ID(19), ID(20)),
    FN(ID(21), "vector.sparsevec_cmp", ex_order_cmp, EX_INT4, S, S),
    FN(ID(26), "vector.sparsevec_to_vector", to_dense, EX_VECTOR, S),
    FN(ID(27), "vector.sparsevec_to_halfvec", to_dense, EX_HALFVEC, S),
};

static const struct ex_op ops[] = {
    {"<->", S, S, ID(EX_VEC_L2)},
    {"<#>", S, S, ID(EX_VEC_INNER)},
    {"<=>", S, S, ID(EX_VEC_COSINE)},
    {"<+>", S, S, ID(EX_VEC_L1)},
    ORDER_OPS(S, ID(15), ID(16), ID(17), ID(18), ID(19), ID(20)),
};

static const struct ex_cast casts[] = {
    {S, EX_VECTOR, EX_ASSIGNMENT, ID(26)},
    {S, EX_HALFVEC, EX_ASSIGNMENT, ID(27)},
};

static const struct ex_type *const types[] = {&ex_type_def_sparsevec};
EX_AREA(ex_sparse_area, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
