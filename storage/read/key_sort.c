/* A radix sort on the first eight bytes in which the keys differ. */
#include "storage/read/key_sort.h"

#include <limits.h>
#include <stdlib.h>

#include "cluster/key.h"

#define RADIX_MIN 64u /* fewer keys are compared */

struct item {
	uint64_t digits;
	struct str key;
};

static int
by_primary_key(const void *x, const void *y)
{
	return str_cmp(str_skip(*(const struct str *)x, CL_KEY_PREFIX),
	    str_skip(*(const struct str *)y, CL_KEY_PREFIX));
}

static size_t
first_difference(const struct str *keys, uint32_t n)
{
	size_t end = keys[0].len;

	for (uint32_t i = 1; i < n; i++) {
		size_t at = CL_KEY_PREFIX;

		while (at < end && at < keys[i].len &&
		       keys[i].p[at] == keys[0].p[at])
			at++;
		end = at;
	}
	return end;
}

static uint64_t
digits_at(struct str key, size_t at)
{
	uint64_t digits = 0;

	for (size_t i = at; i < at + sizeof digits; i++)
		digits =
		    digits << CHAR_BIT | (i < key.len ? (uint8_t)key.p[i] : 0);
	return digits;
}

static void
distribute(const struct item *from, struct item *to, uint32_t n, unsigned shift)
{
	uint32_t starts[UINT8_MAX + 2] = {0};

	for (uint32_t i = 0; i < n; i++)
		starts[(uint8_t)(from[i].digits >> shift) + 1]++;
	for (unsigned d = 1; d <= UINT8_MAX; d++)
		starts[d] += starts[d - 1];
	for (uint32_t i = 0; i < n; i++)
		to[starts[(uint8_t)(from[i].digits >> shift)]++] = from[i];
}

static void
radix_sort(struct arena *a, struct str *keys, uint32_t n)
{
	struct item *items = arena_alloc_raw(a, n * sizeof *items);
	struct item *spare = arena_alloc_raw(a, n * sizeof *items);
	size_t at = first_difference(keys, n);
	uint64_t varying = 0;

	for (uint32_t i = 0; i < n; i++) {
		items[i] = (struct item){digits_at(keys[i], at), keys[i]};
		varying |= items[i].digits ^ items[0].digits;
	}
	for (unsigned shift = 0; shift < CHAR_BIT * sizeof varying;
	     shift += CHAR_BIT) {
		struct item *from = items;

		if (!(uint8_t)(varying >> shift))
			continue;
		distribute(from, spare, n, shift);
		items = spare;
		spare = from;
	}
	for (uint32_t i = 0, end; i < n; i = end) {
		for (end = i; end < n && items[end].digits == items[i].digits;
		     end++)
			keys[end] = items[end].key;
		if (end - i > 1)
			qsort(keys + i, end - i, sizeof *keys, by_primary_key);
	}
}

void
st_sort_row_keys(struct arena *a, struct str *keys, uint32_t n)
{
	uint32_t rising = 1;

	while (
	    rising < n && by_primary_key(&keys[rising - 1], &keys[rising]) <= 0)
		rising++;
	if (rising >= n)
		return;
	if (n < RADIX_MIN) {
		qsort(keys, n, sizeof *keys, by_primary_key);
		return;
	}
	a = arena_new(a, "key sort");
	radix_sort(a, keys, n);
	arena_free(a);
}
