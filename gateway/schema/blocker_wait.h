/* The wait for an uncommitted schema change. ROLLBACK TO does not release the
 * lock on the transaction's outcome row, so the wait also follows the catalog.
 */
#ifndef GATEWAY_SCHEMA_BLOCKER_WAIT_H
#define GATEWAY_SCHEMA_BLOCKER_WAIT_H

#include "cluster/pending.h"
#include "gateway/worker/stmt.h"

/* As gw_outcome_await, but also returns NULL once the blocker is lifted. */
struct err *gw_blocker_await(struct gw_stmt *s, struct arena *a,
    const uint8_t outcome[16], struct cl_blocker by);

#endif
