/* hashtext(), hashint4() and their like, from which applications derive the
 * keys of advisory locks.  The hash is Bob Jenkins's lookup3, with the initial
 * state that gives PostgreSQL's values on a little-endian machine. */
#include <endian.h>
#include <math.h>

#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/text/lookup3.h"

#define BLOCK 12u

static uint32_t
rotate(uint32_t x, int bits)
{
	return x << bits | x >> (32 - bits);
}

static void
mix(uint32_t h[3])
{
	static const int bits[] = {4, 6, 8, 16, 19, 4};

	for (int i = 0; i < 6; i++) {
		uint32_t *x = &h[i % 3], *z = &h[(i + 2) % 3];

		*x = (*x - *z) ^ rotate(*z, bits[i]);
		*z += h[(i + 1) % 3];
	}
}

static void
finish(uint32_t h[3])
{
	static const int bits[] = {14, 11, 25, 16, 4, 14, 24};

	for (int i = 0; i < 7; i++) {
		uint32_t *x = &h[(i + 2) % 3], y = h[(i + 1) % 3];

		*x = (*x ^ y) - rotate(y, bits[i]);
	}
}

uint64_t
ex_lookup3(struct str s, uint64_t seed)
{
	uint32_t first = 0x9e3779b9u + (uint32_t)s.len + 3923095u;
	uint32_t h[3] = {first, first, first};
	size_t whole = s.len - s.len % BLOCK;

	if (seed) {
		h[0] += (uint32_t)(seed >> 32);
		h[1] += (uint32_t)seed;
		mix(h);
	}
	for (size_t i = 0; i < s.len; i++) {
		size_t at = i % BLOCK;

		guard_poll();
		/* A partial block skips the low byte of its last word. */
		at += i >= whole && at >= 8;
		h[at / 4] += (uint32_t)(uint8_t)s.p[i] << (at % 4 * 8);
		if (i < whole && at == BLOCK - 1)
			mix(h);
	}
	finish(h);
	return (uint64_t)h[1] << 32 | h[2];
}

/* An extended function takes a seed as its second argument. */
static struct val
hashed(struct str bytes, const struct val *args, uint32_t n)
{
	if (n == 1)
		return val_int(
		    EX_INT4, (int32_t)(uint32_t)ex_lookup3(bytes, 0));
	return val_int(
	    EX_INT8, (int64_t)ex_lookup3(bytes, (uint64_t)args[1].u.i));
}

BODY(hash_text)
{
	UNUSED(ctx);
	*out = hashed(args[0].u.s, args, n);
	return NULL;
}

/* Equal integers of all widths have the same hash. */
BODY(hash_integer)
{
	int64_t i = args[0].u.i;
	uint32_t word = htole32((uint32_t)(i ^ ((i < 0 ? ~i : i) >> 32)));

	UNUSED(ctx);
	*out = hashed(str_of(&word, sizeof word), args, n);
	return NULL;
}

BODY(hash_float)
{
	double d = isnan(args[0].u.d) ? (double)NAN : args[0].u.d;
	uint64_t bits;

	UNUSED(ctx);
	memcpy(&bits, &d, sizeof bits);
	bits = htole64(bits);
	if (d == 0)
		ex_set_int(out, n == 1 ? 0 : args[1].u.i);
	else
		*out = hashed(str_of(&bits, sizeof bits), args, n);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(400, "hashtext", hash_text, EX_INT4, EX_TEXT),
    FN(448, "hashtextextended", hash_text, EX_INT8, EX_TEXT, EX_INT8),
    FN(449, "hashint2", hash_integer, EX_INT4, EX_INT2),
    FN(441, "hashint2extended", hash_integer, EX_INT8, EX_INT2, EX_INT8),
    FN(450, "hashint4", hash_integer, EX_INT4, EX_INT4),
    FN(425, "hashint4extended", hash_integer, EX_INT8, EX_INT4, EX_INT8),
    FN(949, "hashint8", hash_integer, EX_INT4, EX_INT8),
    FN(442, "hashint8extended", hash_integer, EX_INT8, EX_INT8, EX_INT8),
    FN(451, "hashfloat4", hash_float, EX_INT4, EX_FLOAT4),
    FN(443, "hashfloat4extended", hash_float, EX_INT8, EX_FLOAT4, EX_INT8),
    FN(452, "hashfloat8", hash_float, EX_INT4, EX_FLOAT8),
    FN(444, "hashfloat8extended", hash_float, EX_INT8, EX_FLOAT8, EX_INT8),
    FN(453, "hashoid", hash_integer, EX_INT4, EX_OID),
    FN(445, "hashoidextended", hash_integer, EX_INT8, EX_OID, EX_INT8),
    FN(455, "hashname", hash_text, EX_INT4, EX_NAME),
    FN(447, "hashnameextended", hash_text, EX_INT8, EX_NAME, EX_INT8),
};
EX_FUNCS(ex_funcs_text_hash);
