/* Binds the generation expression of a column. A bound one has the column's
 * type and typmod, and reads the row by position in the table's columns. */
#ifndef SQL_BIND_GENERATION_H
#define SQL_BIND_GENERATION_H

#include "sql/sql.h"

#define SQL_GENERATION_CLAUSE "column generation expressions"

struct sql_bind;

/* For a stored or a virtual column. */
struct err *sql_generation_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column,
    struct expr **out);

/* ---- its steps, which also serve definitions and conversions ---- */

struct err *sql_bind_over_row(struct sql_bind *b, const struct cl_table *t,
    const struct sql_expr *e, const char *clause, struct expr **out);
/* Binds in b->env, which it replaces by the stored text's own. */
struct err *sql_bind_generation_text(struct sql_bind *b,
    const struct cl_table *t, const struct cl_stored_sql *s, struct expr **out);
/* Adds the assignment cast to the column's type. */
struct err *sql_cast_to_column(
    struct sql_bind *b, const struct cl_column *column, struct expr **e);

#endif
