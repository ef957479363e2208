#include "storage/rows/index_writes.h"

#include <stdlib.h>

#include "cluster/key.h"
#include "storage/engine/change_buffer.h"
#include "storage/engine/prefetch.h"
#include "storage/rows/history.h"

/* The engine packs no shorter run. */
#define RUN_MIN 256u
/* Entries are scattered if sorting moves them by this fraction of their number,
 * on average. Random ones move by a third. */
#define SCATTERED_FRACTION 8u

static uint64_t
head_of(struct str key)
{
	struct str rest = str_skip(key, CL_KEY_PREFIX);
	uint64_t head = 0;

	for (size_t i = 0; i < sizeof head; i++)
		head = head << 8 | (i < rest.len ? (uint8_t)rest.p[i] : 0);
	return head;
}

void
st_index_writes_add(struct st_index_writes *w, struct arena *a, struct str key,
    struct str value)
{
	w->list = arena_more(a, w->list, w->n, &w->cap, sizeof *w->list);
	w->list[w->n] = (struct st_index_write){.head = head_of(key),
	    .key = arena_str(a, key),
	    .value = arena_str(a, value),
	    .order = w->n};
	w->n++;
	w->arena = a;
}

void
st_index_writes_retire(struct st_index_writes *w, struct arena *a,
    struct str key, struct str value, cl_stamp stamp)
{
	st_index_writes_add(w, a, key, value);
	w->list[w->n - 1].removed = stamp;
}

/* One job writes to one group, whose keys have one slot or are interleaved. So
 * the bytes after the prefix decide the order in the file. */
static int
by_key(const void *left, const void *right)
{
	const struct st_index_write *a = left, *b = right;
	int order;

	if (a->head != b->head)
		return a->head < b->head ? -1 : 1;
	order = str_cmp(
	    str_skip(a->key, CL_KEY_PREFIX), str_skip(b->key, CL_KEY_PREFIX));
	return order ? order : (a->order > b->order) - (a->order < b->order);
}

static bool
is_sorted(const struct st_index_writes *w)
{
	for (uint32_t i = 1; i < w->n; i++)
		if (by_key(&w->list[i - 1], &w->list[i]) > 0)
			return false;
	return true;
}

void
st_index_writes_sort(struct st_index_writes *w)
{
	if (!is_sorted(w))
		qsort(w->list, w->n, sizeof *w->list, by_key);
}

static bool
is_put(const struct st_index_write *x)
{
	return x->value.len && !x->removed;
}

/* Returns the length of the run of new entries from `first` on that has no
 * stored entry within it, or 0 if that is shorter than RUN_MIN. Entries that
 * fall between stored ones form no run, because later jobs would write between
 * them too. */
static uint32_t
run_length(const struct st_index_writes *w, struct kv *kv, uint32_t first)
{
	uint32_t end = first;
	struct str next, value;
	struct kv_cur *c;
	bool bounded;

	while (end < first + RUN_MIN && end < w->n && is_put(&w->list[end]))
		end++;
	if (end < first + RUN_MIN)
		return 0;
	c = kv_open(kv, KV_INDEX);
	bounded = kv_seek(c, w->list[first].key, &next, &value);
	for (end = first; end < w->n && is_put(&w->list[end]) &&
			  (!bounded || cl_key_cmp(w->list[end].key, next) < 0);)
		end++;
	kv_close(c);
	return end - first < RUN_MIN ? 0 : end - first;
}

/* The next steps of a large write would split all packs of scattered entries,
 * and each of their writes would search for a pack first. */
static bool
are_scattered(const struct st_index_writes *w)
{
	uint64_t moved = 0;

	for (uint32_t i = 0; i < w->n; i++)
		moved += w->list[i].order > i ? w->list[i].order - i
					      : i - w->list[i].order;
	return moved / w->n > w->n / SCATTERED_FRACTION;
}

/* Declares the run that begins at `first`, if any, and returns its length. The
 * bulk load of a restore makes no packs, and cannot be read. */
static uint32_t
declare_run(const struct st_index_writes *w, struct kv *kv, uint32_t first)
{
	bool is_buffered = kv->buffered.diverts || kv->buffered.runs.appends;
	uint32_t n = kv->packer && !is_buffered ? run_length(w, kv, first) : 0;

	kv_expect_run(kv, KV_INDEX, n);
	return n;
}

void
st_index_writes_flush(struct st_index_writes *w, struct kv *kv)
{
	struct st_entry_batch batch;
	uint32_t next_run = w->n < RUN_MIN ? w->n : 0;
	struct buf scratch;

	if (!w->n)
		return;
	buf_init(&scratch, w->arena);
	st_index_writes_sort(w);
	if (w->of_changes && w->n >= RUN_MIN && are_scattered(w))
		next_run = w->n;
	batch = st_entry_batch_begin(kv, w->list->key, w->n);
	for (uint32_t i = 0, ahead = 0; i < w->n && !kv_failed(kv); i++) {
		const struct st_index_write *x = &w->list[i];

		if (batch.eligible)
			st_entry_batch_step(&batch);
		else
			st_change_buffer_route(kv, x->key, !is_put(x));
		if (i == next_run) {
			uint32_t n = declare_run(w, kv, i);

			next_run = i + (n ? n : RUN_MIN);
			/* A run needs no page but its first. */
			if (ahead < i + n)
				ahead = i + n;
		}
		while (!batch.measures && kv_look_ahead(kv, &ahead, i, w->n))
			if (!kv->buffered.diverts ||
			    !(kv->buffered.removes || is_put(&w->list[ahead])))
				kv_prefetch(kv, KV_INDEX, w->list[ahead].key);
		/* The keys lie in memory in the order of their rows. */
		if (i + 1 < w->n)
			__builtin_prefetch(x[1].key.p);
		if (x->removed)
			st_history_put_entry(
			    kv, &scratch, x->key, x->value, x->removed);
		if (is_put(x))
			kv_put(kv, KV_INDEX, x->key, x->value);
		else
			kv_del(kv, KV_INDEX, x->key);
	}
	if (w->n >= RUN_MIN)
		kv_expect_run(kv, KV_INDEX, 0);
	st_entry_batch_end(&batch);
	w->n = 0;
}
