/* How fast this node fetches copies. Slots that move here share one rate, all
 * other copies another. */
#ifndef STORAGE_REPAIR_THROTTLE_H
#define STORAGE_REPAIR_THROTTLE_H

#include "storage/raft/group.h"

/* Bytes to ask for at once: those of a second at most, since the next page of
 * any group waits for them. */
uint32_t st_throttle_page(const struct st_group *g);
/* In a fiber, after a page of so many bytes: waits for the group's turn. */
void st_throttle(const struct st_group *g, size_t bytes);

#endif
