/* Keeping UTF-8 text valid. */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include "base/str.h"

/* The longest prefix of whole characters that has at most `max` bytes. */
static inline struct str
utf8_clip(struct str text, size_t max)
{
	if (text.len <= max)
		return text;
	while (max && ((unsigned char)text.p[max] & 0xc0) == 0x80)
		max--;
	return str_of(text.p, max);
}

/* Overwrites each byte that is not part of a character with a question mark.
 * Zero bytes stay. */
static inline struct str
utf8_repair(char *text, size_t len)
{
	size_t at = 0, bad;

	while (!str_utf8(str_of(text + at, len - at), &bad)) {
		at += bad;
		if (text[at])
			text[at] = '?';
		at++;
	}
	return str_of(text, len);
}

#endif
