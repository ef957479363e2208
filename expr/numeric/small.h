/* Finite numerics that fit a machine integer, and arithmetic on them.
 *
 * A function that returns false has changed no value, and the caller computes
 * with GMP instead. Both ways give the same packed form. */
#ifndef EXPR_NUMERIC_SMALL_H
#define EXPR_NUMERIC_SMALL_H

#include "expr/numeric/numeric.h"

/* Magnitudes stay below 2^125 between steps, so a sum cannot overflow. */
#define NUM_SMALL_BITS      125
#define NUM_SMALL_DIGITS    38 /* the largest power of ten in 127 bits */
#define NUM_SMALL_SCALE_MAX 61 /* the head of the packed form is one byte */

struct num_small {
	__int128 m; /* the value is m / 10^scale */
	int scale;
};

extern const __int128 num_small_pow10[NUM_SMALL_DIGITS + 1];

static inline unsigned __int128
num_small_abs(__int128 m)
{
	return m < 0 ? -(unsigned __int128)m : (unsigned __int128)m;
}

static inline int
num_small_bits(__int128 m)
{
	unsigned __int128 v = num_small_abs(m);

	return v >> 64 ? 128 - __builtin_clzll((uint64_t)(v >> 64))
	       : v     ? 64 - __builtin_clzll((uint64_t)v)
		       : 0;
}

static inline bool
num_small_load(struct str x, struct num_small *out)
{
	const uint8_t *p = (const uint8_t *)x.p;
	uint64_t high = 0, low = 0;
	size_t i = x.len - 1;

	if (i > NUM_SMALL_BITS / 8 || p[0] < 4 || p[0] >= 0x80)
		return false;
	for (; i > 8; i--)
		high = high << 8 | p[i];
	for (; i > 0; i--)
		low = low << 8 | p[i];
	out->m = (__int128)high << 64 | low;
	if (p[0] & 1)
		out->m = -out->m;
	out->scale = (p[0] - 4) >> 1;
	return true;
}

/* Multiplies x by m / 10^scale. */
static inline bool
num_small_mul(struct num_small *x, __int128 m, int scale)
{
	if (x->scale + scale > NUM_SMALL_SCALE_MAX)
		return false;
	if ((x->m != (int64_t)x->m || m != (int32_t)m) &&
	    num_small_bits(x->m) + num_small_bits(m) > NUM_SMALL_BITS)
		return false;
	x->m *= m;
	x->scale += scale;
	return true;
}

/* Appends zeros until x has at least that scale. */
static inline bool
num_small_widen(struct num_small *x, int scale)
{
	int zeros = scale - x->scale;

	return zeros <= 0 ||
	       (zeros <= NUM_SMALL_DIGITS &&
		   num_small_mul(x, num_small_pow10[zeros], zeros));
}

/* Loads two values at the larger of their scales. */
static inline __attribute__((always_inline)) bool
num_small_pair(
    struct str x, struct str y, struct num_small *p, struct num_small *q)
{
	return num_small_load(x, p) && num_small_load(y, q) &&
	       num_small_widen(p, q->scale) && num_small_widen(q, p->scale);
}

struct str num_small_pack(struct arena *a, __int128 m, int scale);
/* These round half away from zero, to a scale that is not negative. */
bool num_small_round(struct num_small *x, int scale);
bool num_small_div(struct num_small *x, const struct num_small *y, int scale);
/* The leading digit of x in base 10000, and its weight; both 0 for zero. */
int num_small_lead(const struct num_small *x, int *weight);
/* Writes the digits of the magnitude, at most NUM_SMALL_DIGITS of them and none
 * for zero, so that they end before `end`. */
struct str num_small_digits(const struct num_small *x, char *end);

#endif
