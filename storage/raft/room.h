/* What a follower still accepts as its free space nears ENGINE_ROOM_TIGHT.
 * Leaders with more space keep sending rows.  The follower falls behind instead
 * of storing them, and keeps its last space for the catalog and for deletions,
 * so that a DROP can still reach it. */
#ifndef STORAGE_RAFT_ROOM_H
#define STORAGE_RAFT_ROOM_H

#include "storage/raft/group.h"

/* Whether rows may have to wait until space is freed. */
bool st_room_is_exhausted(const struct st_node *n);
/* Whether to append this encoded entry of the group's leader. */
bool st_room_to_follow(struct st_group *g, struct arena *a, struct str entry);
/* In a fiber: waits until this page of a snapshot fits. Returns false if the
 * node stops first, or after some seconds, so that other groups get a turn. */
bool st_room_wait(const struct st_group *g, const struct cl_resync_page *page);

#endif
