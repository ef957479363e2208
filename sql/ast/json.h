/* The SQL/JSON constructs. Each is a call whose `json` has the clauses, and
 * whose arguments are all its expressions.
 *
 * A construct without clauses, such as json_value(a, b), is an ordinary call
 * instead, because a user's function of that name takes precedence. */
#ifndef SQL_AST_JSON_H
#define SQL_AST_JSON_H

#include "expr/json/sql_json.h"
#include "sql/ast/ast_expr.h"

enum sql_json_kind {
	SQL_JSON_OBJECT, /* {key, value}... */
	SQL_JSON_ARRAY,
	SQL_JSON_OBJECTAGG,
	SQL_JSON_ARRAYAGG,
	SQL_JSON_PARSE,
	SQL_JSON_SCALAR,
	SQL_JSON_SERIALIZE,
	SQL_JSON_IS,
	/* These four have a document, a path, variables, and then the rest. */
	SQL_JSON_EXISTS,
	SQL_JSON_QUERY,
	SQL_JSON_VALUE,
	SQL_JSON_TABLE,
	/* Columns of JSON_TABLE are these, or EXISTS, QUERY or VALUE. */
	SQL_JSON_ORDINALITY,
	SQL_JSON_NESTED
};

#define SQL_JSON_VARIABLES   2u  /* the first argument of PASSING */
#define SQL_JSON_NESTING_MAX 32u /* of NESTED PATH */

struct sql_json_format {
	bool given;           /* FORMAT JSON */
	const char *encoding; /* "UTF8", "UTF16", "UTF32" or NULL */
	int position;
};

struct sql_json_behavior {
	bool given;
	enum ex_json_behavior how;
	uint32_t arg; /* of DEFAULT */
	int position;
};

struct sql_json {
	enum sql_json_kind kind;
	int position;
	/* By argument, up to the last variable; NULL: none is given. */
	struct sql_json_format *formats;
	const struct sql_typename *type; /* RETURNING, or NULL */
	struct sql_json_format returning;
	int32_t options; /* EX_JSON_UNIQUE_KEYS and its like */
	const char **variables;
	uint32_t n_variables;
	uint32_t path; /* its argument */
	enum ex_json_wrapper wrapper;
	bool omit_quotes;
	bool has_wrapper, has_quotes; /* the clause is given */
	struct sql_json_behavior on[2];
	const char *name; /* of a column; of a path, or NULL */
	struct sql_json *columns;
	uint32_t n_columns;
};

/* "json_object" and so on. */
const char *sql_json_name(enum sql_json_kind kind);
/* The construct that the call means unless a user's function fits, or NULL. */
const struct sql_json *sql_json_of(const struct sql_expr *e);
/* Whether a subquery stands for JSON_ARRAY(query). */
bool sql_json_is_array_query(const struct sql_select *s);
/* Whether PostgreSQL 17 has no function of this name, but only a construct. */
bool sql_json_reserves(const char *name);
/* Whether two calls with n arguments have the same clauses. */
bool sql_json_equal(
    const struct sql_json *x, const struct sql_json *y, uint32_t n);

/* The syntax of a construct is a list of keywords, each with what follows. */
enum sql_json_role {
	SQL_JSON_AS_NOTHING,
	SQL_JSON_AS_NAME,
	SQL_JSON_AS_TYPE, /* that of `of` */
	SQL_JSON_AS_VALUE,
	SQL_JSON_AS_PATH,
	SQL_JSON_AS_DEFAULT, /* a value for the type of `of` */
	SQL_JSON_AS_ORDER,   /* ORDER BY of the call */
	/* A new line, after the indentation has changed by `arg` - 1 levels. */
	SQL_JSON_AS_LINE,
	SQL_JSON_AS_INDENT /* the same without the line */
};
struct sql_json_piece {
	const char *words;
	enum sql_json_role role;
	uint32_t arg;
	const char *name;
	const struct sql_json *of;
	struct sql_json_piece *next;
};
/* The pieces end before FILTER and OVER. */
const struct sql_json_piece *sql_json_syntax(
    struct arena *a, const struct sql_json *j, uint32_t n_args);

#endif
