/* Stops nodes with an old catalog from accepting writes to dropped tables
 * (doc/internals/schema-changes.md). */
#ifndef GATEWAY_SCHEMA_DROP_FENCE_H
#define GATEWAY_SCHEMA_DROP_FENCE_H

#include "gateway/schema/ddl_int.h"

/* Call it after `m` has been applied as catalog version `version`. Yields if it
 * drops tables. It only warns of a group that cannot be reached, because DROP
 * is also the way to remove a table whose replicas are lost. */
void gw_drop_fence(
    struct gw_change *ch, const struct cl_propose *m, uint64_t version);

#endif
