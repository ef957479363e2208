/* Reports commits to their participants in one RESOLVE_ALL for each node
 * (doc/internals/commit.md). There they become riders (raft/riders.h). What a
 * node does not confirm is repeated by RESOLVE, which finds the leader and
 * handles parts of any size. */
#ifndef STORAGE_TXN_NOTIFY_H
#define STORAGE_TXN_NOTIFY_H

#include "storage/raft/group.h"
#include "storage/state/txns.h"

/* Queues the commit for its participant `number`, without yielding. The result
 * goes to st_settle_notified. Returns false if it takes a RESOLVE instead. */
bool st_notify(struct st_node *n, const struct st_decision *d, uint32_t number);

/* In a fiber: waits until the commits are applied, but not if any of them
 * needs a RESOLVE. The reply is allocated in `a`. */
void st_resolve_all_serve(struct st_node *n, struct arena *a,
    const struct cl_resolve_all *m, struct cl_resolved_all *out);

#endif
