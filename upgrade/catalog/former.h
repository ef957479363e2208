/* Keeps the rules for values of EX_FORMER_VALUES where a session's setting does
 * not reach: at the nodes, and beside gateways of 0.4.0. */
#ifndef UPGRADE_CATALOG_FORMER_H
#define UPGRADE_CATALOG_FORMER_H

#include "expr/expr.h"

struct cl_routine;

/* Whether e is a call that the session evaluates by the former rules, although
 * the cluster has the present ones. */
bool ex_call_has_former_rules(const struct expr *e);
/* Returns the function that follows those rules in any process, or NULL. */
const struct ex_func *ex_former_form(const struct ex_func *f);

/* Gateways of 0.4.0 refuse EX_COMPAT_SETTING, but accept and ignore this SET
 * clause. So it stands in at level 10, and level 11 verifies its results. */
void ex_routine_pin_provisionally(struct arena *a, struct cl_routine *f);
/* Replaces that clause by EX_COMPAT_SETTING. Returns false if f lacks it. */
bool ex_routine_confirm_pin(struct arena *a, struct cl_routine *f);

#endif
