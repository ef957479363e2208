/* The row counts and checksums of each table and slot, in KV_META:
 *
 *   'C' | table 4 | slot 2           -> rows 8 | bytes 8 | digest 8
 *   'C' | table 4 | 0x7fff | group 2 -> format 1 | { slot 2 | such a count }
 *   'C' | table 4 | CL_SLOT_ORDERED 2 | end -> a bucket (buckets.h)
 *
 * The second form is written from CL_FEATURE_BULK_RECORDS on, by a job that
 * changes many slots, and saves it a write for each. The count of a slot is the
 * sum of its *terms* in all records of the table, and a term may be negative.
 * Each bucket of an ordered table is a term of CL_SLOT_ORDERED.
 * The functions with `kv` run in a job. */
#ifndef STORAGE_ROWS_COUNTS_H
#define STORAGE_ROWS_COUNTS_H

#include "base/engine.h"
#include "storage/rows/buckets.h"

/* Equal content has equal digests, in whatever order it was written. */
struct st_count {
	int64_t rows; /* live ones */
	int64_t bytes;
	uint64_t digest; /* sum over all rows, tombstones included */
};
bool st_count_get(struct str bytes, struct st_count *c);
void st_count_put(struct buf *b, const struct st_count *c);
/* Wraps around on the values of a corrupt record. */
void st_count_add(struct st_count *to, const struct st_count *n);

struct st_count_term {
	uint32_t table;
	uint16_t slot;
	struct st_count n;
};

/* Reads the terms of one record. */
struct st_count_record {
	uint32_t table;
	uint16_t slot;
	struct cur terms; /* bad if the record is malformed */
};
/* `key` is without the letter. */
void st_count_open(struct st_count_record *r, struct cur key, struct str value);
bool st_count_next(struct st_count_record *r, struct st_count_term *t);

/* Visits all terms of the tables from `first` to `last`, table by table.
 * Returns false if it has met a malformed record. */
bool st_count_each(struct kv *kv, uint32_t first, uint32_t last,
    void (*visit)(void *arg, const struct st_count_term *t), void *arg);
/* The sum of a table's counts in those slots. */
struct st_count st_count_sum(
    struct kv *kv, uint32_t table, struct cl_span span);
/* Removes the counts of those hash slots. Buckets stay, as their rows do. */
void st_count_forget(struct kv *kv, uint32_t table, struct cl_span span);
/* As st_count_forget, but a term of zeros tells that rows may be left. */
void st_count_reset(struct kv *kv, uint32_t table, struct cl_span span);

/* Adds a term to the record of its slot. */
void st_count_change(
    struct kv *kv, struct buf *scratch, const struct st_count_term *t);
/* Visits the terms in a group's record of the second form. */
void st_count_each_shared(struct kv *kv, uint32_t table, uint16_t group,
    void (*visit)(void *arg, const struct st_count_term *t), void *arg);
/* Appends a term to the value of such a record, which begins empty. */
void st_count_share(struct buf *value, const struct st_count_term *t);
void st_count_store_shared(
    struct kv *kv, uint32_t table, uint16_t group, const struct buf *value);

/* ---- ordered tables ----
 * `rows` is a range of primary keys, as of a shard, and includes their chunks.
 * The figures are those of the stored rows, so the caller has to know that the
 * node's replicas own them. `kv` is not a view of the history. */

enum { ST_SUM_KEYS, ST_SUM_BYTES, ST_SUM_ROWS, ST_SUM_DIGEST, ST_ROW_SUMS };
struct st_buckets st_count_buckets(struct kv *kv, struct arena *a,
    uint32_t table, const struct cl_shards *shards);
bool st_count_has_buckets(struct kv *kv, uint32_t table);

/* Exact. It reads rows of at most two buckets, and none for a shard whose
 * bounds are older than a few seconds. */
struct st_count st_count_range(
    struct kv *kv, struct arena *a, uint32_t table, struct cl_key_range rows);
/* The exact count of a group's rows of a hashed or an ordered table. */
struct st_count st_count_extent(
    struct kv *kv, struct arena *a, uint32_t table, const struct cl_extent *e);
/* For each of `n` ascending offsets, finds the shard bound that has about that
 * many of the range's bytes below it. A bound is in `a`, has rows on both
 * sides, and may equal the previous one. It is empty if there is none. */
void st_count_bounds(struct kv *kv, struct arena *a, uint32_t table,
    struct cl_key_range rows, const uint64_t *offsets, uint32_t n,
    struct str *bounds);

#endif
