/* The computed index columns (sql/define/computed.h) of edited rows. */
#ifndef SQL_EXEC_MODIFY_EXEC_COMPUTED_H
#define SQL_EXEC_MODIFY_EXEC_COMPUTED_H

#include "sql/define/computed.h"
#include "sql/exec/exec_int.h"

/* Those of a table that the statement changes; in exec_write.c. */
struct err *sql_computed_of(struct sql_exec *x, const struct cl_table *t,
    const struct sql_computed **out);
/* Computes them for the new rows. The old rows get their stored values as far
 * as entry rows depend on them. */
struct err *sql_compute_edits(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n);

#endif
