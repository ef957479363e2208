/* RECLAIM: removes copies of slots that have moved to other members. */
#ifndef STORAGE_REPAIR_RECLAIM_H
#define STORAGE_REPAIR_RECLAIM_H

#include "storage/raft/group.h"

/* In a fiber. Those that cannot go yet are counted: their slot moves, or nobody
 * confirms that the group goes on without this member. */
void st_reclaim(struct st_node *n, struct arena *a, const struct cl_reclaim *m,
    uint64_t deadline_us, struct cl_reclaimed *out);

#endif
