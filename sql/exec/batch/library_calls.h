/* Evaluates the calls of GEOS and PROJ for the rows that an operator holds, in
 * dry runs (base/sandbox_batch.h), so that they share a round trip to the
 * sandbox. See doc/internals/subqueries.md. */
#ifndef SQL_EXEC_BATCH_LIBRARY_CALLS_H
#define SQL_EXEC_BATCH_LIBRARY_CALLS_H

#include "sql/exec/batch/lookahead.h"

struct sql_library_calls;

/* Adds those in e that may run ahead. A list without any is NULL. */
struct sql_library_calls *sql_library_calls_add(
    struct sql_exec *x, struct sql_library_calls *c, struct expr *e);
/* Whether a call has needed the sandbox, so that rows are worth reading ahead.
 */
bool sql_library_calls_want_rows(struct sql_library_calls *c);
/* Call it right before evaluating each row i of n. Errors of the calls are left
 * to the real evaluation. */
struct err *sql_library_calls_prepare(struct sql_library_calls *c,
    const struct sql_held_rows *rows, uint32_t i, uint32_t n);

#endif
