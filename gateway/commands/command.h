/* What all commands share, and those that belong to no subfolder. */
#ifndef GATEWAY_COMMANDS_COMMAND_H
#define GATEWAY_COMMANDS_COMMAND_H

#include "gateway/session/portal.h"

gw_command gw_util_object;

void gw_util_notice(struct gw_portal *p, const char *sqlstate, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));
/* Finds the relation that a statement changes. Sets *out to NULL, with a
 * notice, if IF EXISTS finds nothing. */
struct err *gw_util_find(struct gw_portal *p, const struct sql_name *n,
    bool if_exists, const struct cl_object **out);
/* For SET ... FROM CURRENT: a copy of the parameter's value, or 42704. */
struct err *gw_util_current_value(struct gw_session *s, struct arena *a,
    const char *name, const char **value);
/* 22023, at the option. */
struct err *gw_option_error(
    struct arena *a, const struct sql_option *o, const char *text);
struct err *gw_option_unknown(struct arena *a, const struct sql_option *o);
/* The names of a list: (a, b), ['a', 'b'], or 'a,b'. */
struct err *gw_option_names(struct arena *a, const struct sql_option *o,
    const char ***out, uint32_t *n);
struct err *gw_option_replication(
    struct arena *a, const struct sql_option *o, uint32_t *out);
/* TABLESPACE x; USING x of what is a TABLE or an INDEX; COMPRESSION x of a
 * column. NULL: nothing was said. */
struct err *gw_check_tablespace(struct arena *a, const char *name);
struct err *gw_check_method(
    struct arena *a, const char *name, const char *type);

#endif
