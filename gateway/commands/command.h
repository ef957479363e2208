/* What all commands share, and those that belong to no subfolder. */
#ifndef GATEWAY_COMMANDS_COMMAND_H
#define GATEWAY_COMMANDS_COMMAND_H

#include "gateway/session/portal.h"

gw_command gw_util_object;

/* The dispatcher: see struct gw_commands. */
gw_command gw_utility;
const struct sql_column_out *gw_utility_columns(struct gw_session *s,
    const struct sql_stmt *stmt, struct arena *a, uint32_t *n);

void gw_util_notice(struct gw_portal *p, const char *sqlstate, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));
/* Finds the relation that a statement changes. Sets *out to NULL, with a
 * notice, if IF EXISTS finds nothing. */
struct err *gw_util_find(struct gw_portal *p, const struct sql_name *n,
    bool if_exists, const struct cl_object **out);
/* For SET ... FROM CURRENT: a copy of the parameter's value, or 42704. */
struct err *gw_util_current_value(struct gw_session *s, struct arena *a,
    const char *name, const char **value);
/* TABLESPACE x; USING x of what is a TABLE or an INDEX; COMPRESSION x of a
 * column. NULL: nothing was said. */
struct err *gw_check_tablespace(struct arena *a, const char *name);
struct err *gw_check_method(
    struct arena *a, const char *name, const char *type);

#endif
