/* Constant folding for statements that may change session parameters. */
#ifndef EXPR_FOLD_H
#define EXPR_FOLD_H

#include "expr/expr.h"

/* Like ex_fold, but keeps the stable calls that may depend on a parameter. */
struct expr *ex_fold_invariant(const struct ex_ctx *ctx, struct expr *e);
bool ex_may_read_settings(const struct ex_func *f);
/* Whether e is immutable, if a function that casts an argument to text, as in
 * `text || integer`, counts as that cast. ex_fold replaces such calls. */
bool ex_folds_to_immutable(const struct expr *e);
/* A test for ex_any_node: whether PostgreSQL calls this call immutable,
 * although it depends on a setting or on the host's time zones. Only gateways
 * evaluate it, so that replicas agree. */
bool ex_is_nearly_immutable(const struct expr *e, void *arg);
/* As ex_folds_to_immutable, but with such calls. */
bool ex_may_be_stored(const struct expr *e);
/* A stored routine's call that has failed in folding gets a function that only
 * repeats the error. For that one, this returns the routine's; otherwise `f`.
 */
const struct ex_func *ex_unfolded_func(const struct ex_func *f);

#endif
