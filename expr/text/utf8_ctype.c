#include "expr/text/utf8_ctype.h"

#include <unicode/utf8.h>

#include "base/guard.h"
#include "expr/text/text_int.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* Every step-th character from `first` to `last` maps to itself plus delta. */
struct case_run {
	uint32_t first, last, step;
	int32_t delta;
};

/* A class lasts from its character to that of the next entry. */
#define CLASS_BITS     3
#define FROM(c, class) ((uint32_t)(c) << CLASS_BITS | EX_UTF8_##class)
#define NONE(c)        FROM(c, NONE)
#define SPACE(c)       FROM(c, SPACE)
#define PUNCT(c)       FROM(c, PUNCT)
#define MARK(c)        FROM(c, MARK)
#define ALPHA(c)       FROM(c, ALPHA)
#define UPPER(c)       FROM(c, UPPER)
#define LOWER(c)       FROM(c, LOWER)
#include "expr/text/utf8_ctype.def"

static enum ex_utf8_class
ascii_class(uint32_t c)
{
	if ((c | 32) >= 'a' && (c | 32) <= 'z')
		return EX_UTF8_ALPHA;
	if (c >= '0' && c <= '9')
		return EX_UTF8_DIGIT;
	if (c == ' ' || (c >= '\t' && c <= '\r'))
		return EX_UTF8_SPACE;
	return c > ' ' && c < 0x7f ? EX_UTF8_PUNCT : EX_UTF8_NONE;
}

enum ex_utf8_class
ex_utf8_class(uint32_t c)
{
	size_t low = 0, high = COUNT(classes);

	if (c < 0x80)
		return ascii_class(c);
	while (high - low > 1) {
		size_t middle = (low + high) / 2;

		if (classes[middle] >> CLASS_BITS <= c)
			low = middle;
		else
			high = middle;
	}
	return (enum ex_utf8_class)(classes[low] & ((1u << CLASS_BITS) - 1));
}

static uint32_t
look_up(const struct case_run *runs, size_t n, uint32_t c)
{
	size_t low = 0, high = n;

	while (low < high) {
		size_t middle = (low + high) / 2;
		const struct case_run *r = &runs[middle];

		if (c < r->first)
			high = middle;
		else if (c > r->last)
			low = middle + 1;
		else
			return (c - r->first) & (r->step - 1)
				   ? c
				   : (uint32_t)((int32_t)c + r->delta);
	}
	return c;
}

uint32_t
ex_utf8_lower(uint32_t c)
{
	return c < 0x80 ? (uint32_t)ex_lower((char)c)
			: look_up(to_lower, COUNT(to_lower), c);
}

uint32_t
ex_utf8_upper(uint32_t c)
{
	return c < 0x80 ? (uint32_t)ex_upper((char)c)
			: look_up(to_upper, COUNT(to_upper), c);
}

uint32_t
ex_turkic_lower(uint32_t c)
{
	return c == 'I' ? 0x131 : ex_utf8_lower(c);
}

uint32_t
ex_turkic_upper(uint32_t c)
{
	return c == 'i' ? 0x130 : ex_utf8_upper(c);
}

bool
ex_is_ascii(struct str s)
{
	uint64_t all = 0, word;
	size_t i = 0;

	for (; i + sizeof word <= s.len; i += sizeof word) {
		memcpy(&word, s.p + i, sizeof word);
		all |= word;
	}
	for (; i < s.len; i++)
		all |= (uint8_t)s.p[i];
	return !(all & UINT64_C(0x8080808080808080));
}

size_t
ex_utf8_map_next(struct str *s, uint32_t (*map)(uint32_t c), uint8_t out[4])
{
	const uint8_t *p = (const uint8_t *)s->p;
	size_t taken = 0, len = 0;
	UChar32 c;

	U8_NEXT(p, taken, s->len, c);
	*s = str_skip(*s, taken);
	if (c < 0) {
		memcpy(out, p, taken);
		return taken;
	}
	c = (UChar32)map((uint32_t)c);
	U8_APPEND_UNSAFE(out, len, c);
	return len;
}

void
ex_utf8_map(struct buf *b, struct str s, uint32_t (*map)(uint32_t c))
{
	bool turkic = map == ex_turkic_lower || map == ex_turkic_upper;
	uint8_t *out = buf_reserve(b, s.len + s.len / (turkic ? 1 : 2) + 4);
	size_t len = 0;

	while (s.len) {
		guard_poll();
		if ((uint8_t)*s.p >= 0x80 || turkic) {
			len += ex_utf8_map_next(&s, map, out + len);
			continue;
		}
		out[len++] = (uint8_t)map((uint8_t)*s.p++);
		s.len--;
	}
	b->len += len;
}
