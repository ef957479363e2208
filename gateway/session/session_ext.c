/* The extended protocol: Parse, Bind, Describe, Execute, Close, Flush, Sync.
 * After an error everything up to Sync is skipped. */
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/xml/xml.h"
#include "gateway/session/activity.h"
#include "gateway/session/cut_names.h"
#include "gateway/session/failure_log.h"
#include "gateway/session/function_call.h"
#include "gateway/session/layout.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/statement_log.h"
#include "gateway/session/timing.h"
#include "sql/bind/modify/exact_cast.h"
#include "sql/bind/new_refusal.h"
#include "wire/oversize.h"

#define IMPLICIT_COMMIT STR("COMMIT /* implicit */")

/* What a message is about, in case it fails. */
struct subject {
	struct str text;         /* of a Parse message */
	struct gw_statement *st; /* with a reference; or NULL */
};

static void
hold_subject(struct subject *about, struct gw_statement *st)
{
	about->st = st;
	st->refs++;
}

static void
log_failure(
    struct gw_session *s, const struct subject *about, const struct err *e)
{
	const struct sql_stmt *stmt = about->st ? about->st->stmt : NULL;

	gw_log_failure(s, gw_timing_clip(stmt ? stmt->text : about->text),
	    stmt != NULL, e);
}

static struct err *
no_statement(struct gw_session *s, struct str name)
{
	if (!name.len)
		return ERR(s->msg_arena, ERRCODE_INVALID_SQL_STATEMENT_NAME,
		    "unnamed prepared statement does not exist");
	return ERR(s->msg_arena, ERRCODE_INVALID_SQL_STATEMENT_NAME,
	    "prepared statement \"%.*s\" does not exist", STR_FMT(name));
}

static struct err *
find_statement(struct gw_session *s, struct str name, struct gw_statement **out)
{
	*out = name.len ? map_get(s->statements, name) : s->unnamed;
	return *out ? NULL : no_statement(s, name);
}

static struct err *
find_portal(struct gw_session *s, struct str name, struct gw_portal **out)
{
	*out = name.len ? map_get(s->portals, name) : s->unnamed_portal;
	return *out ? NULL
		    : ERR(s->msg_arena, ERRCODE_INVALID_CURSOR_NAME,
			  "portal \"%.*s\" does not exist", STR_FMT(name));
}

static struct err *
check_name_free(struct gw_session *s, struct str name)
{
	if (!name.len)
		return NULL;
	if (map_get(s->statements, name))
		return ERR(s->msg_arena, ERRCODE_DUPLICATE_PREPARED_STATEMENT,
		    "prepared statement \"%.*s\" already exists",
		    STR_FMT(name));
	return NULL;
}

static void
note_told(struct gw_statement *st)
{
	const struct sql_prepared *pr = st->plan ? st->plan->prepared : NULL;

	if (!pr || !pr->n_params)
		return;
	if (!st->told)
		st->told = NEW_N(st->arena, uint32_t, pr->n_params);
	memcpy(st->told, pr->params, pr->n_params * sizeof *st->told);
}

static struct err *
parse_into(
    struct gw_session *s, struct gw_statement *st, const struct wire_parse *m)
{
	struct sql_stmt *stmts;
	size_t n;

	TRY(gw_session_parse(s, st->arena, m->query, &stmts, &n));
	TRY(gw_report_cut_names(s, m->query));
	if (n > 1)
		return ERR(s->msg_arena, ERRCODE_SYNTAX_ERROR,
		    "cannot insert multiple commands into a prepared "
		    "statement");
	st->stmt = n ? &stmts[0] : NULL;
	if (st->stmt && st->stmt->text.len != m->query.len)
		st->source = arena_str(st->arena, m->query);
	st->given =
	    arena_dup(st->arena, m->types, (m->n_types + 1) * sizeof *m->types);
	st->n_given = m->n_types;
	if (st->stmt)
		TRY(gw_txn_allow(s, s->msg_arena, st->stmt));
	TRY(gw_statement_plan_for_client(s, st, s->msg_arena));
	note_told(st);
	return NULL;
}

static struct err *
do_parse(struct gw_session *s, struct str body, struct subject *about)
{
	struct gw_statement *st;
	struct wire_parse m;
	struct err *e;

	TRY(wire_parse_read(s->msg_arena, body, &m));
	TRY(gw_session_decode(s, &m.name));
	TRY(gw_session_decode(s, &m.query));
	gw_activity_query(s, m.query);
	about->text = m.query;
	TRY(check_name_free(s, m.name));
	if (!m.name.len) {
		gw_statement_unref(s->unnamed);
		s->unnamed = NULL;
	}
	st = gw_statement_new(s);
	e = parse_into(s, st, &m);
	if (!e && m.name.len)
		e = arena_check(s->msg_arena);
	if (e) {
		about->st = st;
		return err_copy(s->msg_arena, e);
	}
	if (m.name.len) {
		st->prepared_us = (int64_t)world_wall_us(s->world);
		map_put(s->statements, m.name, st);
	} else {
		s->unnamed = st;
	}
	wire_parse_complete(&s->out);
	return NULL;
}

static struct err *
check_exact(struct gw_portal *p, uint32_t i, struct str text)
{
	struct err *e = sql_check_exact_text(p->arena, &p->ex,
	    sql_exact_param(p->plan->prepared, i), text, p->params[i]);
	struct gw_env env;

	if (!e)
		return NULL;
	gw_session_env(
	    p->session, p->plan->catalog, &env.ex, env.path, &env.sql);
	return sql_refuse_or_warn(p->arena, &env.sql, e);
}

static struct err *
bind_param(
    struct gw_portal *p, uint32_t i, uint32_t type, const struct wire_bind *m)
{
	const struct wire_value *v = &m->params[i];
	int32_t typmod = sql_param_type(p->plan->prepared, i).typmod;
	struct err *e;

	if (v->null) {
		p->params[i] = val_null(type);
		return NULL;
	}
	if (wire_format_of(m->formats, m->n_formats, i)) {
		if (p->st->told)
			type = p->st->told[i];
		e = gw_charset_recv(p->arena, gw_session_charset(p->session),
		    type, v->bytes, &p->params[i]);
		if (err_is(e, ERRCODE_INVALID_BINARY_REPRESENTATION))
			e->message = arena_printf(p->arena,
			    "%s in bind parameter %u", e->message, i + 1);
		if (!e)
			e = ex_xml_check_received(
			    p->arena, &p->ex, p->params[i]);
		if (!e && type == p->plan->prepared->params[i])
			e = ex_assign_typmod(p->arena, typmod, &p->params[i]);
	} else {
		struct str text = v->bytes;

		TRY(gw_session_decode(p->session, &text));
		e = ex_in_assigned(
		    p->arena, &p->ex, type, typmod, text, &p->params[i]);
		if (!e)
			e = check_exact(p, i, text);
	}
	/* What the value points to is in the message: it goes with it. */
	if (!e)
		p->params[i] = val_copy(p->arena, p->params[i]);
	return e;
}

struct parameter {
	struct gw_portal *portal;
	uint32_t i;
	const struct wire_bind *m;
};

static struct err *
bind_param_ev(void *arg)
{
	const struct parameter *x = arg;

	return bind_param(
	    x->portal, x->i, x->portal->plan->prepared->params[x->i], x->m);
}

/* Other sessions run while a long value is read. */
static struct err *
read_param(struct gw_portal *p, uint32_t i, const struct wire_bind *m)
{
	struct parameter x = {p, i, m};

	if (m->params[i].null || m->params[i].bytes.len < EX_LONG_VALUE)
		return bind_param_ev(&x);
	return gw_session_guarded(p->session, p->plan->catalog,
	    (struct guard){.arena = p->arena}, bind_param_ev, &x);
}

static struct err *
bind_into(struct gw_session *s, struct gw_portal *p, const struct wire_bind *m)
{
	const struct sql_prepared *pr = p->plan ? p->plan->prepared : NULL;
	uint32_t want = pr ? pr->n_params : 0;
	uint32_t n = p->plan ? p->plan->n_columns : 0;

	if (m->n_params != want)
		return ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "bind message supplies %u parameters, but prepared "
		    "statement \"%.*s\" requires %u",
		    m->n_params, STR_FMT(m->statement), want);
	p->ex = gw_settings_derived(s->settings)->ex;
	p->ex.relation_id = gw_session_relation_id;
	p->ex.names = &gw_session_names;
	p->ex.arg = s;
	p->params = NEW_N(p->arena, struct val, want + 1);
	p->n_params = want;
	for (uint32_t i = 0; i < want; i++)
		TRY(read_param(p, i, m));
	/* Execute may get another plan. */
	if (want)
		TRY(gw_layout_fit_params(p));
	p->run->formats = arena_dup(
	    p->arena, m->results, (m->n_results + 1) * sizeof *m->results);
	p->run->n_formats = m->n_results;
	if (m->n_results > 1 && m->n_results != n)
		return ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "bind message has %u result formats but query has %u "
		    "columns",
		    m->n_results, n);
	return NULL;
}

static struct err *
do_bind(struct gw_session *s, struct str body, struct subject *about)
{
	struct gw_statement *st;
	struct gw_portal *p;
	struct wire_bind m;
	struct err *e;

	TRY(wire_bind_read(s->msg_arena, body, &m));
	TRY(gw_session_decode(s, &m.statement));
	TRY(gw_session_decode(s, &m.portal));
	TRY(find_statement(s, m.statement, &st));
	hold_subject(about, st);
	if (st->stmt)
		TRY(gw_txn_allow(s, s->msg_arena, st->stmt));
	TRY(gw_statement_plan_for_client(s, st, s->msg_arena));
	if (m.portal.len)
		TRY(gw_cursor_may_add(s, s->msg_arena, m.portal));
	if (!m.portal.len) {
		gw_portal_free(s->unnamed_portal);
		s->unnamed_portal = NULL;
	}
	p = gw_portal_new(s, st);
	e = bind_into(s, p, &m);
	if (e) {
		e = err_copy(s->msg_arena, e);
		gw_portal_free(p);
		return e;
	}
	if (m.portal.len)
		map_put(s->portals, m.portal, p);
	else
		s->unnamed_portal = p;
	wire_bind_complete(&s->out);
	return NULL;
}

static struct err *
do_describe(struct gw_session *s, struct str body, struct subject *about)
{
	struct wire_target t;
	struct gw_statement *st;
	struct gw_portal *p;

	TRY(wire_target_read(s->msg_arena, body, &t));
	TRY(gw_session_decode(s, &t.name));
	if (t.kind == 'P') {
		TRY(find_portal(s, t.name, &p));
		hold_subject(about, p->st);
		if (p->st->stmt)
			TRY(gw_txn_allow(s, s->msg_arena, p->st->stmt));
		return gw_session_describe_rows(
		    s, p->plan, p->run->formats, p->run->n_formats);
	}
	TRY(find_statement(s, t.name, &st));
	hold_subject(about, st);
	if (st->stmt)
		TRY(gw_txn_allow(s, s->msg_arena, st->stmt));
	TRY(gw_statement_plan_for_client(s, st, s->msg_arena));
	note_told(st);
	wire_parameter_description(&s->out,
	    st->stmt ? st->plan->prepared->params : NULL,
	    st->stmt ? st->plan->prepared->n_params : 0);
	return gw_session_describe_rows(s, st->plan, NULL, 0);
}

/* A portal that came to its end: what gives rows has no more, anything else is
 * not done twice, and neither is what has failed. */
static struct err *
run_again(struct gw_session *s, struct gw_portal *p, struct str name)
{
	if (p->plan->columns && !p->failed) {
		wire_command_complete(&s->out, gw_portal_tag(p, 0));
		return NULL;
	}
	return ERR(s->msg_arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "portal \"%.*s\" cannot be run", STR_FMT(name));
}

static struct err *
do_execute(struct gw_session *s, struct str body, struct subject *about)
{
	struct wire_execute m;
	struct gw_timing t;
	struct gw_portal *p;
	struct err *e;
	bool more;

	TRY(wire_execute_read(s->msg_arena, body, &m));
	TRY(gw_session_decode(s, &m.portal));
	TRY(find_portal(s, m.portal, &p));
	hold_subject(about, p->st);
	if (!p->st->stmt) {
		wire_empty_query(&s->out);
		return NULL;
	}
	TRY(gw_txn_allow(s, s->msg_arena, p->st->stmt));
	if (p->done || p->failed)
		return run_again(s, p, m.portal);
	gw_activity_query(s, p->st->stmt->text);
	gw_log_execute(p);
	TRY(gw_txn_pipeline(s, p->st->stmt));
	t = gw_timing_start(s);
	/* A routine that it calls may close it. */
	p->run->refs++;
	gw_activity_lend_query(
	    s, p->st->source.len ? p->st->source : p->st->stmt->text);
	e = gw_timing_run(&t, p, m.max_rows, &more);
	gw_activity_lend_query(s, STR_NONE);
	gw_log_query_end(s, p->st->stmt->text, p->st->stmt, 1);
	gw_timing_log(&t, s, p->st->stmt->text, e);
	if (e)
		e = err_copy(s->msg_arena, e);
	else if (more)
		wire_portal_suspended(&s->out);
	else
		wire_command_complete(&s->out, p->tag);
	gw_portal_free(p);
	return e;
}

static struct err *
do_close(struct gw_session *s, struct str body)
{
	struct wire_target t;

	TRY(wire_target_read(s->msg_arena, body, &t));
	TRY(gw_session_decode(s, &t.name));
	if (t.kind == 'P' && t.name.len) {
		gw_portal_free(map_del(s->portals, t.name));
	} else if (t.kind == 'P') {
		gw_portal_free(s->unnamed_portal);
		s->unnamed_portal = NULL;
	} else if (t.name.len) {
		gw_statement_unref(map_del(s->statements, t.name));
	} else {
		gw_statement_unref(s->unnamed);
		s->unnamed = NULL;
	}
	wire_close_complete(&s->out);
	return NULL;
}

static struct err *
commit_pipeline(struct gw_session *s)
{
	struct gw_timing t = gw_timing_start(s);
	struct err *e = gw_timing_implicit_end(&t, s, NULL);

	gw_timing_log(&t, s, IMPLICIT_COMMIT, e);
	if (e)
		gw_log_failure(s, IMPLICIT_COMMIT, true, e);
	return e;
}

static void
do_sync(struct gw_session *s)
{
	struct err *e = s->implicit ? commit_pipeline(s) : NULL;

	if (e)
		gw_session_error(s, e);
	s->skip_to_sync = false;
	/* Outside of a block the transaction is over, and with it the portals.
	 */
	if (s->txn == GW_TXN_IDLE)
		gw_session_drop_portals(s, NULL, false);
	gw_session_ready(s);
}

static struct err *
call_function(
    struct gw_session *s, struct gw_statement *st, const struct wire_bind *m)
{
	struct gw_timing t = gw_timing_start(s);
	struct gw_portal *p;
	struct err *e;
	bool more;

	if (m->n_params != st->n_given)
		return ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "function call message contains %u arguments but function "
		    "requires %u",
		    m->n_params, st->n_given);
	gw_activity_query(s, st->stmt->text);
	TRY(gw_txn_string(s, st->stmt, true));
	p = gw_portal_new(s, st);
	p->run->function_call = true;
	e = bind_into(s, p, m);
	if (!e) {
		gw_log_execute(p);
		e = gw_timing_run(&t, p, 0, &more);
	}
	gw_log_query_end(s, st->stmt->text, st->stmt, 1);
	gw_timing_log(&t, s, st->stmt->text, e);
	if (e)
		e = err_copy(s->msg_arena, e);
	gw_portal_free(p);
	return e;
}

static struct err *
do_function_call(struct gw_session *s, struct str body, struct subject *about)
{
	struct gw_statement *st;
	struct wire_parse query;
	struct wire_bind m;
	uint32_t function;
	struct err *e;

	TRY(wire_function_call_read(s->msg_arena, body, &function, &m));
	TRY(gw_function_call_query(s, s->msg_arena, function, &query));
	about->st = st = gw_statement_new(s);
	e = parse_into(s, st, &query);
	e = e ? err_copy(s->msg_arena, e) : call_function(s, st, &m);
	if (!e && !gw_activity_ending(s))
		do_sync(s);
	return e;
}

static struct err *
step(struct gw_session *s, uint8_t type, struct str body, struct subject *about)
{
	if ((type & WIRE_OVERSIZE) && s->in.no_memory)
		return err_detail(
		    ERR(s->msg_arena, ERRCODE_OUT_OF_MEMORY, "out of memory"),
		    "The server has no room for a message of this size.");
	switch (type) {
	case WIRE_PARSE:
		return do_parse(s, body, about);
	case WIRE_BIND:
		return do_bind(s, body, about);
	case WIRE_DESCRIBE:
		return do_describe(s, body, about);
	case WIRE_EXECUTE:
		return do_execute(s, body, about);
	case WIRE_CLOSE:
		return do_close(s, body);
	case WIRE_FLUSH:
		return NULL;
	case WIRE_FUNCTION_CALL:
		return do_function_call(s, body, about);
	case WIRE_FUNCTION_CALL | WIRE_OVERSIZE:
		return err_detail(
		    ERR(s->msg_arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			"function call arguments are too large"),
		    "A value may have 64 MB.");
	case WIRE_QUERY | WIRE_OVERSIZE:
	case WIRE_PARSE | WIRE_OVERSIZE:
		return err_hint(
		    ERR(s->msg_arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			"statement text is longer than %u bytes", SQL_TEXT_MAX),
		    "Send large values as parameters or with COPY.");
	case WIRE_BIND | WIRE_OVERSIZE:
		return err_detail(
		    ERR(s->msg_arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			"bind parameters are too large"),
		    "A value may have 64 MB, and all parameters of a statement "
		    "256 MB.");
	default:
		return ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "unexpected message type 0x%02X", type);
	}
}

void
gw_session_extended(struct gw_session *s, uint8_t type, struct str body)
{
	struct subject about = {.st = NULL};
	struct err *e;

	if (type == WIRE_SYNC) {
		do_sync(s);
		return;
	}
	if (s->skip_to_sync)
		return;
	e = step(s, type, body, &about);
	if (e)
		log_failure(s, &about, e);
	gw_statement_unref(about.st);
	if (!e || gw_activity_ending(s))
		return;
	e = gw_txn_implicit_end(s, e);
	gw_session_error(s, e);
	gw_txn_failed(s);
	s->skip_to_sync = true;
	/* These have their own end; the others wait for Sync. */
	if ((type & ~WIRE_OVERSIZE) == WIRE_FUNCTION_CALL ||
	    type == (WIRE_QUERY | WIRE_OVERSIZE))
		do_sync(s);
}
