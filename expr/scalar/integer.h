/* The integer types, which share one order, one hash and one key form. */
#ifndef EXPR_SCALAR_INTEGER_H
#define EXPR_SCALAR_INTEGER_H

#include "expr/type.h"

static inline bool
ex_is_integer(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8;
}

#endif
