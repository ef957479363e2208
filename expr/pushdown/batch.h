/* Evaluates expressions for a batch of rows at a time, one node after another.
 * Only columns, constants and cheap functions of numbers qualify, which every
 * row evaluates in full. Equal subexpressions are computed once. */
#ifndef EXPR_PUSHDOWN_BATCH_H
#define EXPR_PUSHDOWN_BATCH_H

#include "expr/pushdown/filter.h"

#define EX_BATCH_ROWS 64u

struct ex_batch;

struct ex_batch *ex_batch_new(struct arena *a);
/* Returns the array in which each run leaves the values of e, or NULL if e does
 * not qualify. */
const struct val *ex_batch_add(struct ex_batch *b, const struct expr *e);
/* Whether it computes anything. */
bool ex_batch_has_calls(const struct ex_batch *b);
/* Sets the columns of row `at` of the next run, with their bytes copied to `a`.
 */
void ex_batch_put(const struct ex_batch *b, struct arena *a, uint32_t at,
    const struct val *row);
/* The caller provides a guard (expr/guarded.h) and at most EX_BATCH_ROWS rows.
 * A selection without columns stands for the rows that were put. */
struct err *ex_batch_run(const struct ex_batch *b, const struct ex_ctx *ctx,
    const struct ex_selection *rows);

#endif
