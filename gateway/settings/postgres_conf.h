/* A gateway's configuration in PostgreSQL's terms: "-c NAME=VALUE" and
 * postgresql.conf. Each parameter becomes an option, becomes the default of a
 * session parameter, is logged as ignored, or is refused. */
#ifndef GATEWAY_SETTINGS_POSTGRES_CONF_H
#define GATEWAY_SETTINGS_POSTGRES_CONF_H

#include "base/conf_extra.h"

conf_reader gw_postgres_conf;

/* Whether the entry is the default of a session parameter. */
bool gw_postgres_is_default(const struct conf_extra *x);
/* Returns the "-c" that overrides ALTER SYSTEM for a session parameter, or
 * NULL. */
const char *gw_postgres_pinned_by(const struct conf *c, const char *name);
/* Applies unix_socket_group and unix_socket_permissions to an address that the
 * gateway has begun to listen on. `c` may be NULL. */
struct err *gw_postgres_protect_socket(
    struct arena *a, const struct conf *c, const char *addr);

/* Converts a value of max_standby_archive_delay, which has PostgreSQL's
 * notation. Release 0.5.0 ignored any value, so an invalid one gives the
 * default. The text of any other option stays. */
const char *gw_postgres_delay(
    struct arena *a, const struct conf_item *item, const char *text);

#endif
