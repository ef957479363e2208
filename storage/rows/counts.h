/* The row counts and checksums of each table and slot, in KV_META:
 *
 *   'C' | table 4 | slot 2           -> rows 8 | bytes 8 | digest 8
 *   'C' | table 4 | 0x7fff | group 2 -> format 1 | { slot 2 | such a count }
 *
 * The second form is written from CL_FEATURE_BULK_RECORDS on, by a job that
 * changes many slots, and saves it a write for each. The count of a slot is the
 * sum of its *terms* in all records of the table, and a term may be negative.
 * The functions with `kv` run in a job. */
#ifndef STORAGE_ROWS_COUNTS_H
#define STORAGE_ROWS_COUNTS_H

#include "base/engine.h"
#include "cluster/shape.h"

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
/* Removes those counts. */
void st_count_forget(struct kv *kv, uint32_t table, struct cl_span span);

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

#endif
