/* Runs the code that is attached to a table with the table's owner as the
 * current role, so that it does not get the privileges of the caller.
 *
 * A *security-restricted operation* also keeps that code from leaving anything
 * in the session that would later run as the caller, or change what the
 * caller's statements mean. */
#ifndef GATEWAY_ROUTINE_AS_OWNER_H
#define GATEWAY_ROUTINE_AS_OWNER_H

#include "gateway/session/portal.h"

typedef struct err *gw_owner_action(void *arg);

/* For sql_env.cascade_as. */
struct err *gw_cascade_as(const struct sql_env *env, uint32_t owner,
    gw_owner_action *action, void *arg);
/* Runs a security-restricted operation, during which p->env is the owner's.
 * The settings that it changes are restored. */
struct err *gw_run_restricted(
    struct gw_portal *p, uint32_t owner, gw_owner_action *action, void *arg);

/* The same for a copy of a portal's environment. */
struct err *gw_run_restricted_in(
    struct sql_env *env, uint32_t owner, gw_owner_action *action, void *arg);
/* Makes `env` follow a search path that such an action has set. */
void gw_follow_settings(struct sql_env *env);

/* 42501 inside a security-restricted operation; `what` follows "cannot". */
struct err *gw_restricted_refuse(struct gw_portal *p, const char *what);
/* The same if the portal's statement would change the session's state. */
struct err *gw_restricted_check(struct gw_portal *p);

#endif
