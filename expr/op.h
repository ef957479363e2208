/* Operators that are built in, including those of extensions. */
#ifndef EXPR_OP_H
#define EXPR_OP_H

#include "expr/func.h"

/* The first operator that `f` implements, in the order of ex_op_at; NULL if
 * there is none. */
const struct ex_op *ex_op_of(const struct ex_func *f);
/* Returns the operator of this name after `last` (NULL at first), or NULL. */
const struct ex_op *ex_op_next(struct str op, const struct ex_op *last);

/* In the following functions, `left` is 0 for a prefix operator. */

const struct ex_op *ex_op_exact(struct str op, uint32_t left, uint32_t right);
/* Returns a text such as "integer + text". */
const char *ex_op_signature(
    struct arena *a, struct str op, uint32_t left, uint32_t right);
/* Return 42883 and 42725. */
struct err *ex_op_missing(
    struct arena *a, struct str op, uint32_t left, uint32_t right);
struct err *ex_op_ambiguous(
    struct arena *a, struct str op, uint32_t left, uint32_t right);

#endif
