/* Simplifies what query builders wrap around conditions and sort keys, so that
 * keys can serve them. This is not part of folding, because stored index
 * expressions are folded, and must keep matching the queries that use them. */
#ifndef SQL_PLAN_SIMPLIFY_H
#define SQL_PLAN_SIMPLIFY_H

#include "sql/plan/tree.h"

/* Returns a condition that is true for the same rows as the folded condition e.
 * It may be false where e is NULL. q is NULL for the predicate of an index. */
struct expr *sql_simplify_condition(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);
/* Applies one rule to the top of e. Returns e if none applies. The result may
 * be an AND whose operands must be tested in their order. */
struct expr *sql_simplify_top(struct sql_exec *x, struct expr *e);
/* Returns q, or a copy in which the parameters have chosen the sort keys. */
const struct sql_query *sql_simplify_order(
    struct sql_exec *x, const struct sql_query *q);

#endif
