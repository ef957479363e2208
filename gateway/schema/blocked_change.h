/* A change that waits for another transaction's hold will next wait for its
 * users. If one of them is waiting for this transaction, the two are deadlocked
 * already, however long the hold lasts. */
#ifndef GATEWAY_SCHEMA_BLOCKED_CHANGE_H
#define GATEWAY_SCHEMA_BLOCKED_CHANGE_H

#include "gateway/schema/pending_change.h"

/* As gw_rebind_await, but fails with 40P01 for such a deadlock. It does not
 * wait for the users. The claims are of no further use. Yields. */
struct err *gw_blocked_change_await(
    struct gw_change *ch, struct gw_claims *claims, struct cl_blocker by);

#endif
