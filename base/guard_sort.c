/* Merge sort. qsort can be neither interrupted nor held to a memory limit. */
#include "base/guard.h"

#define LOCAL_BYTES 1024u
#define COPY_BYTES  (1u << 20)

struct sorting {
	size_t size;
	int (*compare)(const void *x, const void *y);
	char *spare; /* room for half of the items */
};

static void
copy(char *to, const char *from, size_t n)
{
	for (; n > COPY_BYTES; guard_poll()) {
		n -= COPY_BYTES;
		memcpy(to + n, from + n, COPY_BYTES);
	}
	memcpy(to, from, n);
}

static void
sort_range(const struct sorting *s, char *to, size_t n)
{
	size_t size = s->size, half = n / 2 * size;
	char *left = s->spare, *right = to + half, *end = to + n * size;

	if (n < 2)
		return;
	sort_range(s, to, n / 2);
	sort_range(s, right, n - n / 2);
	guard_poll();
	if (s->compare(right - size, right) <= 0)
		return;
	copy(left, to, half);
	for (; to < right && right < end; to += size) {
		char **from = s->compare(left, right) <= 0 ? &left : &right;

		memcpy(to, *from, size);
		*from += size;
		guard_poll();
	}
	copy(to, left, (size_t)(right - to));
}

void
guard_sort(void *items, size_t n, size_t size,
    int (*compare)(const void *x, const void *y))
{
	_Alignas(16) char local[LOCAL_BYTES];
	struct sorting s = {size, compare, local};
	struct arena *a = NULL;

	if (n < 2)
		return;
	if (n / 2 * size > sizeof local) {
		a = guard_arena("sort");
		s.spare = arena_alloc_raw(a, n / 2 * size);
	}
	sort_range(&s, items, n);
	arena_free(a);
}
