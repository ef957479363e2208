/* Binding a statement, which can take long and so must be interruptible. */
#ifndef GATEWAY_SESSION_SESSION_PREPARE_H
#define GATEWAY_SESSION_SESSION_PREPARE_H

#include "base/guard.h"
#include "gateway/session/session_int.h"

/* Binds `st` into p->prepared.  Can yield, and fails with 57014 on a cancel or
 * after statement_timeout, even if no statement is running yet. */
struct err *gw_session_prepare(struct gw_session *s, const struct sql_env *env,
    const struct gw_statement *st, struct gw_plan *p);
/* Runs fn(arg) in a guard, and is interrupted in the same way. */
struct err *gw_session_guarded(struct gw_session *s,
    const struct cl_catalog *catalog, struct guard g,
    struct err *(*fn)(void *arg), void *arg);
/* Makes the running statement of `s` interrupt the calling fiber's ambient
 * guards. NULL ends that. */
void gw_session_guard_fiber(struct gw_session *s);
/* gw_stmt_breathe for the running statement, if any, of the session `arg`. */
struct err *gw_session_breathe(void *arg, struct arena *a);

#endif
