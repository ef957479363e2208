/* Reads a virtual table outside a plan. */
#ifndef SQL_EXEC_VIRTUAL_ROWS_H
#define SQL_EXEC_VIRTUAL_ROWS_H

#include "sql/sql.h"

/* Returns all rows in `a`, with all columns. It may yield. */
struct err *sql_virtual_read(struct arena *a, const struct sql_env *env,
    struct sql_source *source, const struct sql_virtual *t, struct val ***rows,
    uint32_t *n);

#endif
