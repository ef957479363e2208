/* The locale options of CREATE DATABASE, and the version of the default
 * collation. */
#ifndef GATEWAY_COMMANDS_DATABASE_LOCALE_H
#define GATEWAY_COMMANDS_DATABASE_LOCALE_H

#include "gateway/session/portal.h"

bool gw_is_locale_option(const char *name);
/* Returns the locale of a new database, whose template has the locale `from`.
 * Unless the template is empty, both must treat text alike (22023). */
struct err *gw_database_locale(struct gw_portal *p,
    const struct sql_options *options, const struct cl_locale *from, bool empty,
    struct cl_locale *out);
/* ALTER DATABASE ... REFRESH COLLATION VERSION */
struct err *gw_refresh_database_locale(struct gw_portal *p, uint32_t database);
/* Returns the statement that creates an empty database with this locale. */
const char *gw_database_with_locale(
    struct arena *a, struct str name, const struct cl_locale *l);

#endif
