/* Finds the next special byte of a text, eight bytes at a time. */
#ifndef BASE_BYTE_SEARCH_H
#define BASE_BYTE_SEARCH_H

#include <endian.h>

#include "base/str.h"

/* The bytes below `below`, which is at most 128, and up to three others. Repeat
 * a byte to name fewer. */
struct byte_set {
	uint8_t below;
	char a, b, c;
};

/* The lowest set bit is in the word's first byte of the set. Higher bits may be
 * false, because a subtraction borrows. */
static inline uint64_t
byte_matches(uint64_t word, struct byte_set set)
{
	const uint64_t ones = UINT64_C(0x0101010101010101);
	uint64_t a = word ^ ones * (uint8_t)set.a;
	uint64_t b = word ^ ones * (uint8_t)set.b;
	uint64_t c = word ^ ones * (uint8_t)set.c;

	return (((word - ones * set.below) & ~word) | ((a - ones) & ~a) |
		   ((b - ones) & ~b) | ((c - ones) & ~c)) &
	       ones << 7;
}

/* Returns the offset of the first byte of the set from `at` on, or s.len. */
__attribute__((always_inline)) static inline size_t
byte_search(struct str s, size_t at, struct byte_set set)
{
	uint64_t word;

	for (; s.len - at >= sizeof word; at += sizeof word) {
		memcpy(&word, s.p + at, sizeof word);
		word = byte_matches(le64toh(word), set);
		if (word)
			return at + (size_t)__builtin_ctzll(word) / 8;
	}
	while (at < s.len && (uint8_t)s.p[at] >= set.below &&
	       s.p[at] != set.a && s.p[at] != set.b && s.p[at] != set.c)
		at++;
	return at;
}

#endif
