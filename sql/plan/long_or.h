/* Rewrites a long OR as a search tree, so that a row is tested against few of
 * its arms. The arms are sorted by the bounds that they set on one expression,
 * and each half is put behind a test of the range that it covers. */
#ifndef SQL_PLAN_LONG_OR_H
#define SQL_PLAN_LONG_OR_H

#include "sql/plan/run.h"

/* Returns a filter that is true for the same rows, or e itself. It may be false
 * where e is NULL, and the reverse. e may be NULL. */
struct expr *sql_with_or_trees(struct sql_exec *x, struct expr *e);

#endif
