/* The worker of a subscription: it copies the tables, and then applies the
 * publisher's transactions (doc/internals/logical-replication.md). */
#ifndef GATEWAY_REPLICATION_APPLY_H
#define GATEWAY_REPLICATION_APPLY_H

#include "gateway/replication/owner.h"

/* With the slots, their reports must fit into CL_NOTES_MAX. */
#define GW_SUBSCRIPTIONS_MAX 100u

/* In a fiber of its own. It returns at once if another worker has the
 * subscription, and otherwise when that is disabled or dropped, when the lock
 * is lost, or when the gateway drains. */
void gw_apply_run(struct gw_worker *w, uint32_t subscription);
/* Commits by itself, whatever transaction the caller is in. */
struct err *gw_subscription_disable(
    struct gw_owner *o, struct arena *a, uint32_t id);

#endif
