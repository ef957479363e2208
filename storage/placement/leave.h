/* A table that shares its groups with others goes to groups of its own, so that
 * it can be moved without them (doc/internals/groups.md).
 *
 * Each old group first closes the table and waits for the parts that were
 * prepared before. Its Leave entry is then the fence of a handover
 * (handover.h). From the first closed group until the catalog gives the table
 * its new placement, the table can be neither read nor written. */
#ifndef STORAGE_PLACEMENT_LEAVE_H
#define STORAGE_PLACEMENT_LEAVE_H

#include "storage/raft/group.h"

/* The group that goes on with the tables of one that has let them go. */
static inline struct st_gid
st_leave_gid(struct st_gid from, uint32_t placement)
{
	return (struct st_gid){placement, from.slot, CL_EPOCH_CONTINUED};
}

void st_leave_start(struct st_node *n);

/* In a fiber: fences a table that existing groups are to adopt (adopt.h), in
 * those of `groups` that this node leads. No new group starts. */
void st_leave_freeze(struct st_node *n, struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t,
    struct st_group **groups, uint32_t count);

/* LEAVE. */
void st_leave_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
