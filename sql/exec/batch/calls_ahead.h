/* Calls non-volatile stored functions for the buffered rows of a lookahead, so
 * that the session can batch their reads (doc/internals/speculation.md). The
 * real evaluation then finds the results. */
#ifndef SQL_EXEC_BATCH_CALLS_AHEAD_H
#define SQL_EXEC_BATCH_CALLS_AHEAD_H

#include "sql/exec/batch/lookahead.h"

struct sql_calls_ahead;

/* Returns the calls that n expressions make for every row of q, or NULL if
 * there are none that may run ahead. */
struct sql_calls_ahead *sql_calls_ahead_new(struct sql_exec *x,
    const struct sql_query *q, struct expr *const *es, uint32_t n);
/* Tries the calls for the rows from `first` on, of n. rows->prepared is above
 * `first` afterwards. Errors of the calls are left to the real evaluation. */
struct err *sql_calls_ahead_run(struct sql_calls_ahead *c,
    struct sql_held_rows *rows, uint32_t first, uint32_t n);

#endif
