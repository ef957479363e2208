/* A node that starts has none of the barriers of the granted table locks
 * (tablelocks.h). It fetches these locks from the lock manager before it
 * serves, and keeps a barrier for each until the manager no longer lists it. */
#ifndef STORAGE_TXN_BARRIER_RECOVERY_H
#define STORAGE_TXN_BARRIER_RECOVERY_H

#include "storage/runtime/node_int.h"

/* In the start fiber, once the catalog is current. It gives up if no lock
 * manager answers for a whole lease. */
void st_barriers_recover(struct st_node *n);

#endif
