/* Local secondary indexes at this member: entries that it derives from its own
 * rows, in the transaction that changes a row, and a record per index and slot
 * that says how far the index is filled in.  Inside engine jobs.
 *
 *   KV_INDEX  index (4) slot (2), columns, primary key
 *                          -> format 1 | length of the columns (varint)
 *                             | the row's projection, if any (index_cover.h)
 *
 * The history keeps removed entries without their projections.
 *
 * What holds at every moment, whatever an index' state: a row that the record
 * covers has its entries, and an entry has its row.  Every writer of rows keeps
 * this, with a catalog that knows at least what that of any job of the group's
 * lane before it knew; so a row that is written after the first slice of a
 * fill-in is in the index, and one that was written before is found by it. */
#ifndef STORAGE_ROWS_INDEX_H
#define STORAGE_ROWS_INDEX_H

#include "base/engine.h"
#include "base/map.h"
#include "cluster/shape.h"
#include "expr/index.h"
#include "storage/rows/derive.h"
#include "storage/rows/extent.h"
#include "storage/rows/index_writes.h"
#include "storage/state/ids.h"

#define ST_INDEX_FORMAT 1

/* ---- entries ---- */

void st_index_value_put(struct buf *b, size_t columns);
/* How long the columns of an entry are, which begin behind the prefix; false
 * when it is malformed. */
bool st_index_value_get(struct str key, struct str value, size_t *columns);
/* The projection in a value that is well-formed, as a view; or empty. */
struct str st_index_value_projection(struct str value);
/* The primary key of an entry's row, as a view into `key`. Returns false for a
 * malformed entry, and for one of an inverted index that has no row. */
bool st_index_entry_pk(const struct cl_index *def, struct str key,
    struct str value, struct str *pk);
/* Whether an entry is a group's. A malformed entry of an ordered table is every
 * group's, so that any rebuild removes it. */
bool st_index_entry_is_in(const struct cl_extent *e, const struct cl_index *def,
    struct str key, struct str value);

/* ---- how far ---- */

enum st_index_state {        /* on disk */
	ST_INDEX_NONE = 0,   /* no record: nothing was filled in */
	ST_INDEX_CLEAR = 1,  /* entries are being removed, up to `upto` so far:
			      * columns and primary key */
	ST_INDEX_FILL = 2,   /* rows up to the primary key `upto` are in it */
	ST_INDEX_WHOLE = 3,  /* all are */
	ST_INDEX_FAILED = 4, /* a row has no key in it: `text` says why */
};

/* Format 1: format, state, upto (text), text (text). */
struct st_index_record {
	enum st_index_state state;
	struct str upto;
	struct str text;
};
void st_index_record_put(struct buf *b, const struct st_index_record *r);
/* Views into the bytes. */
bool st_index_record_get(struct str bytes, struct st_index_record *r);

/* In a job: the record, in `a`; a malformed one is none. */
void st_index_read(struct kv *kv, struct arena *a, uint32_t index,
    uint16_t slot, struct st_index_record *r);
void st_index_write(struct kv *kv, struct arena *a, uint32_t index,
    uint16_t slot, const struct st_index_record *r);

/* An index of an ordered table may have *stray* entries, to which no stored row
 * leads, once it has failed or missed a change in any of the node's groups:
 *
 *   'X' | index 4 | 0xffff -> format 1
 *
 * The mark stays as long as the index. Those of hashed tables get none. */
void st_index_note_strays(
    struct kv *kv, struct arena *a, const struct cl_catalog *c, uint32_t index);
bool st_index_has_strays(struct kv *kv, struct arena *a, uint32_t index);

/* Makes the target's record stand for the shards that it is to get from the
 * source too. Returns false while the source's backfill is incomplete. */
bool st_index_pass_on(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, const struct cl_index *def,
    struct st_gid source, uint16_t target);

/* ---- keeping ---- */

/* How a job maintains an inverted index (index_terms.h). */
enum st_upkeep {
	ST_UPKEEP_UNKNOWN,
	ST_UPKEEP_ENTRIES,
	ST_UPKEEP_UNRELIABLE, /* this node's libraries make other terms */
	ST_UPKEEP_NONE
};

struct st_index {
	const struct cl_index *def;
	struct ex_index *keys; /* NULL: no row can have one, */
	struct err *broken;    /* because of this */
	struct st_index_writes writes;
	enum st_upkeep upkeep;
	const struct cl_table *table;
	struct str failure; /* the first one in this job, as in the record */
	struct kv *loaded;  /* where a bulk load takes its entries, or NULL */

	/* Of a computed index (derive.h). */
	bool computed;
	bool faulted;  /* it has failed by a fault, and is not maintained */
	bool collated; /* index_cost.h; for other indexes too */
	struct st_index_batch *batch; /* changes that wait for the sandbox */
	/* Results by row key, or NULL. With `looks_ahead` the job only adds to
	 * them, and writes nothing. */
	struct map *known;
	bool looks_ahead;
};

/* The postings that one job may change. An index that would exceed this is left
 * in the state ST_INDEX_CLEAR, and the caller has it filled in again. */
struct st_postings_budget {
	uint64_t left;
	uint32_t *abandoned; /* the ids of such indexes, in the job's arena */
	uint32_t n, cap;
	bool failed; /* the job has put an index out of use */
};

/* The indexes of one table that are kept, in one slot. */
struct st_indexes {
	const struct cl_catalog *catalog;
	struct arena *arena; /* a job's */
	struct arena *row;   /* of one row: emptied for each */
	uint16_t slot;       /* the group's number */
	uint32_t n;
	struct st_index *list;
	/* Removed entries go to the history with this stamp, unless it is 0. */
	cl_stamp replacing;
	struct st_postings_budget *budget;   /* NULL: the job is small anyway */
	struct st_derive_cache *precomputed; /* or NULL */
};

/* Those that the catalog knows, but for failed ones. n 0, at no cost, for a
 * table without. */
void st_indexes_open(struct st_indexes *x, struct arena *a,
    const struct cl_catalog *c, uint32_t table, uint16_t slot);
/* A row changes: `was` and `is` are its values, empty when there is none (a
 * tombstone is none). Keys as in KV_ROWS, of which `was` may be a view: nothing
 * here touches that file. A row that has no key in an index makes the index
 * failed here. The entries change with st_indexes_flush. */
void st_indexes_change(struct st_indexes *x, struct kv *kv, struct str key,
    struct str was, struct str is);
/* The same for one index, and for versions that may be done already. One that
 * is done may have pointers, whose chunks must be there. */
void st_index_change_derived(struct st_indexes *x, struct st_index *i,
    struct kv *kv, struct str key, struct st_derived *old,
    struct st_derived *new);
void st_indexes_flush(struct st_indexes *x, struct kv *kv);
/* The same after st_indexes_change, with the job's entry rows (folded.h). */
struct st_entry_rows;
void st_indexes_flush_with(
    struct st_indexes *x, struct kv *kv, struct st_entry_rows *rows);
/* Whether both rows exist, and agree in the columns that the index reads or
 * projects. */
bool st_index_same_inputs(struct st_indexes *x, const struct st_index *i,
    struct str key, struct str was, struct str is);
/* Makes the index failed in this group on this node. */
void st_index_fail(struct st_indexes *x, struct st_index *i, struct kv *kv,
    const struct err *e);
/* What is kept of such an error: its SQLSTATE, a blank, its message. */
struct str st_index_failure(struct arena *a, const struct err *e);
/* Adds the entries of a row that is there, by st_indexes_flush at the latest;
 * the error when it has no key. A computed index sets i->failure instead. */
struct err *st_index_add(struct st_indexes *x, struct st_index *i,
    struct kv *kv, struct str key, struct str value);
/* The same for a bulk load, which can only put into `entries`. A search index
 * reads its sums, so it is marked in `kv` for a backfill instead. */
struct err *st_index_load(struct st_indexes *x, struct st_index *i,
    struct kv *kv, struct kv *entries, struct str key, struct str value);
/* Computes a row's entry in an index that is not inverted, in x->row. Its key
 * is empty if the row has none. */
struct err *st_index_entry(struct st_indexes *x, const struct st_index *i,
    struct str key, struct str row, struct str *entry, struct str *value);

/* Whether the index is known to have what a live row needs. The answer is false
 * if finding out would take the sandbox or the row's chunks. */
bool st_index_has_row(struct st_indexes *x, const struct st_index *i,
    struct kv *kv, struct str key, struct str row);
/* Are the entries of an index, if it is whole, those of the rows? Reads all of
 * both. False also after a fault, which a new backfill may not meet. */
bool st_index_right(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, struct st_gid gid);
/* Removes the record of an index, and its entries in the group's slots. Entries
 * that are interleaved with those of other groups are left to st_index_clear.
 */
void st_index_forget(struct kv *kv, struct arena *a, uint32_t index,
    uint16_t slot, struct cl_span span);
/* A rebuild waits while shards of the extent are in transfer, because their
 * target may already count their entries as complete. */
bool st_index_may_clear(const struct cl_extent *e);
/* Removes some of the entries of the extent, from *at (columns and primary
 * key) on, and advances *at. Returns whether some may be left. */
bool st_index_clear(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_extent *e, struct str *at);
/* The same, but it leaves the entries for which st_index_has_row holds. */
bool st_index_clear_strays(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, const struct cl_index *def,
    const struct cl_extent *e, struct str *at);

#endif
