/* Removes the rows of groups that have no replica on this node, in the
 * background and for RECLAIM. */
#ifndef STORAGE_REPAIR_RECLAIM_H
#define STORAGE_REPAIR_RECLAIM_H

#include "storage/raft/group.h"

/* In a fiber. Those that cannot go yet are counted: their slot moves, or nobody
 * confirms that the group goes on without this member. */
void st_reclaim(struct st_node *n, const struct cl_reclaim *m,
    uint64_t deadline_us, struct cl_reclaimed *out);
void st_reclaim_start(struct st_node *n);

#endif
