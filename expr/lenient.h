/* Lenient conditions. If one is a conjunct of the condition of ex_test, and
 * raises an error about the values of a row, the row passes it. The planner
 * tests the condition again later (sql/plan/fallible.h).
 *
 * The mark is a typmod of the top node, which a boolean otherwise lacks. It
 * survives rewrites and encoding, and ex_equal ignores it, so the condition
 * still matches indexes. Nodes honour it from CL_FEATURE_SCAN_OPTIONS on. */
#ifndef EXPR_LENIENT_H
#define EXPR_LENIENT_H

#include "expr/expr.h"

#define EX_TYPMOD_LENIENT (1 << 30)
/* The row also passes if it exceeds a limit. The second test may then reject it
 * without an error, since a gateway's limits differ from a node's. */
#define EX_TYPMOD_LENIENT_ON_LIMITS (EX_TYPMOD_LENIENT + 1)

static inline bool
ex_is_lenient(const struct expr *e)
{
	return e->typmod == EX_TYPMOD_LENIENT ||
	       e->typmod == EX_TYPMOD_LENIENT_ON_LIMITS;
}

/* Returns a lenient copy of the condition e. */
struct expr *ex_lenient(struct arena *a, struct expr *e);
/* Whether a row passes e although e has raised this error. */
bool ex_tolerates(const struct expr *e, const struct err *error);

#endif
