/* Which roles may learn where the shards of an ordered table begin.
 *
 * A bound is the key of a row. It outlives that row, and may come from another
 * table of the family (cluster/family.h). So SELECT on the table is not enough:
 * the role must own it, and be able to read each table that can have given it
 * a bound. */
#ifndef GATEWAY_SCHEMA_BOUND_ACCESS_H
#define GATEWAY_SCHEMA_BOUND_ACCESS_H

#include "cluster/catalog.h"

/* Remembers what holds for all tables. The caller sets the first three fields.
 */
struct gw_bound_access {
	struct arena *arena;
	const struct cl_catalog *catalog;
	uint32_t role;      /* 0: a superuser */
	struct map *closed; /* ids of family roots and databases */
};

/* Whether the table has bounds, and they must be kept from the role. */
bool gw_hides_bounds(struct gw_bound_access *x, const struct cl_table *t);

#endif
