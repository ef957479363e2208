/* A binary min-heap of pointers, for merging sorted inputs. Each function takes
 * the comparison and is inlined, so that the comparison is inlined too. */
#ifndef BASE_HEAP_H
#define BASE_HEAP_H

#include "base/arena.h"
#include "base/err.h"

struct heap {
	void **items;
	uint32_t n, cap;
};

/* Whether x comes before y. Equal items leave the heap in any order. */
typedef bool heap_less_fn(const void *x, const void *y);

static inline void
heap_init(struct heap *h, struct arena *a, uint32_t cap)
{
	*h = (struct heap){.items = NEW_N(a, void *, cap), .cap = cap};
}

/* Returns the least item, or NULL if the heap is empty. */
static inline void *
heap_top(const struct heap *h)
{
	return h->n ? h->items[0] : NULL;
}

static inline __attribute__((always_inline)) void
heap_push(struct heap *h, void *item, heap_less_fn *less)
{
	uint32_t at = h->n++;

	ASSERT(at < h->cap);
	for (; at && less(item, h->items[(at - 1) / 2]); at = (at - 1) / 2)
		h->items[at] = h->items[(at - 1) / 2];
	h->items[at] = item;
}

/* Replaces the least item, usually by itself with a new key. NULL removes it.
 */
static inline __attribute__((always_inline)) void
heap_replace_top(struct heap *h, void *item, heap_less_fn *less)
{
	void **items = h->items;
	uint32_t at = 0, n;

	ASSERT(h->n > 0);
	if (!item)
		item = items[--h->n];
	n = h->n;
	for (uint32_t child; (child = 2 * at + 1) < n; at = child) {
		if (child + 1 < n && less(items[child + 1], items[child]))
			child++;
		if (!less(items[child], item))
			break;
		items[at] = items[child];
	}
	items[at] = item;
}

#endif
