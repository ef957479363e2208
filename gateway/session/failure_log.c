#include "gateway/session/failure_log.h"

#include "base/log_queue.h"
#include "base/utf8.h"
#include "gateway/plpgsql/call.h"
#include "gateway/session/activity.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "gateway/session/statement_log.h"
#include "gateway/stats/failures.h"
#include "sql/parse/redact.h"

#define TEXT_MAX   8192u /* bytes of a statement in a line */
#define NAME_BYTES 256u
/* A longer statement counts as sensitive, and another thread redacts it. */
#define SHORT_MAX (2 * TEXT_MAX)
/* The quota is charged for this fraction of the text that is only read. */
#define READ_COST 64u

struct failure {
	struct gw_session *session;
	struct arena *arena; /* a root */
	const struct err *error;
	struct str text;
	bool invalid; /* the text has a syntax error */
	bool sensitive;
	struct buf shown; /* the text without secrets */
};

/* The parser does not look into the body of a routine or a dynamic command. */
static bool
has_inner_syntax_error(const struct err *e)
{
	return e->context && err_is(e, ERRCODE_SYNTAX_ERROR);
}

static struct failure
describe(
    struct gw_session *s, struct str text, bool parsed, const struct err *e)
{
	struct failure f = {s, arena_new(NULL, "failure"), e, .text = text};

	f.invalid = !parsed || has_inner_syntax_error(e);
	f.sensitive = f.invalid || text.len > SHORT_MAX ||
		      gw_log_is_sensitive(s, f.arena, text);
	buf_init(&f.shown, f.arena);
	return f;
}

static bool
is_refusal(const struct err *e)
{
	return err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE) ||
	       str_has_prefix(str_c(e->sqlstate), STR("28"));
}

/* A role's other errors do not use up the quota of its refusals. */
static struct str
source_of(const struct failure *f)
{
	struct buf b;

	buf_init(&b, f->arena);
	buf_printf(
	    &b, " kind=%s", is_refusal(f->error) ? "refusals" : "errors");
	log_put_text(&b, "user", f->session->user, NAME_BYTES);
	log_put_text(
	    &b, "login", gw_identity_login_name(f->session), NAME_BYTES);
	return buf_view(&b);
}

static void
redact_statement(void *arg)
{
	struct failure *f = arg;

	sql_redact(&f->shown, f->text,
	    f->invalid     ? SQL_TEXT_INVALID
	    : f->sensitive ? SQL_TEXT_SENSITIVE
			   : SQL_TEXT_VERBATIM,
	    TEXT_MAX);
}

/* A routine can put a secret anywhere in the message that it raises. */
static struct sql_shown_error
redact_error(const struct failure *f, struct str statement)
{
	struct sql_shown_error shown =
	    sql_redact_error(f->arena, f->error, statement, f->sensitive);

	if (f->sensitive && gw_pl_has_raised(f->error))
		shown.message = STR(SQL_SECRET);
	return shown;
}

static void
put_optional(struct buf *fields, const char *key, struct str text)
{
	if (text.len)
		log_put_text(fields, key, text, SQL_ERROR_SHOWN);
}

static void
put_error(struct buf *fields, const struct failure *f)
{
	struct sql_shown_error shown = redact_error(f, buf_view(&f->shown));

	buf_printf(fields, " sqlstate=%s", f->error->sqlstate);
	put_optional(fields, "message", shown.message);
	put_optional(fields, "detail", shown.detail);
	put_optional(fields, "hint", shown.hint);
	put_optional(fields, "context", shown.context);
}

static void
write_line(struct failure *f, const char *event)
{
	struct gw_session *s = f->session;
	const char *severity =
	    f->error->severity == ERR_FATAL ? "fatal" : "error";
	struct buf fields;
	struct str source;

	if (!log_enabled(LOG_WARN) ||
	    !gw_log_admits(s, "log_min_messages", severity))
		return;
	source = source_of(f);
	if (!log_admit(source, utf8_clip(f->text, TEXT_MAX).len +
				   f->text.len / READ_COST +
				   strnlen(f->error->message, SQL_ERROR_SHOWN)))
		return;
	if (f->text.len > SHORT_MAX)
		fiber_compute(s->world, redact_statement, f);
	else
		redact_statement(f);
	buf_init(&fields, f->arena);
	gw_log_put_session(&fields, s);
	buf_printf(&fields, " severity=%s", severity);
	put_error(&fields, f);
	if (f->text.len &&
	    gw_log_admits(s, "log_min_error_statement", severity))
		log_put_text(
		    &fields, "statement", buf_view(&f->shown), TEXT_MAX);
	log_queue(s->world, LOG_WARN, "sql", event, source, &fields);
}

/* Without their constants, the runs of a statement share one entry. */
static void
count(const struct failure *f)
{
	struct gw_session *s = f->session;
	struct cl_failure x = {.role = s->role,
	    .database = s->database,
	    .sqlstate = str_c(f->error->sqlstate)};
	struct buf text;

	buf_init(&text, f->arena);
	sql_redact(&text, utf8_clip(f->text, GW_FAILURE_TEXT_MAX),
	    f->invalid ? SQL_TEXT_INVALID : SQL_TEXT_DYNAMIC,
	    GW_FAILURE_TEXT_MAX);
	x.statement = buf_view(&text);
	x.message = redact_error(f, x.statement).message;
	gw_failures_count(s->w->services->failures, &x);
}

void
gw_log_failure(
    struct gw_session *s, struct str text, bool parsed, const struct err *e)
{
	struct failure f;

	/* The error that ends the session replaces that of its statement. */
	if (gw_activity_ending(s))
		e = gw_activity_ending(s);
	if (s->login->fatal_logged)
		return;
	s->login->fatal_logged = e->severity == ERR_FATAL;
	f = describe(s, text, parsed || !text.len, e);
	if (text.len)
		count(&f);
	write_line(&f, is_refusal(e) ? "access_refused" : "statement_failed");
	arena_free(f.arena);
}

void
gw_log_fatal(struct gw_session *s, const struct err *e)
{
	struct failure f;

	if (s->login->fatal_logged)
		return;
	s->login->fatal_logged = true;
	f = describe(s, STR(""), true, e);
	write_line(&f, "session_terminated");
	arena_free(f.arena);
}

/* The statement is left out, because a loop would search it for secrets each
 * time. The context names the routine. */
void
gw_log_handled(struct gw_session *s, const struct err *e)
{
	struct failure f;

	if (!is_refusal(e))
		return;
	f = describe(s, STR(""), true, e);
	f.sensitive = true;
	write_line(&f, "refusal_handled");
	arena_free(f.arena);
}
