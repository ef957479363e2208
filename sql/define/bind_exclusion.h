/* The operators of exclusion constraints. */
#ifndef SQL_DEFINE_BIND_EXCLUSION_H
#define SQL_DEFINE_BIND_EXCLUSION_H

#include "sql/sql.h"

/* Makes an index from sql_bind_index that of the constraint. */
struct err *sql_bind_exclusion(struct arena *a, const struct sql_env *env,
    const struct sql_constraint *c, struct cl_index *x);
/* Checks that each operator suits its column's type and operator class. */
struct err *sql_exclusion_check_operators(
    struct arena *a, const struct sql_env *env, const struct cl_index *x);
/* Returns the function of a column's operator, or NULL. */
const struct ex_func *sql_exclusion_operator(
    struct arena *a, const struct cl_index_column *c);

#endif
