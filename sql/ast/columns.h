/* Column references in an expression over one table, which has no subqueries.
 */
#ifndef SQL_AST_COLUMNS_H
#define SQL_AST_COLUMNS_H

#include "sql/ast/ast_expr.h"

/* Returns a copy of e in which no column is qualified by its table, and the
 * column `from` is called `to`. With `from` NULL no column is renamed. */
const struct sql_expr *sql_expr_rename_column(struct arena *a,
    const struct sql_expr *e, const char *from, const char *to);
/* Returns a copy of e in which `t.*` names the table `to`, and so does the bare
 * name `from` unless that is NULL. */
const struct sql_expr *sql_expr_rename_table(struct arena *a,
    const struct sql_expr *e, const char *from, const char *to);
/* Returns the first reference to the column in e, or NULL. */
const struct sql_expr *sql_expr_find_column(
    struct arena *a, const struct sql_expr *e, const char *name);

#endif
