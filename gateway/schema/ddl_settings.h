/* Defaults of session parameters in the catalog: ALTER ROLE ... SET and ALTER
 * DATABASE ... SET.
 *
 * Those of a role are in cl_role.settings, and those of a database in
 * cl_database.settings. Those of a role in one database are also kept with the
 * database, under names of the form "ROLE_ID:name". */
#ifndef GATEWAY_SCHEMA_DDL_SETTINGS_H
#define GATEWAY_SCHEMA_DDL_SETTINGS_H

#include "gateway/worker/stmt.h"

/* One of the two may be 0, which stands for all. */
struct gw_defaults_key {
	uint32_t database, role;
};

/* Stores a default. A NULL value removes it. */
struct err *gw_ddl_set_default(struct gw_stmt *s, struct arena *a,
    struct gw_defaults_key key, const char *name, const char *value);
/* Returns the defaults under this key as a list (cluster/options.h). */
struct str gw_defaults_of(
    struct arena *a, const struct cl_catalog *c, struct gw_defaults_key key);
/* Removes all settings, except those for which `keeps` (or NULL) is true. */
struct err *gw_ddl_reset_defaults(struct gw_stmt *s, struct arena *a,
    struct gw_defaults_key key, bool (*keeps)(struct str name));

#endif
