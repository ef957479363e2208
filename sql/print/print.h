/* Prints the SQL that the catalog stores as PostgreSQL's pg_get_* functions do:
 * with current names, qualified where the search path needs it, and with the
 * types of literals and implicit casts spelled out.
 *
 * The stored text is parsed and bound again with a trace (bind/trace.h). The
 * parse tree gives the structure, and the trace gives names and types. With
 * `pretty`, parentheses that precedence makes redundant are left out. */
#ifndef SQL_PRINT_PRINT_H
#define SQL_PRINT_PRINT_H

#include "sql/bind/column_use.h"
#include "sql/sql.h"

struct sql_print {
	struct arena *arena;       /* for results and errors */
	const struct sql_env *env; /* of the session that reads the text */
	bool pretty;
};

/* The default or generation expression of a column of `t`, or the default of a
 * domain if `t` is NULL. *out is empty if there is none. */
struct err *sql_print_default(const struct sql_print *p,
    const struct cl_table *t, const struct cl_column *column, struct str *out);
/* The condition of a check on `t`, or on sql_domain_table(). */
struct err *sql_print_check(const struct sql_print *p, const struct cl_table *t,
    const struct cl_check *check, struct str *out);
/* The WHEN condition of a trigger on `t`. */
struct err *sql_print_when(const struct sql_print *p, const struct cl_table *t,
    const struct cl_stored_sql *when, struct str *out);
/* USING or WITH CHECK of a policy on `t`. */
struct err *sql_print_policy(const struct sql_print *p,
    const struct cl_table *t, const struct cl_stored_sql *condition,
    struct str *out);
/* The expression of key i. With `as_key` it has the parentheses that CREATE
 * INDEX needs. */
struct err *sql_print_index_key(const struct sql_print *p,
    const struct cl_table *t, const struct cl_index *x, uint32_t i, bool as_key,
    struct str *out);
struct err *sql_print_index_predicate(const struct sql_print *p,
    const struct cl_table *t, const struct cl_index *x, struct str *out);
/* The query of a view, with its final semicolon. */
struct err *sql_print_view(
    const struct sql_print *p, const struct cl_view *v, struct str *out);
/* As sql_print_view, but the items of a select list or of FROM share a line up
 * to `width` bytes. A negative width sets no limit. */
struct err *sql_print_view_wrapped(const struct sql_print *p,
    const struct cl_view *v, int32_t width, struct str *out);

/* RETURN ... or BEGIN ATOMIC ... END. */
struct err *sql_print_body(
    const struct sql_print *p, const struct cl_routine *f, struct str *out);
/* *out is empty if the argument has no default. */
struct err *sql_print_argument_default(const struct sql_print *p,
    const struct cl_routine_arg *arg, struct str *out);

/* The columns of tables and views that a view names. */
struct err *sql_view_usage(const struct sql_print *p, const struct cl_view *v,
    struct sql_column_use **out, uint32_t *n);
/* The ids of the tables by whose primary key the view groups, and of which it
 * reads other columns. */
struct err *sql_view_keys(const struct sql_print *p, const struct cl_view *v,
    uint32_t **out, uint32_t *n);
/* As sql_view_usage, for a check or a generation expression of `t`. */
struct err *sql_expression_usage(const struct sql_print *p,
    const struct cl_table *t, const struct cl_stored_sql *sql,
    struct sql_column_use **out, uint32_t *n);

/* A type name that parses back to exactly this type and typmod. */
const char *sql_print_type(struct arena *a, uint32_t type, int32_t typmod);
/* An identifier, quoted if needed. */
const char *sql_print_ident(struct arena *a, struct str name);
/* A string literal. */
const char *sql_print_literal(struct arena *a, struct str text);

#endif
