/* What a worker's cached catalog is good for while the catalog leader does not
 * answer (doc/internals/gateway-relay.md#outages).
 *
 * The catalog changes only if a quorum of its voters works together. So during
 * an outage the worker probes the voters. One that answers shows its catalog
 * version, and one whose machine refuses the connection is not running. If the
 * remaining, silent voters could form a quorum, the worker is *isolated*: the
 * catalog may be changing without its knowledge. */
#ifndef GATEWAY_RELAY_OUTAGE_H
#define GATEWAY_RELAY_OUTAGE_H

#include "gateway/worker/worker.h"

struct gw_outage;

struct gw_outage *gw_outage_new(struct gw_worker *w);
void gw_outage_stop(struct gw_outage *o);

/* A request to the catalog leader has failed. Starts the probes. */
void gw_outage_begin(struct gw_outage *o);
/* The leader has answered a request that was sent at `sent_us`, and the cache
 * has what the leader had then. */
void gw_outage_end(struct gw_outage *o, uint64_t sent_us);

enum gw_cache_state {
	GW_CACHE_TRUSTED,
	GW_CACHE_EXPIRED, /* unverified for privilege_cache_timeout */
	/* The worker was isolated for isolated_cache_timeout, or has never been
	 * anything else. Only the leader ends the former. */
	GW_CACHE_ISOLATED
};
enum gw_cache_state gw_outage_cache_state(const struct gw_outage *o);
/* Whether too few voters are running for a quorum, so that no definition can
 * change, and the cache is not GW_CACHE_ISOLATED. */
bool gw_outage_is_frozen(const struct gw_outage *o);

#endif
