/* Outcomes of transactions (gateway/txn_status.c) are kept for a day: the
 * leader of their group deletes them after that, by proposals like any other.
 */
#ifndef STORAGE_TXN_EXPIRE_H
#define STORAGE_TXN_EXPIRE_H

#include "storage/runtime/node_int.h"

/* In the sweeper's fiber: some of what is too old, in the groups led here. */
void st_expire(struct st_node *n, struct arena *a);

#endif
