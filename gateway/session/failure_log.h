/* Records the errors that sessions report, in the log (base/log_queue.h) and in
 * skaidb.failed_statements. Neither gets a secret. */
#ifndef GATEWAY_SESSION_FAILURE_LOG_H
#define GATEWAY_SESSION_FAILURE_LOG_H

#include "base/err.h"
#include "base/str.h"

struct gw_session;

/* Records the error of a statement. Call it before the rollback, which may
 * change the current role. `text` is empty if it is unknown, and `parsed` says
 * that it is valid SQL. For a long text it yields. */
void gw_log_failure(
    struct gw_session *s, struct str text, bool parsed, const struct err *e);
/* Logs the FATAL error that ends a session, unless gw_log_failure has. */
void gw_log_fatal(struct gw_session *s, const struct err *e);
/* Logs an error that a routine is about to handle, if it is a refusal. */
void gw_log_handled(struct gw_session *s, const struct err *e);

#endif
