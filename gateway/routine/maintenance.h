/* Chooses the settings under which a table's code is bound and run when an
 * index or a materialized view is built or verified.
 *
 * A caller that lacks the owner's privileges has no say in them. The code gets
 * the search path and the other result-changing settings of a new session of
 * the owner, and does not find the caller's temporary objects. */
#ifndef GATEWAY_ROUTINE_MAINTENANCE_H
#define GATEWAY_ROUTINE_MAINTENANCE_H

#include "gateway/routine/as_owner.h"

/* Runs the action under the settings for the code of `t`, which `env` follows
 * until the action returns. It does not change the current role. */
struct err *gw_maintain(struct arena *a, struct sql_env *env,
    const struct cl_table *t, gw_owner_action *action, void *arg);
/* The same for an action that also runs the caller's own expressions, such as
 * USING. The owner must have no say in those, so the caller keeps its path. */
struct err *gw_maintain_with_caller(struct arena *a, struct sql_env *env,
    const struct cl_table *t, gw_owner_action *action, void *arg);

/* Must pass before a routine's body is bound or run in `env`. Inside
 * gw_maintain it returns 42501 if an unqualified name could find an object of
 * the caller in place of another one, and 0A000 if names would be looked up in
 * another database than the table's. gw_maintain then fails too. */
struct err *gw_maintenance_check(struct arena *a, const struct sql_env *env);

#endif
