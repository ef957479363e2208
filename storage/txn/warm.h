/* A group applies its entries in order, so one cache miss there delays all
 * later writes. While the engine is disk-bound, these functions load the pages
 * of writes beforehand (doc/internals/prefetch.md). They then yield, but change
 * nothing. */
#ifndef STORAGE_TXN_WARM_H
#define STORAGE_TXN_WARM_H

#include "storage/raft/group.h"

/* At the leader, before the append. Returns whether it has yielded. */
bool st_warm_proposal(struct st_group *g, const struct cl_propose *m);
/* In the group's apply fiber: warms some of the committed entries up to `upto`,
 * and returns the index of the last one. Returns 0 if it has not yielded. */
uint64_t st_warm_entries(struct st_group *g, uint64_t upto);

#endif
