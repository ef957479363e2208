/* The invariants of shard transfer (storage/placement/README.md). */
#ifndef STORAGE_TXN_TRANSFER_CHECK_H
#define STORAGE_TXN_TRANSFER_CHECK_H

#include "storage/raft/group.h"

/* Asserts that the leader may append this Split, Freeze or Adopt entry now.
 * Replicas do not check it, because they must follow what is committed. */
void st_transfer_check(struct st_group *g, const struct st_entry *e);

#endif
