/* Routes many rows of one table. A router is good until the next wait. */
#ifndef GATEWAY_WORKER_ROUTER_H
#define GATEWAY_WORKER_ROUTER_H

#include "gateway/worker/route.h"

struct gw_router {
	const struct cl_table *table;
	const struct cl_placement *placement;
	uint32_t slots;                 /* of the cluster */
	const struct cl_shards *shards; /* NULL: the table is hashed */
};
/* False: the catalog has no groups for the table. */
bool gw_router_init(
    struct gw_router *r, const struct cl_catalog *c, const struct cl_table *t);
/* Returns the `slot` of the row's group, which the catalog may not know. */
uint16_t gw_router_slot(
    const struct gw_router *r, struct str pk, uint16_t *key_slot);

#endif
