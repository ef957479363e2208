/* Finds the next special byte of a text, sixteen bytes at a time. */
#ifndef BASE_BYTE_SEARCH_H
#define BASE_BYTE_SEARCH_H

#include <endian.h>

#include "base/guard.h"
#include "base/str.h"

/* The bytes below `below`, and up to three others. Repeat a byte to name fewer.
 */
struct byte_set {
	uint8_t below;
	char a, b, c;
};

#define BYTE_BLOCK 16u
typedef uint8_t byte_block __attribute__((vector_size(BYTE_BLOCK)));
typedef uint64_t byte_halves __attribute__((vector_size(BYTE_BLOCK)));

/* Searches the block at p from offset `from` on. Returns BYTE_BLOCK if no byte
 * there is in the set. */
__attribute__((always_inline)) static inline size_t
byte_search_block(const char *p, size_t from, struct byte_set set)
{
	const byte_block offsets = {
	    0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
	byte_halves found;
	byte_block v;

	memcpy(&v, p, sizeof v);
	found = (byte_halves)((v == (uint8_t)set.a) | (v == (uint8_t)set.b) |
			      (v == (uint8_t)set.c));
	if (set.below)
		found |= (byte_halves)(v < set.below);
	if (from)
		found &= (byte_halves)(offsets >= (uint8_t)from);
	if (found[0])
		return (size_t)__builtin_ctzll(le64toh(found[0])) / 8;
	return found[1] ? 8 + (size_t)__builtin_ctzll(le64toh(found[1])) / 8
			: BYTE_BLOCK;
}

/* Returns the offset of the first byte of the set from `at` on, or s.len. */
__attribute__((always_inline)) static inline size_t
byte_search(struct str s, size_t at, struct byte_set set)
{
	size_t last;

	if (s.len < BYTE_BLOCK) {
		while (at < s.len && (uint8_t)s.p[at] >= set.below &&
		       s.p[at] != set.a && s.p[at] != set.b && s.p[at] != set.c)
			at++;
		return at;
	}
	for (last = s.len - BYTE_BLOCK; at < last; at += BYTE_BLOCK) {
		size_t i = byte_search_block(s.p + at, 0, set);

		if (i < BYTE_BLOCK)
			return at + i;
	}
	/* The last block overlaps what was searched. */
	return last + byte_search_block(s.p + last, at - last, set);
}

/* The same for a text of any length, in code that must call guard_poll. */
__attribute__((always_inline)) static inline size_t
byte_search_polling(struct str s, size_t at, struct byte_set set)
{
	const size_t piece = 4096;

	for (;;) {
		size_t end = s.len - at > piece ? at + piece : s.len;

		guard_poll();
		at = byte_search(str_of(s.p, end), at, set);
		if (at < end || end == s.len)
			return at;
	}
}

#endif
