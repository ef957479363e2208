/* One round of a sorted unique backfill
 * (doc/internals/indexes.md#sorted-backfill). It reads the claims of the groups
 * that this node leads, and loads them in the order of their entries, a window
 * at a time. A claim that is not loaded is entered in the filter of written
 * rows, and ordinary batches then *sweep* the round for the rows in it.
 *
 * Each function takes a batch whose spans are the groups that are ready. */
#ifndef STORAGE_INDEX_UNIQUE_SORT_H
#define STORAGE_INDEX_UNIQUE_SORT_H

#include "storage/index/sorting.h"
#include "storage/index/unique_int.h"

/* A group's share of a round. */
struct st_round_group {
	bool in;
	struct raft_term ballot;
	struct cl_span slots;
	struct buf upto; /* the whole key of the last row that was read */
	bool end;        /* the group has no further row */
	uint64_t read, loaded;
};

struct st_unique_sort {
	struct arena *arena;
	struct st_sorting *sorting;
	uint32_t table_version;
	cl_stamp newest;               /* of the rows that were read */
	struct st_round_group *groups; /* by number */
	uint32_t n_groups;
	enum { ST_ROUND_READING, ST_ROUND_LOADING, ST_ROUND_SWEEPING } phase;
	bool drained;     /* the sort has returned all claims */
	struct buf again; /* records of claims whose groups did not answer */
};

/* In a fiber. Freeing the round's arena ends it. */
struct st_unique_sort *st_unique_sort_new(
    struct arena *parent, const struct st_claims *c);
/* Keeps the spans of the round's groups, and removes the groups that have no
 * span or may have missed a write. Returns false if the round is over. */
bool st_unique_sort_select(struct st_unique_sort *s, struct st_claims *c);

/* In a fiber: reads one page. */
void st_unique_sort_read(struct st_unique_sort *s, struct st_claims *c);
/* In a fiber: fills the batch with the next claims, for st_claims_load. */
void st_unique_sort_window(struct st_unique_sort *s, struct st_claims *c);
/* Takes note of a window's load. Returns false if it has to be sent again. */
bool st_unique_sort_settle(struct st_unique_sort *s, const struct st_claims *c);

#endif
