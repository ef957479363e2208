/* Runs stored routines for expressions, triggers and CALL
 * (doc/internals/routines.md). */
#ifndef GATEWAY_ROUTINE_ROUTINE_H
#define GATEWAY_ROUTINE_ROUTINE_H

#include "gateway/session/portal.h"

/* ex_env.routines of a session that only plans statements. It runs no stored
 * routine, and no built-in function that has side effects. */
extern const struct ex_routines gw_no_routines;
/* ex_env.routines and sql_env.run_trigger. */
extern const struct ex_routines gw_routines;
/* The same for a subscription without run_as_owner. */
extern const struct ex_routines gw_applied_routines;
struct err *gw_routine_trigger(void *arg, struct arena *a,
    const struct sql_trigger_data *data, struct val *out);

/* The innermost stored routine that is running, or NULL. */
const struct cl_routine *gw_routine_running(const struct gw_session *s);
/* The version of PostgreSQL whose rules that routine, or else the session,
 * follows (sql/bind/version.h). */
uint32_t gw_rules_version(struct gw_session *s);
/* Whether one of the running routines is immutable and not exact, so that an
 * index may hold what an earlier release has computed with it. */
bool gw_routine_keeps_results(const struct gw_session *s);
/* Whether the search path of code that runs as another role was chosen by a
 * role that `trusts` accepts: by a SET clause or a SET inside its routine, or
 * by the session itself if `session` is true. */
bool gw_routine_path_is_trusted(const struct gw_session *s, bool session,
    bool (*trusts)(void *arg, uint32_t role), void *arg);
/* Runs the action under the SET clauses of a routine that is not running. */
struct err *gw_routine_with_settings(struct gw_session *s, struct arena *a,
    const struct cl_routine *r, struct err *(*action)(void *arg), void *arg);

/* The CALL statement. */
gw_command gw_routine_call;

#endif
