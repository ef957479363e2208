/* Which columns stored SQL reads.  The catalog does not record this; the
 * functions bind the text again.  Text that no longer binds, or that cannot be
 * bound because env->ex is NULL, counts as reading every column that it may. */
#ifndef SQL_BIND_COLUMN_USE_H
#define SQL_BIND_COLUMN_USE_H

#include "sql/sql.h"

/* Whether the view's own query, not that of a view below it, reads the column
 * with this id. */
bool sql_view_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, uint32_t table, uint32_t column);
/* Whether a check of `t` reads the column at this position. */
bool sql_check_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *check, uint32_t position);

#endif
