/* Before a leader freezes shards for a transfer, it lets the transactions that
 * use them end, and admits no new ones (doc/internals/shards.md, "Draining").
 * The group's other keys stay available. */
#ifndef STORAGE_TXN_DRAIN_H
#define STORAGE_TXN_DRAIN_H

#include "storage/txn/propose_int.h"

/* In a fiber: drains the departing shards, appends the Freeze of that transfer
 * and waits until it is applied. Returns false if it could not do so now. */
bool st_drain_and_freeze(struct st_group *g, uint32_t number);

/* Whether the request locks a key of the shards that are being transferred. */
bool st_locks_departing_key(
    const struct st_group *g, const struct st_lock_req *r);
/* Whether the write must treat the departing shards as frozen already. */
bool st_drain_refuses_write(const struct st_prop *p);

struct st_holder;
struct st_held;
/* Whether the session must not lock these rows now. `request` has the locks
 * that it has just been granted for them, or is NULL. */
bool st_drain_refuses_locks(struct st_node *n, const struct st_holder *h,
    const struct st_held *request, const struct cl_lock *m);

#endif
