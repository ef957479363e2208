/* The gateway's part of raising the feature level
 * (doc/internals/level-raise.md). */
#ifndef UPGRADE_GATEWAY_UPGRADE_H
#define UPGRADE_GATEWAY_UPGRADE_H

#include "cluster/catalog.h"

struct ex_reach;
struct gw_portal;
struct gw_stmt;
struct gw_worker;

/* Starts the fiber that completes a raise for which no statement waits. */
void gw_upgrader_start(struct gw_worker *w);
/* ALTER CLUSTER SET FEATURE LEVEL. */
struct err *gw_upgrade_raise(struct gw_portal *p, uint32_t level);
/* Its catalog change. 55000 if a node or an object rules the level out. */
struct err *gw_ddl_level(struct gw_stmt *s, struct arena *a, uint32_t level);
/* REINDEX (VERIFY): computes the table's stored results again, and
 * records in the catalog which of them are outdated. */
struct err *gw_upgrade_verify(struct gw_portal *p, const struct cl_table *t);
/* Returns *n lists of settings (cluster/options.h) with which to repeat a
 * verification that has failed under the search path `path`. */
const struct str *gw_upgrade_writer_settings(struct arena *a,
    const struct cl_catalog *c, const struct ex_reach *reach,
    const struct cl_table *t, const char *path, uint32_t *n);

/* Gives f the SET clause that fixes the compatibility level of `old`, if any.
 */
void gw_upgrade_copy_clause(
    struct arena *a, const struct cl_routine *old, struct cl_routine *f);
/* Precedes the replacement of `old` by f. While a table relies on the routine's
 * results, f keeps a level that it would lose, and another level gives 2BP01.
 * *warned keeps a retried change from repeating its warning. */
struct err *gw_upgrade_guard_clause(struct gw_portal *p,
    const struct cl_catalog *c, const struct cl_routine *old,
    struct cl_routine *f, bool *warned);

/* The upgrader's REINDEX (VERIFY) SCHEMA: converts the stored definitions, and
 * clears cl_schema.unbound. 55006 while a transaction holds one of them. */
struct err *gw_upgrade_definitions(struct gw_portal *p, struct str schema);
/* Gives the upgrader a few seconds to convert restored definitions. */
void gw_upgrade_await_definitions(struct gw_worker *w);

/* Whether a retry may succeed where this error has occurred. */
bool gw_upgrade_may_retry(const struct err *e);

#endif
