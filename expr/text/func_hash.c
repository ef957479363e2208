/* hashtext() and hashtextextended(), from which applications derive the keys of
 * advisory locks.  The hash is Bob Jenkins's lookup3, with the initial state
 * that gives PostgreSQL's values on a little-endian machine. */
#include "base/guard.h"
#include "expr/func_int.h"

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

static uint64_t
hash_of(struct str s, uint64_t seed)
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

BODY(hash_text)
{
	UNUSED(ctx);
	if (n == 1)
		ex_set_int(out, (int32_t)(uint32_t)hash_of(args[0].u.s, 0));
	else
		ex_set_int(
		    out, (int64_t)hash_of(args[0].u.s, (uint64_t)args[1].u.i));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(400, "hashtext", hash_text, EX_INT4, EX_TEXT),
    FN(448, "hashtextextended", hash_text, EX_INT8, EX_TEXT, EX_INT8),
};
EX_FUNCS(ex_funcs_text_hash);
