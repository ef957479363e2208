/* A cursor that shows a time-series table as one row per sample. It merges the
 * chunks and loose rows of each window (doc/internals/time-series.md).
 *
 * Where it passes times without a wanted sample it shows a tombstone, so that
 * the work of one call is bounded. A cursor moves in one direction only. */
#ifndef STORAGE_READ_SERIES_CURSOR_H
#define STORAGE_READ_SERIES_CURSOR_H

#include "base/engine.h"
#include "expr/series/chunk.h"
#include "expr/series/layout.h"

struct st_series_view {
	const struct cl_table *table;
	struct ex_times times;  /* of the wanted samples */
	const uint64_t *wanted; /* column ids, as for ex_chunk_decode */
	cl_stamp upto;          /* later writes are ignored */
	/* Whether the series of a key's slot field are wanted. NULL: all are.
	 */
	bool (*wants_slot)(const void *arg, uint16_t slot);
	const void *arg;
	bool corrupt; /* out: a cursor has ended at a malformed row */
};

/* In a job. The cursor lives in `a` until kv_close. */
struct kv_cur *st_series_open(
    struct kv *kv, struct arena *a, struct st_series_view *view);

/* Consecutive samples of a cursor that lie in one chunk. */
struct st_series_run {
	const struct ex_chunk *chunk;
	uint32_t from, n;
};
/* Returns the run that begins with the sample of a forward cursor and ends
 * below the key `end`, which has no prefix and may be empty. n is 0 unless the
 * sample is in a chunk. */
struct st_series_run st_series_run(struct kv_cur *cur, struct str end);
/* Moves to the n-th sample of the run, counting from 1. */
void st_series_pass(
    struct kv_cur *cur, uint32_t n, struct str *key, struct str *value);
/* Returns the time at which the cursor stands. */
int64_t st_series_time(struct kv_cur *cur);

#endif
