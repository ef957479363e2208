/* The fence that keeps a leader with an old catalog from ignoring a change of
 * entry tables (doc/internals/entry-tables.md). */
#ifndef STORAGE_RAFT_ENTRY_FENCE_H
#define STORAGE_RAFT_ENTRY_FENCE_H

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "storage/raft/group.h"

/* Whether the node's catalog has the change that took this id. */
static inline bool
st_catalog_has_id(const struct st_node *n, uint32_t id)
{
	const struct cl_object *counter =
	    id ? cl_find(n->catalog.snap, CL_COUNTER, 0) : NULL;

	return !id || (counter && id < counter->u.counter.next_id);
}

static inline bool
st_entry_fence_is_ahead(const struct st_group *g)
{
	return !st_catalog_has_id(
		   g->node, st_group_schema(g, CL_TABLE_ENTRY_FENCE)) &&
	       !mutate("entry_fence_ignored");
}

#endif
