/* Building blocks for user-defined casts. */
#ifndef EXPR_CAST_USER_H
#define EXPR_CAST_USER_H

#include "expr/expr.h"

/* The binder makes a function with this id for each user's cast of an array. */
#define EX_FN_CAST_ELEMENTS 2070000u

/* Converts e by writing it as text and reading that text as `type`. */
struct expr *ex_cast_by_text(struct arena *a, struct expr *e, uint32_t type);

#endif
