/* CHECK constraints and defaults of tables and domains. */
#ifndef SQL_BIND_CHECK_H
#define SQL_BIND_CHECK_H

#include "sql/sql.h"

/* 0A000 if the expression has a subquery; `in` names the clause. */
struct err *sql_check_self_contained(
    struct arena *a, const struct sql_expr *root, const char *in);
/* 0A000 if an expression over a row of t reads the system column tableoid. */
struct err *sql_refuse_tableoid(struct arena *a, const struct cl_table *t,
    const struct sql_expr *e, const char *in);

/* A table whose only column is VALUE: what the checks of a domain are bound
 * against. */
const struct cl_table *sql_domain_table(
    struct arena *a, const struct cl_column *base);

/* Binds a new condition over the columns of `t`, and makes its stored form.
 * *column is the name of the only column that it uses, else empty. */
struct err *sql_check_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_expr *e,
    struct cl_stored_sql *out, struct str *column);
/* A stored condition, over a row of values by position in t->columns. */
struct err *sql_check_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *check, struct expr **out);
/* The name of the column of a check that has cl_check.not_null. */
struct str sql_not_null_column(struct arena *a, const struct cl_check *check);
/* A check is violated only if its condition is false, and not if it is NULL. */
struct err *sql_check_test(
    const struct ex_ctx *ctx, const struct expr *condition, bool *violated);

/* Binds a new default for `column` and stores it there.  *sequences are the
 * relations that it names. */
struct err *sql_default_define(struct arena *a, const struct sql_env *env,
    const struct sql_expr *e, struct cl_column *column,
    struct sql_pinned *sequences);
/* As in PostgreSQL, DEFAULT NULL counts only if it has to be coerced. */
bool sql_has_default(const struct cl_column *c);
/* The column's default, or else that of its domain, which the caller
 * coerces to the column's type; *out NULL if there is none. `schema` is that of
 * the column's table or view. */
struct sql_bind;
struct err *sql_default_bind(struct sql_bind *b, uint32_t schema,
    const struct cl_column *column, struct expr **out);

/* ---- the constraints of domains, bound once for each snapshot ---- */

struct sql_domains;
struct sql_domains *sql_domains_new(struct arena *a);
/* Answers the `check_domain` hook. */
struct err *sql_domains_check(struct sql_domains *d, struct arena *a,
    const struct sql_env *env, uint32_t domain, struct val v);

/* ---- exec/constraint/exec_check.c ---- */

/* Reads all of a table until it finds a row for which `condition` is false.
 * The condition is over the whole row, or over `column` alone if that is not
 * NULL; without a condition, that column must not be NULL. */
struct sql_validation {
	const struct cl_table *table;
	const struct cl_column *column;
	const struct expr *condition;
	/* If set, it gets each row instead, with the computed columns. */
	struct err *(*visit)(void *arg, const struct ex_ctx *row);
	void *arg;
	bool trusts_checks;            /* see sql_checks_prove */
	bool in_snapshot;              /* as in struct sql_read */
	struct sql_position *position; /* may be NULL */
};
struct err *sql_validate_rows(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct sql_validation *v, bool *violated);

#endif
