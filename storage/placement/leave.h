/* A table that shares its groups with others goes to groups of its own, so that
 * it can be moved without them (doc/internals/rebalancing.md, "Group splits").
 *
 * Its rows stay where they are: the new groups have the same members.  In each
 * slot the old group takes no more writes of the table, lets those end that
 * were prepared, and says in its log that the rows are the new group's from
 * there on; with that entry every member has them in one state, and the new
 * group's beginning.  Once all slots have said so the catalog does.  In
 * between, a moment, nobody reads or writes the table; a member that misses it
 * gets the new group's copy as anybody does who was away. */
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

/* LEAVE. */
void st_leave_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
