/* Trees of GRANT and REVOKE on objects, and of ALTER DEFAULT PRIVILEGES. */
#ifndef SQL_AST_AST_GRANT_H
#define SQL_AST_AST_GRANT_H

#include "sql/ast/ast.h"

/* One item of the privilege list: SELECT, UPDATE (a, b), ALL (a). */
struct sql_privilege {
	const char *name; /* in lower case; NULL: ALL with columns */
	const char **columns;
	uint32_t n_columns;
};

enum sql_grantee_kind {
	SQL_GRANTEE_NAME,
	SQL_GRANTEE_PUBLIC,
	SQL_GRANTEE_CURRENT_USER, /* CURRENT_ROLE too */
	SQL_GRANTEE_SESSION_USER
};

struct sql_grantee {
	enum sql_grantee_kind kind;
	const char *name;
};

struct sql_grantees {
	struct sql_grantee *items;
	uint32_t n;
};

enum sql_grant_target {
	SQL_GRANT_OBJECTS,
	SQL_GRANT_ALL_IN_SCHEMA, /* `names` are schemas */
	SQL_GRANT_DEFAULTS       /* `names` are the schemas of IN SCHEMA */
};

struct sql_grant {
	bool revoke;
	enum sql_grant_target target;
	/* TABLE, SEQUENCE, DATABASE, SCHEMA, TYPE, DOMAIN or FUNCTION. OTHER
	 * means large objects, whose names are their OIDs. */
	enum sql_object object;
	const char *routine; /* FUNCTION: "function", "procedure", "routine" */
	struct sql_names names;
	struct sql_routine *routines; /* FUNCTION: the signatures of `names` */
	struct sql_privilege *privileges; /* none: ALL PRIVILEGES */
	uint32_t n_privileges;
	struct sql_grantees grantees;
	struct sql_grantees grantor;   /* GRANTED BY: one role, or none */
	struct sql_grantees for_roles; /* of ALTER DEFAULT PRIVILEGES */
	bool grant_option;             /* WITH GRANT OPTION, GRANT OPTION FOR */
	bool cascade;
};

#endif
