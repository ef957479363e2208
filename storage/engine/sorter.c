/* Records collect in memory. Each time that it is full they are sorted and
 * appended to the file as a run, and in the end all runs are merged at once. A
 * record is the lengths of its key and value (struct lengths), and then both.
 */
#include "storage/engine/sorter.h"

#include <endian.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/spill.h"

#define WORD 8u
/* Fewer records are sorted by insertion. */
#define RADIX_MIN   48u
#define PREFETCH    16u /* records ahead */
#define WRITE_BYTES (256u << 10)
/* Bounds of the buffer for reading one run. */
#define READ_MIN (4u << 10)
#define READ_MAX (256u << 10)

struct lengths {
	uint32_t key, value;
};

struct item {
	uint64_t word; /* the key bytes that are being sorted by */
	const uint8_t *record;
};

struct run {
	uint64_t at, end; /* the part in the file that has not been read */
	struct buf bytes;
	size_t used; /* of `bytes`, up to the end of the present record */
	struct str key, value;
};

struct st_sorter {
	struct arena *arena; /* a root */
	const char *dir;
	size_t memory;
	int fd; /* -1 until the first run */
	uint64_t size;

	struct arena *scratch; /* of sorting one run, and of the merge */
	/* The records of the next run. It grows only while it is empty. */
	struct buf records;
	size_t bytes;
	struct item *items;
	uint32_t n_items, cap_items;

	struct run *runs;
	uint32_t n_runs, cap_runs;
	struct run **heap; /* NULL before the merge */
	uint32_t n_heap;
	size_t read_bytes;
	struct buf last; /* the key that was given last */
};

struct st_sorter *
st_sorter_new(const char *dir, size_t memory)
{
	struct arena *a = arena_new(NULL, "sorter");
	struct st_sorter *s = NEW(a, struct st_sorter);

	*s = (struct st_sorter){.arena = a,
	    .dir = dir,
	    .memory = memory,
	    .fd = -1,
	    .scratch = arena_new(a, "scratch")};
	buf_init(&s->records, a);
	buf_init(&s->last, a);
	return s;
}

void
st_sorter_free(struct st_sorter *s)
{
	if (s->fd >= 0)
		spill_close(s->fd);
	arena_free(s->arena);
}

static struct lengths
lengths_of(const void *record)
{
	struct lengths l;

	memcpy(&l, record, sizeof l);
	return l;
}

static size_t
size_of(const void *record)
{
	struct lengths l = lengths_of(record);

	return sizeof l + l.key + l.value;
}

static struct str
key_of(const uint8_t *record)
{
	return str_of(record + sizeof(struct lengths), lengths_of(record).key);
}

/* ---- sorting in memory ---- */

/* Sets each item's word to its key's bytes from `depth` on, padded with zeros.
 * Returns whether any key has such bytes. */
static bool
load_words(struct item *items, size_t n, size_t depth)
{
	bool any = false;

	for (size_t i = 0; i < n; i++) {
		struct str key = key_of(items[i].record);
		uint64_t word = 0;

		if (i + PREFETCH < n)
			__builtin_prefetch(items[i + PREFETCH].record);
		if (key.len >= depth + WORD)
			memcpy(&word, key.p + depth, WORD);
		else if (key.len > depth)
			memcpy(&word, key.p + depth, key.len - depth);
		any |= key.len > depth;
		items[i].word = be64toh(word);
	}
	return any;
}

/* A stable radix sort, which skips the bytes that all words share. */
static void
sort_words(struct item *items, struct item *spare, size_t n)
{
	struct item *from = items, *to = spare, *was;
	uint64_t differing = 0;

	for (size_t i = 1; i < n; i++)
		differing |= items[i].word ^ items[0].word;
	for (unsigned shift = 0; shift < 64; shift += 8) {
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
	}
	if (from != items)
		memcpy(items, from, n * sizeof *items);
}

static void
sort_few(struct item *items, size_t n)
{
	for (size_t i = 1; i < n; i++) {
		struct item moving = items[i];
		struct str key = key_of(moving.record);
		size_t at = i;

		for (; at && str_cmp(key_of(items[at - 1].record), key) > 0;
		     at--)
			items[at] = items[at - 1];
		items[at] = moving;
	}
}

/* Items whose keys, padded with zeros, agree in their first `depth` bytes. */
struct range {
	size_t first, n, depth;
};

/* Sorts by one word after the other. Keys that differ only in their trailing
 * zeros are ordered by their lengths. */
static void
sort_items(struct arena *a, struct item *all, size_t count)
{
	struct item *spare = arena_alloc_raw(a, count * sizeof *spare);
	/* The ranges on the stack are disjoint. */
	struct range *stack = NEW_N(a, struct range, count / RADIX_MIN + 1);
	size_t height = 0;

	stack[height++] = (struct range){0, count, 0};
	while (height) {
		struct range r = stack[--height];
		struct item *items = all + r.first;
		bool more = load_words(items, r.n, r.depth);

		for (size_t i = 0; !more && i < r.n; i++)
			items[i].word = key_of(items[i].record).len;
		sort_words(items, spare, r.n);
		for (size_t i = 0, n; more && i < r.n; i += n) {
			for (n = 1;
			     i + n < r.n && items[i + n].word == items[i].word;)
				n++;
			if (n < RADIX_MIN)
				sort_few(items + i, n);
			else
				stack[height++] = (struct range){
				    r.first + i, n, r.depth + WORD};
		}
	}
}

/* ---- runs ---- */

static bool
append(struct st_sorter *s, struct buf *b)
{
	if (!spill_write(s->fd, s->size, b->p, b->len))
		return false;
	s->size += b->len;
	b->len = 0;
	return true;
}

static bool
write_run(struct st_sorter *s)
{
	uint64_t start = s->size;
	struct buf out;

	if (s->fd < 0 && (s->fd = spill_open(s->dir)) < 0)
		return false;
	sort_items(s->scratch, s->items, s->n_items);
	buf_init(&out, s->scratch);
	for (uint32_t i = 0; i < s->n_items; i++) {
		if (i + PREFETCH < s->n_items)
			__builtin_prefetch(s->items[i + PREFETCH].record);
		buf_put(&out, s->items[i].record, size_of(s->items[i].record));
		if ((out.len >= WRITE_BYTES || i + 1 == s->n_items) &&
		    !append(s, &out))
			return false;
	}
	s->runs = arena_more(
	    s->arena, s->runs, s->n_runs, &s->cap_runs, sizeof *s->runs);
	s->runs[s->n_runs++] = (struct run){.at = start, .end = s->size};
	arena_reset(s->scratch);
	s->records.len = 0;
	s->n_items = 0;
	s->bytes = 0;
	return true;
}

bool
st_sorter_add(struct st_sorter *s, struct str key, struct str value)
{
	struct lengths l = {(uint32_t)key.len, (uint32_t)value.len};
	size_t size = size_of(&l);
	uint8_t *record;

	ASSERT(!s->heap && key.len);
	if (s->n_items && s->bytes + size > s->memory && !write_run(s))
		return false;
	if (!s->n_items)
		(void)buf_reserve(
		    &s->records, size > s->memory ? size : s->memory);
	record = s->records.p + s->records.len;
	s->records.len += size;
	memcpy(record, &l, sizeof l);
	memcpy(record + sizeof l, key.p, key.len);
	if (value.len)
		memcpy(record + sizeof l + key.len, value.p, value.len);
	s->items = arena_more(
	    s->arena, s->items, s->n_items, &s->cap_items, sizeof *s->items);
	s->items[s->n_items++].record = record;
	s->bytes += size + 2 * sizeof *s->items;
	return true;
}

/* ---- merging ---- */

/* Makes sure that the run's buffer has n unused bytes. */
static bool
fill(const struct st_sorter *s, struct run *r, size_t n)
{
	size_t have = r->bytes.len - r->used;
	uint64_t more = n > s->read_bytes ? n : s->read_bytes;

	if (have >= n)
		return true;
	more = more - have < r->end - r->at ? more - have : r->end - r->at;
	ASSERT(have + more >= n);
	if (have)
		memmove(r->bytes.p, r->bytes.p + r->used, have);
	r->used = 0;
	r->bytes.len = have;
	if (!spill_read(s->fd, r->at, buf_reserve(&r->bytes, more), more))
		return false;
	r->bytes.len += more;
	r->at += more;
	return true;
}

/* Reads the run's next record. At its end the key is empty. */
static bool
advance(const struct st_sorter *s, struct run *r)
{
	const uint8_t *record;

	r->key = STR_NONE;
	if (r->used == r->bytes.len && r->at == r->end)
		return true;
	if (!fill(s, r, sizeof(struct lengths)) ||
	    !fill(s, r, size_of(r->bytes.p + r->used)))
		return false;
	record = r->bytes.p + r->used;
	r->key = key_of(record);
	r->value = str_of(r->key.p + r->key.len, lengths_of(record).value);
	r->used += size_of(record);
	return true;
}

/* Moves the run at the top of the heap down to its place. */
static void
sink_top(struct st_sorter *s)
{
	struct run **heap = s->heap, *top = heap[0];
	uint32_t at = 0;

	while (2 * at + 1 < s->n_heap) {
		uint32_t kid = 2 * at + 1;

		if (kid + 1 < s->n_heap &&
		    str_cmp(heap[kid + 1]->key, heap[kid]->key) < 0)
			kid++;
		if (str_cmp(top->key, heap[kid]->key) <= 0)
			break;
		heap[at] = heap[kid];
		at = kid;
	}
	heap[at] = top;
}

static void
push(struct st_sorter *s, struct run *r)
{
	uint32_t at = s->n_heap++;

	for (; at && str_cmp(r->key, s->heap[(at - 1) / 2]->key) < 0;
	     at = (at - 1) / 2)
		s->heap[at] = s->heap[(at - 1) / 2];
	s->heap[at] = r;
}

static bool
begin_merge(struct st_sorter *s)
{
	if (s->n_items && !write_run(s))
		return false;
	s->read_bytes = s->memory / (s->n_runs + 1);
	if (s->read_bytes > READ_MAX)
		s->read_bytes = READ_MAX;
	if (s->read_bytes < READ_MIN)
		s->read_bytes = READ_MIN;
	s->heap = NEW_N(s->arena, struct run *, s->n_runs + 1);
	for (uint32_t i = 0; i < s->n_runs; i++) {
		buf_init(&s->runs[i].bytes, s->scratch);
		if (!advance(s, &s->runs[i]))
			return false;
		push(s, &s->runs[i]);
	}
	return true;
}

bool
st_sorter_next(struct st_sorter *s, struct str *key, struct str *value)
{
	*key = *value = STR_NONE;
	if (!s->heap && !begin_merge(s))
		return false;
	while (s->n_heap && str_eq(s->heap[0]->key, buf_view(&s->last))) {
		if (!advance(s, s->heap[0]))
			return false;
		if (!s->heap[0]->key.len)
			s->heap[0] = s->heap[--s->n_heap];
		sink_top(s);
	}
	if (!s->n_heap)
		return true;
	*key = s->heap[0]->key;
	*value = s->heap[0]->value;
	s->last.len = 0;
	buf_str(&s->last, *key);
	return true;
}
