/* Folded unique indexes (doc/internals/indexes.md, "Folding"), in engine jobs.
 *
 * A live entry row *implies* a local entry: its key, followed by its owner's
 * primary key. Below the *bound* of a folded index, KV_INDEX has only the
 * *exceptions*: entries that no entry row implies, and a *negative entry* for
 * each implied one that is not in the index. From the bound on it has all
 * entries, as usual. So the entries that index.h describes stay exactly the
 * same, whatever the entry rows are and whenever they are applied.
 *
 *   'X' | index 4 | 0xffff | 'f'
 *       -> format 1 | owner's column | negatives (varints) | bound | first
 *
 * Every job that changes entries or entry rows of the index also writes this
 * record, so the engine serializes such jobs of different lanes.
 *
 * The engine steps over deleted keys one by one. Two more negative entries, the
 * *stops*, keep other cursors out of the folded range: one at the empty key,
 * and one at the bound. */
#ifndef STORAGE_ROWS_FOLDED_H
#define STORAGE_ROWS_FOLDED_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "storage/rows/index_writes.h"

/* Values that no well-formed entry has. */
#define ST_ENTRY_NEGATIVE STR("\0")
#define ST_ENTRY_LOST     STR("\1") /* a corrupt entry row implies it */
#define ST_ENTRY_FILLER   STR("\2") /* see st_index_cursor */

/* Its keys are whole. The record has them as texts without their prefix. */
struct st_fold {
	uint32_t index;
	uint32_t owner_column; /* in the entry rows */
	uint64_t negatives;    /* without the stops */
	/* It never lies between an entry row's key and its entry. */
	struct str bound;
	struct str first; /* the lowest exception, or else the bound */
};

/* This never changes while the index is in use. */
static inline bool
st_index_may_fold(const struct cl_index *def)
{
	return def->unique && def->entries && def->entries->ordered &&
	       !def->covering;
}

void st_fold_key(struct buf *b, uint32_t index);
bool st_is_fold_key(struct str key);
void st_fold_put(struct buf *b, const struct st_fold *f);
bool st_fold_get(
    struct arena *a, uint32_t index, struct str bytes, struct st_fold *f);
/* Returns false if the index is not folded. */
bool st_fold_read(
    struct kv *kv, struct arena *a, uint32_t index, struct st_fold *f);
bool st_is_folded(struct kv *kv, struct arena *a, const struct cl_index *def);
/* Whether only entries that begin with NULL are left to KV_INDEX. */
bool st_fold_is_complete(const struct st_fold *f);

/* Whether one group has all rows and entry rows, and is to keep them. */
bool st_index_is_colocated(
    const struct cl_catalog *c, const struct cl_index *def);
/* Whether a folded index depends on the rows or entry rows under that id. */
bool st_fold_involves(
    struct kv *kv, struct arena *a, const struct cl_catalog *c, uint32_t id);

/* ---- reading ---- */

/* Puts the entry that an entry row implies into `room`; false if it has none.
 */
bool st_fold_derive(const struct st_fold *f, const struct cl_row *row,
    struct buf *room, struct cl_row *entry);
/* For an entry whose key KV_INDEX lacks: whether the index has it anyway. It
 * calls kv_get on KV_ROWS. */
bool st_fold_implies(struct kv *kv, struct arena *a, const struct cl_index *def,
    struct str key, struct str value);

/* Opens a cursor for the entries of one index, in a transaction or a view. It
 * turns only by a seek, and may miss the job's writes since the last seek.
 *
 * A step takes bounded time. So within a run of deleted values it returns
 * *fillers*, which the caller must pass over. Their keys are in order, begin
 * with whole columns, and equal no entry's key. */
struct kv_cur *st_index_cursor(struct kv *kv, const struct cl_index *def);
/* The same for a transaction, but NULL if the index is not folded. */
struct kv_cur *st_fold_cursor(struct kv *kv, uint32_t index);

static inline bool
st_entry_is_filler(struct str value)
{
	return value.len == 1 && str_eq(value, ST_ENTRY_FILLER);
}

/* ---- writing ---- */

/* What a job has done to the entry rows of a unique index. */
struct st_entry_rows {
	struct st_entry_rows *next; /* of the job */
	uint32_t index;
	bool folded; /* otherwise nothing is recorded */
	struct st_fold fold;
	struct st_index_writes implied; /* `removed` is 0 or 1 */
	struct buf room;
};

struct st_entry_rows *st_entry_rows_open(
    struct kv *kv, struct arena *a, const struct cl_index *def);
/* Records that a live or corrupt entry row is stored or removed. */
void st_entry_rows_note(
    struct st_entry_rows *r, struct str key, struct str row, bool removed);
/* If several groups may write the index, takes its record at once. Otherwise
 * the short jobs of one could roll back a long job of another for ever. */
void st_fold_lock(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def);
/* As st_index_writes_flush, for a unique index. It also empties the index's
 * member of the list `rows`, which it must have if the job has changed entry
 * rows. Between such a change and this call, reads of the index are wrong.
 * `of_changes` says that the entries come from changes of rows, so that those
 * it adds are new. Only the cost depends on that. */
void st_fold_flush(struct kv *kv, struct arena *a, uint32_t index,
    struct st_index_writes *entries, struct st_entry_rows *rows,
    bool of_changes);

/* ---- moving the bound ---- */

/* Creates the record, with nothing below the bound. The first step must wait
 * for the writers that began before this job's commit. */
void st_fold_begin(struct kv *kv, struct arena *a, const struct cl_index *def);
/* Raises the bound by about so many bytes of entry rows, while they agree with
 * the entries. Returns false if it cannot. */
bool st_fold_step(struct kv *kv, struct arena *a, uint32_t index, size_t bytes);
/* Completes a fold that has just begun, in one step. The caller must know that
 * the entry rows imply exactly the entries that the rows need: unlike all other
 * functions here, it adds those that the index lacks. Returns false if there is
 * no such fold. */
bool st_fold_take_entry_rows(struct kv *kv, struct arena *a, uint32_t index);
/* Lowers the bound, and at last removes the record. */
void st_unfold_step(
    struct kv *kv, struct arena *a, uint32_t index, size_t bytes);
/* A group is about to clear and rebuild its entries after damage. If it has all
 * of them, this removes the record, so that the rebuild trusts no entry row.
 * Negative entries are then malformed, and are cleared as such. */
void st_fold_abandon(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, uint16_t group);

#endif
