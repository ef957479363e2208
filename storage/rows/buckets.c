#include "storage/rows/buckets.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"
#include "storage/engine/kv.h"
#include "storage/rows/remains.h"

#define FORMAT      1u
#define ITEM_WEIGHT 64u
#define SEEK_WEIGHT 1024 /* for a budget */
/* Reading this fraction of a full bucket counts as cheap. */
#define CHEAP_FRACTION 64
/* A growing bucket tries to cut off its tail at each such fraction. */
#define TAIL_FRACTION 8
#define JOIN_FRACTION 4
#define TIDY_BUCKETS  256u

/* ---- records ---- */

bool
st_bucket_decode(struct str value, uint64_t *sums, uint32_t n)
{
	struct cur c = cur_of(value);
	bool known = cur_u8(&c) == FORMAT;

	for (uint32_t i = 0; i < n; i++)
		sums[i] = cur_varint(&c);
	if (known && cur_done(&c))
		return true;
	memset(sums, 0, n * sizeof *sums);
	return false;
}

/* A zero byte follows the result in memory. */
static struct str
prefixed(const struct st_buckets *b, struct str prefix, struct str key)
{
	char *p = arena_alloc(b->arena, prefix.len + key.len + 1);

	memcpy(p, prefix.p, prefix.len);
	if (key.len)
		memcpy(p + prefix.len, key.p, key.len);
	p[prefix.len + key.len] = 0;
	return str_of(p, prefix.len + key.len);
}

static struct str
record_key(const struct st_buckets *b, struct str end)
{
	return prefixed(b, b->record_prefix, end);
}

/* The least key that the record of a bucket with this key can have. */
static struct str
record_after(const struct st_buckets *b, struct str key)
{
	struct str record = record_key(b, key);

	return str_of(record.p, record.len + 1);
}

/* Empty if the key is of something else. */
static struct str
end_in(const struct st_buckets *b, struct str record)
{
	return str_has_prefix(record, b->record_prefix)
		   ? str_skip(record, b->record_prefix.len)
		   : STR_NONE;
}

static void
store(const struct st_buckets *b, const struct st_bucket *x)
{
	struct buf value;

	buf_init(&value, b->arena);
	buf_u8(&value, FORMAT);
	for (uint32_t i = 0; i < b->n_sums; i++)
		buf_varint(&value, x->sums[i]);
	kv_put(b->kv, b->kind->records, record_key(b, x->keys.end),
	    buf_view(&value));
}

/* The range of all rows, or of all chunks. */
static struct cl_key_range
section_of(struct str key)
{
	return str_has_prefix(key, CL_CHUNKS_FROM)
		   ? (struct cl_key_range){CL_CHUNKS_FROM, ST_CHUNKS_END}
		   : (struct cl_key_range){STR_NONE, CL_CHUNKS_FROM};
}

/* Completes a bucket from the first record after its start. Returns false if
 * that is not its record. */
static bool
take_record(const struct st_buckets *b, struct st_bucket *x, struct str end,
    struct str value)
{
	struct str last = section_of(x->keys.start).end;
	bool own = end.len && str_cmp(end, last) <= 0;

	x->keys.end = own ? arena_str(b->arena, end) : last;
	x->malformed =
	    !st_bucket_decode(own ? value : STR_NONE, x->sums, b->n_sums) &&
	    own;
	return own;
}

/* Reads the bucket of a key. Most writes need no start, so that is the key. */
static void
find(const struct st_buckets *b, struct str key, struct st_bucket *x)
{
	struct kv_cur *c = kv_open(b->kv, b->kind->records);
	struct str k, v = STR_NONE;
	bool found = kv_seek(c, record_after(b, key), &k, &v);

	x->keys.start = key;
	(void)take_record(b, x, found ? end_in(b, k) : STR_NONE, v);
	kv_close(c);
}

/* The greatest end in the key's section with a record below `record`, or else
 * the start of that section. */
static struct str
end_before(const struct st_buckets *b, struct str key, struct str record)
{
	struct kv_cur *c = kv_open(b->kv, b->kind->records);
	struct str end = section_of(key).start, k, v;

	if (kv_seek_before(c, record, &k, &v) && str_cmp(end_in(b, k), end) > 0)
		end = arena_str(b->arena, end_in(b, k));
	kv_close(c);
	return end;
}

/* The start of the key's bucket. */
static struct str
start_of(const struct st_buckets *b, struct str key)
{
	return str_eq(key, section_of(key).start)
		   ? key
		   : end_before(b, key, record_after(b, key));
}

/* ---- items ---- */

/* It is negative only for a corrupt record. */
static int64_t
weight_of(const struct st_buckets *b, const uint64_t *sums)
{
	return (int64_t)(sums[0] * ITEM_WEIGHT +
			 (b->kind->has_bytes ? sums[1] : 0));
}

static void
add(const struct st_buckets *b, uint64_t *to, const uint64_t *sums)
{
	for (uint32_t i = 0; i < b->n_sums; i++)
		to[i] += sums[i];
}

/* Counts the range's items until they have that weight. The result ends at the
 * first item that it lacks. With `stores` it is for a record. */
static struct st_bucket
read_items(const struct st_buckets *b, struct cl_key_range range,
    int64_t weight, bool stores)
{
	struct kv_cur *c = kv_open(b->kv, b->kind->items);
	struct str end = prefixed(b, b->item_prefix, range.end), k, v;
	struct st_bucket x = {.keys = range};

	for (bool more =
		 kv_seek(c, prefixed(b, b->item_prefix, range.start), &k, &v);
	     more && cl_key_cmp(k, end) < 0; more = kv_next(c, &k, &v)) {
		if (weight_of(b, x.sums) >= weight) {
			x.keys.end = arena_str(
			    b->arena, str_skip(k, b->item_prefix.len));
			break;
		}
		if (v.len || b->kind->items != KV_ROWS)
			b->kind->measure(x.sums, k, v);
		else if (stores)
			st_note_uncounted(b->kv, k);
		else if (!b->kv->inspects)
			kv_need_row(b->kv, v);
	}
	kv_close(c);
	return x;
}

/* ---- reading ---- */

void
st_bucket_walk_open(struct st_bucket_walk *w, const struct st_buckets *b,
    struct cl_key_range range)
{
	struct str k;

	*w = (struct st_bucket_walk){.of = b, .range = range};
	if (str_cmp(range.end, ST_CHUNKS_END) > 0)
		w->range.end = ST_CHUNKS_END;
	w->at.keys.end = start_of(b, range.start);
	w->cursor = kv_open(b->kv, b->kind->records);
	if (kv_seek(w->cursor, record_after(b, range.start), &k, &w->value))
		w->end = end_in(b, k);
}

bool
st_bucket_walk_next(struct st_bucket_walk *w)
{
	struct str k;

	if (str_cmp(w->at.keys.end, w->range.end) >= 0)
		return false;
	w->at.keys.start = w->at.keys.end;
	if (take_record(w->of, &w->at, w->end, w->value))
		w->end = kv_next(w->cursor, &k, &w->value) ? end_in(w->of, k)
							   : STR_NONE;
	return true;
}

bool
st_bucket_walk_covers(const struct st_bucket_walk *w)
{
	return str_cmp(w->range.start, w->at.keys.start) <= 0 &&
	       str_cmp(w->at.keys.end, w->range.end) <= 0;
}

void
st_bucket_walk_close(struct st_bucket_walk *w)
{
	kv_close(w->cursor);
}

static void
add_part(const struct st_bucket_walk *w, uint64_t *sums)
{
	const struct st_buckets *b = w->of;
	struct cl_key_range part = cl_range_intersection(w->range, w->at.keys);
	struct st_bucket x = read_items(b, part, INT64_MAX, false);

	add(b, sums, x.sums);
}

void
st_buckets_sum(
    const struct st_buckets *b, struct cl_key_range range, uint64_t *sums)
{
	struct st_bucket_walk w;

	st_bucket_walk_open(&w, b, range);
	while (st_bucket_walk_next(&w))
		if (st_bucket_walk_covers(&w) || mutate("bucket_ends_not_read"))
			add(b, sums, w.at.sums);
		else if (w.at.sums[0])
			add_part(&w, sums);
	st_bucket_walk_close(&w);
}

static bool
agrees(const struct st_buckets *b, const struct st_bucket *stored,
    const struct st_bucket *real)
{
	return !stored->malformed && memcmp(real->sums, stored->sums,
					 b->n_sums * sizeof *real->sums) == 0;
}

bool
st_bucket_is_right(
    const struct st_buckets *b, struct str end, struct cl_key_range *keys)
{
	struct st_bucket stored, real;

	/* Without its last byte, an end lies in the section of its bucket. */
	find(b, end_before(b, str_of(end.p, end.len - 1), record_key(b, end)),
	    &stored);
	*keys = stored.keys;
	real = read_items(b, stored.keys, INT64_MAX, false);
	return agrees(b, &stored, &real);
}

/* ---- cutting and joining ---- */

static bool
is_in_one_shard(const struct st_buckets *b, struct cl_key_range keys)
{
	return str_cmp(keys.end,
		   st_stored_shard(b->arena, b->shards, keys.start).end) <= 0;
}

/* Stores a part of a bucket, and the rest, which already has its keys. The rest
 * is not recounted, so a scrub can still find a corrupt row. */
static void
cut_off(const struct st_buckets *b, struct st_bucket *rest,
    const struct st_bucket *part)
{
	for (uint32_t i = 0; i < b->n_sums; i++)
		rest->sums[i] -= part->sums[i];
	store(b, part);
	if (!mutate("bucket_rest_not_stored"))
		store(b, rest);
}

/* If the bucket is too heavy or spans a shard bound, cuts off a first part and
 * returns true. Shards without items share one part. */
static bool
cut_front(const struct st_buckets *b, struct st_bucket *x)
{
	struct cl_key_range front = x->keys;
	struct st_bucket part;

	if (x->sums[0] && !is_in_one_shard(b, x->keys)) {
		struct str first = read_items(b, x->keys, 0, false).keys.end;
		struct cl_key_range shard;

		if (str_eq(first, x->keys.end))
			return false;
		shard = st_stored_shard(b->arena, b->shards, first);
		front.end = str_cmp(shard.start, front.start) > 0 ? shard.start
								  : shard.end;
	} else if (weight_of(b, x->sums) <= b->weight_max) {
		return false;
	}
	part = read_items(b, front, b->weight_max / 2, true);
	if (str_eq(part.keys.end, x->keys.end) || kv_failed(b->kv))
		return false;
	x->keys.start = part.keys.end;
	cut_off(b, x, &part);
	return true;
}

/* Cuts at a key if few items follow it. So a load in ascending order does not
 * read its rows again. */
static void
cut_tail(const struct st_buckets *b, struct st_bucket *x, struct str key)
{
	struct st_bucket tail =
	    read_items(b, (struct cl_key_range){key, x->keys.end},
		b->weight_max / CHEAP_FRACTION, true);

	if (!str_eq(tail.keys.end, x->keys.end) || str_eq(key, x->keys.start) ||
	    !is_in_one_shard(b, tail.keys))
		return;
	x->keys.end = key;
	cut_off(b, x, &tail);
}

static bool
is_light(const struct st_buckets *b, const struct st_bucket *x)
{
	return weight_of(b, x->sums) <= b->weight_max / JOIN_FRACTION;
}

/* A wrong bucket can count no item and still have some. It must not grow into
 * another shard, where a later cut would hide its error from the rebuild. */
static bool
is_empty(const struct st_buckets *b, const struct st_bucket *x)
{
	struct st_bucket none;

	if (x->sums[0] || mutate("bucket_error_travels"))
		return !x->sums[0];
	none = read_items(b, x->keys, 0, false);
	return str_eq(none.keys.end, x->keys.end) && agrees(b, x, &none);
}

/* Returns whether the bucket has taken in the next one. */
static bool
join_next(const struct st_buckets *b, struct st_bucket *x)
{
	struct st_bucket both;

	if (!is_light(b, x) ||
	    str_eq(x->keys.end, section_of(x->keys.start).end))
		return false;
	find(b, x->keys.end, &both);
	both.keys.start = x->keys.start;
	add(b, both.sums, x->sums);
	if (!is_light(b, &both) || kv_failed(b->kv) ||
	    (!is_in_one_shard(b, both.keys) && !is_empty(b, &both)))
		return false;
	kv_del(b->kv, b->kind->records, record_key(b, x->keys.end));
	store(b, &both);
	*x = both;
	return true;
}

static void
join_neighbours(const struct st_buckets *b, struct st_bucket *x)
{
	struct str start = x->keys.start;

	(void)join_next(b, x);
	if (str_eq(start, section_of(start).start))
		return;
	find(b, end_before(b, start, record_key(b, start)), x);
	(void)join_next(b, x);
}

bool
st_buckets_tidy(const struct st_buckets *b, struct str *from)
{
	struct st_bucket x;

	*from = start_of(b, *from);
	for (uint32_t i = 0; i < TIDY_BUCKETS; i++) {
		find(b, *from, &x);
		if (cut_front(b, &x) || join_next(b, &x))
			return true;
		*from = x.keys.end;
		if (str_eq(*from, ST_CHUNKS_END))
			break;
	}
	return false;
}

/* ---- writing ---- */

/* A writer cuts at shard bounds at once. If two lanes went on sharing a record,
 * the short jobs of one could roll back a long job of the other for ever. */
static void
reshape(const struct st_buckets *b, struct st_bucket *x, int64_t weight_before,
    bool lost_items)
{
	int64_t weight = weight_of(b, x->sums);
	int64_t step = b->weight_max / TAIL_FRACTION;
	bool fills =
	    weight >= b->weight_max / 2 && weight / step > weight_before / step;
	bool drains = lost_items && is_light(b, x);
	struct str last_change = x->keys.start;

	if (b->shards->n == 1 && weight <= b->weight_max && !fills && !drains)
		return;
	x->keys.start = start_of(b, last_change);
	if (fills)
		cut_tail(b, x, last_change);
	while (cut_front(b, x))
		continue;
	if (drains)
		join_neighbours(b, x);
}

static void
sort_changes(struct st_bucket_change *list, uint32_t n)
{
	uint32_t sorted = 1;

	while (
	    sorted < n && str_cmp(list[sorted - 1].key, list[sorted].key) <= 0)
		sorted++;
	if (sorted < n)
		qsort(list, n, sizeof *list, order_str);
}

void
st_buckets_change(
    const struct st_buckets *b, struct st_bucket_change *list, uint32_t n)
{
	sort_changes(list, n);
	for (uint32_t i = 0; i < n && !kv_failed(b->kv);) {
		struct st_bucket x;
		uint64_t items;
		int64_t weight;

		find(b, list[i].key, &x);
		ASSERT(str_cmp(list[i].key, x.keys.end) < 0);
		items = x.sums[0];
		weight = weight_of(b, x.sums);
		do {
			add(b, x.sums, list[i].delta);
			x.keys.start = list[i++].key;
		} while (i < n && str_cmp(list[i].key, x.keys.end) < 0);
		store(b, &x);
		if (b->shards && !mutate("bucket_shared_by_lanes"))
			reshape(b, &x, weight, x.sums[0] < items);
	}
}

bool
st_buckets_recount(const struct st_buckets *b, const struct cl_extent *e,
    struct str *from, int64_t *budget)
{
	struct st_bucket stored, real;
	struct cl_key_range own;

	while (!kv_failed(b->kv) && st_extent_next(e, b->arena, *from, &own)) {
		if (*budget <= 0)
			return false;
		if (str_cmp(own.start, *from) > 0)
			*from = own.start;
		find(b, start_of(b, *from), &stored);
		real = read_items(b, stored.keys, INT64_MAX, true);
		if (!agrees(b, &stored, &real))
			store(b, &real);
		*from = real.keys.end;
		*budget -= SEEK_WEIGHT + weight_of(b, real.sums);
	}
	return true;
}
