/* Range tombstones: one record in place of a tombstone for each of many
 * consecutive rows (doc/internals/range-tombstones.md). In KV_META, from
 * CL_FEATURE_BULK_RECORDS on:
 *
 *   'r' | table 4 | log2 of the span's width 1 | first slot 2 | end key
 *        -> format 1 | mixed 1 | stamp 8 | start key
 *
 * A range *covers* the stored rows of its slots and primary keys that are no
 * tombstones and have a lower stamp. kv.c returns a tombstone with the range's
 * stamp for such a row, so no other code sees a difference.
 *
 *  1. A range covers exactly the rows that its transaction deleted and that
 *     have not been replaced or removed since. So no row has two.
 *  2. Ranges of one table and span do not overlap.
 *  3. A range that is not *mixed* has no live row of its span.
 *
 * Keys are interleaved row keys. The functions run in a job. */
#ifndef STORAGE_ENGINE_RANGE_TOMBSTONES_H
#define STORAGE_ENGINE_RANGE_TOMBSTONES_H

#include <stdatomic.h>

#include "base/engine.h"
#include "cluster/shape.h"

#define ST_RANGE_RECORD 'r'

struct st_range_tombstone {
	uint32_t table;
	struct cl_span span;   /* of a Raft group; all, for a shard */
	struct str start, end; /* primary keys; the end is excluded */
	cl_stamp stamp;
	bool mixed;
};

/* For each table, a bit for each width of span that has had a range since the
 * engine was opened. Bits are set before the commit and never cleared, so a job
 * that finds none need not search. Tables share a word modulo this number. */
#define ST_RANGE_HINTS 4096u
struct st_range_hints {
	_Atomic uint32_t widths[ST_RANGE_HINTS];
};

/* An engine creates them when it opens, and gives them to each job. */
struct st_range_hints *st_range_hints_new(struct arena *a);

static inline bool
st_range_possible(struct st_range_hints *h, struct str key)
{
	const uint8_t *id = (const uint8_t *)key.p;

	return h &&
	       atomic_load(
		   &h->widths[(uint32_t)(id[2] << 8 | id[3]) % ST_RANGE_HINTS]);
}

/* Returns the stamp of the range that covers this stored row, or 0. */
cl_stamp st_range_covering(struct kv *kv, struct str key, struct str row);
/* Whether a range with that stamp has the key, covered or not. */
bool st_range_has(struct kv *kv, struct str key, cl_stamp stamp);
/* Reports a live row that has just been stored. The ranges around it become
 * mixed. Those that would cover it lose its key instead, because transactions
 * are not applied in the order of their stamps. */
void st_range_note_row(struct kv *kv, struct str key, cl_stamp stamp);
/* Finds a range around the key that has no live row of any slot. The keys of *r
 * are valid until the job's next access to a row. */
bool st_range_vacant(
    struct kv *kv, struct str key, struct st_range_tombstone *r);

/* Returns false if the key lies in a range of that span. Otherwise *limit gets
 * the start of the next such range, and stays empty if there is none. */
bool st_range_room(
    struct kv *kv, struct cl_span span, struct str key, struct buf *limit);
/* Stores a range, or replaces the one with its end. */
void st_range_put(struct kv *kv, const struct st_range_tombstone *r);
void st_range_del(struct kv *kv, const struct st_range_tombstone *r);
/* Decodes a record. The keys of *r are views into the arguments. */
bool st_range_decode(
    struct str key, struct str value, struct st_range_tombstone *r);

#endif
