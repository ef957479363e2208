/* What the binder and the planner need to know of the JSON functions. */
#ifndef EXPR_JSON_JSON_FUNC_H
#define EXPR_JSON_JSON_FUNC_H

#include "expr/expr.h"

/* Subscripts of jsonb, each an integer or a text: (target, subscript, ...)
 * reads, and (target, value, subscript, ...) returns the changed target. */
#define EX_FN_JSONB_SUBSCRIPT 1420205u
#define EX_FN_JSONB_ASSIGN    1420206u

/* Expressions stored before feature level 3 hold the path of #> and #>> as a
 * text. If `call` is one of those with a constant path, this changes it in
 * place to the equivalent call that the same SQL binds to now. */
void ex_json_renew_path(struct arena *a, struct expr *call);

#endif
