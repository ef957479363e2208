/* Statement restart (doc/internals/retries.md). A failed statement runs again
 * only if it has applied nothing and none of its rows has reached the client.
 */
#ifndef GATEWAY_SESSION_RESTART_H
#define GATEWAY_SESSION_RESTART_H

#include "gateway/session/restart_rule.h"
#include "gateway/session/session_int.h"

typedef struct err *gw_run_fn(struct gw_portal *p, const void *arg, bool *more);

/* Calls `attempt` until it succeeds or its error allows no restart. */
struct err *gw_restart_run(
    struct gw_portal *p, gw_run_fn *attempt, const void *arg, bool *more);
/* Whether the running portal could restart for that cause now. */
bool gw_restart_possible(
    const struct gw_portal *p, enum gw_restart_cause cause);
/* Whether the running portal would restart after a misprediction now. */
bool gw_restart_can_drop_predictions(const struct gw_portal *p);
/* Returns NULL if a utility that failed with `e` is to resolve its names again,
 * because a table may have a new id or definition. Otherwise returns an error.
 */
struct err *gw_restart_utility(
    struct gw_portal *p, struct err *e, unsigned tries);
/* The same for the error of gw_rebind_check. It undoes the steps since `mark`.
 */
struct err *gw_restart_rebind(
    struct gw_portal *p, const struct gw_txn_mark *mark, struct err *e);

#endif
