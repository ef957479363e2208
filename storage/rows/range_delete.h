/* Deleting consecutive rows by range tombstones, and removing the ranges that
 * are no longer needed (storage/engine/range_tombstones.h). In a job. */
#ifndef STORAGE_ROWS_RANGE_DELETE_H
#define STORAGE_ROWS_RANGE_DELETE_H

#include "cluster/shards.h"
#include "storage/rows/history.h"
#include "storage/rows/probe.h"

/* Follows the deletions of one transaction in one group. */
struct st_range_delete {
	struct st_probe *probe;
	struct cl_span span;
	cl_stamp stamp;
	uint32_t adjacent; /* deletions so far without a live row between */
	/* Whole keys of the range that is not stored yet; empty: none. */
	struct str first, last;
	struct buf limit; /* as of st_range_room */
};

void st_range_delete_init(struct st_range_delete *d, struct arena *a,
    struct st_probe *probe, struct cl_span span);
/* Tries to delete the row by a range, and then returns it, valid until the next
 * use of the probe. Otherwise the result is empty, and the caller has to write
 * a tombstone. The key stays valid until st_range_delete_end. */
struct str st_range_delete_add(struct st_range_delete *d,
    const struct cl_shards *shards, struct str key, cl_stamp stamp);
/* Stores the range. Call it before rows are read or written in another way. */
void st_range_delete_end(struct st_range_delete *d);

/* Removes some ranges that cover no row and that the history does not need.
 * *from is the record to start at, or empty. It is empty again after the last
 * one, and otherwise in `a`. Returns whether the job has written anything. */
bool st_range_delete_prune(const struct st_history *h, struct kv *kv,
    struct arena *a, struct str *from);

#endif
