/* Applies the primary's catalog changes on a standby. All functions yield. */
#ifndef GATEWAY_STANDBY_DEFINITIONS_H
#define GATEWAY_STANDBY_DEFINITIONS_H

#include "gateway/standby/driver.h"
#include "gateway/standby/spool.h"

/* Rows of the primary's catalog, usually those of one log entry. */
struct gw_definitions {
	struct gw_version *versions; /* by key, each key once */
	size_t n;
	cl_stamp stamp; /* up to which they bring the catalog */
	bool whole;     /* a new owner's catalog, with the same definitions */
	bool ahead;     /* the rows below `stamp` have yet to be applied */
};

/* Sets *matter if applying them would change anything. */
struct err *gw_definitions_matter(struct gw_driver *d, struct arena *a,
    const struct gw_definitions *defs, bool *matter);
/* Waits for the queries that they would harm, and for the local work that they
 * presuppose, such as the build of an index. */
struct err *gw_definitions_apply(
    struct gw_driver *d, struct arena *a, const struct gw_definitions *defs);
/* Admits queries again once the rows have followed definitions that were
 * `ahead`. */
struct err *gw_definitions_settle(struct gw_driver *d, struct arena *a);
/* Publishes the schema changes whose transactions have committed their rows.
 * The primary's own publication may come much later. */
struct err *gw_definitions_publish(struct gw_driver *d, struct arena *a);

#endif
