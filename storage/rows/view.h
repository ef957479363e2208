/* A view of an engine transaction as of a stamp (doc/internals/snapshots.md).
 *
 * Rows are their newest version up to that stamp; one that did not exist yet
 * reads as a tombstone. An index has its current entries and those that were
 * removed since, so the caller must compare each entry with its row. Other
 * files are as they are. */
#ifndef STORAGE_ROWS_VIEW_H
#define STORAGE_ROWS_VIEW_H

#include "cluster/msg.h"
#include "storage/rows/history.h"

struct st_as_of {
	const struct st_history *history;
	cl_stamp stamp; /* 0: the newest rows */
	/* A later version up to this stamp makes the result uncertain. */
	cl_stamp uncertain;
	/* Out: with CL_REFUSE_UNCERTAIN or CL_REFUSE_TOO_OLD, what was read is
	 * of no use. */
	enum cl_refusal why;
	const struct st_unapplied *unapplied; /* unapplied.h; or NULL */
};

/* In a job: whether the table may have versions above the stamp, or unapplied
 * ones. If not, the transaction itself is the view. */
bool st_as_of_differs(const struct st_as_of *at, uint32_t table);
/* In a job: the view lives in `a`, and is good until the job's end. It sets
 * at->why. `table` is that of the indexes that are read. */
struct kv *st_history_view(
    struct kv *kv, struct arena *a, struct st_as_of *at, uint32_t table);
/* Returns the transaction below a view; kv itself if it is none. */
struct kv *st_view_below(struct kv *kv);
/* The same for a cursor on KV_ROWS, if the view has no unapplied rows. */
struct kv_cur *st_view_cursor_below(struct kv_cur *c);

#endif
