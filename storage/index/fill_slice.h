/* A slice of a local backfill (fill.h): one engine job, which writes entries of
 * one group together with the group's position. */
#ifndef STORAGE_INDEX_FILL_SLICE_H
#define STORAGE_INDEX_FILL_SLICE_H

#include "storage/index/fill_sort.h"

struct st_fill_slice {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	uint32_t table, index;
	cl_stamp since;             /* the index's history starts here */
	size_t bytes_max;           /* of rows: as many as a page of a resync */
	struct st_index_record r;   /* as it is afterwards */
	const atomic_bool *dropped; /* ends the look-ahead */
	struct map *known;          /* of struct st_index */
	/* With a part, the slice joins a sorted round or writes a window. */
	struct st_fill_sort *round;
	struct st_fill_part *part;
	/* A round is to follow, so the first slice of a larger table writes no
	 * entry. They would lie scattered in the way of the round's run. */
	bool sorts;
	/* Set by the look-ahead, for such a slice of a computed index. */
	bool skips;
	bool stays; /* out: the group is still in the round */
	/* Out: the job has aborted at a row whose collated text would delay the
	 * lane. With `known` it treats the index as a computed one instead. */
	bool costly;
	uint32_t rows, rows_max;
	size_t bytes;
};

/* Runs in the group's lane. The argument of both jobs is the slice. */
void st_fill_slice_job(struct kv *kv, void *arg);
/* Evaluates the slice's expressions outside the group's lane, where they delay
 * no write. st_fill_slice_job uses the results for the rows that are still the
 * same. */
void st_fill_look_ahead_job(struct kv *kv, void *arg);

/* The groups of a table share one key order, so one job writes what it can of a
 * window for all parts that are `joint`. It leaves the entries of rows that may
 * have changed to the parts' own slices. The caller holds these groups
 * (st_group_hold), because the job is in the lane of only one. */
struct st_fill_joint {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct cl_index *def;
	struct st_fill_sort *round;
};
void st_fill_joint_job(struct kv *kv, void *arg);

#endif
