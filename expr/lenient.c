#include "expr/lenient.h"

#include <string.h>

struct expr *
ex_lenient(struct arena *a, struct expr *e)
{
	ASSERT(e->type == EX_BOOL);
	/* These nodes are replaced or split, or have a use for their typmod. */
	if (!e->n_args || e->node == EX_AND || e->node == EX_TYPMOD)
		e = ex_op(
		    a, EX_IS_TRUE, EX_BOOL, arena_dup(a, &e, sizeof e), 1);
	else
		e = arena_dup(a, e, sizeof *e);
	e->typmod = EX_TYPMOD_LENIENT;
	return e;
}

/* A cancel, a limit or a conflict might not recur in the second test. */
bool
ex_tolerates(const struct expr *e, const struct err *error)
{
	static const char classes[][3] = {
	    "21", "22", "23", "2F", "3F", "42", "P0"};

	for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
		if (memcmp(error->sqlstate, classes[i], 2) == 0)
			return ex_is_lenient(e);
	return e->typmod == EX_TYPMOD_LENIENT_ON_LIMITS &&
	       memcmp(error->sqlstate, "54", 2) == 0;
}
