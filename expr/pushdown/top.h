/* Keeps the first rows in the order of a TOP program's keys. */
#ifndef EXPR_PUSHDOWN_TOP_H
#define EXPR_PUSHDOWN_TOP_H

#include "cluster/msg.h"
#include "expr/pushdown/program.h"

struct ex_top;

struct ex_top *ex_top_new(struct arena *a, const struct ex_program *p);
/* Evaluates the keys for ctx->row. *yes: the row is among the first so far, and
 * the caller hands it to ex_top_keep before it asks about another. */
struct err *ex_top_admits(
    struct ex_top *t, const struct ex_ctx *ctx, bool *yes);
/* Copies the row that was admitted last. */
void ex_top_keep(struct ex_top *t, struct cl_row row);
/* Returns how much of a page's size the kept rows use up. */
size_t ex_top_bytes(const struct ex_top *t);
uint32_t ex_top_count(const struct ex_top *t);
/* The first key of the last row, if no further row has room; else NULL. It is
 * valid only if its type has no bytes. */
const struct val *ex_top_last_key(const struct ex_top *t);
/* Sorts the rows, equal ones by their arrival. No row may be offered later. */
void ex_top_finish(struct ex_top *t);
/* The rows are in no order before ex_top_finish. */
struct cl_row ex_top_row(const struct ex_top *t, uint32_t i);
/* The first step of ex_top_admits, which judges by the first key alone. It has
 * no effect on later rows. */
struct err *ex_top_may_admit(
    struct ex_top *t, const struct ex_ctx *ctx, bool *yes);

#endif
