/* The time by which a gateway expires slots and backups. Only the nodes know
 * whether the cluster's time has stepped (doc/internals/clocks.md). */
#ifndef GATEWAY_KV_EXPIRY_H
#define GATEWAY_KV_EXPIRY_H

#include "gateway/worker/worker.h"

/* In a fiber: returns the cluster time `age_us` before `now_us`, or an earlier
 * one if not all of that time has really passed. Returns 0 if no node answers,
 * or if `age_us` is 0, which means never. */
uint64_t gw_expired_before(
    struct gw_worker *w, struct arena *a, uint64_t now_us, uint64_t age_us);

#endif
