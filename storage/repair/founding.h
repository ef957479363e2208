/* Takes this node's replicas to the epochs that replace lost groups
 * (doc/internals/lost-groups.md). Every node stops and purges its replica of
 * the old epoch. The *founder* first starts the new epoch from it. */
#ifndef STORAGE_REPAIR_FOUNDING_H
#define STORAGE_REPAIR_FOUNDING_H

#include "storage/raft/group.h"

void st_epochs_start(struct st_node *n);

#endif
