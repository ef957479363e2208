/* A record is a 32-bit key length, the key and the value. Its item points to
 * the key, and has the value's length as its payload.
 *
 * For a top-k sort, the sorter cuts the items down to k whenever it has 2k, and
 * from then on admits only keys below the k-th. */
#include "base/sorter.h"

#include "base/buf.h"
#include "base/heap.h"

#define KEY_LEN    sizeof(uint32_t)
#define TOP_SLACK  64u /* fewest items between two top-k cuts */
#define READ_AHEAD 8u  /* records that are prefetched */

struct run {
	void *stored;
	struct sort_item head; /* its key is NULL at the end */
	uint64_t second_word;  /* of that key */
};

struct sorter {
	const struct sorter_ops *ops;
	void *owner;
	struct arena *arena;
	struct arena *records;
	struct arena *disk; /* runs and their merge */
	struct sort_item *items;
	uint32_t n, cap, at, top;
	bool bounded; /* `bound` is the key of the k-th record so far */
	struct buf bound;
	struct run *runs;
	uint32_t n_runs, runs_cap;
	struct heap merging; /* the runs that have records left */
	bool taken; /* the merge has returned the head of the least run */
};

struct sorter *
sorter_new(
    struct arena *a, const struct sorter_ops *ops, void *owner, uint32_t top)
{
	struct sorter *s = NEW(a, struct sorter);

	s->ops = ops;
	s->owner = owner;
	s->arena = a;
	s->records = arena_new(a, "sort records");
	s->top = top;
	buf_init(&s->bound, a);
	return s;
}

void
sorter_reset(struct sorter *s)
{
	arena_reset(s->records);
	arena_free(s->disk);
	s->disk = NULL;
	s->runs = NULL;
	s->n_runs = s->runs_cap = s->n = s->at = 0;
	s->bounded = false;
}

static struct err *
tick(const struct sorter *s)
{
	return s->ops->tick ? s->ops->tick(s->owner) : NULL;
}

/* ---- in memory ---- */

static struct str
record_of(const struct sort_item *x)
{
	return str_of(x->key - KEY_LEN, KEY_LEN + x->len + x->payload);
}

/* Sorted records lie scattered in memory, so this prefetches a later one. */
static inline const struct sort_item *
item_at(const struct sorter *s, uint32_t i)
{
	if (s->n - i > READ_AHEAD) {
		struct str later = record_of(&s->items[i + READ_AHEAD]);

		__builtin_prefetch(later.p);
		__builtin_prefetch(later.p + later.len - 1);
	}
	return &s->items[i];
}

/* Sorts the items and drops those beyond the top k. */
static struct err *
sort_items(struct sorter *s)
{
	TRY(key_sort(s->records, s->items, s->n, s->ops->tick, s->owner));
	if (!s->top || s->n < s->top)
		return NULL;
	s->n = s->top;
	s->bounded = true;
	buf_set(&s->bound, sort_item_key(&s->items[s->n - 1]));
	return NULL;
}

static struct err *
cut_to_top(struct sorter *s)
{
	struct arena *fresh;

	TRY(sort_items(s));
	fresh = arena_new(s->arena, "sort records");
	for (struct sort_item *x = s->items; x < s->items + s->n; x++)
		x->key = arena_str(fresh, record_of(x)).p + KEY_LEN;
	arena_free(s->records);
	s->records = fresh;
	return NULL;
}

bool
sorter_admits(const struct sorter *s, struct str key)
{
	return !s->bounded || str_cmp(key, buf_view(&s->bound)) < 0;
}

/* Unlike arena_more, this does not touch pages that may never be used. */
static void
grow_items(struct sorter *s)
{
	ASSERT(s->cap <= UINT32_MAX / 2);
	s->cap = s->cap ? 2 * s->cap : 8;
	s->items = arena_grow(s->arena, s->items, s->n * sizeof *s->items,
	    s->cap * sizeof *s->items);
}

struct err *
sorter_add(struct sorter *s, struct str key, struct str value)
{
	char *record =
	    arena_alloc_raw(s->records, KEY_LEN + key.len + value.len);
	uint32_t len = (uint32_t)key.len;

	ASSERT(key.len + value.len <= SORTER_RECORD_MAX);
	memcpy(record, &len, KEY_LEN);
	if (key.len)
		memcpy(record + KEY_LEN, key.p, key.len);
	if (value.len)
		memcpy(record + KEY_LEN + key.len, value.p, value.len);
	if (s->n == s->cap)
		grow_items(s);
	s->items[s->n++] =
	    (struct sort_item){0, record + KEY_LEN, len, (uint32_t)value.len};
	return s->top && s->n >= 2 * (uint64_t)s->top + TOP_SLACK
		   ? cut_to_top(s)
		   : NULL;
}

size_t
sorter_memory(const struct sorter *s)
{
	return arena_bytes(s->records) + s->n * sizeof *s->items * 2;
}

/* ---- runs ---- */

struct err *
sorter_spill(struct sorter *s)
{
	void *run;

	if (!s->n)
		return NULL;
	TRY(sort_items(s));
	if (!s->disk)
		s->disk = arena_new(s->arena, "sort runs");
	run = s->ops->begin(s->owner, s->disk);
	for (uint32_t i = 0; i < s->n; i++) {
		TRY(s->ops->write(run, record_of(item_at(s, i))));
		TRY(tick(s));
	}
	s->runs = arena_more(
	    s->disk, s->runs, s->n_runs, &s->runs_cap, sizeof *s->runs);
	s->runs[s->n_runs++] = (struct run){.stored = run};
	s->n = 0;
	arena_reset(s->records);
	return s->ops->finish(run);
}

static struct err *
advance(const struct sorter *s, struct run *r)
{
	struct sort_item *x = &r->head;
	struct str record;

	x->key = NULL;
	TRY(s->ops->read(r->stored, &record));
	if (!record.p)
		return NULL;
	if (record.len >= KEY_LEN)
		memcpy(&x->len, record.p, KEY_LEN);
	if (record.len < KEY_LEN + x->len)
		return s->ops->corrupt(s->owner);
	x->key = record.p + KEY_LEN;
	x->payload = (uint32_t)(record.len - KEY_LEN - x->len);
	x->word = sort_word(sort_item_key(x), 0);
	r->second_word = sort_word(sort_item_key(x), sizeof x->word);
	return NULL;
}

/* Of equal keys, that of the earlier run comes first. */
static inline bool
run_less(const void *left, const void *right)
{
	const struct run *x = left, *y = right;
	int order;

	if (x->head.word != y->head.word)
		return x->head.word < y->head.word;
	if (x->second_word != y->second_word)
		return x->second_word < y->second_word;
	order = str_cmp(sort_item_key(&x->head), sort_item_key(&y->head));
	return order ? order < 0 : x < y;
}

static struct err *
merge_open(struct sorter *s, struct run *runs, uint32_t n)
{
	ASSERT(s->merging.n == 0);
	s->taken = false;
	for (struct run *r = runs; r < runs + n; r++) {
		TRY(advance(s, r));
		if (r->head.key)
			heap_push(&s->merging, r, run_less);
	}
	return NULL;
}

static struct err *
merge_next(struct sorter *s, const struct sort_item **out)
{
	struct run *r = heap_top(&s->merging);

	if (s->taken && r) {
		TRY(advance(s, r));
		heap_replace_top(&s->merging, r->head.key ? r : NULL, run_less);
		r = heap_top(&s->merging);
	}
	s->taken = true;
	*out = r ? &r->head : NULL;
	return tick(s);
}

/* Replaces each `fan_in` consecutive runs by one. */
static struct err *
merge_pass(struct sorter *s, uint32_t fan_in)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_runs; i += fan_in) {
		void *to = s->ops->begin(s->owner, s->disk);
		const struct sort_item *x;

		TRY(merge_open(s, &s->runs[i],
		    s->n_runs - i < fan_in ? s->n_runs - i : fan_in));
		for (;;) {
			TRY(merge_next(s, &x));
			if (!x)
				break;
			TRY(s->ops->write(to, record_of(x)));
		}
		TRY(s->ops->finish(to));
		s->runs[n++] = (struct run){.stored = to};
	}
	s->n_runs = n;
	return NULL;
}

struct err *
sorter_finish(struct sorter *s, uint32_t fan_in)
{
	ASSERT(fan_in >= 2);
	if (!s->n_runs)
		return sort_items(s);
	TRY(sorter_spill(s));
	heap_init(
	    &s->merging, s->disk, s->n_runs < fan_in ? s->n_runs : fan_in);
	while (s->n_runs > fan_in)
		TRY(merge_pass(s, fan_in));
	return merge_open(s, s->runs, s->n_runs);
}

struct err *
sorter_next(struct sorter *s, struct str *key, struct str *value)
{
	const struct sort_item *x = NULL;

	if (s->n_runs)
		TRY(merge_next(s, &x));
	else if (s->at < s->n)
		x = item_at(s, s->at++);
	*key = x ? sort_item_key(x) : STR_NONE;
	*value = x ? str_of(x->key + x->len, x->payload) : STR_NONE;
	return NULL;
}
