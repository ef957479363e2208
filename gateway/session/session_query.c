/* Simple queries: a string of statements, each run to its end. */
#include "gateway/session/activity.h"
#include "gateway/session/cut_names.h"
#include "gateway/session/failure_log.h"
#include "gateway/session/session_int.h"
#include "gateway/session/statement_log.h"
#include "gateway/session/timing.h"

static struct err *
run_one(struct gw_session *s, struct gw_timing *t, struct gw_statement *st)
{
	struct gw_portal *p;
	struct err *e;
	bool more;

	TRY(gw_activity_ending(s));
	TRY(gw_txn_allow(s, s->msg_arena, st->stmt));
	TRY(gw_statement_plan(s, st, s->msg_arena));
	p = gw_portal_new(s, st);
	p->run->untold = true;
	e = gw_timing_run(t, p, 0, &more);
	if (e)
		e = err_copy(s->msg_arena, e);
	else
		wire_command_complete(&s->out, p->tag);
	gw_portal_free(p);
	return e;
}

static struct err *
run_statement(
    struct gw_session *s, struct gw_timing *t, const struct sql_stmt *stmt)
{
	struct gw_statement *st = gw_statement_new(s);
	struct err *e;

	st->stmt = stmt;
	st->no_params = stmt->kind != SQL_STMT_PREPARE;
	e = run_one(s, t, st);
	gw_statement_unref(st);
	gw_session_report(s);
	return e;
}

/* Several statements in one string are one transaction, as far as they do not
 * say otherwise themselves. */
static struct err *
run_together(struct gw_session *s, struct gw_timing *t,
    const struct sql_stmt *stmts, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		TRY(gw_txn_string(s, &stmts[i], n == 1));
		TRY(run_statement(s, t, &stmts[i]));
	}
	return NULL;
}

/* Returns the text in a place that outlasts the messages of a COPY. */
static struct str
lasting(
    struct arena *a, struct str text, const struct sql_stmt *stmts, size_t n)
{
	while (n--)
		if (stmts[n].kind == SQL_STMT_COPY)
			return arena_str(a, text);
	return text;
}

/* Every statement of the string has been parsed before the first one runs, so a
 * syntax error anywhere stops all, as in PostgreSQL. */
static struct err *
run_all(struct gw_session *s, struct gw_timing *t, struct arena *trees,
    struct str text)
{
	struct sql_stmt *stmts;
	size_t n;
	struct err *e;
	bool taken;

	gw_activity_query(s, text);
	e = gw_session_replicate(s, text, &taken);
	if (taken)
		return e;
	e = gw_session_parse(s, trees, text, &stmts, &n);
	if (!e)
		e = gw_report_cut_names(s, text);
	if (!e && n == 0)
		wire_empty_query(&s->out);
	if (!e) {
		t->parsed = true;
		gw_log_query(s, text, stmts, n);
		text = lasting(trees, text, stmts, n);
		gw_activity_lend_query(s, text);
		e = run_together(s, t, stmts, n);
		gw_log_query_end(s, text, stmts, n);
	}
	return e ? err_copy(s->msg_arena, e) : NULL;
}

void
gw_session_query(struct gw_session *s, struct str body)
{
	struct arena *trees = arena_new(s->arena, "query");
	struct gw_timing t = gw_timing_start(s);
	struct str text, logged = STR_NONE;
	struct err *e = wire_query_read(s->msg_arena, body, &text);
	bool failed;

	/* A simple query ends the unnamed portal and statement. */
	gw_portal_free(s->unnamed_portal);
	s->unnamed_portal = NULL;
	gw_statement_unref(s->unnamed);
	s->unnamed = NULL;
	if (!e)
		e = gw_session_decode(s, &text);
	if (!e) {
		/* The data of a COPY replace the message that has the text. */
		logged = arena_str(trees, gw_timing_clip(text));
		e = run_all(s, &t, trees, text);
	}
	failed = e != NULL;
	if (failed)
		gw_log_failure(s, logged, t.parsed, e);
	/* Also of what Execute did before, without Sync. */
	if (!gw_activity_ending(s))
		e = gw_timing_implicit_end(&t, s, e);
	if (e && !failed)
		gw_log_failure(s, logged, t.parsed, e);
	gw_activity_lend_query(s, STR_NONE);
	gw_timing_log(&t, s, logged, e);
	arena_free(trees);
	if (gw_activity_ending(s))
		return;
	if (e) {
		gw_session_error(s, e);
		gw_txn_failed(s);
	}
	gw_session_ready(s);
}
