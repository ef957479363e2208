/* The definitions that a statement shows. In a block with one snapshot they are
 * those of that snapshot, with the block's own changes. Plans and privileges
 * always follow the present (doc/internals/snapshots.md). */
#ifndef GATEWAY_SESSION_TXN_TXN_DEFINITIONS_H
#define GATEWAY_SESSION_TXN_TXN_DEFINITIONS_H

#include "gateway/session/portal.h"

/* Precedes a portal's query. For pg_dump it fails with 72000 unless the query
 * reads the objects that its names meant in the snapshot. May yield. */
struct err *gw_definitions_open(
    struct gw_portal *p, const struct sql_prepared *query);

/* Makes gw_session_catalog and gw_names_catalog return the snapshot's
 * definitions, if the statement has any. Then *begun is set, and the caller
 * ends that before it runs any code of users. May yield. */
struct err *gw_describing_begin(
    struct gw_session *s, struct arena *a, bool *begun);
void gw_describing_end(struct gw_session *s);
/* These definitions between the two calls; otherwise NULL. */
const struct cl_catalog *gw_described(const struct gw_session *s);

/* Whether the running query is one of pg_dump, under any application name. */
bool gw_query_dumps(const struct gw_session *s);

/* The catalog by which reg* values and user-defined types are converted to and
 * from text. For pg_dump it is the snapshot's throughout a query. */
const struct cl_catalog *gw_names_catalog(struct gw_session *s);
/* As gw_env_now, for that catalog. */
struct sql_env *gw_names_env(struct gw_session *s, struct gw_env *room);
/* Whether the running query is such a one of pg_dump. */
bool gw_names_are_fixed(const struct gw_session *s);

#endif
