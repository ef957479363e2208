/* The entries of an inverted index in KV_INDEX. Their keys follow the index's
 * id and the slot, and their values begin with format 1. Numbers are varints.
 *
 *   column (1) term, 0, primary key   -> count, length (search indexes only)
 *   0, 0, primary key                 -> the code (vector indexes only)
 *   0xfc, primary key                 too many terms, or over a limit
 *   0xfd, slot (2)                    the slot's entries are unreliable
 *   0xfe, primary key                 -> 1, the length of each column
 *   0xff, slot (2)                    -> the sums of the slot's 0xfe entries
 *
 * Only search indexes have the last two kinds. A slot's sums change only with
 * its 0xfe entries, so adding a row twice counts it once. Since all of them are
 * entries, they are moved, cleared and dropped as those of any index are.
 *
 * The groups of an ordered table share one slot. So 0xfd is followed by a row's
 * primary key there, and 0xff by the end of a bucket (buckets.h).
 *
 * Removed entries have no history: a snapshot read takes the rows that have
 * changed since as further candidates. */
#ifndef STORAGE_ROWS_INDEX_TERMS_H
#define STORAGE_ROWS_INDEX_TERMS_H

#include "expr/inverted/inverted.h"
#include "storage/rows/buckets.h"
#include "storage/rows/index.h"
#include "storage/rows/slice.h"

enum st_terms_kind {
	ST_TERMS_UNRELIABLE = 0xfd,
	ST_TERMS_ROW = 0xfe,
	ST_TERMS_SUMS = 0xff
};

/* Rows, then the lengths of each column. */
struct st_terms_sums {
	uint64_t n[1 + CL_INDEX_COLUMNS_MAX];
};

/* Adds or, with sign -1, subtracts the value of a 0xfe or 0xff entry. */
void st_terms_sums_add(struct st_terms_sums *to, struct str value, int sign);
bool st_terms_is_kind(struct str key, enum st_terms_kind kind);
/* As st_index_entry_pk. */
bool st_terms_entry_pk(struct str key, struct str *pk);
/* Computes the postings of a stored row, which may be a tombstone, in `a`. */
struct err *st_terms_of_row(struct kv *kv, struct arena *a,
    const struct cl_table *t, const struct cl_index *x, struct str key,
    struct str row, struct ex_postings *out);
/* If the row has exceeded a limit in an inverted index, replaces that error by
 * the posting that makes the row a candidate of every query. */
void st_terms_waive(
    struct arena *a, const struct cl_index *x, struct st_derived *d);
/* Whether the row with that key has this posting. */
bool st_terms_were_waived(
    struct st_indexes *x, struct st_index *i, struct kv *kv, struct str key);
/* Returns whether the postings of a row that changes are to be computed. If
 * this node's libraries make other terms, it marks the slot as unreliable. */
bool st_terms_wanted(
    struct st_indexes *x, struct st_index *i, struct kv *kv, struct str key);
/* Replaces the postings of such a row. */
void st_terms_change(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, const struct ex_postings *old,
    const struct ex_postings *new);
/* For a sorted backfill, which stores a row's entries separately: the value of
 * a posting, and that of a 0xfe entry. Both overwrite `b`. */
struct str st_terms_posting_value(struct buf *b, const struct ex_posting *p);
struct str st_terms_row_value(
    struct buf *b, const struct cl_index *def, const struct ex_postings *p);
/* Stores the 0xfe entry of the row with that key, and corrects the sums. */
void st_terms_count_row(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct str value);
/* As st_index_right, for an index that is complete in the slice's group. */
bool st_terms_right(
    struct kv *kv, const struct st_index *i, struct st_slice *rows);
/* The parts of that, for a check in several jobs. The first resets `a`, and
 * returns whether all entries of the row are stored. It counts them, and adds
 * the row to `sums`. */
bool st_terms_check_row(struct kv *kv, struct arena *a,
    const struct st_index *i, const struct cl_row *row, uint64_t *entries,
    struct st_terms_sums *sums);
/* Whether the row needs an entry with that key. */
bool st_terms_row_has(struct kv *kv, struct arena *a, const struct st_index *i,
    const struct cl_row *row, struct str entry);
/* Adds the sums that the index has for the extent. */
void st_terms_stored_sums(struct kv *kv, struct arena *a,
    const struct st_index *i, const struct cl_extent *e,
    struct st_terms_sums *to);

/* ---- search indexes of ordered tables ---- */

struct st_buckets st_terms_buckets(struct kv *kv, struct arena *a,
    const struct cl_index *def, const struct cl_shards *shards);
/* Whether a bucket of the index can have that key. */
bool st_terms_is_bucket(const struct cl_index *def, struct str key);
/* Adds the sums of a range of primary keys, at the cost of st_count_range. */
void st_terms_sums_of(struct kv *kv, struct arena *a,
    const struct cl_index *def, struct cl_key_range rows,
    struct st_terms_sums *to);
/* Removes an entry, and takes it out of the sums. */
void st_terms_remove(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_shards *shards, const struct cl_row *entry);
/* Repairs the sums of an extent whose entries have been removed. */
void st_terms_recount(struct kv *kv, struct arena *a,
    const struct cl_index *def, const struct cl_extent *e);

#endif
