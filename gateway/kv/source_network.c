#include "gateway/kv/source_network.h"

#include "cluster/entry_table.h"
#include "cluster/shards.h"
#include "gateway/kv/source_int.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

/* The leaders of so many groups stand for all. */
#define LEADERS_TIMED 3u
/* So do the owners of so many shards. */
#define SHARDS_SAMPLED 64u
#define SEEN_WORDS     16u

/* Estimates how many groups have rows of the table, and lists the first ones.
 */
static uint32_t
find_owners(struct cl_owners o, uint16_t groups[LEADERS_TIMED])
{
	/* Groups that share a bit count once. */
	uint64_t seen[SEEN_WORDS] = {0};
	uint32_t n = 0;

	for (uint32_t i = 0; i < o.n && (o.shards || n < LEADERS_TIMED);
	     i += o.n / SHARDS_SAMPLED + 1) {
		uint16_t group = cl_owner_at(o, i);
		uint64_t *word = &seen[group / 64 % SEEN_WORDS];

		if (*word >> group % 64 & 1)
			continue;
		*word |= UINT64_C(1) << group % 64;
		if (n < LEADERS_TIMED)
			groups[n] = group;
		n++;
	}
	return o.shards ? n : o.n;
}

/* A scan waits for its slowest node. */
static uint32_t
round_trip_us(struct gw_worker *w, const struct cl_catalog *now,
    uint32_t placement, const uint16_t *groups, uint32_t n)
{
	struct gw_route to;
	uint32_t most = 0;

	for (uint32_t i = 0; i < n && i < LEADERS_TIMED &&
			     gw_route_slot(now, placement, groups[i], &to);
	     i++) {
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
	uint32_t members = (uint32_t)cl_kind_count(now, CL_MEMBER), n;
	uint16_t groups[LEADERS_TIMED] = {0};

	*out = (struct sql_network){.nodes = 1,
	    .slots = 1,
	    .uncached = (uint8_t)gw_stats_uncached(stmt->worker->stats, t->id),
	    .one_snapshot = stmt->snapshot != NULL,
	    .takes_candidates = gw_source_runs_programs(s, t),
	    .takes_hints = gw_has_level(stmt, CL_FEATURE_SCAN_OPTIONS)};
	if (!p || !p->n_slots || !members)
		return;
	n = find_owners(cl_owners_of(now, p, t), groups);
	out->nodes = n < members ? n : members;
	out->slots = p->ranged ? out->nodes : p->n_slots;
	out->key_ranges = t->ordered;
	out->entry_tables =
	    n > 1 && stmt->snapshot && cl_has_entry_tables(now, t->id);
	out->round_trip_us = round_trip_us(stmt->worker, now, p->id, groups, n);
}
