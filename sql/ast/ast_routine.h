/* Trees of DO, and of the commands on functions and procedures. */
#ifndef SQL_AST_AST_ROUTINE_H
#define SQL_AST_AST_ROUTINE_H

#include "sql/ast/ast.h"

struct sql_routine_arg {
	const char *name; /* or NULL */
	const struct sql_typename *type;
	bool in, out;
	bool variadic, table;
	bool explicit_mode;
	struct sql_expr *default_value; /* or NULL */
};

struct sql_signature {
	struct sql_name name;
	struct sql_routine_arg *args;
	uint32_t n_args;
	bool any_args; /* DROP FUNCTION without an argument list */
};

/* The keyword by which a command names its object. */
enum sql_routine_word {
	SQL_WORD_FUNCTION,
	SQL_WORD_PROCEDURE,
	SQL_WORD_ROUTINE,
	SQL_WORD_AGGREGATE
};

enum sql_routine_action {
	SQL_ROUTINE_OPTIONS,
	SQL_ROUTINE_RENAME,
	SQL_ROUTINE_OWNER,
	SQL_ROUTINE_SCHEMA,
	SQL_ROUTINE_COMMENT
};

/* name = value, in CREATE AGGREGATE. */
struct sql_attribute {
	struct sql_option option;
	const struct sql_typename *name; /* the value, if it is a name */
};

struct sql_routine {
	enum sql_routine_word word;
	struct sql_signature *signatures; /* none for DO, one for CREATE */
	uint32_t n_signatures;
	const char *language;               /* or NULL */
	const char *body;                   /* or NULL */
	const struct sql_typename *returns; /* or NULL */
	bool replace, if_exists;
	bool cascade;
	bool standard_body; /* RETURN or BEGIN ATOMIC */
	bool two_bodies;    /* AS 'file', 'symbol' */
	/* By PostgreSQL's inner names: strict, security, leakproof, window
	 * (BOOL), volatility, parallel (STRING), cost, rows (INT, NUMBER). */
	struct sql_options options;
	struct sql_attribute *attributes;
	uint32_t n_attributes;
	struct sql_set *sets;
	uint32_t n_sets;
	enum sql_routine_action action; /* of ALTER */
	const char *to; /* a name, role, schema or comment (NULL: none) */
	bool special;   /* the owner is current_user or its like */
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
	const struct sql_name *collation; /* as declared, or NULL */
	uint32_t call_collation;          /* applies if none is declared */
	/* The interpreter sets these before the statement is bound. */
	int32_t typmod;
	uint32_t domain;
	const struct ex_shape *shape; /* of an assigned `record`; else NULL */
	/* A `record` of the fields from before its type changed; or NULL. */
	const struct val *former;
};

#endif
