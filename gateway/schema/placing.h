/* Whether the cluster's zones can satisfy a table's placement options. */
#ifndef GATEWAY_SCHEMA_PLACING_H
#define GATEWAY_SCHEMA_PLACING_H

#include "gateway/schema/table_options.h"

/* Fails if the zone options contradict each other, or if one that is not
 * inherited names a zone without a usable node. */
struct err *gw_placing_check_zones(
    struct arena *a, const struct cl_catalog *c, const struct gw_placing *how);
/* Warns the client of zone options that the present nodes cannot satisfy. */
void gw_placing_warn(struct gw_stmt *s, struct arena *a, struct str table,
    const struct gw_placing *how);

#endif
