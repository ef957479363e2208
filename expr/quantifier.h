/* The parts of `x op ANY (array)` and `x op ALL (array)`. */
#ifndef EXPR_QUANTIFIER_H
#define EXPR_QUANTIFIER_H

#include "expr/expr.h"

/* Whether two arguments of the test are x and the array's element, in order. */
static inline bool
ex_are_quantified(const struct expr *left, const struct expr *right)
{
	return left->node == EX_BOUND && left->u.col == 0 &&
	       right->node == EX_BOUND && right->u.col == 1;
}

static inline bool
ex_is_constant_array(const struct expr *e)
{
	return e->node == EX_CONST && !e->u.con.null &&
	       ex_type(e->type)->tag == CL_TAG_ARRAY;
}

#endif
