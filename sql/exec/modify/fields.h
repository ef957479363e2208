/* A composite value can outlast a change of its fields' types: in a variable,
 * a cursor or a running expression. Readers of a table rely on the declared
 * types, so each such value is cast before it is stored. */
#ifndef SQL_EXEC_MODIFY_FIELDS_H
#define SQL_EXEC_MODIFY_FIELDS_H

#include "sql/sql.h"

struct sql_exec;

/* Casts the fields in *v, at any depth. The value must have the layout of
 * env->catalog. If it fits, it keeps its address and takes nothing from `a`. */
struct err *sql_fit_fields(
    struct arena *a, const struct sql_env *env, struct val *v);
/* The same for a row of t, except for the values that come from `old`, which is
 * NULL for a new row. */
struct err *sql_fit_row(const struct sql_exec *x, const struct cl_table *t,
    struct arena *a, const struct val *old, struct val *vals);

#endif
