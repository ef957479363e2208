/* Checks of input against parameters, and of parameters that hold any text. */
#ifndef GATEWAY_SETTINGS_SETTINGS_CHECKS_H
#define GATEWAY_SETTINGS_SETTINGS_CHECKS_H

#include "gateway/settings/settings.h"

/* 22P06 if the SQL escapes a quote with a backslash, and backslash_quote
 * forbids that. */
struct err *gw_check_backslash_quote(
    const struct gw_settings *s, struct arena *a, struct str sql);
/* As gw_check_backslash_quote, for the body of a routine. The error has no
 * position. */
struct err *gw_check_body_quotes(
    const struct gw_settings *s, struct arena *a, struct str body);
/* Fails if the parameter selects tablespaces or a table access method, and the
 * value names one that does not exist. */
struct err *gw_check_storage_setting(
    struct arena *a, const char *name, const char *value);
/* Fails if the parameter is one of PL/pgSQL and the value is invalid for it. */
struct err *gw_check_plpgsql_setting(
    struct arena *a, const char *name, const char *value);
/* Reads such a parameter as a Boolean. Returns `otherwise` if it is unset or
 * invalid. */
bool gw_setting_flag(
    const struct gw_settings *s, const char *name, bool otherwise);

#endif
