/* Finds the keys that cut a range at given numbers of bytes (counts.h). */
#include "cluster/chunk.h"
#include "storage/rows/counts.h"

/* A bucket of at most this fraction of a part is not divided. */
#define PRECISION 16
/* A key up to this length is a bound as it is, which views can then decode. */
#define WHOLE_KEY_MAX 64u

/* The rows of the range, or their chunks, in order. */
struct stream {
	struct st_bucket_walk walk;
	struct kv_cur *cursor;
	struct buf seek;
	struct str key, value; /* the next item; no key: the end */
	bool at_bucket; /* it is the first of a bucket within the range */
};

static struct str
stored_key(const struct stream *s)
{
	return str_skip(s->key, CL_KEY_PREFIX);
}

static struct str
owner_key(const struct stream *s)
{
	struct str key = stored_key(s);

	return cl_is_chunk(key) ? cl_chunk_owner(key) : key;
}

static struct cl_key_range
present_keys(const struct stream *s)
{
	return cl_range_intersection(s->walk.range, s->walk.at.keys);
}

static bool
is_in_bucket(const struct stream *s)
{
	return cl_key_is_under(s->key, s->walk.of->item_prefix) &&
	       str_cmp(stored_key(s), present_keys(s).end) < 0;
}

static void
next_bucket(struct stream *s)
{
	while (st_bucket_walk_next(&s->walk)) {
		s->seek.len = 0;
		buf_str(&s->seek, s->walk.of->item_prefix);
		buf_str(&s->seek, present_keys(s).start);
		s->at_bucket = st_bucket_walk_covers(&s->walk);
		if (s->walk.at.sums[ST_SUM_BYTES] &&
		    kv_seek(
			s->cursor, buf_view(&s->seek), &s->key, &s->value) &&
		    is_in_bucket(s))
			return;
	}
	s->key = STR_NONE;
}

/* Passes a bucket of at most `bucket_max` bytes, or else one item, and returns
 * the bytes. */
static uint64_t
advance(struct stream *s, uint64_t bucket_max)
{
	uint64_t sums[ST_ROW_SUMS] = {0}, bytes = s->walk.at.sums[ST_SUM_BYTES];

	if (s->at_bucket && bytes <= bucket_max) {
		next_bucket(s);
		return bytes;
	}
	s->at_bucket = false;
	s->walk.of->kind->measure(sums, s->key, s->value);
	if (!kv_next(s->cursor, &s->key, &s->value) || !is_in_bucket(s))
		next_bucket(s);
	return sums[ST_SUM_BYTES];
}

/* Empty if no bound separates the two. */
static struct str
bound_between(struct str below, struct str above)
{
	if (!below.len || str_cmp(below, above) >= 0 ||
	    str_has_prefix(above, CL_CHUNKS_FROM))
		return STR_NONE;
	return above.len <= WHOLE_KEY_MAX ? above
					  : cl_shard_bound(below, above);
}

static void
merge_streams(struct stream s[2], struct arena *a, const uint64_t *offsets,
    uint32_t n, struct str *bounds)
{
	uint64_t passed = 0, slack = offsets[n - 1] / n / PRECISION;
	struct buf last;

	buf_init(&last, a);
	for (uint32_t i = 0; i < n && (s[0].key.len || s[1].key.len);) {
		bool both = s[0].key.len && s[1].key.len;
		struct stream *next =
		    &s[both ? str_cmp(owner_key(s), owner_key(s + 1)) > 0
			    : !s[0].key.len];
		uint64_t room = offsets[i] > passed ? offsets[i] - passed : 0;
		struct str bound =
		    room ? STR_NONE
			 : bound_between(buf_view(&last), owner_key(next));

		if (bound.len) {
			bounds[i++] = arena_str(a, bound);
			continue;
		}
		buf_set(&last, owner_key(next));
		/* A bucket may reach far beyond the other stream's position. */
		passed +=
		    advance(next, slack + (both ? room / PRECISION / 2 : room));
	}
}

void
st_count_bounds(struct kv *kv, struct arena *a, uint32_t table,
    struct cl_key_range rows, const uint64_t *offsets, uint32_t n,
    struct str *bounds)
{
	struct st_buckets b = st_count_buckets(kv, a, table, NULL);
	struct stream s[2];

	if (!n)
		return;
	for (uint32_t i = 0; i < n; i++)
		bounds[i] = STR_NONE;
	for (int i = 0; i < 2; i++) {
		st_bucket_walk_open(
		    &s[i].walk, &b, st_stored_range(a, rows, i));
		s[i].cursor = kv_open(kv, KV_ROWS);
		buf_init(&s[i].seek, a);
		next_bucket(&s[i]);
	}
	merge_streams(s, a, offsets, n, bounds);
	for (int i = 0; i < 2; i++) {
		st_bucket_walk_close(&s[i].walk);
		kv_close(s[i].cursor);
	}
}
