/* Virtual generated columns. Rows store NULL for them, and the binder replaces
 * each reference by the column's expression. */
#ifndef SQL_BIND_VIRTUAL_COLUMN_H
#define SQL_BIND_VIRTUAL_COLUMN_H

#include "sql/bind/bind_int.h"

/* The value of column `col` of r, which is virtual, over the base row of q. */
struct expr *sql_virtual_column_expr(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, uint32_t col);
/* 0A000 if the column, or its expression, needs a user's object. The
 * expression runs with the rights of each reader. */
struct err *sql_virtual_column_check(struct arena *a, const struct cl_table *t,
    const struct cl_column *column, const struct cl_stored_sql *stored);
/* A copy of t over which a reference to a virtual column binds as a column. */
const struct cl_table *sql_without_virtual(
    struct arena *a, const struct cl_table *t);
/* 0A000 "<what> on virtual generated columns are not supported" if c is one. */
struct err *sql_refuse_virtual(
    struct arena *a, const struct cl_column *c, const char *what);
/* The same if e names one of t, or has the whole row of such a table. */
struct err *sql_refuse_virtual_in(struct arena *a, const struct cl_table *t,
    const struct sql_expr *e, const char *what);

#endif
