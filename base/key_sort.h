/* A stable sort in memory, by the bytes of keys. */
#ifndef BASE_KEY_SORT_H
#define BASE_KEY_SORT_H

#include <endian.h>

#include "base/arena.h"
#include "base/err.h"

struct sort_item {
	uint64_t word; /* used by the sort */
	const char *key;
	uint32_t len;
	uint32_t payload; /* the caller's */
};

/* Is called between steps of a long sort. It may yield; an error ends the sort.
 */
typedef struct err *sort_tick_fn(void *arg);

/* Allocates about as much as the items take in `scratch`. Fails only if `tick`
 * does, which may be NULL; the items are then undefined. */
struct err *key_sort(struct arena *scratch, struct sort_item *items, size_t n,
    sort_tick_fn *tick, void *arg);

static inline struct str
sort_item_key(const struct sort_item *x)
{
	return str_of(x->key, x->len);
}

/* Returns eight bytes of a key, padded with zeros, as a number that sorts as
 * they do. */
static inline uint64_t
sort_word(struct str key, size_t from)
{
	uint64_t word = 0;

	if (key.len <= from)
		return 0;
	if (key.len >= sizeof word) {
		size_t at =
		    key.len - sizeof word < from ? key.len - sizeof word : from;

		memcpy(&word, key.p + at, sizeof word);
		return be64toh(word) << 8 * (from - at);
	}
	for (size_t i = from; i < key.len; i++)
		word |= (uint64_t)(uint8_t)key.p[i] << (56 - 8 * (i - from));
	return word;
}

#endif
