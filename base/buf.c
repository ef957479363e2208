#include "base/buf.h"

#include "base/float_bits.h"

#include <stdio.h>

#include "base/err.h"

/* A larger buffer grows by an eighth: its room counts towards memory limits. */
#define DOUBLING_MAX (16u << 20)
#define BUF_FIRST    64

void
buf_init(struct buf *b, struct arena *a)
{
	*b = (struct buf){.arena = a};
}

void *
buf_reserve(struct buf *b, size_t n)
{
	size_t cap = b->cap;

	if (n <= cap - b->len && b->p)
		return b->p + b->len;
	ASSERT(n <= SIZE_MAX / 4 && b->len <= SIZE_MAX / 4);
	if (cap == 0)
		cap = BUF_FIRST;
	while (cap - b->len < n)
		cap += cap < DOUBLING_MAX ? cap : cap / 8;
	b->p = arena_grow(b->arena, b->p, b->cap, cap);
	b->cap = cap;
	return b->p + b->len;
}

static inline uint8_t *
room(struct buf *b, size_t n)
{
	return n <= b->cap - b->len ? b->p + b->len : buf_reserve(b, n);
}

void
buf_put(struct buf *b, const void *p, size_t n)
{
	void *to = b->p ? room(b, n) : buf_reserve(b, n);

	if (n > 0)
		memcpy(to, p, n);
	b->len += n;
}

void
buf_str(struct buf *b, struct str s)
{
	buf_put(b, s.p, s.len);
}

void
buf_terminated(struct buf *b, struct str s)
{
	buf_str(b, s);
	buf_u8(b, 0);
}

void
buf_set(struct buf *b, struct str s)
{
	b->len = 0;
	buf_str(b, s);
}

void
buf_quoted(struct buf *b, struct str s, char quote)
{
	buf_u8(b, (uint8_t)quote);
	for (size_t i = 0; i < s.len; i++) {
		if (s.p[i] == quote)
			buf_u8(b, (uint8_t)quote);
		buf_u8(b, (uint8_t)s.p[i]);
	}
	buf_u8(b, (uint8_t)quote);
}

__attribute__((format(printf, 2, 0))) static void
buf_vprintf(struct buf *b, const char *fmt, va_list ap)
{
	va_list again;
	char small[128];
	int n;

	va_copy(again, ap);
	n = vsnprintf(small, sizeof small, fmt, ap);
	ASSERT(n >= 0);
	buf_reserve(b, (size_t)n + 1);
	if ((size_t)n < sizeof small)
		memcpy(b->p + b->len, small, (size_t)n + 1);
	else
		vsnprintf((char *)b->p + b->len, (size_t)n + 1, fmt, again);
	va_end(again);
	b->len += (size_t)n;
}

void
buf_printf(struct buf *b, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	buf_vprintf(b, fmt, ap);
	va_end(ap);
}

static inline void
put_le(struct buf *b, uint64_t v, size_t n)
{
	uint8_t *p = room(b, n);

#pragma GCC unroll 8
	for (size_t i = 0; i < n; i++)
		p[i] = (uint8_t)(v >> (8 * i));
	b->len += n;
}

static inline void
put_be(struct buf *b, uint64_t v, size_t n)
{
	uint8_t *p = room(b, n);

#pragma GCC unroll 8
	for (size_t i = 0; i < n; i++)
		p[i] = (uint8_t)(v >> (8 * (n - 1 - i)));
	b->len += n;
}

void
buf_u8(struct buf *b, uint8_t v)
{
	put_le(b, v, 1);
}

void
buf_le16(struct buf *b, uint16_t v)
{
	put_le(b, v, 2);
}

void
buf_le32(struct buf *b, uint32_t v)
{
	put_le(b, v, 4);
}

void
buf_le64(struct buf *b, uint64_t v)
{
	put_le(b, v, 8);
}

void
buf_double(struct buf *b, double v)
{
	buf_le64(b, double_bits(v));
}

void
buf_be16(struct buf *b, uint16_t v)
{
	put_be(b, v, 2);
}

void
buf_be32(struct buf *b, uint32_t v)
{
	put_be(b, v, 4);
}

void
buf_be64(struct buf *b, uint64_t v)
{
	put_be(b, v, 8);
}

void
buf_varint(struct buf *b, uint64_t v)
{
	uint8_t *p = room(b, 10);
	size_t n = 0;

	while (v >= 0x80) {
		p[n++] = (uint8_t)(v | 0x80);
		v >>= 7;
	}
	p[n++] = (uint8_t)v;
	b->len += n;
}

void
buf_lenstr(struct buf *b, struct str s)
{
	/* Most keys and values have a length of one byte, and fit. */
	if (s.len && s.len < 0x80 && s.len < b->cap - b->len) {
		uint8_t *to = b->p + b->len;

		b->len += 1 + s.len;
		*to = (uint8_t)s.len;
		memcpy(to + 1, s.p, s.len);
		return;
	}
	buf_varint(b, s.len);
	buf_str(b, s);
}

struct str
buf_view(const struct buf *b)
{
	return str_of(b->p, b->len);
}

char *
buf_cstr(struct buf *b)
{
	*(uint8_t *)buf_reserve(b, 1) = 0;
	return (char *)b->p;
}
