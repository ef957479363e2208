/* Keeps a row on which the expression or predicate of a gist index fails from
 * failing the searches for other rows, whatever the plan. */
#ifndef SQL_PLAN_GIST_FAILURE_H
#define SQL_PLAN_GIST_FAILURE_H

#include "sql/plan/run.h"

/* Returns the condition e, with the mark of expr/null_on_error.h on each part
 * that such an index of r evaluates. */
struct expr *sql_mark_gist_failures(
    struct sql_exec *x, const struct sql_rel *r, struct expr *e);

#endif
