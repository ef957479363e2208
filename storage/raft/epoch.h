/* The epochs that replace lost groups (doc/internals/lost-groups.md). */
#ifndef STORAGE_RAFT_EPOCH_H
#define STORAGE_RAFT_EPOCH_H

#include "storage/raft/group.h"

/* The group's epoch in this node's catalog, if that is later. It answers for
 * the transactions of the earlier ones. */
struct st_gid st_epoch_current(const struct st_node *n, struct st_gid gid);
/* Whether a group of the catalog may be opened here yet. */
bool st_epoch_has_begun(struct st_node *n, struct st_gid gid);
/* Whether a new epoch can start from this replica. A corrupt one counts, as its
 * other rows may be the only ones left. */
bool st_epoch_can_continue(const struct st_group *g);

#endif
