/* Deferred index entries (doc/internals/indexes.md#deferred-entries). A large
 * transaction that fills an empty table leaves the table's plain indexes to a
 * sorted backfill. Inside engine jobs.
 *
 * The record of such an index has the state ST_INDEX_FILL, no position, and a
 * text that marks it as deferred. A job omits entries only while it reads that
 * record. The first slice of the backfill replaces it. */
#ifndef STORAGE_ROWS_INDEX_DEFER_H
#define STORAGE_ROWS_INDEX_DEFER_H

#include "storage/rows/index.h"

/* A transaction of less than about three steps gains too little from a
 * backfill. This is 16,384 rows with steps of the usual size. */
#define ST_DEFER_ROWS_MIN(step_bytes) ((step_bytes) / 64u)
/* Of all indexes of the table at one node. This bounds the time for which a
 * scan may have to wait. */
#define ST_DEFER_ENTRIES_MAX 500000u

struct st_deferral {
	struct arena *arena; /* a job's */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	/* What the node has yet to apply of the transaction. */
	uint64_t rows, bytes;
	uint64_t rows_min;
	uint64_t bytes_max; /* that the backfill may have to read */
	/* The job's budget. st_indexes_change adds no entries of new rows to
	 * the indexes that it lists. */
	struct st_postings_budget *budget;

	uint32_t table; /* the last one that was looked at */
	/* Those of the listed indexes that an earlier job has deferred. */
	uint32_t *continued, n_continued, cap_continued;
};

/* The job is about to write rows of the table. */
void st_defer_entries(struct kv *kv, struct st_deferral *d, uint32_t table);
/* At the job's end. The budget then lists only the indexes whose backfill the
 * caller has to schedule. */
void st_deferral_end(struct st_deferral *d);

bool st_index_is_deferred(const struct st_index_record *r);

#endif
