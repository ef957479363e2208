/* Binds PL/pgSQL variables. */
#ifndef SQL_BIND_ROUTINE_H
#define SQL_BIND_ROUTINE_H

#include "sql/bind/value.h"

/* Binds a column reference that the PL/pgSQL parser has marked as a variable.
 * `is_column` says that the query also has a column of this name. *out is NULL
 * if the reference does not mean the variable after all. */
struct err *sql_bind_variable(struct sql_bind *b, const struct sql_expr *e,
    bool is_column, struct expr **out);
/* A row of VALUES with each `variable.*`, `(x).*`, `old.*` and `new.*` replaced
 * by its fields. */
struct err *sql_expand_values(
    struct sql_ectx *c, const struct sql_exprs *row, struct sql_exprs *out);
/* Appends the fields of `variable.*` to a target list. */
struct err *sql_expand_variable(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap);

#endif
