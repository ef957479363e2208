/* Confirms that a gateway's catalog has every committed change, by a quorum of
 * the catalog's replicas (doc/internals/partitioning.md). */
#ifndef GATEWAY_KV_SNAPSHOT_CATALOG_H
#define GATEWAY_KV_SNAPSHOT_CATALOG_H

#include "gateway/kv/everyone.h"
#include "gateway/worker/stmt.h"

/* Takes the answers to NEWEST_GET. Returns whether every quorum of the catalog
 * has a replica that has logged a write at or above `stamp`, and no catalog
 * change that all->catalog lacks. */
bool gw_replicas_confirm(const struct gw_everyone *all, cl_stamp stamp);
/* Brings the gateway's catalog up to date with all changes that were committed
 * before the call, or below the statement's snapshot. It asks the leader only
 * if the replicas leave that open. Yields. Returns false at the statement's
 * deadline. */
bool gw_snapshot_confirm_catalog(struct gw_stmt *s, struct arena *a);
/* Follows another confirmation that began at `begun_us`, and makes sure that
 * later changes of the catalog are above the statement's snapshot. That needs a
 * request only if the snapshot is far ahead of a replica's clock. */
bool gw_snapshot_fence_catalog(
    struct gw_stmt *s, struct arena *a, uint64_t begun_us);
/* Whether the worker has every catalog change whose announcement has ended. */
bool gw_catalog_is_leased(struct gw_worker *w);

#endif
