/* The sorted runs of the change buffer (doc/internals/change-buffer.md).
 *
 * A large batch of scattered writes to KV_INDEX or KV_HISTORY is appended to
 * KV_META as a *run*, which needs no page of its file. Later jobs merge runs
 * into longer ones, and finally into the file.
 *
 *   'i' 3                          -> nothing: a guard
 *   'i' 3 | file 1 | id 4 | slot 1 -> a run's record (run_store.h)
 *   'i' 4                          -> nothing: a guard
 *   'i' 5 | number 8 | last key    -> a *block* of that run
 *   'i' 6                          -> nothing: a guard
 *
 * A block has the format of a pack (pack.h), in which an empty value is a
 * removal.
 *
 * This layer lies above that of the packs, and shows each job the union of a
 * file and its runs:
 *
 *  1. A record in a run hides those of older runs, and the stored one.
 *  2. A write to the file itself also removes its key from all runs.
 *  3. A merge changes each block from which it takes a record. So it conflicts
 *     with a concurrent write of that key, and the record cannot come back. */
#ifndef STORAGE_ENGINE_BUFFERED_RUNS_H
#define STORAGE_ENGINE_BUFFERED_RUNS_H

#include "base/engine.h"

struct kv_ops;

/* The state of one attempt of a job. All zero: no runs. */
struct st_runs_job {
	struct st_runs *runs;
	const struct kv_ops *below; /* NULL: the layer is not in use */
	struct st_runs_view *view;  /* in the scratch arena; or NULL */
	bool joined;
	bool appends; /* its writes go to new runs */
};

struct st_runs *st_runs_new(struct arena *a);

/* ---- for each attempt, as in change_buffer.h ---- */

uint64_t st_runs_epoch(const struct st_runs *r);
void st_runs_begin(struct kv *kv, struct st_runs *r, uint64_t epoch);
void st_runs_end(struct kv *kv);

/* ---- in a job ---- */

/* Whether the index of this entry has runs. */
bool st_runs_exist(struct kv *kv, struct str entry);
/* Whether any index has got a run from a large batch within the last two
 * periods of st_runs_age. */
bool st_runs_grow(const struct kv *kv);
/* From here on, the job's writes to both files go to new runs, as long as their
 * keys ascend under one id and they fit into blocks. Until st_runs_finish, the
 * job must not read those files, or have cursors on them. Returns false if the
 * entry's index has too many runs. */
bool st_runs_start(struct kv *kv, struct str entry, bool is_large);
void st_runs_finish(struct kv *kv);

/* ---- on the loop ---- */

bool st_runs_are_used(const struct st_runs *r);

struct st_run_limits {
	/* An id's runs go to their file when they have so many bytes. */
	uint64_t bytes;
	/* A job ends after so many records, after reading so many bytes of
	 * pages, or when `pauses` is no longer zero. */
	uint32_t job_records;
	uint64_t job_read;
	const _Atomic int *pauses;
};

/* Runs that exist now, and get no successor until the next call, then go to
 * their files. */
void st_runs_age(struct st_runs *r);
/* In one fiber at a time: runs the next job of a merge. Returns false if the
 * caller should pause: there is nothing to do, or a job has met a conflict. */
bool st_runs_merge(
    struct st_runs *r, struct engine *e, const struct st_run_limits *limits);

#endif
