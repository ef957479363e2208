/* Stops a routine before it does what a calling statement was predicted not to
 * observe. That statement then restarts without predictions
 * (doc/internals/routines.md). Only gw_call_predicted yields. */
#ifndef GATEWAY_SESSION_MISPREDICTION_H
#define GATEWAY_SESSION_MISPREDICTION_H

#include "gateway/session/portal.h"

/* Whether the running statement may rely on predictions. */
bool gw_predicts(const struct gw_session *s);
/* These two return an error if the nested statement, or the volatile built-in
 * function, must not run. The second is ex_routines.admit. */
struct err *gw_admit_statement(struct gw_portal *p);
struct err *gw_admit_builtin(
    void *session, struct arena *a, unsigned properties);
/* Brackets a part of the innermost routine that is predicted to set no
 * parameter. */
void gw_fix_settings(struct gw_session *s, bool fixed);

/* Whether such an error is on its way. No exception handler may catch it. */
bool gw_is_mispredicted(const struct gw_session *s);
/* Whether it has arrived at the mispredicted statement, or at one around it. */
bool gw_misprediction_arrived(const struct gw_session *s);

/* Makes a routine's call, for `trigger` or else an expression. After a
 * misprediction, a change that cannot restart repeats only this call. COPY
 * first writes its earlier rows if it can. Otherwise the statement's routines
 * go on with the definitions that it began with. */
typedef struct err *gw_routine_call_fn(void *arg);
struct err *gw_call_predicted(struct gw_session *s,
    const struct sql_trigger_data *trigger, gw_routine_call_fn *call,
    void *arg);
/* Returns these definitions during such a call, and otherwise NULL. */
struct cl_catalog *gw_kept_catalog(const struct gw_session *s);

#endif
