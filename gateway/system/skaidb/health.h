/* The gauges skaidb_cluster_...: the catalog's placements, judged by which
 * nodes answer this gateway. */
#ifndef GATEWAY_SYSTEM_SKAIDB_HEALTH_H
#define GATEWAY_SYSTEM_SKAIDB_HEALTH_H

#include "gateway/system/skaidb/facts.h"

/* Sets the gauges. Only one thread of a process may call it. */
void gw_health_measure(
    const struct cl_catalog *c, const struct gw_member_fact *facts, uint32_t n);

/* The state for which the tables were last counted. */
struct gw_counted_tables {
	struct buf groups; /* what each one survives */
	uint64_t version;  /* of the catalog */
	uint64_t rest_until_us;
};

/* Surveys the nodes, and sets the gauges of self-repair, fault tolerance and
 * outdated indexes. Yields. `counted` starts empty and is kept between calls.
 */
void gw_health_survey(struct gw_worker *w, struct gw_counted_tables *counted);

#endif
