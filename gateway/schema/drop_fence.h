/* Stops nodes with an old catalog from accepting writes to dropped tables
 * (doc/internals/schema-changes.md). */
#ifndef GATEWAY_SCHEMA_DROP_FENCE_H
#define GATEWAY_SCHEMA_DROP_FENCE_H

#include "gateway/schema/pending_change.h"

/* The tables whose drop is staged as a hold, and commits only after their
 * shards refuse writes. An operator can exempt those whose replicas are lost.
 */
struct gw_fenced_drops {
	uint32_t *ids;
	uint32_t n;
	bool drains; /* a partition leaves, so accepted writes must end too */
};
struct gw_fenced_drops gw_fenced_drops(
    struct gw_change *ch, const struct gw_claims *claims);
/* Call it after the change has been staged, with the result of that. */
struct err *gw_fence_before_drop(
    struct gw_change *ch, struct gw_fenced_drops drops, struct err *staged);

/* The best that can be done for the other tables. Call it after `m` has been
 * applied as catalog version `version`. Yields if it drops tables, and warns of
 * a group that cannot be reached. */
void gw_drop_fence(
    struct gw_change *ch, const struct cl_propose *m, uint64_t version);

#endif
