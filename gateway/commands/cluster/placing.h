/* A table's placement options: how they combine, and whether the cluster's
 * zones can satisfy them. */
#ifndef GATEWAY_COMMANDS_CLUSTER_PLACING_H
#define GATEWAY_COMMANDS_CLUSTER_PLACING_H

#include "gateway/schema/ddl.h"

/* Returns the GW_PLACE_ bit of the option with this name, or 0. */
unsigned gw_placing_option(const char *name);
/* Returns the GW_PLACE_ bits of the options that have a value. */
unsigned gw_placing_given(const struct gw_placing *how);
/* Returns the options of a placement (none for NULL), marked as inherited.
 * Nodes are named by id. */
struct gw_placing gw_placing_of(struct arena *a, const struct cl_placement *p);
/* Returns the options of the placement that the table has or is moving to. */
struct gw_placing gw_placing_of_table(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Returns `own` with those options of `base` that it neither sets, resets nor
 * excludes. */
struct gw_placing gw_placing_over(
    struct gw_placing own, struct gw_placing base);

/* Fails if the zone options contradict each other, or if one that is not
 * inherited names a zone without a usable node. */
struct err *gw_placing_check_zones(
    struct arena *a, const struct cl_catalog *c, const struct gw_placing *how);
/* For the zones of a table from a backup or a dump: fails if the table would go
 * to other zones, unless the session has consented. */
struct gw_portal;
struct err *gw_placing_check_restored(struct gw_portal *p,
    const struct cl_catalog *c, struct str table, struct str zones);
/* Warns the client of zone options that the present nodes cannot satisfy. */
void gw_placing_warn(struct gw_stmt *s, struct arena *a, struct str table,
    const struct gw_placing *how);

#endif
