/* Moves a cursor on KV_ROWS past tombstones. It seeks over the known gaps
 * (gaps.h) and over range tombstones, and records long runs as new gaps. */
#ifndef STORAGE_ENGINE_GAP_WALK_H
#define STORAGE_ENGINE_GAP_WALK_H

#include "base/engine.h"
#include "storage/engine/gaps.h"

/* The caller sets the first fields, and the others to zero. */
struct st_gap_walk {
	/* The engine's cursor, which may lie below the cursor of a view. */
	struct kv_cur *stored;
	bool reverse;
	cl_stamp snapshot; /* of that view, or 0 */
	cl_stamp newest;   /* at or above the table's versions */
	cl_stamp now;      /* UINT64_MAX if no snapshot will use the gaps */

	cl_stamp skipped; /* out: the newest stamp of the gaps it has left */
	/* The present run of tombstones. */
	struct st_gap run;
	bool in_run;
	uint64_t cohort;
	uint32_t steps, gaps;
	uint64_t moves; /* of `stored`, at the run's next tombstone */
	/* Lookups become rarer while they find nothing. */
	uint32_t misses, pause, too_new;
};

enum st_gap_step {
	ST_GAP_STEP,  /* the caller steps as usual */
	ST_GAP_MOVED, /* the cursor is at another key, of any table */
	ST_GAP_ENDED, /* no key follows the gap */
	ST_GAP_RETRY  /* as ST_GAP_STEP, but a new job would be faster */
};
/* For a cursor that has returned a tombstone with the interleaved key *k. The
 * caller may move the cursor freely between two calls, in the same table. */
enum st_gap_step st_gap_walk_pass(
    struct st_gap_walk *w, struct kv_cur *c, struct str *k, struct str *v);
/* Records the last run. It must precede the closing of the cursor. */
void st_gap_walk_end(struct st_gap_walk *w);

#endif
