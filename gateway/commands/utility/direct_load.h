/* Turns a statement that inserts many rows into a direct load
 * (doc/internals/large-writes.md).
 *
 * It rewrites the table under a new id, which only its own transaction sees,
 * and from then on commits the rows there without buffering them. Publishing
 * the new id commits the load, and undoing the schema change aborts it. */
#ifndef GATEWAY_COMMANDS_UTILITY_DIRECT_LOAD_H
#define GATEWAY_COMMANDS_UTILITY_DIRECT_LOAD_H

#include "gateway/session/portal.h"

struct gw_direct_load;

/* For an inserter that has just been opened on p->source with `env`. `query`
 * supplies the rows of a table that the statement has made, and is NULL for
 * COPY. Returns NULL if the statement cannot become a direct load. */
struct gw_direct_load *gw_direct_load_offer(struct gw_portal *p,
    const struct sql_env *env, const struct sql_inserter *in,
    const struct sql_prepared *query);
/* Must follow, with the outcome of the inserts. Checks the foreign keys of a
 * direct load, and returns the statement's error. `c` may be NULL. */
struct err *gw_direct_load_end(struct gw_direct_load *c, struct err *e);

/* Does both for an INSERT ... SELECT whose cursor has just been opened. */
gw_command gw_direct_load_insert;

#endif
