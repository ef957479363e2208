/* A condition prepared for testing many rows.
 *
 * Leading conjuncts that compare an integer, date or timestamp column with
 * constants are tested inline, and long IN lists by binary search. The result
 * is always that of ex_test, except that later conjuncts are not evaluated
 * after a NULL one. */
#ifndef EXPR_PUSHDOWN_FILTER_H
#define EXPR_PUSHDOWN_FILTER_H

#include "expr/expr.h"

struct ex_filter;

/* The condition must outlive the filter. */
struct ex_filter *ex_filter_new(struct arena *a, const struct expr *cond);
/* The columns of ctx->row must have the types that the condition expects. */
struct err *ex_filter_test(
    const struct ex_filter *f, const struct ex_ctx *ctx, bool *out);

/* Whether the condition is true exactly if an integer, date or timestamp column
 * lies between *min and *max, both included. */
bool ex_filter_range(
    const struct expr *cond, uint32_t *column, int64_t *min, int64_t *max);

/* Whether values of the type are integers in u.i, compared as such. */
bool ex_is_int_ordered(uint32_t type);

#endif
