/* Privilege checks of commands, for the role that a statement runs as.  Queries
 * and data changes are checked by sql/access/need.h.  Errors are 42501. */
#ifndef GATEWAY_WORKER_ACCESS_H
#define GATEWAY_WORKER_ACCESS_H

#include "cluster/privilege.h"
#include "gateway/worker/stmt.h"

/* Requires at least one of the privileges on an object of s->catalog. */
struct err *gw_may(const struct gw_stmt *s, struct arena *a, enum cl_kind kind,
    uint32_t id, uint32_t privileges);
/* The views of locks and transactions, which require pg_monitor. */
struct err *gw_may_look(
    const struct gw_stmt *s, struct arena *a, const char *view);
/* Whether the role has the privileges of `owner` in this database. */
bool gw_owns(const struct gw_stmt *s, uint32_t database, uint32_t owner);
/* DROP and ALTER. `what` is "table", "schema" or "database". */
struct err *gw_must_own(const struct gw_stmt *s, struct arena *a,
    uint32_t owner, const char *what, struct str name);
struct err *gw_may_create_database(const struct gw_stmt *s, struct arena *a);
/* TEMPORARY, for creating an object in pg_temp. */
struct err *gw_may_create_temp(
    const struct gw_stmt *s, struct arena *a, uint32_t database);
/* CONNECT, at login and for USE. `role` is the role's id, also of a superuser.
 */
struct err *gw_may_connect(struct arena *a, const struct cl_catalog *c,
    uint32_t role, const struct cl_database *db);

#endif
