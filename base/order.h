/* Comparing numbers and strings, and searching sorted arrays. The functions are
 * inline so that the compiler can inline a comparator into its search. */
#ifndef BASE_ORDER_H
#define BASE_ORDER_H

#include "base/str.h"

#include <stdlib.h>

static inline uint64_t
u64_min(uint64_t x, uint64_t y)
{
	return x < y ? x : y;
}

static inline uint64_t
u64_max(uint64_t x, uint64_t y)
{
	return x > y ? x : y;
}

static inline void
u64_raise(uint64_t *peak, uint64_t value)
{
	*peak = u64_max(*peak, value);
}

/* As for qsort. The three below also compare structures that begin with a field
 * of their type, and such a structure with a bare key. */
typedef int order_fn(const void *left, const void *right);

static inline int
order_u32(const void *left, const void *right)
{
	uint32_t x = *(const uint32_t *)left, y = *(const uint32_t *)right;

	return (x > y) - (x < y);
}

static inline int
order_u64(const void *left, const void *right)
{
	uint64_t x = *(const uint64_t *)left, y = *(const uint64_t *)right;

	return (x > y) - (x < y);
}

static inline int
order_str(const void *left, const void *right)
{
	return str_cmp(*(const struct str *)left, *(const struct str *)right);
}

/* Binary search. `before` is a condition on the unsigned variable `at` that
 * holds for a prefix of the indexes below n. Sets `at` to its length. */
#define BISECT(at, n, before)                                                  \
	do {                                                                   \
		__typeof__(at) low_ = 0, high_ = (n);                          \
		while (((at) = low_ + (high_ - low_) / 2) < high_)             \
			if (before)                                            \
				low_ = (at) + 1;                               \
			else                                                   \
				high_ = (at);                                  \
	} while (0)

/* Returns how many of n sorted items are below the key, which is where the key
 * is or belongs. `order` gets an item on the left and the key on the right. */
static inline uint32_t
order_rank(const void *key, const void *items, uint32_t n, size_t size,
    order_fn *order)
{
	uint32_t at;

	BISECT(at, n, order((const char *)items + at * size, key) < 0);
	return at;
}

/* Sorts n items, keeps one of each run of equal ones, and returns how many are
 * left. `items` may be NULL if n is 0. */
static inline size_t
order_distinct(void *items, size_t n, size_t size, order_fn *order)
{
	char *at = items;
	size_t kept = 1;

	if (n < 2)
		return n;
	qsort(items, n, size, order);
	for (size_t i = 1; i < n; i++)
		if (order(at + (kept - 1) * size, at + i * size))
			memmove(at + kept++ * size, at + i * size, size);
	return kept;
}

#endif
