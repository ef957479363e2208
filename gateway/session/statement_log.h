/* The log lines about a session's statements: log_statement, log_lock_waits,
 * RAISE and slow statements. No line has a secret (sql/parse/redact.h). */
#ifndef GATEWAY_SESSION_STATEMENT_LOG_H
#define GATEWAY_SESSION_STATEMENT_LOG_H

#include "base/buf.h"
#include "base/err.h"

struct conf;
struct gw_lock_wait;
struct gw_portal;
struct gw_session;
struct sql_stmt;

/* Options of the program that are the defaults of session parameters. */
#define GW_LOG_ITEMS                                                           \
	{"log_min_duration_statement", CONF_TEXT, "-1", 0, 0, "TIME",          \
	    "Log each statement that runs for at least this long "             \
	    "(250ms, 2s; a plain number is in milliseconds). 0 logs "          \
	    "all statements and -1 none. A superuser can override it "         \
	    "for a session, role or database."},                               \
	    {"log_statement", CONF_TEXT, "none", 0, 0, "KIND",                 \
		"Statements that are logged before they run: none, ddl, mod "  \
		"or all. A superuser can override it for a session, role or "  \
		"database."},                                                  \
	    {"log_min_error_statement", CONF_TEXT, "error", 0, 0, "LEVEL",     \
		"Least severe error that is logged with its statement: "       \
		"error, fatal, or panic for none. A superuser can override "   \
		"it for a session, role or database."},                        \
	{                                                                      \
		"log_lock_waits", CONF_TEXT, "off", 0, 0, "on|off",            \
		    "Log lock waits that last longer than deadlock_timeout "   \
		    "(1 s). A superuser can override it for a session, role "  \
		    "or database."                                             \
	}
/* Checks those options; `c` may be NULL. */
struct err *gw_log_check_options(struct arena *a, const struct conf *c);
/* Checks their later values too. Call it before any thread starts. */
void gw_log_watch_options(const struct conf *c);

/* Appends the fields that identify the session. */
void gw_log_put_session(struct buf *fields, const struct gw_session *s);
/* Appends the field "statement". `e` is the error that it ended with, or NULL.
 */
void gw_log_put_statement(struct buf *fields, const struct gw_session *s,
    struct str text, const struct err *e);

/* Whether a valid text may have a secret. It takes time for each byte. */
bool gw_log_is_sensitive(
    const struct gw_session *s, struct arena *a, struct str text);
/* Returns all of a valid text without its secrets. If that has masked anything,
 * `hidden` is what the log should keep encrypted. `stmt` has the text, or is
 * NULL. A `tainted` text may have the secret of another one. It can yield. */
struct gw_masked {
	struct str shown, hidden;
};
struct gw_masked gw_log_mask(struct gw_session *s, struct arena *a,
    const struct sql_stmt *stmt, struct str text, bool tainted);
/* Whether the parameter, such as log_min_messages, admits that level. */
bool gw_log_admits(
    const struct gw_session *s, const char *parameter, const char *level);

/* log_statement for a simple query, which has been parsed into `stmts`. */
void gw_log_query(struct gw_session *s, struct str text,
    const struct sql_stmt *stmts, size_t n);
/* Parses the text that a routine or built-in function is about to run, and logs
 * it under log_statement = all. It can yield. */
struct err *gw_parse_dynamic(struct gw_session *s, struct arena *a,
    struct str text, struct sql_stmt **stmts, size_t *n);
/* log_statement for an Execute or FunctionCall message. */
void gw_log_execute(struct gw_portal *p);
/* The session reaches another database, by USE or database.table. From now on
 * it logs at least what a session of that database would. */
void gw_log_visit(struct gw_session *s, struct arena *a, uint32_t database);
/* Follows each query, and logs it again if such a visit has widened the log. */
void gw_log_query_end(struct gw_session *s, struct str text,
    const struct sql_stmt *stmts, size_t n);
/* Logs a message of RAISE if log_min_messages admits its level, which is named
 * as in that parameter. */
void gw_log_raise(struct gw_session *s, const char *level, const struct err *e);
/* This is gw_ops.log_wait. It does not yield. */
void gw_log_lock_wait(
    void *session, const struct gw_lock_wait *w, const char *event);
/* Logs a DO block or a routine's definition that a routine is about to run. In
 * the outer text, its body may have been masked as a constant. It can yield. */
struct err *gw_log_inner_body(struct gw_portal *p);

#endif
