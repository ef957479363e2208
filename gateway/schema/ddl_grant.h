/* GRANT, REVOKE and ALTER DEFAULT PRIVILEGES as catalog changes. */
#ifndef GATEWAY_SCHEMA_DDL_GRANT_H
#define GATEWAY_SCHEMA_DDL_GRANT_H

#include "cluster/privilege.h"
#include "gateway/schema/ddl.h"

struct gw_column_grant {
	struct str name;
	uint32_t privileges;
};

struct gw_grant {
	bool maintain; /* the session sees MAINTAIN, and ALL includes it */
	bool revoke;
	bool grant_option; /* WITH GRANT OPTION, GRANT OPTION FOR */
	bool cascade;
	bool all;            /* ALL PRIVILEGES: whichever the object has */
	uint32_t privileges; /* on the objects themselves, unless `all` */
	const struct gw_column_grant *columns;
	uint32_t n_columns;
	uint32_t role; /* the current role, also if it is a superuser */
	const uint32_t *grantees;
	uint32_t n_grantees;
	/* The functions that are meant, if the objects include extensions. */
	uint32_t *members, n_members;
};

/* Changes the ACLs of the objects in one step, and then sends the warnings.
 * 42501 if the role has no right at all on one of them; 42P01 if one is gone.
 */
struct err *gw_ddl_grant(struct gw_stmt *s, struct arena *a,
    const struct gw_grant *g, const struct cl_object *const *objects,
    uint32_t n);

/* Applies g->privileges to an ACL that is stored outside the catalog. */
struct err *gw_grant_in_list(struct gw_stmt *s, struct arena *a,
    const struct gw_grant *g, const struct cl_securable *object,
    struct cl_acl *acl);

/* The default privileges that a statement changes. */
struct gw_default_scope {
	enum cl_acl_kind kind;
	uint32_t database;
	const uint32_t *owners, *schemas; /* schema 0: all schemas */
	uint32_t n_owners, n_schemas;
};
struct err *gw_ddl_grant_defaults(struct gw_stmt *s, struct arena *a,
    const struct gw_grant *g, const struct gw_default_scope *scope);

/* Gives an object that is about to be created its owner's default privileges.
 */
struct gw_change;
void gw_grant_initial(struct gw_change *ch, struct cl_object *o);

/* Whether two catalog objects have the same stored form. */
bool gw_same_object(
    struct arena *a, const struct cl_object *x, const struct cl_object *y);

#endif
