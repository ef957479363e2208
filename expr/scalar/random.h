/* The session's random numbers, which follow setseed(). */
#ifndef EXPR_SCALAR_RANDOM_H
#define EXPR_SCALAR_RANDOM_H

#include "expr/expr.h"

/* Draws from the standard normal distribution. */
struct err *ex_random_normal(const struct ex_ctx *ctx, double *out);

#endif
