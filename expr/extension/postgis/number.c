/* Coordinates as text. Numbers of ordinary size are converted exactly with
 * 128-bit integers, which is many times faster than printf and strtod. */
#include <math.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "base/float_bits.h"
#include "expr/extension/postgis/formats.h"
#include "expr/type.h"

__extension__ typedef unsigned __int128 wide;

/* Numbers between these two are written without an exponent. */
#define PLAIN_ABOVE 1e-8
#define PLAIN_BELOW 1e15

#define FRACTION_BITS 52
#define EXPONENT_BIAS 1023
#define TEXT_MAX      48
#define DIGITS_MAX    19 /* that always fit into 64 bits */
#define FIVES_MAX     27

static const uint64_t powers_of_five[FIVES_MAX + 1] = {1, 5, 25, 125, 625, 3125,
    15625, 78125, 390625, 1953125, 9765625, 48828125, 244140625, 1220703125,
    6103515625, 30517578125, 152587890625, 762939453125, 3814697265625,
    19073486328125, 95367431640625, 476837158203125, 2384185791015625,
    11920928955078125, 59604644775390625, 298023223876953125,
    1490116119384765625, 7450580596923828125};

/* The number digits / 10^places. */
struct decimal {
	uint64_t digits;
	int places;
};

static uint64_t
power_of_ten(int n)
{
	return powers_of_five[n] << n;
}

/* Rounds half to even. `more` tells that n was already cut short. */
static uint64_t
divide_rounded(uint64_t n, uint64_t unit, bool more)
{
	uint64_t q = n / unit, twice_rest = 2 * (n % unit);

	return q +
	       (twice_rest > unit || (twice_rest == unit && (more || q & 1)));
}

/* Scales d to 18 or 19 digits, along with the midpoints to its neighbours, and
 * then drops digits while an integer is left between the midpoints. */
static struct decimal
shortest_plain(double d)
{
	uint64_t hidden = UINT64_C(1) << FRACTION_BITS;
	uint64_t m = (double_bits(d) & (hidden - 1)) | hidden;
	int log2 = (int)(double_bits(d) >> FRACTION_BITS) - EXPONENT_BIAS;
	/* 1233 / 4096 approximates log10(2). */
	int places = 17 - (((log2 + 4096) * 1233 >> 12) - 1233);
	int shift = FRACTION_BITS + 2 - log2 - places, dropped = 0;
	wide five = powers_of_five[places], exact = 4 * m * five;
	uint64_t below =
	    (uint64_t)((exact - (m == hidden ? five : 2 * five)) >> shift);
	uint64_t last = (uint64_t)((exact + 2 * five - 1) >> shift), digits;

	for (; below / 10000 < last / 10000; dropped += 4)
		below /= 10000, last /= 10000;
	for (; below / 10 < last / 10; dropped++)
		below /= 10, last /= 10;
	digits = divide_rounded((uint64_t)(exact >> shift),
	    power_of_ten(dropped), exact >> shift << shift != exact);
	digits = digits <= below ? below + 1 : digits > last ? last : digits;
	return (struct decimal){digits, places - dropped};
}

static void
put_decimal(struct buf *b, struct decimal d, int64_t decimals, bool negative)
{
	char text[TEXT_MAX], *end = text + sizeof text, *p = end;

	if (d.places > decimals) {
		int extra = d.places - (int)decimals;

		d.digits =
		    extra >= DIGITS_MAX
			? 0
			: divide_rounded(d.digits, power_of_ten(extra), false);
		d.places -= extra;
	}
	negative = negative && d.digits;
	for (; d.places > 0 && d.digits % 10 == 0; d.places--)
		d.digits /= 10;
	for (; d.places < 0; d.places++)
		*--p = '0';
	for (int i = 0; i < d.places; i++, d.digits /= 10)
		*--p = (char)('0' + d.digits % 10);
	if (d.places)
		*--p = '.';
	do
		*--p = (char)('0' + d.digits % 10);
	while (d.digits /= 10);
	if (negative)
		*--p = '-';
	buf_put(b, p, (size_t)(end - p));
}

/* Rewrites the text of a float8, which has an exponent at these sizes. */
static void
put_scientific(struct buf *b, double d, int64_t decimals)
{
	struct decimal mantissa = {0, -1};
	size_t start = b->len;
	const char *p;
	long exponent;

	ex_out(b, &ex_env_default, val_double(EX_FLOAT8, fabs(d)));
	for (p = buf_cstr(b) + start; *p != 'e'; p++)
		if (*p != '.') {
			mantissa.digits =
			    mantissa.digits * 10 + (uint64_t)(*p - '0');
			mantissa.places++;
		}
	exponent = strtol(p + 1, NULL, 10);
	b->len = start;
	put_decimal(b, mantissa, decimals, d < 0);
	buf_printf(b, "e%+ld", exponent);
}

void
ex_geo_put_number(struct buf *b, double d, int64_t decimals)
{
	double size = fabs(d);

	decimals = decimals < 0 ? 0 : decimals;
	if (size > PLAIN_ABOVE && size < PLAIN_BELOW)
		put_decimal(b, shortest_plain(size), decimals, d < 0);
	else if (size == 0)
		buf_u8(b, '0');
	else if (isfinite(d))
		put_scientific(b, d, decimals);
	else
		ex_out(b, &ex_env_default, val_double(EX_FLOAT8, d));
}

void
ex_geo_put_point(struct buf *b, const struct geo_point *p, bool with_z,
    char separator, int64_t decimals)
{
	ex_geo_put_number(b, p->x, decimals);
	buf_u8(b, (uint8_t)separator);
	ex_geo_put_number(b, p->y, decimals);
	if (with_z) {
		buf_u8(b, (uint8_t)separator);
		ex_geo_put_number(b, p->z, decimals);
	}
}

/* The nearest double. The quotient has more bits than a double, and its last
 * bit records a remainder, so one rounding is exact. */
static double
nearest_double(struct decimal d)
{
	uint64_t five = powers_of_five[d.places], q;
	int shift;
	wide n;

	if (d.digits >> FRACTION_BITS == 0 && d.places <= DIGITS_MAX)
		return (double)d.digits / (double)power_of_ten(d.places);
	if (d.digits == 0)
		return 0;
	shift = 62 + __builtin_clzll(d.digits) - __builtin_clzll(five);
	n = (wide)d.digits << (shift + 1);
	q = (uint64_t)(n / five);
	q |= (wide)q * five != n;
	return (double)q *
	       double_of_bits((uint64_t)(EXPONENT_BIAS - shift - 1 - d.places)
			      << FRACTION_BITS);
}

/* The length of the exponent at the start of s; 0 if there is none. */
static size_t
exponent_length(struct str s)
{
	size_t first, n;

	if (s.len < 2 || (s.p[0] != 'e' && s.p[0] != 'E'))
		return 0;
	n = first = s.p[1] == '+' || s.p[1] == '-' ? 2 : 1;
	while (n < s.len && ascii_is_digit(s.p[n]))
		n++;
	return n > first ? n : 0;
}

bool
ex_geo_take_number(struct arena *a, struct str *s, double *out)
{
	bool negative = s->len && s->p[0] == '-', dot = false;
	size_t at = negative, significant = 0, places = 0, exponent;
	uint64_t digits = 0;

	for (; at < s->len; at++) {
		char c = s->p[at];

		if (ascii_is_digit(c)) {
			significant += significant || c != '0';
			digits = significant > DIGITS_MAX
				     ? 0
				     : digits * 10 + (uint64_t)(c - '0');
			places += dot;
		} else if (c == '.' && !dot) {
			dot = true;
		} else {
			break;
		}
	}
	if (at == (size_t)negative + dot)
		return false;
	exponent = dot && !places ? 0 : exponent_length(str_skip(*s, at));
	if (exponent || significant > DIGITS_MAX || places > FIVES_MAX) {
		*out = strtod(arena_cstr(a, str_of(s->p, at + exponent)), NULL);
	} else {
		*out = nearest_double((struct decimal){digits, (int)places});
		*out = negative ? -*out : *out;
	}
	*s = str_skip(*s, at + exponent);
	return true;
}
