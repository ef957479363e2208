/* Reads and writes the tallies at the nodes (doc/internals/counters.md). */
#ifndef GATEWAY_STATS_COUNTER_STORE_H
#define GATEWAY_STATS_COUNTER_STORE_H

#include "base/map.h"
#include "cluster/tally.h"
#include "gateway/worker/worker.h"

/* Returns the entry of a map from id to tally, which it adds if necessary. */
struct cl_tally *gw_tally_at(struct arena *a, struct map *tallies, uint32_t id);
/* Returns such a map with zeros for a database, its tables and its indexes.
 * Database 0 means all of them. */
struct map *gw_tallies_of(
    struct arena *a, const struct cl_catalog *c, uint32_t database);
/* Cluster time in Unix microseconds. */
uint64_t gw_tally_time(struct gw_worker *w);

enum gw_tally_action {
	GW_TALLY_READ, /* merges the map and the nodes' records, both ways */
	GW_TALLY_ADD, /* removes the entries that it has added to the records */
	GW_TALLY_RESET
};

enum gw_tally_reach {
	GW_REACHED_NONE,
	GW_REACHED_MINORITY,
	GW_REACHED_MAJORITY
};

/* Yields. Returns the fewest nodes that any part of the map has reached. */
enum gw_tally_reach gw_tallies_run(
    struct gw_worker *w, enum gw_tally_action action, struct map *tallies);

#endif
