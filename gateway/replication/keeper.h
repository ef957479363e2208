/* Each gateway has one keeper. It starts the workers of subscriptions that have
 * none, invalidates slots that are too far behind, drops the temporary slots of
 * dead sessions, and sets the replication metrics. */
#ifndef GATEWAY_REPLICATION_KEEPER_H
#define GATEWAY_REPLICATION_KEEPER_H

#include "gateway/worker/worker.h"

/* It runs until the worker stops. */
void gw_keeper_start(struct gw_worker *w, uint64_t slot_retention_us);

#endif
