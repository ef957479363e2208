/* A radix sort orders the items by the first eight bytes in which keys differ.
 * Each range of items that agree in these is then ordered by the next eight. */
#include "base/key_sort.h"

#define WORD      8u
#define RADIX_MIN 48u /* fewer items are sorted by insertion */
#define PREFETCH  16u /* keys ahead */

/* Items whose keys, padded with zeros, agree in their first `depth` bytes. */
struct range {
	struct sort_item *items;
	size_t n, depth;
};

struct sort {
	struct sort_item *spare;
	struct range *stack; /* disjoint ranges that are still to be sorted */
	size_t height;
	sort_tick_fn *tick;
	void *arg;
};

static size_t
common_length(const struct sort_item *items, size_t n)
{
	size_t common = n ? items->len : 0;

	for (size_t i = 1; i < n && common; i++) {
		size_t k = 0;

		while (k < common && k < items[i].len &&
		       items[i].key[k] == items->key[k])
			k++;
		common = k;
	}
	return common;
}

/* Returns whether items with equal words may have different keys. Keys that
 * differ only in trailing zeros get their lengths as words. */
static bool
load_words(struct range r)
{
	uint32_t shortest = UINT32_MAX, longest = 0;

	for (size_t i = 0; i < r.n; i++) {
		struct sort_item *x = &r.items[i];

		if (i + PREFETCH < r.n)
			__builtin_prefetch(x[PREFETCH].key);
		x->word = sort_word(sort_item_key(x), r.depth);
		shortest = x->len < shortest ? x->len : shortest;
		longest = x->len > longest ? x->len : longest;
	}
	if (longest > r.depth)
		return longest > r.depth + WORD || shortest < longest;
	for (size_t i = 0; i < r.n; i++)
		r.items[i].word = r.items[i].len;
	return false;
}

static void
insertion_sort(struct range r)
{
	bool more = load_words(r);

	for (size_t i = 1; i < r.n; i++) {
		struct sort_item x = r.items[i], *at = &r.items[i];

		for (; at > r.items && at[-1].word >= x.word; at--) {
			if (at[-1].word == x.word &&
			    (!more || str_cmp(sort_item_key(at - 1),
					  sort_item_key(&x)) <= 0))
				break;
			*at = at[-1];
		}
		*at = x;
	}
}

static struct err *
run_tick(const struct sort *s)
{
	return s->tick ? s->tick(s->arg) : NULL;
}

/* One pass for each byte in which words differ, from the last byte on. */
static struct err *
radix_sort(const struct sort *s, struct sort_item *items, size_t n)
{
	struct sort_item *from = items, *to = s->spare, *was;
	uint64_t differing = 0;
	bool sorted = true;

	for (size_t i = 1; i < n; i++) {
		differing |= items[i].word ^ items[0].word;
		sorted &= items[i - 1].word <= items[i].word;
	}
	for (unsigned shift = 0; shift < 64 && !sorted; shift += 8) {
		uint32_t starts[257] = {0};

		if (!(differing >> shift & 0xff))
			continue;
		for (size_t i = 0; i < n; i++)
			starts[(from[i].word >> shift & 0xff) + 1]++;
		for (unsigned byte = 1; byte < 256; byte++)
			starts[byte] += starts[byte - 1];
		for (size_t i = 0; i < n; i++)
			to[starts[from[i].word >> shift & 0xff]++] = from[i];
		was = from;
		from = to;
		to = was;
		TRY(run_tick(s));
	}
	if (from != items)
		memcpy(items, from, n * sizeof *items);
	return NULL;
}

static struct err *
sort_range(struct sort *s, struct range r)
{
	struct sort_item *end = r.items + r.n;
	struct range tie = {r.items, 0, r.depth + WORD};
	bool more = load_words(r);

	TRY(radix_sort(s, r.items, r.n));
	for (; more && tie.items < end; tie.items += tie.n) {
		tie.n = 1;
		while (tie.items + tie.n < end &&
		       tie.items[tie.n].word == tie.items->word)
			tie.n++;
		if (tie.n == 1)
			continue;
		if (tie.n < RADIX_MIN)
			insertion_sort(tie);
		else
			s->stack[s->height++] = tie;
		TRY(run_tick(s));
	}
	return NULL;
}

struct err *
key_sort(struct arena *scratch, struct sort_item *items, size_t n,
    sort_tick_fn *tick, void *arg)
{
	struct range all = {items, n, common_length(items, n)};
	struct sort s = {.tick = tick, .arg = arg};

	ASSERT(n <= UINT32_MAX);
	if (n < RADIX_MIN) {
		insertion_sort(all);
		return NULL;
	}
	s.spare = arena_alloc_raw(scratch, n * sizeof *items);
	s.stack = arena_alloc_raw(scratch, n / RADIX_MIN * sizeof all);
	s.stack[s.height++] = all;
	while (s.height) {
		struct range next = s.stack[--s.height];

		TRY(sort_range(&s, next));
	}
	return NULL;
}
