/* Where a row lives, by the catalog's slot map.  Pure functions. */
#ifndef GATEWAY_WORKER_ROUTE_H
#define GATEWAY_WORKER_ROUTE_H

#include "cluster/catalog.h"

/* One group: its members, and the one that leads as long as nothing else was
 * heard (leaders.h). */
struct gw_route {
	uint32_t placement;
	uint16_t slot;
	/* The slot field of the row's key, or the group's first
	 * (cluster/shape.h). */
	uint16_t key_slot;
	uint32_t epoch;
	uint32_t leader;         /* members[0] */
	const uint32_t *members; /* of the catalog's snapshot: good until the
				  * next wait */
	uint32_t n;
	uint32_t n_slots; /* of the placement */
};

/* False: the catalog knows no such group. */
bool gw_route_slot(const struct cl_catalog *c, uint32_t placement,
    uint16_t slot, struct gw_route *out);
/* Where the table's groups are by now: it may have got others since the
 * statement was planned. */
uint32_t gw_route_placement(
    const struct cl_catalog *c, const struct cl_table *t);
/* The group of a row by its primary-key bytes. */
bool gw_route_row(const struct cl_catalog *c, const struct cl_table *t,
    struct str pk, struct gw_route *out);

/* Whether the catalog gives a row key to another group than that one, because
 * its table has moved or its slot has been split off. */
bool gw_route_elsewhere(const struct cl_catalog *c, struct str key,
    uint32_t placement, uint16_t slot);

#endif
