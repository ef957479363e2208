/* Case and character classes of the locale C.UTF-8. Case maps one character to
 * one character. The tables are part of the program and never change, so keys
 * that use them depend on no library. */
#ifndef EXPR_TEXT_UTF8_CTYPE_H
#define EXPR_TEXT_UTF8_CTYPE_H

#include "base/buf.h"

enum ex_utf8_class {
	EX_UTF8_NONE, /* a control character, or unassigned */
	EX_UTF8_SPACE,
	EX_UTF8_PUNCT,
	EX_UTF8_MARK,  /* no letter, but it has no width or combines with one */
	EX_UTF8_DIGIT, /* 0 to 9; other digits count as letters */
	EX_UTF8_ALPHA,
	/* Letters that have a case, but no counterpart in the other one. */
	EX_UTF8_UPPER,
	EX_UTF8_LOWER
};

enum ex_utf8_class ex_utf8_class(uint32_t c);
uint32_t ex_utf8_lower(uint32_t c);
uint32_t ex_utf8_upper(uint32_t c);
/* The same for Turkish and Azerbaijani, in which the dot of an i stays. */
uint32_t ex_turkic_lower(uint32_t c);
uint32_t ex_turkic_upper(uint32_t c);
typedef uint32_t ex_case_fn(uint32_t c);

bool ex_is_ascii(struct str s);
/* Appends the text with each character mapped. It can grow by half, or double
 * by the Turkic rules. Malformed bytes are copied. */
void ex_utf8_map(struct buf *b, struct str s, uint32_t (*map)(uint32_t c));
/* Removes the first character from *s, which is not empty, and writes its
 * mapping. Returns the number of bytes. */
size_t ex_utf8_map_next(
    struct str *s, uint32_t (*map)(uint32_t c), uint8_t out[4]);

#endif
