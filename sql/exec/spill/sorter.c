/* A record is a 32-bit key length, the key and the packed row. In memory,
 * records are sorted through an array of items that carry the first 16 key
 * bytes in which keys differ, so that most comparisons touch no record.
 *
 * For a top-k sort, the sorter cuts the items down to k whenever it has 2k, and
 * from then on rejects keys that are not below the k-th. */
#include "sql/exec/spill/sorter.h"

#include <endian.h>

#include "base/arena_room.h"
#include "base/heap.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"

#define KEY_LEN       sizeof(uint32_t)
#define INSERTION_MAX 8u  /* items that insertion sort orders */
#define TOP_SLACK     64u /* fewest items between two top-k cuts */
#define READ_AHEAD    8u  /* records that are prefetched */
#define MERGE_MIN     6u  /* runs merged at once */
#define MERGE_MAX     500u
#define RUN_BUFFER    32768u /* memory for reading one run */

struct item {
	uint64_t prefix[2];
	const char *record;
	size_t len;
};

struct run {
	struct sql_store *store;
	struct sql_reader *reader;
	struct item head;
};

struct merge {
	struct heap heap; /* the runs that have records left */
	bool started;
};

struct sql_sorter {
	struct sql_exec *x;
	struct sql_temp *temp;
	struct arena *arena;
	struct arena *records;
	struct arena *disk; /* runs and their merge */
	uint32_t width;
	uint64_t top, count;
	struct item *items;
	uint32_t n, cap, at;
	bool bounded; /* `bound` is the key of the k-th row so far */
	struct buf bound;
	struct buf record;
	size_t longest; /* record */
	struct run *runs;
	uint32_t n_runs, runs_cap;
	struct merge *merge; /* the final one */
	bool reading;
	struct val *row;
};

struct err *
sql_sort_key_put(struct buf *b, const struct sql_sort_key *keys, uint32_t n,
    const struct val *row)
{
	for (const struct sql_sort_key *k = keys; k < keys + n; k++)
		TRY(sql_key_put(b,
		    (struct cl_key_order){k->desc, k->nulls_first},
		    &row[k->out]));
	return NULL;
}

/* ---- items ---- */

static struct str
key_of(const struct item *x)
{
	uint32_t len;

	memcpy(&len, x->record, KEY_LEN);
	return str_of(x->record + KEY_LEN, len);
}

/* Takes the key's bytes from `from` on, padded with zeros. */
static inline void
abbreviate(struct item *x, size_t from)
{
	struct str key = str_skip(key_of(x), from);
	uint64_t words[2] = {0, 0};

	/* A copy of fixed size is much faster, and the row follows the key. */
	if (KEY_LEN + from + sizeof words <= x->len)
		memcpy(words, key.p, sizeof words);
	else
		memcpy(words, key.p, key.len);
	for (size_t i = 0; i < 2; i++) {
		size_t len = key.len > 8 * i ? key.len - 8 * i : 0;

		x->prefix[i] =
		    be64toh(words[i]) &
		    (len < 8 ? ~(UINT64_MAX >> 8 * len) : UINT64_MAX);
	}
}

/* Returns how many leading bytes all keys share. */
static size_t
common_length(const struct item *items, size_t n)
{
	struct str common = n ? key_of(items) : STR_NONE;

	for (size_t i = 1; i < n && common.len; i++) {
		struct str key = key_of(&items[i]);
		size_t k = 0;

		while (k < common.len && k < key.len && key.p[k] == common.p[k])
			k++;
		common.len = k;
	}
	return common.len;
}

/* Sorted records lie scattered in memory. */
static inline void
prefetch_after(const struct sql_sorter *s, const struct item *x)
{
	if (s->items + s->n - x <= READ_AHEAD)
		return;
	x += READ_AHEAD;
	__builtin_prefetch(x->record);
	__builtin_prefetch(x->record + x->len - 1);
}

static inline bool
less(const struct item *x, const struct item *y)
{
	if (x->prefix[0] != y->prefix[0])
		return x->prefix[0] < y->prefix[0];
	if (x->prefix[1] != y->prefix[1])
		return x->prefix[1] < y->prefix[1];
	return str_cmp(key_of(x), key_of(y)) < 0;
}

static void
insertion_sort(struct item *items, size_t n)
{
	for (size_t i = 1; i < n; i++) {
		struct item x = items[i];
		size_t k = i;

		for (; k > 0 && less(&x, &items[k - 1]); k--)
			items[k] = items[k - 1];
		items[k] = x;
	}
}

/* Merges items[0, half) and items[half, n), which are sorted. */
static void
merge_halves(struct item *items, size_t half, size_t n, struct item *spare)
{
	size_t left = 0, right = half, to = 0;

	if (!less(&items[half], &items[half - 1]))
		return;
	memcpy(spare, items, half * sizeof *items);
	while (left < half && right < n)
		items[to++] = less(&items[right], &spare[left]) ? items[right++]
								: spare[left++];
	memcpy(&items[to], &spare[left], (half - left) * sizeof *items);
}

/* Recurses log2(n) deep. */
static struct err *
merge_sort(struct sql_exec *x, struct item *items, size_t n, struct item *spare)
{
	if (n <= INSERTION_MAX) {
		insertion_sort(items, n);
		return NULL;
	}
	TRY(merge_sort(x, items, n / 2, spare));
	TRY(merge_sort(x, items + n / 2, n - n / 2, spare));
	merge_halves(items, n / 2, n, spare);
	return sql_tick(x);
}

/* Sorts the items and drops those beyond the top k. */
static struct err *
sort_items(struct sql_sorter *s)
{
	size_t common = common_length(s->items, s->n);

	for (uint32_t i = 0; i < s->n; i++)
		abbreviate(&s->items[i], common);
	TRY(merge_sort(s->x, s->items, s->n,
	    arena_alloc_raw(s->records, s->n / 2 * sizeof *s->items)));
	if (!s->top || s->n < s->top)
		return NULL;
	s->n = (uint32_t)s->top;
	s->bounded = true;
	s->bound.len = 0;
	buf_str(&s->bound, key_of(&s->items[s->n - 1]));
	return NULL;
}

static struct err *
cut_to_top(struct sql_sorter *s)
{
	struct arena *fresh;

	TRY(sort_items(s));
	fresh = arena_new(s->arena, "sort records");
	for (struct item *x = s->items; x < s->items + s->n; x++)
		x->record = arena_dup(fresh, x->record, x->len);
	arena_free(s->records);
	s->records = fresh;
	return NULL;
}

/* ---- runs ---- */

static struct err *
write_run(struct sql_sorter *s)
{
	struct sql_store *store;

	TRY(sort_items(s));
	if (!s->disk)
		s->disk = arena_new(s->arena, "sort runs");
	store = sql_store_on_disk(s->temp, s->disk, 0);
	for (struct item *x = s->items; x < s->items + s->n; x++) {
		prefetch_after(s, x);
		TRY(sql_store_add_bytes(store, str_of(x->record, x->len)));
		TRY(sql_tick(s->x));
	}
	s->runs = arena_more(
	    s->disk, s->runs, s->n_runs, &s->runs_cap, sizeof *s->runs);
	s->runs[s->n_runs++] = (struct run){.store = store};
	s->n = 0;
	arena_reset(s->records);
	return sql_store_flush(store);
}

/* Reads the next record of a run; head.record is NULL at its end. */
static struct err *
advance(struct sql_sorter *s, struct run *r)
{
	struct str record;

	TRY(sql_reader_bytes(r->reader, &record));
	r->head.record = record.p;
	if (!record.p) {
		sql_store_free(r->store);
		return NULL;
	}
	if (record.len < KEY_LEN || key_of(&r->head).len > record.len - KEY_LEN)
		return sql_temp_corrupt(s->temp);
	r->head.len = record.len;
	abbreviate(&r->head, 0);
	return NULL;
}

/* Of equal keys, that of the earlier run comes first. */
static inline bool
run_less(const void *left, const void *right)
{
	const struct run *x = left, *y = right;

	return x < y ? !less(&y->head, &x->head) : less(&x->head, &y->head);
}

static struct err *
merge_open(struct sql_sorter *s, struct run *runs, uint32_t n)
{
	struct merge *m = s->merge;

	ASSERT(m->heap.n == 0);
	m->started = false;
	for (struct run *r = runs; r < runs + n; r++) {
		r->reader = sql_reader_new(r->store);
		TRY(advance(s, r));
		if (r->head.record)
			heap_push(&m->heap, r, run_less);
	}
	return sql_temp_check(s->temp, s->arena);
}

static struct err *
merge_next(struct sql_sorter *s, const struct item **out)
{
	struct merge *m = s->merge;
	struct run *r = heap_top(&m->heap);

	if (m->started && r) {
		TRY(advance(s, r));
		heap_replace_top(&m->heap, r->head.record ? r : NULL, run_less);
		r = heap_top(&m->heap);
	}
	m->started = true;
	*out = r ? &r->head : NULL;
	return sql_tick(s->x);
}

/* Replaces each `fan_in` consecutive runs by one. */
static struct err *
merge_pass(struct sql_sorter *s, uint32_t fan_in)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_runs; i += fan_in) {
		struct sql_store *to = sql_store_on_disk(s->temp, s->disk, 0);
		const struct item *x;

		TRY(merge_open(s, &s->runs[i],
		    s->n_runs - i < fan_in ? s->n_runs - i : fan_in));
		for (;;) {
			TRY(merge_next(s, &x));
			if (!x)
				break;
			TRY(sql_store_add_bytes(to, str_of(x->record, x->len)));
		}
		TRY(sql_store_flush(to));
		s->runs[n++] = (struct run){.store = to};
	}
	s->n_runs = n;
	return NULL;
}

static struct err *
end_input(struct sql_sorter *s)
{
	size_t buffer = s->longest > RUN_BUFFER ? s->longest : RUN_BUFFER;
	size_t fan_in = 4 * sql_temp_work_mem(s->temp) / buffer;

	s->reading = true;
	if (s->n_runs == 0)
		return sort_items(s);
	if (s->n)
		TRY(write_run(s));
	if (fan_in < MERGE_MIN)
		fan_in = MERGE_MIN;
	if (fan_in > MERGE_MAX)
		fan_in = MERGE_MAX;
	s->merge = NEW(s->disk, struct merge);
	heap_init(&s->merge->heap, s->disk, (uint32_t)fan_in);
	while (s->n_runs > fan_in)
		TRY(merge_pass(s, (uint32_t)fan_in));
	return merge_open(s, s->runs, s->n_runs);
}

/* ---- the interface ---- */

struct sql_sorter *
sql_sorter_new(struct sql_exec *x, uint32_t width, uint64_t top)
{
	struct arena *a = arena_new(x->work, "sort");
	struct sql_sorter *s = NEW(a, struct sql_sorter);

	s->x = x;
	s->temp = sql_temp_of(x);
	s->arena = a;
	s->records = arena_new(a, "sort records");
	s->width = width;
	s->top = top <= UINT32_MAX ? top : 0;
	s->row = NEW_N(a, struct val, width + 1);
	buf_init(&s->bound, a);
	buf_init(&s->record, a);
	return s;
}

struct sql_sorter *
sql_sorter_standalone(struct arena *a, const struct sql_env *env,
    struct sql_source *src, uint32_t width)
{
	struct sql_exec *x = NEW(a, struct sql_exec);

	*x = (struct sql_exec){
	    .arena = a, .work = arena_new(a, "sort"), .env = env, .src = src};
	return sql_sorter_new(x, width, 0);
}

void
sql_sorter_free(struct sql_sorter *s)
{
	if (s)
		arena_free(s->arena);
}

void
sql_sorter_reset(struct sql_sorter *s)
{
	arena_reset(s->records);
	arena_free(s->disk);
	s->disk = NULL;
	s->runs = NULL;
	s->merge = NULL;
	s->n_runs = s->runs_cap = s->n = s->at = 0;
	s->count = 0;
	s->longest = 0;
	s->bounded = s->reading = false;
}

/* Counts a row, and returns whether it may be among the top k. */
static bool
admits(struct sql_sorter *s, struct str key)
{
	ASSERT(!s->reading);
	s->count++;
	return !s->bounded || str_cmp(key, buf_view(&s->bound)) < 0;
}

static void
begin_record(struct sql_sorter *s, struct str key)
{
	uint32_t key_len = (uint32_t)key.len;

	s->record.len = 0;
	buf_put(&s->record, &key_len, KEY_LEN);
	buf_str(&s->record, key);
}

static struct err *
add_record(struct sql_sorter *s)
{
	TRY(arena_room(s->arena, s->record.len));
	if (s->record.len > s->longest)
		s->longest = s->record.len;
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct item){
	    .record = arena_str(s->records, buf_view(&s->record)).p,
	    .len = s->record.len};
	if (sql_temp_should_spill(s->temp,
		arena_bytes(s->records) + s->n * sizeof *s->items * 3 / 2))
		return write_run(s);
	if (s->top && s->n >= 2 * s->top + TOP_SLACK)
		return cut_to_top(s);
	return sql_temp_check(s->temp, s->arena);
}

struct err *
sql_sorter_add(struct sql_sorter *s, struct str key, const struct val *row)
{
	if (!admits(s, key))
		return NULL;
	TRY(arena_room(s->arena, key.len + sql_row_bytes(row, s->width)));
	begin_record(s, key);
	sql_row_pack(&s->record, row, s->width);
	return add_record(s);
}

struct err *
sql_sorter_add_packed(struct sql_sorter *s, struct str key, struct str row)
{
	if (!admits(s, key))
		return NULL;
	TRY(arena_room(s->arena, key.len + row.len));
	begin_record(s, key);
	buf_str(&s->record, row);
	return add_record(s);
}

uint64_t
sql_sorter_count(const struct sql_sorter *s)
{
	return s->count;
}

struct err *
sql_sorter_next(struct sql_sorter *s, struct str *key, struct val **row)
{
	const struct item *x = NULL;

	*row = NULL;
	if (!s->reading)
		TRY(end_input(s));
	if (s->merge)
		TRY(merge_next(s, &x));
	else if (s->at < s->n)
		prefetch_after(s, x = &s->items[s->at++]);
	if (!x)
		return NULL;
	*key = key_of(x);
	if (!sql_row_unpack(
		str_skip(str_of(x->record, x->len), KEY_LEN + key->len), s->row,
		s->width))
		return sql_temp_corrupt(s->temp);
	*row = s->row;
	return NULL;
}
