/* Sums over ranges of an ordered table's keys (doc/internals/shards.md,
 * "Counters"). The *items* are its rows, or the entries that a search index has
 * for them. A *bucket* is a range of keys with the sums of its items:
 *
 *   a prefix | the bucket's end -> format 1 | sums (varints)
 *
 *  1. The buckets cover all keys. One ends at CL_CHUNKS_FROM and one at
 *     ST_CHUNKS_END; these two are empty if they have no record.
 *  2. A bucket counts every stored item, whichever group owns it.
 *  3. A job that changes an item writes the record of its bucket, and so does
 *     one that cuts or joins that bucket. The engine thus runs one of two such
 *     concurrent jobs again.
 *
 * Ranges are stored ranges (extent.h). All functions run in a job, and not on a
 * view of the history. */
#ifndef STORAGE_ROWS_BUCKETS_H
#define STORAGE_ROWS_BUCKETS_H

#include "base/engine.h"
#include "storage/rows/extent.h"

#define ST_BUCKET_SUMS   (1 + CL_INDEX_COLUMNS_MAX)
#define ST_BUCKET_WEIGHT (4 << 20)

struct st_bucket_kind {
	enum kv_file items, records;
	bool has_bytes; /* as its second sum; the first counts the items */
	/* Adds a stored item to the sums. */
	void (*measure)(uint64_t *sums, struct str key, struct str value);
};

/* The buckets of one table or index. */
struct st_buckets {
	struct kv *kv;
	struct arena *arena;
	const struct st_bucket_kind *kind;
	struct str item_prefix, record_prefix;
	uint32_t n_sums;
	/* Buckets are cut at their bounds. NULL: none is cut or joined. */
	const struct cl_shards *shards;
	int64_t weight_max; /* of a bucket: its bytes, and 64 for each item */
};

struct st_bucket {
	struct cl_key_range keys;
	uint64_t sums[ST_BUCKET_SUMS];
	bool malformed; /* its record; the sums are 0 */
};

/* Returns false, and gives zeros, if the value is malformed. */
bool st_bucket_decode(struct str value, uint64_t *sums, uint32_t n);

/* ---- reading ---- */

struct st_bucket_walk {
	const struct st_buckets *of;
	struct cl_key_range range;
	struct st_bucket at; /* it may reach beyond the range */
	struct kv_cur *cursor;
	struct str end, value; /* of the cursor's record; no end: none */
};
void st_bucket_walk_open(struct st_bucket_walk *w, const struct st_buckets *b,
    struct cl_key_range range);
/* Moves to the next bucket that overlaps the range. */
bool st_bucket_walk_next(struct st_bucket_walk *w);
/* Whether the present bucket lies within the range. */
bool st_bucket_walk_covers(const struct st_bucket_walk *w);
void st_bucket_walk_close(struct st_bucket_walk *w);

/* Adds the range's items to `sums`. It reads them where a bucket reaches beyond
 * the range. */
void st_buckets_sum(
    const struct st_buckets *b, struct cl_key_range range, uint64_t *sums);
/* Whether the bucket with that end, which is not empty, has the sums of its
 * items. Sets *keys to its range. */
bool st_bucket_is_right(
    const struct st_buckets *b, struct str end, struct cl_key_range *keys);

/* ---- writing ---- */

struct st_bucket_change {
	struct str key; /* first, as the sort key */
	const uint64_t *delta;
};
/* Counts changes of items that the job has made, and reorders the list. Unless
 * b->shards is NULL, these must be all that it has not counted yet. */
void st_buckets_change(
    const struct st_buckets *b, struct st_bucket_change *list, uint32_t n);
/* One bounded step that cuts and joins buckets from the key *from on, and
 * advances it, finally to ST_CHUNKS_END. Returns whether it has written. */
bool st_buckets_tidy(const struct st_buckets *b, struct str *from);
/* Recounts the buckets with keys of the extent from *from on, and advances it.
 * What it reads is taken from *budget, a weight. Returns false if that has run
 * out before the end. */
bool st_buckets_recount(const struct st_buckets *b, const struct cl_extent *e,
    struct str *from, int64_t *budget);

#endif
