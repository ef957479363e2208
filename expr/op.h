/* Operators by the function that implements them. */
#ifndef EXPR_OP_H
#define EXPR_OP_H

#include "expr/func.h"

/* The first operator that `f` implements, in the order of ex_op_at; NULL if
 * there is none. */
const struct ex_op *ex_op_of(const struct ex_func *f);

#endif
