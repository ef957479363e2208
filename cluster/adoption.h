/* Adoption in the catalog: a table passes from a placement of its own (the
 * source) into the groups of an older placement with the same options (the
 * target). The target of a superseded placement (merge.h) may be newer. See
 * doc/internals/groups.md, "Adoption". */
#ifndef CLUSTER_ADOPTION_H
#define CLUSTER_ADOPTION_H

#include "cluster/ddl.h"

/* The request of an ADOPT message. */
enum cl_adopt_step {
	CL_ADOPT_FREEZE = 1, /* source groups: fence the rows */
	CL_ADOPT_HOLDS = 2,  /* target groups: has this node the frozen rows? */
	CL_ADOPT_TAKE = 3,   /* target groups: log the adoption */
	/* From CL_FEATURE_SHARD_MERGES on, before a merge: are the groups of
	 * the request's placement small and idle? */
	CL_ADOPT_IDLE = 4,
	/* Before the Freeze of a transfer (transfer.h), for target groups. */
	CL_ADOPT_READY = 5,     /* could all replicas adopt the shards now? */
	CL_ADOPT_COULD_HOLD = 6 /* could this node? */
};

/* The placement that is to adopt the tables of `p`, or NULL. */
const struct cl_placement *cl_adoption_target(
    const struct cl_catalog *c, const struct cl_placement *p);
/* The target's group that contains a group of the source. The source must have
 * at least as many groups with slots as the target. A slotless group has no
 * rows to adopt, and gives CL_NO_POSITION. */
uint16_t cl_adopting_group(const struct cl_placement *target,
    const struct cl_placement *source, uint16_t group);
/* Whether the placement's groups keep their replicas and ranges, and no table
 * or shard is passing in or out. */
bool cl_adoption_is_quiet(
    const struct cl_catalog *c, const struct cl_placement *p);
bool cl_same_nodes(const struct cl_slot_map *x, const struct cl_slot_map *y);
bool cl_builds_index(const struct cl_catalog *c, uint32_t table);
/* A table of the source whose adoption can begin now, or NULL. */
const struct cl_table *cl_adoption_next(const struct cl_catalog *c,
    const struct cl_placement *target, const struct cl_placement *source);

/* The table that the placement is adopting, or NULL. */
const struct cl_table *cl_adoption_table(
    const struct cl_catalog *c, const struct cl_placement *target);
/* Whether the adoption or transfer with that number is in progress. */
bool cl_adoption_is_open(const struct cl_catalog *c,
    const struct cl_placement *target, uint32_t number);
/* The number of the last adoption or transfer that has arrived in a group. */
uint32_t cl_adoption_last(const struct cl_placement *p, uint16_t group);
/* Whether the table's `goes_to` names groups that exist already. */
bool cl_table_is_adopted(const struct cl_catalog *c, const struct cl_table *t);

/* Record the intent, and the arrival. */
void cl_adoption_begin(struct cl_ddl *d, uint32_t table, uint32_t target);
void cl_adoption_end(struct cl_ddl *d, uint32_t table);

/* Whether each group of the source has the nodes of its adopting group. */
bool cl_adoption_is_aligned(
    const struct cl_placement *target, const struct cl_placement *source);

#endif
