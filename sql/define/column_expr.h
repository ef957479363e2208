/* Expressions that compute a column from a row: generation expressions, and the
 * USING clause of ALTER COLUMN TYPE. A bound one has the column's type and
 * typmod, and reads the row by position in the table's columns. */
#ifndef SQL_DEFINE_COLUMN_EXPR_H
#define SQL_DEFINE_COLUMN_EXPR_H

#include "sql/sql.h"

/* Whether an index or a generated column may hold the values of e. */
bool sql_may_be_stored(const struct sql_env *env, const struct expr *e);

/* Checks the generation expression of a column of t, and makes its stored form.
 * Every generated column of t must have `generated` set already. */
struct err *sql_generated_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column,
    const struct sql_expr *e, struct cl_stored_sql *out);
/* Binds what rows store, which is NULL for a virtual column. */
struct err *sql_generated_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column,
    struct expr **out);
/* Whether an UPDATE computes the column again. `bound` is its expression, and
 * `assigned` marks the columns that SET names, by position. */
bool sql_is_regenerated(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_column *column,
    const struct expr *bound, const bool *assigned);
/* Whether a generated column's expression reads the column of that name. */
bool sql_generated_reads(
    struct arena *a, const struct cl_column *column, struct str name);

/* Binds the conversion of a column of t to the definition `to`, by `using` or,
 * if that is NULL, by an assignment cast. */
struct err *sql_conversion_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *to,
    const struct sql_expr *using, struct expr **out);
/* Gives `to` the default or generation expression of `from`. Returns 42804 if
 * no assignment cast leads to the new type. */
struct err *sql_default_convert(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *from,
    struct cl_column *to);
/* Binds the column's default, or that of its domain. *out is NULL if there is
 * none. */
struct err *sql_default_expr(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column, struct expr **out,
    bool *is_volatile);

/* The type that a value keeps in an open table: integers widen, strings are
 * text. */
uint32_t sql_open_type(uint32_t type);

#endif
