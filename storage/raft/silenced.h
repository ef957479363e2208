/* Tells a node that has fallen silent from one that was never heard, which all
 * nodes are just after a start. */
#ifndef STORAGE_RAFT_SILENCED_H
#define STORAGE_RAFT_SILENCED_H

#include "storage/raft/link.h"

static inline bool
st_link_silenced(struct st_node *n, uint32_t member)
{
	return st_link_get(n, member)->heard_us && !st_link_alive(n, member);
}

/* Like st_catalog_wait, but gives up early on the minority side of a partition,
 * so that the sender of the request can ask another node. */
bool st_catalog_await(
    struct st_node *n, uint64_t catalog, uint64_t deadline_us);

#endif
