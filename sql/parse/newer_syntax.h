/* The syntax that PostgreSQL 16 and 17 added. It gets the same 0A000 error with
 * either version of libpg_query: pgparse_version.inc finds it in parse trees,
 * and the functions here find it at a syntax error. They only choose the error
 * for a text that is already rejected. */
#ifndef SQL_PARSE_NEWER_SYNTAX_H
#define SQL_PARSE_NEWER_SYNTAX_H

#include "base/err.h"

enum sql_newer {
	SQL_NEWER_NONE,
	SQL_NEWER_AT_LOCAL,
	SQL_NEWER_CLUSTER,
	SQL_NEWER_COLUMN_STORAGE,
	SQL_NEWER_COPY_DEFAULT,
	SQL_NEWER_COPY_FORCE_ALL,
	SQL_NEWER_DOMAIN_NOT_NULL,
	SQL_NEWER_DROP_VALUE,
	SQL_NEWER_JSON,
	SQL_NEWER_MEMBERSHIP,
	SQL_NEWER_MERGE_BY,
	SQL_NEWER_MERGE_RETURNING,
	SQL_NEWER_NO_ALIAS,
	SQL_NEWER_NUMBER,
	SQL_NEWER_OPERATOR,
	SQL_NEWER_REINDEX,
	SQL_NEWER_SET_DEFAULT,
	SQL_NEWER_SET_EXPRESSION,
	SQL_NEWER_STATISTICS,
	SQL_NEWER_XML_INDENT
};

struct err *sql_newer_error(struct arena *a, enum sql_newer feature);
/* The error for the newer clause at byte `at` of the text, or NULL. */
struct err *sql_newer_clause(struct arena *a, const char *sql, size_t at);
/* The error if the text begins with a number like 0x1F or 1_000, or NULL. */
struct err *sql_newer_number(struct arena *a, const char *sql);
/* The error if `name` is a newer option or privilege of the command, or NULL.
 * The grammar accepts any name there. */
struct err *sql_newer_option(
    struct arena *a, const char *command, const char *name);

#endif
