/* Makes the code of a vector. It is stored, and replicas compare it, so every
 * constant and the order of every sum here are part of the format. */
#include <math.h>

#include "expr/extension/vector/code_int.h"

#define ROUNDS 4u
/* The best step of 256 uniform levels for a standard normal variable. */
#define STEP 0.0308

bool
ex_code_metric(const struct cl_index *x, enum ex_vec_metric *metric)
{
	static const char *const classes[][2] = {
	    [EX_VEC_L2] = {"vector_l2_ops", "halfvec_l2_ops"},
	    [EX_VEC_INNER] = {"vector_ip_ops", "halfvec_ip_ops"},
	    [EX_VEC_COSINE] = {"vector_cosine_ops", "halfvec_cosine_ops"}};
	const struct cl_index_column *c = x->columns;

	if (x->n_columns != 1 ||
	    (c->type != EX_VECTOR && c->type != EX_HALFVEC) ||
	    !(str_eq(x->method, STR("hnsw")) ||
		str_eq(x->method, STR("ivfflat"))))
		return false;
	/* The only default class is the first one. */
	for (*metric = EX_VEC_L2; *metric <= EX_VEC_COSINE; ++*metric)
		if (!c->opclass.len ||
		    str_eq(c->opclass,
			str_c(classes[*metric][c->type == EX_HALFVEC])))
			return true;
	return false;
}

/* ---- a fixed pseudorandom rotation ---- */

/* Multiplies the elements by a factor and by signs from a linear congruential
 * generator. */
static void
flip_signs(float *x, uint32_t n, float factor, uint64_t *state)
{
	const float factors[] = {factor, -factor};

	for (uint32_t i = 0; i < n; i += 16) {
		*state = *state * 6364136223846793005u + 1442695040888963407u;
		for (uint32_t k = 0; k < 16; k++)
			x[i + k] *= factors[*state >> (48 + k) & 1];
	}
}

/* Replaces x[i] and x[n + i] by their sum and their difference. */
static inline void
butterflies(float *x, uint32_t n)
{
	uint32_t i = 0;

	for (; i + EX_LANES <= n; i += EX_LANES) {
		ex_floats a, b, sum;

		memcpy(&a, x + i, sizeof a);
		memcpy(&b, x + n + i, sizeof b);
		sum = a + b;
		b = a - b;
		memcpy(x + i, &sum, sizeof sum);
		memcpy(x + n + i, &b, sizeof b);
	}
	for (; i < n; i++) {
		float sum = x[i] + x[n + i];

		x[n + i] = x[i] - x[n + i];
		x[i] = sum;
	}
}

/* A Walsh-Hadamard transform needs a power of two. So the rounds apply it to
 * the first and the last elements in turn, and then mix the two halves. */
static void
rotate(float *x, uint32_t n)
{
	uint32_t size = 1u << (31 - __builtin_clz(n));
	uint64_t state = 0;

	for (uint32_t round = 0; round < ROUNDS; round++) {
		float *part = round % 2 ? x + n - size : x;

		flip_signs(part, size, 1 / sqrtf((float)size), &state);
		for (uint32_t span = 1; span < size; span *= 2)
			for (uint32_t i = 0; i < size; i += 2 * span)
				butterflies(part + i, span);
		if (size == n)
			continue;
		flip_signs(x, n, sqrtf(0.5f), &state);
		butterflies(x, n / 2);
	}
}

float *
ex_code_direction(struct arena *a, struct val v, double *norm)
{
	uint32_t dims = ex_vec_dims(v), n = ex_code_padded(dims);
	float *x = NEW_N(a, float, n), inverse;
	double sum = 0;

	for (uint32_t i = 0; i < dims; i++) {
		x[i] = ex_vec_get(v, i);
		sum += (double)x[i] * (double)x[i];
	}
	*norm = sqrt(sum);
	if (!(*norm >= EX_CODE_NORM_MIN && *norm <= EX_CODE_NORM_MAX) ||
	    dims > EX_CODE_DIMS_MAX)
		return NULL;
	inverse = (float)(1 / *norm);
	for (uint32_t i = 0; i < dims; i++)
		x[i] *= inverse;
	rotate(x, n);
	return x;
}

/* ---- quantization ---- */

/* Level k stands for the number 2k - 255, so its top bit is the sign. A scale
 * is 1 over the inner product of the signs or of these numbers with the
 * direction, which makes estimates unbiased. */
static void
quantize(struct buf *b, const float *x, uint32_t n)
{
	uint8_t *bytes = arena_alloc_raw(b->arena, n);
	double per_step = sqrt(n) / STEP;
	double by_signs = 0, product = 0, squares = 0, tangent2;

	for (uint32_t i = 0; i < n; i++) {
		double size = fabs((double)x[i]), steps = size * per_step;
		int magnitude = steps < 127 ? (int)steps : 127;

		by_signs += size;
		product += size * (2 * magnitude + 1);
		squares += (2 * magnitude + 1) * (2 * magnitude + 1);
		bytes[i] = (uint8_t)(128 + (magnitude ^ -(x[i] < 0)));
	}
	tangent2 = fmax(0, squares / (product * product) - 1);
	ex_code_put_float(b, (float)(1 / by_signs));
	ex_code_put_float(b, (float)(1 / product));
	ex_code_put_float(b, (float)sqrt(tangent2 / (n - 1)));
	buf_put(b, bytes, n);
}

struct str
ex_code_of(struct arena *a, struct val v)
{
	const float *x;
	struct buf b;
	double norm;

	if (v.null)
		return STR_NONE;
	x = ex_code_direction(a, v, &norm);
	buf_init(&b, a);
	buf_u8(&b, EX_CODE_FORMAT);
	buf_le16(&b, (uint16_t)ex_vec_dims(v));
	ex_code_put_float(&b, x || norm == 0 ? (float)norm : INFINITY);
	if (x)
		quantize(&b, x, ex_code_padded(ex_vec_dims(v)));
	return buf_view(&b);
}
