/* Decides what compaction does to a window of a time-series table, and makes
 * the writes for it (doc/internals/time-series.md). All of it runs in engine
 * jobs, and changes nothing. */
#ifndef STORAGE_READ_SERIES_PLAN_H
#define STORAGE_READ_SERIES_PLAN_H

#include "cluster/msg.h"
#include "storage/read/series_cursor.h"

struct st_series_plan {
	struct arena *arena;
	const struct cl_table *table;
	int64_t now;
	int64_t unproven_us; /* so much of `now` does not count for expiry */
	bool eager;          /* open windows are treated as closed */
	/* Later writes are left alone. No write with an earlier timestamp may
	 * be applied in future. */
	cl_stamp upto;
	uint64_t writer; /* for the ids of new chunks */

	/* Out. The keys have the table's prefix. */
	struct str window; /* the first key of a window with work, or empty */
	struct str next;   /* where the search goes on; empty at the end */
	cl_stamp newest;   /* the highest timestamp in that window */
	/* Conditions on the rows that are deleted, with room for one more. */
	struct cl_cond *conds;
	struct cl_write *writes;
	uint32_t n_conds, n_writes;
};

/* Looks at some windows from the key `from` on, and stops at the first one that
 * may have work. */
void st_series_search(struct kv *kv, struct st_series_plan *p, struct str from);
/* Makes the writes of one step for the window at that key. They leave fewer
 * rows or fewer samples. There may be none. */
void st_series_plan(struct kv *kv, struct st_series_plan *p, struct str window);

#endif
