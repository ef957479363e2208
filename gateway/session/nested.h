/* Statements that run inside another statement. They share its transaction,
 * locks, cancel request and deadline (doc/internals/routines.md). */
#ifndef GATEWAY_SESSION_NESTED_H
#define GATEWAY_SESSION_NESTED_H

#include "gateway/session/portal.h"

/* One run of a routine or DO block; it lies on the stack of its caller. */
struct gw_activation {
	/* Set by the caller. */
	const struct sql_trigger_data *trigger; /* or NULL */
	const struct gw_ddl_event *event; /* of an event trigger, or NULL */
	uint32_t owner;                   /* of a stored routine, or 0 */
	uint32_t locale_of; /* that routine's database, for sql_env */
	bool read_only;     /* STABLE or IMMUTABLE */
	bool procedure;     /* DO, or a procedure that may end transactions */
	bool validates;     /* its writes ignore validate_writes = off */

	struct gw_activation *outer;
	uint32_t caller;      /* the current role at its start */
	struct gw_stmt *stmt; /* the one that ran at its start */
	/* The statement whose snapshot it reads; NULL: new ones. */
	struct gw_portal *reads_as;
	uint32_t depth, trigger_depth;
	bool may_commit;
	int fixed_settings; /* open brackets of gw_fix_settings */
	/* For the call stack: an SQL function, and its running statement
	 * from 1. */
	struct str sql_function;
	size_t sql_statement;
};

/* Brackets a run. After an error (54001), gw_activation_end is not due. */
struct err *gw_activation_begin(
    struct gw_session *s, struct arena *a, struct gw_activation *act);
void gw_activation_end(struct gw_session *s, struct gw_activation *act);
/* Notes which statement the innermost routine, an SQL function, is at. */
void gw_activation_at(
    struct gw_session *s, struct str function, size_t statement);

/* Must precede a routine's first nested statement or subtransaction. Outside a
 * block it begins one, which ends with the client's statement. Can yield. */
struct err *gw_nested_enter(struct gw_session *s, struct arena *a);
/* COMMIT or ROLLBACK in the innermost routine, which goes on in a new
 * transaction. 2D000 if it may not end its transaction. */
struct err *gw_nested_end_transaction(
    struct gw_session *s, struct arena *a, bool commit, bool chain);

/* The innermost running routine and portal; each may be NULL. */
const struct gw_activation *gw_nested_routine(const struct gw_session *s);
struct gw_portal *gw_nested_portal(const struct gw_session *s);
/* The running statements have done what a restart would not undo. */
void gw_nested_forbid_restart(struct gw_session *s);
/* Between two statements, makes `stmt` the running one until the second call.
 */
void gw_nested_idle_begin(
    struct gw_session *s, struct gw_stmt *stmt, const struct cl_catalog *c);
void gw_nested_idle_end(struct gw_session *s);
/* What a statement that runs outside of blocks only is called; or NULL. */
const char *gw_txn_runs_alone(const struct sql_stmt *stmt);
/* ex_env.setting; arg is the session. */
struct err *gw_session_setting(
    void *arg, struct arena *a, struct ex_setting *call);
/* Gives the running statement the parameters that its call has changed. */
void gw_session_settings_changed(struct gw_session *s);
/* Ends what set_config() began in a statement outside a block. */
void gw_session_settings_end(struct gw_session *s, bool succeeded);

/* sql_parse; a long text is parsed while other sessions run. */
struct err *gw_session_parse(struct gw_session *s, struct arena *a,
    struct str text, struct sql_stmt **stmts, size_t *n);
/* The statements that built-in functions keep for the session, by text. */
struct map *gw_nested_statements(struct gw_session *s);
/* A statement with one reference, its text parsed into its own arena. */
struct gw_statement *gw_statement_new(struct gw_session *s);
void gw_statement_unref(struct gw_statement *st);
/* Binds st->plan to the newest catalog, unless it is current already. Does
 * nothing for an empty query. */
struct err *gw_statement_plan(
    struct gw_session *s, struct gw_statement *st, struct arena *a);
struct gw_plan *gw_plan_ref(struct gw_plan *p);
void gw_plan_unref(struct gw_plan *p);
struct gw_portal *gw_portal_new(struct gw_session *s, struct gw_statement *st);
/* Gives up one reference; with the last one it goes. NULL is fine. */
void gw_portal_free(struct gw_portal *p);
/* The same for the inner one, if there is one. */
void gw_portal_drop_inner(struct gw_portal *p);
/* Gives p an inner portal of its own, not yet open. When that fails so that st
 * would be run again, p is. */
void gw_portal_add_inner(struct gw_portal *p, struct gw_statement *st);
/* Binds and starts it, without rows yet; and its next row, *vals NULL at the
 * end. */
struct err *gw_portal_open(struct gw_session *s, struct gw_portal *p);
struct err *gw_portal_next(
    struct gw_portal *p, struct arena *row, struct val **vals);
/* Gives p its own copy of the parameters. */
void gw_portal_bind(struct gw_portal *p, const struct val *params, uint32_t n);
/* Runs a utility statement as a part of p's statement. */
struct err *gw_portal_run_part(
    struct gw_portal *p, const struct sql_stmt *part, struct str text);
/* Holds a reference to the open query of an SQL function between its rows. */
void gw_portal_suspend(struct gw_portal *p);
void gw_portal_release(struct gw_portal *p);

/* Receives result rows in place of the client. */
struct gw_sink {
	/* The values are valid during the call; errors go into `a`. */
	struct err *(*row)(void *arg, struct arena *a,
	    const struct gw_plan *plan, const struct val *vals);
	void *arg;
	/* Forgets the rows so far, so that the statement can restart. If it is
	 * set, the portal is not run again after a row limit. May be NULL. */
	void (*retract)(void *arg);
};

/* Runs p for at most max_rows rows (0: all) while its caller waits. A statement
 * that fails has no effect. */
struct err *gw_portal_run_nested(struct gw_session *s, struct gw_portal *p,
    uint64_t max_rows, const struct gw_sink *sink);

/* A subtransaction is a savepoint without a name. Each one must be ended,
 * innermost first, before the outer statement goes on. */
struct err *gw_subtxn_begin(struct gw_session *s, struct arena *a);
struct err *gw_subtxn_end(struct gw_session *s, struct arena *a, bool commit);

#endif
