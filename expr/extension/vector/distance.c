/* Distances between vectors. Sums are of type float, as in pgvector. Their
 * order is fixed, because indexes on expressions may store the results. */
#include <math.h>

#include "expr/extension/vector/simd.h"
#include "expr/extension/vector/vector.h"

/* Independent sums, so that an addition need not wait for the previous one. */
#define CHAINS 4u

bool ex_has_avx2;

#ifdef __x86_64__
__attribute__((constructor)) static void
detect_instructions(void)
{
	__builtin_cpu_init();
	ex_has_avx2 = __builtin_cpu_supports("avx2");
}
#endif

struct sums {
	float main;
	float xx, yy; /* for the cosine */
};

struct lane_sums {
	ex_floats main, xx, yy;
};

/* Moves the exponent of each half to its place in a float. A subnormal number
 * gets an implicit leading bit that way, which is then subtracted. */
EX_KERNEL void
load_halves(ex_floats *to, const char *p)
{
	ex_shorts halves;
	ex_ints h, subnormal, bits;

	memcpy(&halves, p, sizeof halves);
	h = __builtin_convertvector(halves, ex_ints);
	subnormal = ((h & 0x7c00) - 1) >> 31;
	bits = ((h & 0x7fff) << 13) + (112 << 23) + (subnormal & (1 << 23));
	*to = (ex_floats)bits - (ex_floats)(subnormal & (113 << 23));
	*to = (ex_floats)((ex_ints)*to | (-(h >> 15) & INT32_MIN));
}

EX_KERNEL void
load(ex_floats *to, const struct val *v, bool half, size_t at)
{
	if (half)
		load_halves(to, v->u.s.p + 2 * at);
	else
		memcpy(to, v->u.s.p + 4 * at, sizeof *to);
}

EX_KERNEL void
add_lanes(struct lane_sums *s, enum ex_vec_metric metric, bool half,
    const struct val *pair, size_t at)
{
	ex_floats x, y;

	load(&x, &pair[0], half, at);
	load(&y, &pair[1], half, at);
	if (metric == EX_VEC_L2)
		s->main += (x - y) * (x - y);
	else if (metric == EX_VEC_L1)
		s->main += (ex_floats)((ex_ints)(x - y) & INT32_MAX);
	else
		s->main += x * y;
	if (metric == EX_VEC_COSINE) {
		s->xx += x * x;
		s->yy += y * y;
	}
}

EX_KERNEL float
total(const ex_floats *a, const ex_floats *b, const ex_floats *c,
    const ex_floats *d)
{
	ex_floats s = (*a + *b) + (*c + *d);

	return ((s[0] + s[1]) + (s[2] + s[3])) +
	       ((s[4] + s[5]) + (s[6] + s[7]));
}

/* Prefetches one cache line for each vector, since either may be the column. */
EX_KERNEL void
look_ahead(const struct val *pair, size_t byte)
{
	ex_prefetch_next_page(pair[0].u.s.p + byte);
	ex_prefetch_next_page(pair[1].u.s.p + byte);
}

/* Sums the whole groups of eight elements. */
EX_KERNEL struct sums
sum_groups(enum ex_vec_metric metric, bool half, const struct val *pair)
{
	struct lane_sums a = {{0}, {0}, {0}}, b = a, c = a, d = a;
	size_t n = ex_vec_dims(pair[0]), at = 0;

	for (; at + CHAINS * EX_LANES <= n; at += CHAINS * EX_LANES) {
		look_ahead(pair, (half ? 2 : 4) * at);
		if (!half)
			look_ahead(pair, 4 * (at + 2 * EX_LANES));
		add_lanes(&a, metric, half, pair, at);
		add_lanes(&b, metric, half, pair, at + EX_LANES);
		add_lanes(&c, metric, half, pair, at + 2 * EX_LANES);
		add_lanes(&d, metric, half, pair, at + 3 * EX_LANES);
	}
	for (; at + EX_LANES <= n; at += EX_LANES)
		add_lanes(&a, metric, half, pair, at);
	return (struct sums){total(&a.main, &b.main, &c.main, &d.main),
	    total(&a.xx, &b.xx, &c.xx, &d.xx),
	    total(&a.yy, &b.yy, &c.yy, &d.yy)};
}

/* Each metric, type and instruction set gets a loop of its own. */
#define KERNEL(name, target, metric, half)                                     \
	target static struct sums name(const struct val *pair)                 \
	{                                                                      \
		return sum_groups(metric, half, pair);                         \
	}
#define KERNELS(name, metric)                                                  \
	KERNEL(name##_float, , metric, false)                                  \
	KERNEL(name##_half, , metric, true)                                    \
	KERNEL(name##_float_avx2, EX_AVX2, metric, false)                      \
	KERNEL(name##_half_avx2, EX_AVX2, metric, true)

KERNELS(l2, EX_VEC_L2)
KERNELS(inner, EX_VEC_INNER)
KERNELS(cosine, EX_VEC_COSINE)
KERNELS(l1, EX_VEC_L1)

static struct sums (*const kernels[][4])(const struct val *pair) = {
    [EX_VEC_L2] = {l2_float, l2_half, l2_float_avx2, l2_half_avx2},
    [EX_VEC_INNER] = {inner_float, inner_half, inner_float_avx2,
	inner_half_avx2},
    [EX_VEC_COSINE] = {cosine_float, cosine_half, cosine_float_avx2,
	cosine_half_avx2},
    [EX_VEC_L1] = {l1_float, l1_half, l1_float_avx2, l1_half_avx2},
};

static struct sums
sums_of(enum ex_vec_metric metric, struct val x, struct val y)
{
	const struct val pair[] = {x, y};
	uint32_t n = ex_vec_dims(x);
	struct sums s;

	ASSERT(x.type == y.type && x.u.s.len == y.u.s.len);
	s = kernels[metric][2 * ex_has_avx2 + (x.type == EX_HALFVEC)](pair);
	for (uint32_t i = n - n % EX_LANES; i < n; i++) {
		float a = ex_vec_get(x, i), b = ex_vec_get(y, i);

		s.main += metric == EX_VEC_L2   ? (a - b) * (a - b)
			  : metric == EX_VEC_L1 ? fabsf(a - b)
						: a * b;
		s.xx += a * a;
		s.yy += b * b;
	}
	return s;
}

double
ex_vec_squared_distance(struct val x, struct val y)
{
	return (double)sums_of(EX_VEC_L2, x, y).main;
}

double
ex_vec_distance_of_sums(
    enum ex_vec_metric metric, float sum, float xx, float yy)
{
	double d = (double)sum;

	if (metric == EX_VEC_COSINE)
		d /= sqrt((double)xx * (double)yy);
	/* The sign of a computed NaN differs between processors. */
	if (isnan(d))
		return (double)NAN;
	if (metric == EX_VEC_COSINE)
		return 1 - (d > 1 ? 1 : d < -1 ? -1 : d);
	return metric == EX_VEC_L2 ? sqrt(d) : metric == EX_VEC_INNER ? -d : d;
}

double
ex_vec_distance(enum ex_vec_metric metric, struct val x, struct val y)
{
	struct sums s = sums_of(metric, x, y);

	return ex_vec_distance_of_sums(metric, s.main, s.xx, s.yy);
}
