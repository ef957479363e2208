/* Stops nodes with an old catalog from accepting writes to dropped tables
 * (doc/internals/schema-changes.md). */
#ifndef GATEWAY_SCHEMA_DROP_FENCE_H
#define GATEWAY_SCHEMA_DROP_FENCE_H

#include "gateway/schema/pending_change.h"

/* Call it after `m` has been applied as catalog version `version`. Yields if it
 * drops tables. It only warns of a group that cannot be reached, because DROP
 * is also the way to remove a table whose replicas are lost. */
void gw_drop_fence(
    struct gw_change *ch, const struct cl_propose *m, uint64_t version);

/* A warning is not enough for a partition whose parent stays: a gateway with an
 * old catalog would go on routing the parent's rows there. Such a drop is
 * staged as a hold, and commits only after the shards refuse writes. */
struct gw_dropped_partitions {
	uint32_t *ids;
	uint32_t n;
};
struct gw_dropped_partitions gw_dropped_partitions(
    struct gw_change *ch, const struct gw_claims *claims);
/* Call it after the change has been staged. */
struct err *gw_drop_fence_partitions(
    struct gw_change *ch, struct gw_dropped_partitions dropped);

#endif
