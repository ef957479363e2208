#include "expr/text/text_int.h"

#include <unicode/ustring.h>

#include "base/guard.h"

/* Bytes or UTF-16 units that a library gets at a time. */
#define PIECE (1u << 18)

size_t
ex_char_count(struct str s)
{
	size_t n = 0;

	for (; s.len; n++) {
		guard_poll();
		s = str_skip(s, ex_char_len(s));
	}
	return n;
}

size_t
ex_char_offset(struct str s, size_t n)
{
	struct str rest = s;

	while (n-- > 0 && rest.len) {
		guard_poll();
		rest = str_skip(rest, ex_char_len(rest));
	}
	return s.len - rest.len;
}

uint32_t
ex_char_first(struct str s)
{
	static const uint8_t mask[5] = {0, 0x7f, 0x1f, 0x0f, 0x07};
	size_t len;
	uint32_t c;

	if (!s.len)
		return 0;
	len = ex_char_len(s);
	c = (uint8_t)s.p[0] & mask[len];
	for (size_t i = 1; i < len; i++)
		c = c << 6 | ((uint8_t)s.p[i] & 0x3f);
	return c;
}

void
ex_char_put(struct buf *b, uint32_t c)
{
	if (c < 0x80) {
		buf_u8(b, (uint8_t)c);
		return;
	}
	if (c < 0x800) {
		buf_u8(b, (uint8_t)(0xc0 | c >> 6));
	} else if (c < 0x10000) {
		buf_u8(b, (uint8_t)(0xe0 | c >> 12));
		buf_u8(b, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
	} else {
		buf_u8(b, (uint8_t)(0xf0 | c >> 18));
		buf_u8(b, (uint8_t)(0x80 | (c >> 12 & 0x3f)));
		buf_u8(b, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
	}
	buf_u8(b, (uint8_t)(0x80 | (c & 0x3f)));
}

size_t
ex_find(struct str s, struct str part, size_t from)
{
	size_t step = part.len > PIECE ? part.len : PIECE;

	if (!part.len)
		return from > s.len ? SIZE_MAX : from;
	for (; from <= s.len && s.len - from >= part.len; from += step) {
		size_t len = s.len - from < step + part.len ? s.len - from
							    : step + part.len;
		const char *hit;

		guard_poll();
		hit = memmem(s.p + from, len, part.p, part.len);
		if (hit)
			return (size_t)(hit - s.p);
	}
	return SIZE_MAX;
}

struct ex_utf16
ex_utf16_of(struct arena *a, struct str s)
{
	struct ex_utf16 out = {arena_alloc_raw(a, 2 * s.len + 2), 0};

	while (s.len) {
		size_t n = s.len < PIECE ? s.len : PIECE;
		UErrorCode status = U_ZERO_ERROR;
		int32_t made = 0;

		while (n < s.len && U8_IS_TRAIL(s.p[n]))
			n++;
		guard_poll();
		u_strFromUTF8WithSub(out.p + out.len, (int32_t)n + 1, &made,
		    s.p, (int32_t)n, 0xfffd, NULL, &status);
		out.len += made;
		s = str_skip(s, n);
	}
	return out;
}

struct str
ex_utf16_text(struct arena *a, struct ex_utf16 s)
{
	struct buf b;

	buf_init(&b, a);
	for (int32_t n; s.len; s.p += n, s.len -= n) {
		UErrorCode status = U_ZERO_ERROR;
		int32_t made = 0;

		n = s.len <= (int32_t)PIECE
			? s.len
			: (int32_t)PIECE + U16_IS_TRAIL(s.p[PIECE]);
		guard_poll();
		u_strToUTF8WithSub(buf_reserve(&b, 3 * (size_t)n), 3 * n, &made,
		    s.p, n, 0xfffd, NULL, &status);
		b.len += (size_t)made;
	}
	return b.len ? buf_view(&b) : STR("");
}
