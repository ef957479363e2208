#include "expr/numeric/small.h"

#define THREE(p) p, 10 * (p), 100 * (p)
#define NINE(p)  THREE(p), THREE(1000 * (p)), THREE(1000000 * (p))
#define BILLION  ((__int128)1000000000)
#define POW18    (BILLION * BILLION)
#define POW27    (POW18 * BILLION)
#define POW36    (POW18 * POW18)

const __int128 num_small_pow10[NUM_SMALL_DIGITS + 1] = {
    NINE((__int128)1), NINE(BILLION), NINE(POW18), NINE(POW27), THREE(POW36)};

struct str
num_small_pack(struct arena *a, __int128 m, int scale)
{
	unsigned __int128 v = num_small_abs(m);
	size_t len = 1 + (size_t)(num_small_bits(m) + 7) / 8;
	uint8_t *p = arena_alloc_raw(a, len);

	ASSERT(scale >= 0 && scale <= NUM_SMALL_SCALE_MAX);
	p[0] = (uint8_t)(4 + 2 * scale + (m < 0));
	for (size_t i = 1; i < len; i++, v >>= 8)
		p[i] = (uint8_t)v;
	return str_of(p, len);
}

static __int128
quotient(__int128 x, __int128 y)
{
	unsigned __int128 divisor = num_small_abs(y);
	__int128 q = (__int128)((num_small_abs(x) + divisor / 2) / divisor);

	return (x < 0) != (y < 0) ? -q : q;
}

bool
num_small_round(struct num_small *x, int scale)
{
	if (scale < 0 || x->scale - scale > NUM_SMALL_DIGITS)
		return false;
	if (scale >= x->scale)
		return num_small_widen(x, scale);
	x->m = quotient(x->m, num_small_pow10[x->scale - scale]);
	x->scale = scale;
	return true;
}

bool
num_small_div(struct num_small *x, const struct num_small *y, int scale)
{
	if (!y->m || scale < x->scale || !num_small_widen(x, scale + y->scale))
		return false;
	x->m = quotient(x->m, y->m);
	x->scale = scale;
	return true;
}

int
num_small_lead(const struct num_small *x, int *weight)
{
	__int128 v = (__int128)num_small_abs(x->m);
	int digits = 1, exponent, shift;

	*weight = 0;
	if (!v)
		return 0;
	while (v >= num_small_pow10[digits])
		digits++;
	exponent = digits - 1 - x->scale;
	*weight = (exponent < 0 ? exponent - 3 : exponent) / 4;
	shift = x->scale + 4 * *weight;
	return (int)(shift < 0 ? v * num_small_pow10[-shift]
			       : v / num_small_pow10[shift]);
}

struct str
num_small_digits(const struct num_small *x, char *end)
{
	unsigned __int128 v = num_small_abs(x->m);
	char *p = end;

	for (; v >> 64; v /= 10)
		*--p = (char)('0' + (int)(v % 10));
	for (uint64_t low = (uint64_t)v; low; low /= 10)
		*--p = (char)('0' + low % 10);
	return str_of(p, (size_t)(end - p));
}
