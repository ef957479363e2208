/* Finds the shards and groups that a read of many rows has to ask
 * (doc/internals/scans.md). Pure functions. */
#ifndef CLUSTER_SHARD_WALK_H
#define CLUSTER_SHARD_WALK_H

#include "cluster/shards.h"

/* A request takes no further key range once its bounds have so many bytes. */
#define CL_SHARD_REFS_BYTES (128u << 10)

static inline bool
cl_range_is_empty(struct cl_key_range r)
{
	return r.end.len && str_cmp(r.start, r.end) >= 0;
}

static inline struct cl_key_range
cl_shard_ref_keys(const struct cl_shard_ref *r)
{
	return (struct cl_key_range){r->start, r->end};
}

/* An iterator over the shards that intersect some primary keys. */
struct cl_shard_walk {
	const struct cl_shards *shards;
	struct cl_key_range left; /* the keys that it has not passed */
	/* If there are any, it skips the shards outside these ranges, which are
	 * sorted and disjoint. */
	const struct cl_key_range *wanted;
	uint32_t n_wanted;
	bool reverse;
};

/* Adjacent shards of one group, without the keys outside the walk. */
struct cl_shard_run {
	struct cl_key_range keys; /* views into the walk's input */
	uint16_t group;
	uint32_t n_shards;
};

/* Finds the next run, of at most `shards_max` shards. Each of them costs a
 * binary search. */
bool cl_shard_walk_next(
    struct cl_shard_walk *w, uint32_t shards_max, struct cl_shard_run *run);

/* Whether the rows under an id are ordered. A dropped table counts as ordered
 * only if it has a shard list. Without one, a scan of all slots finds its rows.
 */
bool cl_rows_are_ordered(const struct cl_catalog *c, uint32_t id);

/* Whether the ranges of a request are sorted, disjoint and not empty, and each
 * names one of its groups. */
bool cl_shard_refs_are_valid(
    const struct cl_shard_ref *refs, uint32_t n, uint32_t n_groups);

/* Whether equal placement keys of two tables of `p` are in the same group. */
bool cl_tables_are_aligned(const struct cl_catalog *c,
    const struct cl_placement *p, const struct cl_table *x,
    const struct cl_table *y);

#endif
