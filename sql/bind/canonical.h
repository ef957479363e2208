/* The canonical form of an expression over the row of one table. In it a bare
 * name is always a column, the whole row is `table.*`, and nothing expands a
 * star. So no new column can change its meaning, and the tables of a hierarchy,
 * whose columns correspond by name, can share it. */
#ifndef SQL_BIND_CANONICAL_H
#define SQL_BIND_CANONICAL_H

#include "sql/bind/bind_int.h"

/* Returns a canonical copy of e, which was bound in b->env with a trace. It has
 * the names that the same table and columns have in `t`. With `t` NULL, it is a
 * trigger's condition and keeps its names, qualified by OLD and NEW. */
struct sql_expr *sql_canonical_traced(
    struct sql_bind *b, const struct sql_expr *e, const struct cl_table *t);
/* The same for a new definition on `t`. An expression that does not bind is
 * returned unchanged, and the caller's own binding reports the error. */
struct sql_expr *sql_canonical(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_expr *e, bool of_trigger);

#endif
