/* Applying entries: the one engine transaction that changes rows, counters,
 * results, and the applied index together. */
#ifndef STORAGE_RAFT_APPLY_H
#define STORAGE_RAFT_APPLY_H

#include "storage/raft/group.h"

/* The persisted state of a group ('G'). Format 2. */
struct st_group_record {
	struct raft_term ballot; /* of the applied entry */
	uint64_t applied;
	cl_stamp stamp; /* of the applied entry */
	cl_stamp floor;
	uint64_t catalog_version;
};
void st_group_record_put(struct buf *b, const struct st_group_record *r);
bool st_group_record_get(struct str bytes, struct st_group_record *r);

/* In the group's apply fiber: applies entries up to `upto` (or a part of them)
 * and returns the new applied index. Nothing of it happens when
 * the disk is full: then it returns the old one. */
uint64_t st_apply(struct st_group *g, uint64_t upto);

/* Returns a catalog version above which this node's log has no catalog change,
 * committed or not. Returns 0 without a complete replica of the catalog, and
 * below CL_FEATURE_CATALOG_FRESHNESS. */
uint64_t st_logged_catalog(struct st_node *n);

/* The highest tombstone that may be gone. A read can see the effect of an entry
 * before the group counts it as applied. */
cl_stamp st_apply_floor(const struct st_group *g);

#endif
