/* Trees of DO, CREATE FUNCTION and DROP FUNCTION. */
#ifndef SQL_AST_AST_ROUTINE_H
#define SQL_AST_AST_ROUTINE_H

#include "sql/ast/ast.h"

struct sql_routine_arg {
	const char *name; /* or NULL */
	const struct sql_typename *type;
	bool in, out;
};

struct sql_signature {
	struct sql_name name;
	struct sql_routine_arg *args;
	uint32_t n_args;
	bool any_args; /* DROP FUNCTION without an argument list */
};

struct sql_routine {
	struct sql_signature *signatures; /* none for DO, one for CREATE */
	uint32_t n_signatures;
	const char *language;               /* or NULL */
	const char *body;                   /* or NULL */
	const struct sql_typename *returns; /* or NULL */
	bool replace, if_exists;
	bool strict;
	bool security_definer;
	bool read_only; /* STABLE or IMMUTABLE */
};

/* What a name means if it is both a column and a variable. */
enum sql_name_conflict {
	SQL_NAME_AMBIGUOUS,
	SQL_NAME_VARIABLE,
	SQL_NAME_COLUMN
};

/* A PL/pgSQL variable that a statement takes as a parameter. */
struct sql_variable {
	uint32_t param; /* from 1 */
	enum sql_name_conflict conflict;
	/* The interpreter sets these before the statement is bound. */
	int32_t typmod;
	const struct ex_shape *shape; /* of an assigned `record`; else NULL */
};

#endif
