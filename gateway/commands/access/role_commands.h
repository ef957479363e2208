/* The statements about roles and privileges. */
#ifndef GATEWAY_COMMANDS_ACCESS_ROLE_COMMANDS_H
#define GATEWAY_COMMANDS_ACCESS_ROLE_COMMANDS_H

#include "gateway/commands/command.h"

/* CREATE and ALTER ROLE; ALTER ROLE or DATABASE ... SET; GRANT and REVOKE on
 * objects, and ALTER DEFAULT PRIVILEGES. */
gw_command gw_util_role, gw_util_set_default, gw_util_grant;
struct err *gw_util_rename_role(struct gw_portal *p);
struct err *gw_util_drop_role(struct gw_portal *p);
/* GRANT role TO role, and REVOKE role FROM role. */
gw_command gw_util_grant_role;
/* REASSIGN OWNED and DROP OWNED. */
gw_command gw_util_owned;

/* Whether the statement changes roles by the rules of PostgreSQL 17. Roles
 * belong to the cluster. So if that shows 17, a database that shows 15 gives
 * CREATEROLE no wider powers. */
bool gw_role_rules_17(const struct gw_portal *p);
/* The rule of PostgreSQL 17 for changing a role: the actor is a superuser, or
 * has CREATEROLE and ADMIN OPTION on the role. `verb` is for the 42501. */
struct err *gw_role_may_manage(struct arena *a, const struct cl_catalog *c,
    uint32_t actor, const struct cl_role *role, const char *verb);

#endif
