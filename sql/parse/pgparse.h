/* PostgreSQL's grammar, behind a wall: text in, our trees out.  The only file
 * behind it is pgparse.c; nothing of the parser library or the server headers
 * comes through. */
#ifndef SQL_PARSE_PGPARSE_H
#define SQL_PARSE_PGPARSE_H

#include "sql/ast/ast.h"
#include "sql/parse/text.h"

/* An option whose value was lifted out of the text before parsing: `value`
 * (kind LIST) replaces the one of the option named at byte `offset` of the
 * text. */
struct sql_lifted {
	size_t offset;
	struct sql_option value;
};

/* The syntax errors that callers treat specially. */
enum sql_pg_failure {
	SQL_PG_OTHER,
	SQL_PG_INCOMPLETE, /* the text ends too early */
	SQL_PG_NO_INHERIT, /* 0A000, which ALTER CONSTRAINT of version 18 gets
			    */
	SQL_PG_JUNK        /* a number or parameter runs into a word */
};

struct sql_pg_input {
	const struct sql_text *text; /* what positions are counted in */
	const char *sql; /* what is parsed: the text, or a piece of it, with
			  * parts of it replaced byte by byte */
	size_t base;     /* where in the text that piece starts */
	const struct sql_lifted *lifted;
	size_t n_lifted;
	struct sql_exprs *columns;   /* if set, gets columns and parameters */
	size_t used_lifted;          /* out: how many found their option */
	enum sql_pg_failure failure; /* out */
};

/* Syntax errors have SQLSTATE, hint and position as PostgreSQL's. Deeper trees
 * than SQL_DEPTH_MAX are 54001, $n out of range 42601 or 54023; what is not
 * modelled is a statement of its own kind and no error here.
 *
 * The library keeps state per thread: call it from long-lived threads only. It
 * never switches fibers. */
struct err *sql_pg_parse(struct arena *a, struct sql_pg_input *in,
    struct sql_stmt **stmts, size_t *n);

/* Whether an identifier in lower case must be quoted because the grammar gives
 * the word a meaning. */
bool sql_pg_needs_quotes(const char *word);
/* Whether it must be quoted only for PostgreSQL 17. */
bool sql_pg_is_newer_name(const char *word);
/* The i-th keyword in alphabetical order; NULL past the last. Its category is
 * 0 unreserved, 1 column name, 2 type or function name, or 3 reserved.
 * `with_newer` includes those that PostgreSQL 15 lacks. */
const char *sql_pg_keyword(int i, bool with_newer, int *category);

#endif
