/* Role membership and the predefined roles.
 *
 * A role lists the roles that it is a direct member of. The predefined roles
 * are not stored: cl_find and cl_find_name return them from every catalog, at
 * every feature level, and cl_each does not. They cannot be changed. */
#ifndef CLUSTER_ROLES_H
#define CLUSTER_ROLES_H

#include "cluster/catalog.h"

/* PostgreSQL's OIDs. */
#define CL_ROLE_MONITOR                3373u
#define CL_ROLE_READ_ALL_SETTINGS      3374u
#define CL_ROLE_READ_ALL_STATS         3375u
#define CL_ROLE_STAT_SCAN_TABLES       3377u
#define CL_ROLE_SIGNAL_BACKEND         4200u
#define CL_ROLE_CHECKPOINT             4544u
#define CL_ROLE_USE_RESERVED           4550u
#define CL_ROLE_READ_SERVER_FILES      4569u
#define CL_ROLE_WRITE_SERVER_FILES     4570u
#define CL_ROLE_EXECUTE_SERVER_PROGRAM 4571u
#define CL_ROLE_DATABASE_OWNER         6171u
#define CL_ROLE_READ_ALL_DATA          6181u
#define CL_ROLE_WRITE_ALL_DATA         6182u
#define CL_ROLE_MAINTAIN               6337u

/* Whether it is a predefined role that PostgreSQL 15 lacks. */
static inline bool
cl_is_role_of_17(uint32_t id)
{
	return id == CL_ROLE_USE_RESERVED || id == CL_ROLE_MAINTAIN;
}

/* Return the predefined role with this id or name, or NULL. */
const struct cl_object *cl_predefined_role(uint32_t id);
const struct cl_object *cl_predefined_role_named(struct str name);
/* Returns the predefined roles and then the stored ones; *at starts at 0. */
const struct cl_object *cl_role_each(const struct cl_catalog *c, size_t *at);

/* Returns the role, or NULL if there is none. */
const struct cl_role *cl_catalog_role(const struct cl_catalog *c, uint32_t id);
/* Returns the first direct membership of `member` in `role`, or NULL. */
const struct cl_membership *cl_role_membership(
    const struct cl_role *member, uint32_t role);

/* Whether a direct membership has ADMIN OPTION. */
bool cl_role_holds_admin(const struct cl_role *member, uint32_t role);

static inline bool
cl_membership_inherits(
    const struct cl_role *member, const struct cl_membership *m)
{
	return m->inherit ? m->inherit == CL_INHERIT_ALWAYS
			  : !member->noinherit;
}

/* Uses the form of earlier releases where that means the same. */
static inline void
cl_membership_set_inherit(
    const struct cl_role *member, struct cl_membership *m, bool inherits)
{
	m->inherit = inherits != member->noinherit ? CL_INHERIT_AS_MEMBER
		     : inherits                    ? CL_INHERIT_ALWAYS
						   : CL_INHERIT_NEVER;
}

/* The grantor by the rules of PostgreSQL 17: the bootstrap superuser, unless
 * the recorded one holds ADMIN OPTION. */
uint32_t cl_membership_grantor(const struct cl_catalog *c,
    const struct cl_role *member, const struct cl_membership *m);

/* In the predicates below, member 0 stands for a superuser. A member that does
 * not exist belongs to no role and has no privileges. */

bool cl_role_is_superuser(const struct cl_catalog *c, uint32_t member);
/* Whether `member` is a superuser, is `role`, or inherits from `role`. */
bool cl_role_has_privileges_of(
    const struct cl_catalog *c, uint32_t member, uint32_t role);
/* Whether `member` is a superuser, is `role`, or belongs to `role` directly or
 * indirectly, with or without inheritance. */
bool cl_role_is_member(
    const struct cl_catalog *c, uint32_t member, uint32_t role);
/* The same two within a database, whose owner belongs to pg_database_owner. */
bool cl_role_has_privileges_in(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role);
bool cl_role_is_member_in(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role);
/* The same by memberships with the SET option, as SET ROLE requires. */
bool cl_role_may_become(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role);
/* As cl_role_is_member, without the exception for superusers. */
bool cl_role_reaches(
    const struct cl_catalog *c, uint32_t member, uint32_t role);
/* Whether `member` is a superuser, or it or a role that it belongs to holds
 * `role` WITH ADMIN OPTION. */
bool cl_role_is_admin(
    const struct cl_catalog *c, uint32_t member, uint32_t role);
/* Whether `member` has the privileges of pg_monitor. */
bool cl_role_may_monitor(const struct cl_catalog *c, uint32_t member);

/* Returns `member` and the roles that it belongs to, nearest first, in `a`.
 * Superusers get no special treatment, and pg_database_owner is not included.
 */
enum cl_role_links { CL_ALL_ROLES, CL_INHERITED_ROLES, CL_SETTABLE_ROLES };
const uint32_t *cl_role_closure(struct arena *a, const struct cl_catalog *c,
    uint32_t member, enum cl_role_links by, uint32_t *n);

static inline bool
cl_membership_links(const struct cl_role *member, const struct cl_membership *m,
    enum cl_role_links by)
{
	return by == CL_INHERITED_ROLES ? cl_membership_inherits(member, m)
					: by == CL_ALL_ROLES || !m->no_set;
}

/* How many direct memberships a role may have at the cluster's level. */
#define CL_MEMBERSHIPS_OLD_MAX 10000u /* before CL_FEATURE_MANY_GRANTS */
uint32_t cl_memberships_max(const struct cl_catalog *c);

/* The CONNECTION LIMIT; -1 if there is none. */
static inline int32_t
cl_role_connection_limit(const struct cl_role *r)
{
	return (int32_t)(r->connection_limit - 1);
}

static inline int32_t
cl_database_connection_limit(const struct cl_database *d)
{
	return (int32_t)(d->connection_limit - 1);
}

/* Whether the role's password has expired at this Unix time. */
bool cl_role_expired(const struct cl_role *r, int64_t unix_us);

#endif
