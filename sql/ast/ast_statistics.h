/* Trees of the statements about extended statistics. */
#ifndef SQL_AST_AST_STATISTICS_H
#define SQL_AST_AST_STATISTICS_H

#include "sql/ast/ast.h"

enum sql_statistics_action {
	SQL_STATISTICS_CREATE,
	SQL_STATISTICS_DROP,
	SQL_STATISTICS_COMMENT, /* text, which may be NULL */
	SQL_STATISTICS_TARGET,  /* target */
	SQL_STATISTICS_RENAME,  /* text */
	SQL_STATISTICS_SCHEMA,  /* text */
	SQL_STATISTICS_OWNER    /* text, special */
};

struct sql_statistics_stmt {
	enum sql_statistics_action action;
	struct sql_names names; /* only DROP has several */
	bool if_exists;         /* CREATE: IF NOT EXISTS */
	const char *text;
	bool special; /* the owner is current_user or its like */
	int32_t target;
	/* CREATE */
	struct sql_name table;
	const char **kinds;
	uint32_t n_kinds;
	struct sql_index_elem *keys;
	uint32_t n_keys;
};

#endif
