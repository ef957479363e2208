/* What a follower still accepts when its disk is nearly full
 * (ENGINE_ROOM_TIGHT).  Leaders with more space keep sending rows.  The
 * follower falls behind instead of storing them, and keeps its last space for
 * the catalog and for deletions, so that a DROP can still reach it. */
#ifndef STORAGE_RAFT_ROOM_H
#define STORAGE_RAFT_ROOM_H

#include "storage/raft/group.h"

/* Whether to append this encoded entry of the group's leader. */
bool st_room_to_follow(struct st_group *g, struct arena *a, struct str entry);
/* Whether to store the next page of a snapshot. */
bool st_room_to_copy(const struct st_group *g);

#endif
