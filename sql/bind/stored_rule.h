/* What the binder of rewrite rules (bind/modify/rule.h) gives their printer. */
#ifndef SQL_BIND_STORED_RULE_H
#define SQL_BIND_STORED_RULE_H

#include "sql/ast/ast_rule.h"
#include "sql/sql.h"

struct sql_bind;

/* A rule with its text parsed. */
struct sql_rule {
	const struct cl_object *relation;
	const struct cl_rule *stored;
	const struct sql_rule_stmt *tree;
};

/* Parses a stored rule, and binds it in b->env, which is that of its text. */
typedef struct err *sql_rule_binder(
    struct sql_bind *b, const struct cl_rule *stored, struct sql_rule *out);

#endif
