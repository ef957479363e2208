/* Completes the history of a local index for writes that this replica did not
 * apply to the index: it had not learned of the index yet, or received the
 * writes in a Raft snapshot. */
#ifndef STORAGE_INDEX_OLD_ENTRIES_H
#define STORAGE_INDEX_OLD_ENTRIES_H

#include "storage/raft/group.h"

/* In a fiber: covers the group's writes up to that stamp. Returns false if the
 * disk is full or the node stops. */
bool st_old_entries_derive(struct st_group *g, uint32_t index, cl_stamp upto);

#endif
