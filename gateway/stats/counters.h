/* The counts that a worker has not yet stored at the nodes, and the fiber that
 * flushes them (doc/internals/counters.md). */
#ifndef GATEWAY_STATS_COUNTERS_H
#define GATEWAY_STATS_COUNTERS_H

#include "gateway/stats/counter_store.h"

/* A map from id to tally, whose size follows that of the catalog. */
struct gw_tally_set {
	struct arena *arena; /* NULL: the set is empty */
	struct map *map;
};
struct cl_tally *gw_tally_set_at(
    struct gw_tally_set *set, struct arena *parent, uint32_t id);
/* Adds to `to` the tallies of `from` whose objects exist, and frees `from`. */
void gw_tally_set_move(struct gw_tally_set *to, struct arena *parent,
    struct gw_tally_set from, const struct cl_catalog *c);

struct gw_counters *gw_counters_start(struct gw_worker *w);
void gw_counters_stop(struct gw_counters *c);
/* Returns the tally to add to, which is valid until the caller yields. */
struct cl_tally *gw_counters_at(struct gw_counters *c, uint32_t id);
/* Flushes before the worker stops. Calls `done` within a second. */
void gw_counters_finish(
    struct gw_counters *c, void (*done)(struct gw_worker *w));

/* Waits briefly until all workers of the cluster have stored their counts, and
 * returns whether they have. */
bool gw_counters_flush_all(
    struct gw_worker *w, struct arena *a, uint64_t end_us);
/* Handles the letter of that call. */
void gw_counters_serve(struct gw_counters *c, const struct cl_counters_flush *m,
    struct buf *answer);

#endif
