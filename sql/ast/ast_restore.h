/* RESTORE DATABASE and RESTORE TABLE. The time is in sql_stmt.as_of. */
#ifndef SQL_AST_AST_RESTORE_H
#define SQL_AST_AST_RESTORE_H

#include "sql/ast/ast.h"

struct sql_restore {
	bool database;          /* otherwise a table */
	struct sql_name source; /* its name in the backup */
	struct sql_name target; /* AS; the name is NULL without that clause */
	const char *address;    /* NULL: ACCEPT DATA LOSS */
	/* LOST SHARDS: `source` is a current name, or empty for all. */
	bool lost;
};

#endif
