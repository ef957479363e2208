#include "base/cur_inline.h"
#include "base/float_bits.h"

struct cur
cur_of(struct str s)
{
	return (struct cur){(const uint8_t *)s.p, s.len, false};
}

bool
cur_ok(const struct cur *c)
{
	return !c->bad;
}

bool
cur_done(const struct cur *c)
{
	return !c->bad && c->left == 0;
}

static inline uint64_t
take_be(struct cur *c, size_t n)
{
	const uint8_t *p = cur_take(c, n);
	uint64_t v = 0;

	if (!p)
		return 0;
#pragma GCC unroll 8
	for (size_t i = 0; i < n; i++)
		v |= (uint64_t)p[i] << (8 * (n - 1 - i));
	return v;
}

uint8_t
cur_u8(struct cur *c)
{
	return (uint8_t)cur_take_le(c, 1);
}

uint16_t
cur_le16(struct cur *c)
{
	return (uint16_t)cur_take_le(c, 2);
}

uint32_t
cur_le32(struct cur *c)
{
	return (uint32_t)cur_take_le(c, 4);
}

uint64_t
cur_le64(struct cur *c)
{
	return cur_take_le(c, 8);
}

uint16_t
cur_be16(struct cur *c)
{
	return (uint16_t)take_be(c, 2);
}

uint32_t
cur_be32(struct cur *c)
{
	return (uint32_t)take_be(c, 4);
}

uint64_t
cur_be64(struct cur *c)
{
	return take_be(c, 8);
}

double
cur_double(struct cur *c)
{
	return double_of_bits(cur_le64(c));
}

uint64_t
cur_varint(struct cur *c)
{
	uint64_t v = 0;

	if (!c->bad && c->left && *c->p < 0x80) {
		c->left--;
		return *c->p++;
	}
	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint64_t byte = cur_take_le(c, 1);

		if (c->bad)
			return 0;
		/* The tenth byte has room for one bit; a last byte of zero
		 * would be a longer form of a shorter number. */
		if (shift == 63 && byte > 1)
			return cur_fail(c);
		v |= (byte & 0x7f) << shift;
		if (byte < 0x80)
			return byte == 0 && shift > 0 ? cur_fail(c) : v;
	}
	return cur_fail(c);
}

uint32_t
cur_at_most(struct cur *c, uint64_t max)
{
	uint64_t n = cur_varint(c);

	c->bad |= n > max;
	return c->bad ? 0 : (uint32_t)n;
}

struct str
cur_bytes(struct cur *c, size_t n)
{
	const uint8_t *p = cur_take(c, n);

	return c->bad ? STR_NONE : str_of(p, n);
}

struct str
cur_lenstr(struct cur *c)
{
	return cur_take_lenstr(c);
}

struct str
cur_cstr(struct cur *c)
{
	const uint8_t *nul = NULL;
	struct str s;

	if (!c->bad && c->left > 0)
		nul = memchr(c->p, 0, c->left);
	if (!nul) {
		cur_fail(c);
		return STR_NONE;
	}
	s = cur_bytes(c, (size_t)(nul - c->p));
	cur_take(c, 1);
	return s;
}
