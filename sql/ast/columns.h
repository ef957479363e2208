/* Column references in an expression over one table, which has no subqueries.
 */
#ifndef SQL_AST_COLUMNS_H
#define SQL_AST_COLUMNS_H

#include "sql/ast/ast_expr.h"

/* Returns the first reference to the column in e, or NULL. */
const struct sql_expr *sql_expr_find_column(
    struct arena *a, const struct sql_expr *e, const char *name);
bool sql_expr_has_star(struct arena *a, const struct sql_expr *e);

#endif
