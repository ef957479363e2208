/* Matching stored index expressions on JSON paths with those of queries. */
#ifndef EXPR_JSON_JSON_FUNC_H
#define EXPR_JSON_JSON_FUNC_H

#include "expr/expr.h"

/* Expressions stored before feature level 3 hold the path of #> and #>> as a
 * text. If `call` is one of those with a constant path, this changes it in
 * place to the equivalent call that the same SQL binds to now. */
void ex_json_renew_path(struct arena *a, struct expr *call);

#endif
