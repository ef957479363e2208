/* What expressions need to know about the call of a stored routine. */
#ifndef EXPR_STORED_FUNC_H
#define EXPR_STORED_FUNC_H

#include "expr/func.h"

/* Every ex_func that is `stored` begins a struct with these members. */
struct ex_stored_func {
	struct ex_func func;
	uint32_t collation; /* of the arguments; the result can depend on it */
	uint32_t element_domain; /* what anyelement stands for, or 0 */
};

static inline const struct ex_stored_func *
ex_stored_func(const struct ex_func *f)
{
	return (const void *)f;
}

#endif
