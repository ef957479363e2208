/* A catalog change that a role statement makes. Each attempt looks up names and
 * checks privileges in the snapshot that its proposal is conditional on, so a
 * role cannot use a privilege that a concurrent change has revoked. */
#ifndef GATEWAY_COMMANDS_ACCESS_ROLE_CHANGE_H
#define GATEWAY_COMMANDS_ACCESS_ROLE_CHANGE_H

#include "cluster/roles.h"
#include "gateway/commands/access/role_commands.h"
#include "gateway/schema/ddl_int.h"
#include "sql/ast/ast_role.h"

/* One attempt. */
struct gw_roles {
	struct gw_portal *p;
	const struct sql_stmt *stmt;
	struct gw_change *ch;
	struct arena *arena; /* of errors and notices */
	uint32_t actor;      /* the current role */
	bool superuser;      /* the actor is one */
	bool createrole;     /* the actor is a superuser or has CREATEROLE */
	bool rules_17;       /* of PostgreSQL 17; otherwise those of 15 */
	struct err **notices;
	uint32_t n_notices, cap;
	void *arg;
};

/* Runs `decide` until its change is applied or refused, and then sends the
 * notices of the last attempt. A change that would leave no way to log in as a
 * superuser is refused with 55000. */
struct err *gw_roles_run(
    struct gw_portal *p, struct err *(*decide)(struct gw_roles *x), void *arg);

/* These return 42704 if there is no such role. */
struct err *gw_roles_named(
    struct gw_roles *x, const char *name, const struct cl_object **out);
struct err *gw_roles_find(struct gw_roles *x, const struct sql_grantee *spec,
    const struct cl_object **out);

/* Replaces a role. Afterwards x->ch->catalog shows the new one. */
void gw_roles_put(struct gw_roles *x, const struct cl_object *role);
void gw_roles_notice(
    struct gw_roles *x, enum err_severity severity, struct err *e);
/* 42501 with this message. */
struct err *gw_roles_denied(struct gw_roles *x, const char *message);

/* ---- role_members.c ---- */

/* A REVOKE with a flag other than GW_KEEP changes only the options. */
struct gw_role_grant {
	enum gw_flag admin, inherit, set;
	uint32_t grantor; /* 0: none is named */
	bool cascade;
};

/* GRANT and REVOKE of one role, with their privilege checks. */
struct err *gw_roles_add_members(struct gw_roles *x, uint32_t role,
    const struct sql_grantees *members, struct gw_role_grant how);
struct err *gw_roles_remove_members(struct gw_roles *x, uint32_t role,
    const struct sql_grantees *members, struct gw_role_grant how);
/* One GRANT without a privilege check. It needs a grantor. */
struct err *gw_roles_add_member(struct gw_roles *x, uint32_t role,
    const struct cl_object *member, const struct gw_role_grant *how);
/* Whether `grantor` has made the grant m, as the rules of 17 see it. */
bool gw_roles_granted(const struct gw_roles *x, uint32_t grantor,
    const struct cl_role *member, const struct cl_membership *m);
/* Revokes the grants that `grantor` has made, and those that rest on them. */
struct err *gw_roles_revoke_granted(struct gw_roles *x, uint32_t grantor);
/* Takes a role from all its members, without any check. */
void gw_roles_disband(struct gw_roles *x, uint32_t role);

/* ---- role_owned.c ---- */

/* The role that owns an object by itself. It is 0 for objects without an owner,
 * and for a schema public that follows the owner of its database. */
uint32_t gw_roles_owner_of(
    const struct cl_catalog *c, const struct cl_object *o);

#endif
