/* The gateway's part of raising the feature level
 * (doc/internals/level-raise.md). */
#ifndef GATEWAY_COMMANDS_UPGRADE_UPGRADE_H
#define GATEWAY_COMMANDS_UPGRADE_UPGRADE_H

#include "cluster/catalog.h"

struct gw_portal;
struct gw_worker;

/* Starts the fiber that completes a raise for which no statement waits. */
void gw_upgrader_start(struct gw_worker *w);
/* ALTER CLUSTER SET FEATURE LEVEL. */
struct err *gw_upgrade_raise(struct gw_portal *p, uint32_t level);
/* REINDEX (VERIFY): computes the table's stored results again, and
 * records in the catalog which of them are outdated. */
struct err *gw_upgrade_verify(struct gw_portal *p, const struct cl_table *t);
/* Whether two definitions of a routine have different compatibility levels. */
bool gw_upgrade_clause_differs(
    struct arena *a, const struct cl_routine *f, const struct cl_routine *g);
/* Names the stored results that such a change may have invalidated. */
void gw_upgrade_warn_of_clause(struct gw_portal *p, uint32_t routine);

/* Whether a retry may succeed where this error has occurred. */
bool gw_upgrade_may_retry(const struct err *e);

#endif
