/* The fence that keeps a leader with an old catalog from ignoring a change of
 * entry tables (doc/internals/entry-tables.md). */
#ifndef STORAGE_SERVING_ENTRY_FENCE_H
#define STORAGE_SERVING_ENTRY_FENCE_H

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/object_ids.h"
#include "storage/raft/group.h"

static inline bool
st_entry_fence_is_ahead(const struct st_group *g)
{
	return !cl_catalog_has_fence(g->node->catalog.snap,
		   st_group_schema(g, CL_TABLE_ENTRY_FENCE)) &&
	       !mutate("entry_fence_ignored");
}

#endif
