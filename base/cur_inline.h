/* Inline forms of the cursor's reads (buf.h), for loops over many short
 * records. A local cursor that is passed only to these stays in registers. */
#ifndef BASE_CUR_INLINE_H
#define BASE_CUR_INLINE_H

#include "base/buf.h"

#define CUR_INLINE static inline __attribute__((always_inline))

CUR_INLINE uint64_t
cur_fail(struct cur *c)
{
	c->bad = true;
	c->left = 0;
	return 0;
}

/* The one place that moves the cursor: n bytes, or NULL and bad for ever. */
CUR_INLINE const uint8_t *
cur_take(struct cur *c, size_t n)
{
	const uint8_t *p = c->p;

	if (c->bad || n > c->left) {
		cur_fail(c);
		return NULL;
	}
	if (n > 0)
		c->p += n;
	c->left -= n;
	return p;
}

/* With a constant n, the compiler makes one load of the loop. */
CUR_INLINE uint64_t
cur_take_le(struct cur *c, size_t n)
{
	const uint8_t *p = cur_take(c, n);
	uint64_t v = 0;

	if (!p)
		return 0;
#pragma GCC unroll 8
	for (size_t i = 0; i < n; i++)
		v |= (uint64_t)p[i] << (8 * i);
	return v;
}

CUR_INLINE uint64_t
cur_take_varint(struct cur *c)
{
	struct cur copy;
	uint64_t v;

	if (!c->bad && c->left && *c->p < 0x80)
		return cur_take_le(c, 1);
	copy = *c;
	v = cur_varint(&copy);
	*c = copy;
	return v;
}

CUR_INLINE struct str
cur_take_lenstr(struct cur *c)
{
	uint64_t n = cur_take_varint(c);
	const uint8_t *p;

	if (n > c->left)
		n = cur_fail(c);
	p = cur_take(c, (size_t)n);
	return c->bad ? STR_NONE : str_of(p, (size_t)n);
}

#endif
