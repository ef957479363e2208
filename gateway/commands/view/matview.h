/* Materialized views: tables that only their stored query writes. */
#ifndef GATEWAY_COMMANDS_VIEW_MATVIEW_H
#define GATEWAY_COMMANDS_VIEW_MATVIEW_H

#include "gateway/commands/create.h"

/* Adds the query of CREATE MATERIALIZED VIEW to the table's definition. */
struct err *gw_matview_define(struct gw_portal *p, struct gw_table_def *def);
gw_command gw_util_refresh;
/* 42809 if ALTER has an action that a materialized view does not allow, or
 * says MATERIALIZED VIEW of another relation. */
struct err *gw_matview_check_alter(struct gw_portal *p,
    const struct cl_object *o,
    const char *(*name_of)(const struct sql_alter_cmd *));
/* Inserts the rows of `query`, or of the view's stored query if that is NULL,
 * in a security-restricted operation. */
struct err *gw_matview_fill(
    struct gw_portal *p, uint32_t view, const struct gw_table_query *query);

#endif
