/* Trees of the statements about role membership and about what a role owns. */
#ifndef SQL_AST_AST_ROLE_H
#define SQL_AST_AST_ROLE_H

#include "sql/ast/ast_ddl.h"
#include "sql/ast/ast_grant.h"

/* The memberships in CREATE ROLE and ALTER GROUP. */
struct sql_role_lists {
	struct sql_grantees in_roles; /* IN ROLE */
	struct sql_grantees members;  /* ROLE; ADD USER and DROP USER */
	struct sql_grantees admins;   /* ADMIN */
	bool drop_members;            /* ALTER GROUP ... DROP USER */
};

/* GRANT role TO role, and REVOKE role FROM role. */
struct sql_grant_role {
	bool revoke;
	bool cascade, has_grantor;
	/* ADMIN, INHERIT and SET. Those of REVOKE ... OPTION FOR are false. */
	struct sql_options options;
	const char **roles;
	uint32_t n_roles;
	struct sql_grantees members;
	struct sql_grantee grantor; /* GRANTED BY; CURRENT_USER without it */
};

/* REASSIGN OWNED and DROP OWNED. */
struct sql_owned {
	bool reassign;
	bool cascade;
	struct sql_grantees roles;
	struct sql_grantee to; /* of REASSIGN OWNED */
};

#endif
