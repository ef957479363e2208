/* The collection of statistics by ANALYZE and VACUUM ANALYZE. util_vacuum.c
 * finds the statement's tables and waits for their locks. */
#ifndef GATEWAY_COMMANDS_UTILITY_UTIL_ANALYZE_H
#define GATEWAY_COMMANDS_UTILITY_UTIL_ANALYZE_H

#include "gateway/commands/command.h"

/* Whether the role owns the table or its database. */
bool gw_may_maintain(const struct gw_portal *p, const struct cl_table *t);
/* Whether a Boolean option of the statement is on. An invalid value counts as
 * off, because earlier releases accept it. */
bool gw_maintenance_option(struct gw_portal *p, const char *name);

/* Analyzes the listed columns, or all if the list is empty. Fails only if the
 * statement is canceled. */
struct err *gw_util_analyze(struct gw_portal *p, const struct cl_table *t,
    const struct sql_vacuum_columns *columns);
/* Analyzes the tables of the database that the role may maintain. */
struct err *gw_util_analyze_all(struct gw_portal *p);

#endif
