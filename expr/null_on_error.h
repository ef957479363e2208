/* Parts of a condition that count as NULL in a row on which they fail.
 *
 * A gist index may hold rows on which its expression fails (inverted/gist.h).
 * The planner marks that expression in conditions, so that such a row fails no
 * search. As in lenient.h the mark is a typmod, and only ex_test honours it.
 * Nodes do so from CL_FEATURE_NULL_ON_ERROR on. */
#ifndef EXPR_NULL_ON_ERROR_H
#define EXPR_NULL_ON_ERROR_H

#include "expr/lenient.h"

#define EX_TYPMOD_NULL_ON_ERROR (EX_TYPMOD_LENIENT + 2)

/* Returns a marked copy of e, or e if its typmod has another use. */
struct expr *ex_null_on_error(struct arena *a, struct expr *e);
/* Evaluates e again after it has raised `error`, with NULL for the marked parts
 * that fail. Returns `error` if there are none. */
struct err *ex_eval_with_nulls(const struct ex_ctx *ctx, const struct expr *e,
    struct err *error, struct val *out);

#endif
