/* Turns a large COPY FROM into a direct load (doc/internals/large-writes.md).
 *
 * It rewrites the table under a new id, which only its own transaction sees,
 * and from then on commits the rows there without buffering them. Publishing
 * the new id commits the load, and undoing the schema change aborts it. */
#ifndef GATEWAY_COMMANDS_UTILITY_COPY_DIRECT_H
#define GATEWAY_COMMANDS_UTILITY_COPY_DIRECT_H

#include "gateway/session/portal.h"

struct gw_direct_copy;

/* Call it before the inserter's first row. Returns NULL if this COPY cannot
 * become a direct load. */
struct gw_direct_copy *gw_direct_copy_new(struct gw_portal *p,
    const struct cl_table *t, const struct sql_inserter *in);
/* Call it between rows. When the time has come, it starts the direct load and
 * replaces the inserter. Yields. */
struct err *gw_direct_copy_step(
    struct gw_direct_copy *c, struct sql_inserter **in);
/* Must follow, with the outcome of the COPY. Checks the foreign keys of a
 * direct load, and returns the statement's error. */
struct err *gw_direct_copy_end(struct gw_direct_copy *c, struct err *e);

#endif
