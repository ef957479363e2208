/* Cutting UTF-8 text between characters. */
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

#endif
