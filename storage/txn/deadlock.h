/* Sessions that wait for each other's row locks in a circle.  Who has waited
 * for a while follows the trail: whom does the one wait for that is in my way,
 * and that one, asking every member, until it ends or comes back.  The youngest
 * of a circle goes; all others find that it is not them. */
#ifndef STORAGE_TXN_DEADLOCK_H
#define STORAGE_TXN_DEADLOCK_H

#include "storage/runtime/node_int.h"
#include "storage/state/locks.h"

/* In a fiber, of a request that waits: is it the one that has to go? */
bool st_deadlock(struct st_node *n, const struct st_lock_req *req);

#endif
