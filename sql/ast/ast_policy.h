/* Trees of the statements about policies of row-level security. */
#ifndef SQL_AST_AST_POLICY_H
#define SQL_AST_AST_POLICY_H

#include "sql/ast/ast_grant.h"

enum sql_policy_action {
	SQL_POLICY_CREATE,
	SQL_POLICY_ALTER,
	SQL_POLICY_RENAME,
	SQL_POLICY_DROP,
	SQL_POLICY_COMMENT
};

struct sql_policy {
	enum sql_policy_action action;
	const char *name;
	struct sql_name table;
	char command; /* as in cl_policy */
	bool restrictive;
	bool if_exists;
	struct sql_grantees roles;        /* ALTER: none if TO is absent */
	struct sql_expr *visible, *check; /* USING, WITH CHECK; or NULL */
	const char *text; /* the new name, or the comment (may be NULL) */
};

#endif
