/* Decides which calls may run ahead of the rows that need them. Folding, key
 * ranges and batches all run calls early, which shows if a parameter changes in
 * between, or if the call is volatile. */
#ifndef SQL_PLAN_TIMING_H
#define SQL_PLAN_TIMING_H

#include "sql/sql.h"

struct sql_exec;
struct sql_query;

/* Whether a folded condition is false or NULL, so that its input need not run.
 */
bool sql_is_never_true(const struct expr *e);
/* Returns a folded conjunct of q with the values that may be computed before
 * the first row is read. */
struct expr *sql_compute_early(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

#endif
