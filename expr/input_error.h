/* For functions that test an input instead of failing on it. */
#ifndef EXPR_INPUT_ERROR_H
#define EXPR_INPUT_ERROR_H

#include "base/err.h"

/* Whether an error of a conversion is about the value. A cancellation, a lack
 * of memory or privileges, an unsupported feature, or a division by zero in a
 * domain's check is not. */
static inline bool
ex_is_input_error(const struct err *e)
{
	return (strncmp(e->sqlstate, "22", 2) == 0 &&
		   !err_is(e, ERRCODE_DIVISION_BY_ZERO)) ||
	       strncmp(e->sqlstate, "23", 2) == 0 ||
	       (strncmp(e->sqlstate, "42", 2) == 0 &&
		   !err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE)) ||
	       err_is(e, ERRCODE_INVALID_SCHEMA_NAME) ||
	       err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED);
}

#endif
