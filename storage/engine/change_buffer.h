/* The change buffer of KV_INDEX (doc/internals/change-buffer.md).
 *
 * A job whose index entries miss the cache stores their changes side by side in
 * KV_META instead. Later jobs merge them into KV_INDEX in key order, so the
 * entries of many jobs share the reading and writing of a page.
 *
 *   'i' 0                    -> nothing: the lower guard
 *   'i' 1, key in KV_INDEX   -> 1, its value; 2: a removal; or nothing: a stop
 *   'i' 2                    -> nothing: the upper guard
 *
 * The engine steps over deleted keys one by one. Guards and stops only keep
 * such a walk short.
 *
 * kv.c shows each job the union of both places, in which a buffered entry or
 * removal hides a stored entry. A merge moves an entry within one engine
 * transaction. So no code above kv.c can tell where an entry is, even after a
 * crash. Large batches are stored as sorted runs instead (buffered_runs.h). */
#ifndef STORAGE_ENGINE_CHANGE_BUFFER_H
#define STORAGE_ENGINE_CHANGE_BUFFER_H

#include "base/buf.h"
#include "base/engine.h"
#include "storage/engine/buffered_runs.h"

#define ST_BUFFERED_PREFIX  STR("i\1")
#define ST_BUFFERED_FORMAT  1
#define ST_BUFFERED_REMOVAL STR("\2")

/* The state of one attempt of a job, in struct kv. All zero: no buffer. */
struct st_buffer_job {
	struct st_change_buffer *buffer;
	bool visible;        /* its snapshot may have buffered entries */
	bool joined;         /* it counts as a writer of the buffer */
	bool diverts;        /* its puts go to the buffer */
	bool removes : 1;    /* while it diverts, its deletions do too */
	bool is_bulk : 1;    /* it has buffered a large batch */
	bool has_waited : 1; /* for the page of a sample */
	uint32_t walks;      /* its open cursors on KV_INDEX and KV_HISTORY */
	uint64_t added;      /* bytes */
	struct st_runs_job runs;
	/* Of buffered_index.c, in the job's scratch arena. */
	uint64_t writes;
	struct buf key, value, found;
	struct st_union_cursor *idle;
};

/* ---- for an engine, on any thread; `b` may be NULL ---- */

struct st_change_buffer *st_change_buffer_new(struct arena *a);
struct st_buffer_epoch {
	uint64_t entries, runs;
};
/* An attempt reads the epoch before it takes its snapshot, begins after that,
 * and ends after its commit or rollback. */
struct st_buffer_epoch st_change_buffer_epoch(const struct st_change_buffer *b);
void st_change_buffer_begin(
    struct kv *kv, struct st_change_buffer *b, struct st_buffer_epoch epoch);
void st_change_buffer_end(struct kv *kv, bool committed);
/* Counts a job in (1) or out (-1) that has met a conflict. Merges pause for it,
 * so that they cannot make it fail again and again. */
void st_change_buffer_note_retry(struct st_change_buffer *b, int jobs);

/* ---- in a job ---- */

/* The operations on KV_INDEX while the buffer is visible. */
extern const struct kv_ops st_buffered_index_ops;

/* Watches what a batch of writes to one index reads from the disk. */
struct st_entry_batch {
	struct kv *kv;
	struct str first; /* entry */
	bool eligible;    /* for the buffer */
	bool measures;    /* prefetching would hide its cache misses */
	bool is_large;    /* enough for a run */
	uint32_t written;
	uint64_t read, excess; /* bytes */
};

/* The caller is about to write `n` entries in key order, and calls
 * st_entry_batch_step before each. */
struct st_entry_batch st_entry_batch_begin(
    struct kv *kv, struct str first, uint32_t n);
void st_entry_batch_step(struct st_entry_batch *x);
void st_entry_batch_end(struct st_entry_batch *x);

/* A batch that is too small to measure calls this before each write. Its new
 * entries go to the buffer if their index is cold (cold_indexes.h). */
void st_change_buffer_route(struct kv *kv, struct str entry, bool removal);
/* Requests the entry's page if a later small batch will need it. A job waits
 * for at most one page, as a sample. */
void st_change_buffer_prefetch(struct kv *kv, struct str entry, bool removal);

/* ---- on the loop ---- */

/* Batches of at least `entries` measure their own reads. With 0, as at first,
 * nothing is buffered. The buffer is full at `bytes`, or sooner if only smaller
 * batches fill it, and takes nothing beyond twice as many. */
void st_change_buffer_configure(
    struct st_change_buffer *b, uint32_t entries, uint64_t bytes);
/* From now on, batches that measure may also buffer their deletions. */
void st_change_buffer_allow_removals(struct st_change_buffer *b);
/* From now on, those with at least so many entries may be stored as runs. */
void st_change_buffer_allow_runs(struct st_change_buffer *b, uint32_t entries);
/* Whether it may have entries, stops or runs. */
bool st_change_buffer_is_used(const struct st_change_buffer *b);
bool st_change_buffer_is_full(const struct st_change_buffer *b);
/* Returns the bytes that jobs have added since the engine was opened. */
uint64_t st_change_buffer_added(const struct st_change_buffer *b);

/* Only one fiber may merge. Returns false if another one has the claim. */
bool st_change_buffer_claim(struct st_change_buffer *b);
void st_change_buffer_release(struct st_change_buffer *b);
/* In that fiber: merges the next entries by one job. Returns false if the
 * caller should pause: a pass has ended, the disk is full, or another job
 * retries. */
bool st_change_buffer_merge(struct engine *e);
/* As st_runs_merge and st_runs_age. */
bool st_change_buffer_merge_runs(struct engine *e);
void st_change_buffer_age_runs(struct st_change_buffer *b);

#endif
