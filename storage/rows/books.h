/* Changing rows so that what is kept about them stays right: counters and
 * digests per table and slot (counts.h), the index of tombstones ('T'), and
 * local indexes (index.h).  All within one engine transaction; used by whoever
 * writes rows (apply.c, resync.c), on an engine thread. */
#ifndef STORAGE_ROWS_BOOKS_H
#define STORAGE_ROWS_BOOKS_H

#include "base/engine.h"
#include "cluster/shape.h"
#include "storage/rows/changed.h"
#include "storage/rows/counts.h"
#include "storage/rows/history_pack.h"
#include "storage/rows/index.h"
#include "storage/rows/probe.h"
#include "storage/rows/range_delete.h"
#include "storage/rows/tombstones.h"

/* In a job: the bytes of a group's live rows. */
uint64_t st_books_bytes(
    struct kv *kv, const struct cl_catalog *c, struct st_gid gid);
/* In a job: whether the row is a tombstone with that stamp. */
bool st_books_has_tombstone(struct kv *kv, struct str key, cl_stamp stamp);
/* In a job: files a tombstone under the group that owns its row now, if the row
 * is still that tombstone. The caller removes the old record. */
void st_books_refile(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct str key, cl_stamp stamp);

/* Follows a run of new keys in ascending order, as a bulk load writes them. */
struct st_ascent {
	struct buf last; /* key */
	uint32_t n;
	struct str next; /* once the run is long: the first stored key beyond */
};

struct st_delta {
	uint32_t table;
	struct st_indexes indexes;
	struct st_entry_rows *entry_rows; /* if these are its rows; or NULL */
	struct st_ascent ascent;
	struct st_changes changes;
	struct st_tombstones tombstones;
	struct st_tally *newest;
	uint32_t n_tallies;
	struct cl_extent extent;
	/* Of an ordered table, in place of the tallies' counts. */
	struct st_bucket_change *counted;
	uint32_t n_counted, cap_counted;
};

/* The change of one counter. */
struct st_tally {
	struct st_count_term count;
	struct st_history_pack versions;
	struct st_tally *next;  /* in its bucket */
	struct st_tally *older; /* of its table */
	int keys;               /* that were added, with tombstones */
};

#define ST_TALLY_BUCKETS 256u

struct st_books {
	struct kv *kv;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct st_gid gid;
	struct st_delta *deltas;
	uint32_t n, cap, highest_table;
	struct st_entry_rows *entry_rows; /* the list of those of `deltas` */
	struct cl_span span;
	struct st_history *history; /* NULL: the node is not serving yet */
	uint64_t index;             /* as for st_history_end */
	cl_stamp replacing; /* the stamp being written, if history is kept */
	struct st_postings_budget *budget; /* may be set after st_books_open */
	struct st_derive_cache *precomputed; /* likewise */
	struct st_changed *changed;          /* likewise */
	/* Likewise: rows may be missing or uncounted, so no bucket is cut. */
	bool restores;
	bool history_follows; /* likewise; as in st_changes */
	/* Likewise: the caller decides which ordered keys the group writes. */
	bool takes_departed;
	bool chains; /* it writes milestones and deltas */
	struct buf scratch, covered, delta;
	struct st_probe probe; /* has a cursor within a long run */
	struct st_range_delete range;
	uint32_t expected;    /* st_books_expect */
	uint32_t declared_id; /* the table for which the engine knows that */
	bool packs; /* the run shares records of history and tombstones */
	struct st_tally *tallies[ST_TALLY_BUCKETS];
};

/* The catalog says which indexes there are: the node's newest when the job was
 * handed in. */
void st_books_open(struct st_books *b, struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid);
/* Before the first write: the node's history is to know of the writes. With an
 * `index` of 0 it keeps no old versions (st_history_end). */
void st_books_history(struct st_books *b, struct st_history *h, uint64_t index);
/* The caller's next `n` writes are mostly in key order (kv_expect_run). */
void st_books_expect(struct st_books *b, uint32_t n);
/* Between these two the caller puts, deletes or touches about `n` rows of one
 * transaction, which is faster if their keys ascend. The keys stay valid until
 * st_books_close. */
void st_books_begin_run(struct st_books *b, uint32_t n);
void st_books_end_run(struct st_books *b);
/* Whether the group owns a row key. The writing functions ignore other keys.
 * Keys stay valid until st_books_close. */
bool st_books_owns(struct st_books *b, struct str key);
/* Writes a row, live or tombstone, whose value has its stamp. */
void st_books_put(struct st_books *b, struct str key, struct str value);
/* As st_books_put for a live row with a new key, but the caller stores the row
 * itself, and the index entries go to `entries`. Only for a restore: it keeps
 * no history. */
void st_books_count(
    struct st_books *b, struct str key, struct str value, struct kv *entries);
/* Takes over a stored row that the counters of a hashed table do not include.
 * One that `stays` counts as written for the history. The caller drops any
 * other one next. */
void st_books_take_over(
    struct st_books *b, struct str key, struct str value, bool stays);
void st_books_delete(struct st_books *b, struct str key, cl_stamp stamp);
/* A live row gets the stamp, and keeps its content; where there is none nothing
 * happens. */
void st_books_touch(
    struct st_books *b, struct str key, cl_stamp stamp, bool keeps_xmin);
/* Removes the row without a trace. The key is not a view into the engine. */
void st_books_drop(struct st_books *b, struct str key);
/* Writes the index entries and the counters. */
void st_books_close(struct st_books *b);

#endif
