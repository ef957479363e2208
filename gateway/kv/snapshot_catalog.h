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

/* Lower bounds for the time and the timestamp of the requests that follow. */
struct gw_sent {
	uint64_t us;
	cl_stamp stamp;
};
struct gw_sent gw_sent_now(const struct gw_worker *w);
/* Whether a replica of the catalog that has answered such a request may still
 * commit a change below `stamp`. */
bool gw_is_ahead_of_catalog(
    const struct gw_stmt *s, cl_stamp stamp, struct gw_sent sent);
/* Follows another confirmation that began at `sent`, and makes sure that
 * later changes of the catalog are above the statement's snapshot. That needs a
 * request only if the snapshot is ahead of a replica's clock. */
bool gw_snapshot_fence_catalog(
    struct gw_stmt *s, struct arena *a, struct gw_sent sent);
/* Whether the worker has every catalog change whose announcement has ended. */
bool gw_catalog_is_leased(struct gw_worker *w);

#endif
