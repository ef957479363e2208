/* Trees of the statements about rewrite rules. */
#ifndef SQL_AST_AST_RULE_H
#define SQL_AST_AST_RULE_H

#include "sql/ast/ast.h"

enum sql_rule_command {
	SQL_RULE_CREATE,
	SQL_RULE_RENAME,
	SQL_RULE_DROP,
	SQL_RULE_COMMENT
};

struct sql_rule_stmt {
	enum sql_rule_command command;
	const char *name;
	struct sql_name relation;
	enum sql_stmt_kind event; /* INSERT, UPDATE or DELETE */
	bool instead, replace, if_exists;
	struct sql_expr *where;    /* or NULL */
	struct sql_stmt **actions; /* queries, data changes and NOTIFY */
	uint32_t n_actions;
	const char *text; /* the new name, or the comment (may be NULL) */
};

#endif
