#include "gateway/kv/source_network.h"

#include "gateway/kv/source_int.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

/* The leaders of so many groups stand for all. */
#define LEADERS_TIMED 3u

/* A scan waits for its slowest node. */
static uint32_t
round_trip_us(
    struct gw_worker *w, const struct cl_catalog *now, uint32_t placement)
{
	struct gw_route to;
	uint32_t most = 0;

	for (uint16_t slot = 0;
	     slot < LEADERS_TIMED && gw_route_slot(now, placement, slot, &to);
	     slot++) {
		const struct gw_peer *peer = gw_peers_member(
		    w->peers, now, gw_leaders_find(w->leaders, &to));
		uint32_t us = peer ? gw_latency_us(gw_peer_latency(peer)) : 0;

		most = us > most ? us : most;
	}
	return most;
}

void
gw_source_network(
    struct sql_source *s, const struct cl_table *t, struct sql_network *out)
{
	const struct gw_stmt *stmt = gw_source_of(s)->stmt;
	const struct cl_catalog *now = gw_catalog_now(stmt->worker->catalog);
	const struct cl_placement *p =
	    cl_catalog_placement(now, gw_route_placement(now, t));
	uint32_t members = (uint32_t)cl_kind_count(now, CL_MEMBER);

	*out = (struct sql_network){.nodes = 1,
	    .slots = 1,
	    .uncached = (uint8_t)gw_stats_uncached(stmt->worker->stats, t->id),
	    .one_snapshot = stmt->snapshot != NULL,
	    .takes_candidates = gw_source_runs_programs(s, t),
	    .takes_hints = gw_has_level(stmt, CL_FEATURE_SCAN_OPTIONS)};
	if (!p || !p->n_slots || !members)
		return;
	out->nodes = p->n_slots < members ? p->n_slots : members;
	out->slots = p->ranged ? out->nodes : p->n_slots;
	out->round_trip_us = round_trip_us(stmt->worker, now, p->id);
}
