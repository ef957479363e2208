/* Running a call as a source of rows. */
#ifndef EXPR_SET_H
#define EXPR_SET_H

#include "expr/func.h"

/* Whether e is a call of a set-returning function. ex_eval refuses such a call
 * (0A000) and ex_fold leaves it in place, with its arguments folded. */
bool ex_is_set(const struct expr *e);

struct ex_rows;

/* Evaluates the arguments of e in ctx and starts the call. Any other expression
 * is accepted too and gives one row. ctx->arena must stay untouched until
 * ex_rows_close. The arguments are copied, so ctx->row may change. */
struct err *ex_rows_open(
    const struct ex_ctx *ctx, const struct expr *e, struct ex_rows **out);
/* Produces the next row as one value of e's type, or sets *done. Several output
 * columns make a record. The value and any error are allocated in `a`, which
 * the caller may reset between rows. */
struct err *ex_rows_next(
    struct ex_rows *r, struct arena *a, struct val *out, bool *done);
/* As ex_rows_next, but with a record spread over `columns`, which has one entry
 * for each field of `shape`. A record that does not match the shape is 42804;
 * a NULL record gives NULL in every column. */
struct err *ex_rows_next_columns(struct ex_rows *r, struct arena *a,
    const struct ex_shape *shape, struct val *columns, bool *done);
/* Ends the call, also before its last row. r may be NULL. */
void ex_rows_close(struct ex_rows *r);

#endif
