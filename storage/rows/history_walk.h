/* A bounded walk over the history records of one group's tables, inside a job.
 * It returns the records that may have old versions of the group, and all
 * change lists and horizons. */
#ifndef STORAGE_ROWS_HISTORY_WALK_H
#define STORAGE_ROWS_HISTORY_WALK_H

#include "cluster/msg.h"
#include "storage/rows/history_int.h"
#include "storage/rows/slice.h"

/* What a series of jobs covers, and how far it has come. */
struct st_history_range {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	cl_stamp upto;   /* later versions are omitted */
	struct str from; /* empty: the start */
	struct str next; /* out, in `arena`; empty: the end was reached */
};

struct st_history_walk {
	struct st_history_range *range;
	struct kv_cur *cursor;
	struct cl_extent extent; /* of `table` */
	struct cl_key_range run; /* of its stored keys, as last found */
	struct buf seek, row_key, scratch, row;
	bool seeks;
	size_t cost;
	/* The caller may set it: epochs that end before it are skipped. */
	cl_stamp since;
	/* It has ended at a table that is newer than the catalog. */
	bool unknown;

	/* The present record. */
	struct str key, value;
	uint32_t table, epoch;
	enum st_history_kind kind;
	cl_stamp stamp; /* this and the slot: not of a change list */
	uint16_t slot;
	struct cur items;             /* those that are left */
	struct st_key_reader changes; /* in their place */
};

void st_history_walk_open(struct st_history_walk *w, struct kv *kv,
    struct st_history_range *range, struct str from);
/* Returns false at the end, or with range->next set if the job is to end. */
bool st_history_walk_next(struct st_history_walk *w);
/* Ends the job before the present record. */
void st_history_walk_pause(struct st_history_walk *w);
/* Returns the record's next item, of any slot and stamp. It is valid until the
 * next call. */
bool st_history_walk_item(struct st_history_walk *w, struct cl_old_version *v);
/* For an item of a change list: returns the version that a range tombstone
 * replaced, which may have no record of its own. Empty for other changes. It is
 * valid until the next call. */
struct str st_history_walk_covered(
    struct st_history_walk *w, const struct cl_old_version *v);

#endif
