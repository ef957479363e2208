#include "expr/series/packing.h"

#include <endian.h>

#include "expr/type_impl.h"

#define BLOCK 128u

static int64_t
difference(const int64_t *v)
{
	return (int64_t)((uint64_t)v[0] - (uint64_t)v[-1]);
}

static int64_t
common_divisor(const int64_t *v, uint32_t n)
{
	uint64_t g = 0;

	for (uint32_t i = 1; i < n && g != 1; i++) {
		int64_t d = difference(v + i);
		uint64_t x = d < 0 ? 0 - (uint64_t)d : (uint64_t)d;

		while (x && x != g) {
			uint64_t rest = g % x;

			g = x;
			x = rest;
		}
	}
	return g && g <= INT64_MAX ? (int64_t)g : 1;
}

static void
pack_block(struct buf *out, const int64_t *v, uint32_t n, int64_t divisor)
{
	uint64_t words[BLOCK + 1] = {0}, bits = 0;
	int64_t q[BLOCK], least = INT64_MAX;
	unsigned width;

	for (uint32_t i = 0; i < n; i++) {
		q[i] = difference(v + i);
		if (divisor > 1)
			q[i] /= divisor;
		if (q[i] < least)
			least = q[i];
	}
	for (uint32_t i = 0; i < n; i++)
		bits |= (uint64_t)q[i] - (uint64_t)least;
	width = bits ? 64 - (unsigned)__builtin_clzll(bits) : 0;
	for (uint32_t i = 0, at = 0; width && i < n; i++, at += width) {
		uint64_t u = (uint64_t)q[i] - (uint64_t)least;

		words[at / 64] |= htole64(u << at % 64);
		words[at / 64 + 1] |= htole64(u >> 1 >> (63 - at % 64));
	}
	buf_varint(out, ex_zigzag(least));
	buf_u8(out, (uint8_t)width);
	buf_put(out, words, (n * width + 7) / 8);
}

void
ex_pack_integers(struct buf *out, const int64_t *v, uint32_t n)
{
	int64_t divisor = common_divisor(v, n);

	buf_varint(out, ex_zigzag(v[0]));
	if (n > 1)
		buf_varint(out, (uint64_t)divisor);
	for (uint32_t i = 1; i < n; i += BLOCK)
		pack_block(out, v + i, n - i < BLOCK ? n - i : BLOCK, divisor);
}

/* Reads the field at a bit position; 16 bytes from there on are readable. */
static inline uint64_t
field_at(const uint8_t *bytes, uint32_t at, unsigned width)
{
	uint64_t word;

	memcpy(&word, bytes + at / 8, sizeof word);
	word = le64toh(word) >> at % 8;
	if (width > 56)
		word |= (uint64_t)bytes[at / 8 + 8] << 1 << (63 - at % 8);
	return word & UINT64_MAX >> (64 - width);
}

static bool
unpack_block(struct cur *c, int64_t *v, uint32_t n, uint64_t divisor)
{
	uint64_t step = (uint64_t)ex_unzigzag(cur_varint(c)) * divisor;
	uint64_t value = (uint64_t)v[-1];
	unsigned width = cur_u8(c);
	struct str bytes = cur_bytes(c, (n * width + 7) / 8);
	uint8_t padded[BLOCK * 8 + 16];
	const uint8_t *p = (const uint8_t *)bytes.p;

	if (!cur_ok(c) || width > 64)
		return false;
	for (uint32_t i = 0; !width && i < n; i++)
		v[i] = (int64_t)(value += step);
	if (width && c->left < 16) {
		p = memcpy(padded, p, bytes.len);
		memset(padded + bytes.len, 0, 16);
	}
	for (uint32_t i = 0; width && i < n; i++)
		v[i] = (int64_t)(value += step + field_at(p, i * width, width) *
						     divisor);
	return true;
}

bool
ex_unpack_integers(struct str bytes, int64_t *v, uint32_t n)
{
	struct cur c = cur_of(bytes);
	uint64_t divisor;

	v[0] = ex_unzigzag(cur_varint(&c));
	divisor = n > 1 ? cur_varint(&c) : 1;
	for (uint32_t i = 1; i < n; i += BLOCK)
		if (!unpack_block(
			&c, v + i, n - i < BLOCK ? n - i : BLOCK, divisor))
			return false;
	return cur_done(&c);
}
