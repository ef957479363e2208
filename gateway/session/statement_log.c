#include "gateway/session/statement_log.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/conf_online.h"
#include "base/log_text.h"
#include "base/utf8.h"
#include "gateway/session/activity.h"
#include "gateway/session/identity.h"
#include "gateway/session/log_cipher.h"
#include "gateway/session/login.h"
#include "gateway/session/session_int.h"
#include "gateway/session/speculate.h"
#include "gateway/settings/settings_base.h"
#include "gateway/worker/lock_wait.h"
#include "sql/bind/compatibility.h"
#include "sql/parse/lex.h"
#include "sql/parse/redact.h"

#define TEXT_MAX       8192u /* bytes of a statement or message in a line */
#define NAME_MAX_BYTES 256u

/* ---- options ---- */

static const struct conf_item options[] = {GW_LOG_ITEMS};
#define N_OPTIONS (sizeof options / sizeof *options)

struct err *
gw_log_check_options(struct arena *a, const struct conf *c)
{
	for (size_t i = 0; c && i < N_OPTIONS; i++)
		TRY(gw_setting_check_base(
		    a, options[i].name, conf_text(c, options[i].name)));
	return NULL;
}

static struct err *
check_change(struct arena *a, const struct conf *c, struct conf_candidate *x)
{
	(void)c;
	for (size_t i = 0; i < N_OPTIONS; i++)
		if (strcmp(x->name, options[i].name) == 0)
			return gw_setting_check_base(a, x->name, x->text);
	return NULL;
}

void
gw_log_watch_options(const struct conf *c)
{
	conf_add_checker(c, check_change);
}

/* ---- fields ---- */

void
gw_log_put_session(struct buf *fields, const struct gw_session *s)
{
	struct str login = gw_identity_login_name(s);

	buf_printf(fields, " pid=%u", s->pid);
	log_put_text(fields, "user", s->user, NAME_MAX_BYTES);
	if (!str_eq(login, s->user))
		log_put_text(fields, "login", login, NAME_MAX_BYTES);
	log_put_text(fields, "database", s->database_name, NAME_MAX_BYTES);
	log_put_text(
	    fields, "client", str_c(stream_peer(s->stream)), NAME_MAX_BYTES);
	log_put_text(fields, "application",
	    str_c(gw_setting_get(s->settings, "application_name")),
	    NAME_MAX_BYTES);
}

static void
put_redacted(struct buf *fields, const char *key, struct str text,
    enum sql_text_kind kind)
{
	struct buf shown;

	buf_init(&shown, fields->arena);
	sql_redact(&shown, text, kind, TEXT_MAX);
	log_put_text(fields, key, buf_view(&shown), TEXT_MAX);
}

static bool
has_arguments(struct sql_lexer ahead)
{
	return sql_token_is_char(ahead.text, sql_lex_next(&ahead), '(');
}

/* Whether the text passes arguments to a sensitive prepared statement. After so
 * many different ones it is assumed to, which bounds the time. */
#define PREPARED_MAX 8u
static bool
executes_sensitive(const struct gw_session *s, struct arena *a, struct str text)
{
	struct sql_lexer lexer = {.text = utf8_clip(text, SQL_SENSITIVE_SCAN)};
	const struct gw_statement *last = NULL;
	struct sql_token t, before = {SQL_TOK_END, 0, 0};
	unsigned checked = 0;

	for (; (t = sql_lex_next(&lexer)).kind; before = t) {
		const struct gw_statement *st;

		if (!sql_token_is_word(text, before, "execute") ||
		    (t.kind != SQL_TOK_WORD && t.kind != SQL_TOK_QUOTED))
			continue;
		st = map_get(s->statements, str_c(sql_token_name(a, text, t)));
		/* The same query string may have deallocated it. */
		if (!st && has_arguments(lexer))
			return true;
		if (!st || !st->stmt || st == last)
			continue;
		if (++checked > PREPARED_MAX ||
		    sql_is_sensitive(st->stmt->text))
			return true;
		last = st;
	}
	return false;
}

bool
gw_log_is_sensitive(
    const struct gw_session *s, struct arena *a, struct str text)
{
	return sql_is_sensitive(text) || executes_sensitive(s, a, text);
}

static enum sql_text_kind
kind_of_valid(const struct gw_session *s, struct arena *a, struct str text)
{
	return gw_log_is_sensitive(s, a, text) ? SQL_TEXT_SENSITIVE
					       : SQL_TEXT_VERBATIM;
}

void
gw_log_put_statement(struct buf *fields, const struct gw_session *s,
    struct str text, const struct err *e)
{
	put_redacted(fields, "statement", text,
	    e && err_is(e, ERRCODE_SYNTAX_ERROR)
		? SQL_TEXT_INVALID
		: kind_of_valid(s, fields->arena, text));
}

static struct buf
begin_line(const struct gw_session *s)
{
	struct buf fields;

	buf_init(&fields, arena_new(NULL, "log line"));
	gw_log_put_session(&fields, s);
	return fields;
}

static void
end_line(const struct gw_session *s, const char *event, struct buf *fields)
{
	log_always(s->world, "sql", event, fields);
	arena_free(fields->arena);
}

/* ---- log_statement ---- */

static bool
logs_secrets(const struct gw_session *s)
{
	return strcmp(gw_setting_get(s->settings, "skaidb.log_secrets"),
		   "on") == 0;
}

struct whole {
	struct str text;
	enum sql_text_kind kind;
	struct buf shown;
};

static void
redact_whole(void *arg)
{
	struct whole *w = arg;

	sql_redact(&w->shown, w->text, w->kind, SQL_REDACT_WHOLE);
}

/* Logs all of a text that its line could not hold. Otherwise a client could
 * hide a statement behind 8 kB of others. It can yield. */
static void
log_parts(struct gw_session *s, struct str text, enum sql_text_kind kind)
{
	struct arena *a = arena_new(NULL, "long log text");
	struct whole w = {text, .kind = kind};
	struct str rest;

	buf_init(&w.shown, a);
	fiber_compute(s->world, redact_whole, &w);
	rest = buf_view(&w.shown);
	for (unsigned n = 1; rest.len; n++) {
		struct str part = utf8_clip(rest, TEXT_MAX);
		struct buf fields = begin_line(s);

		ASSERT(part.len);
		buf_printf(&fields, " part=%u", n);
		log_put_text(&fields, "text", part, part.len * LOG_ESCAPED_MAX);
		end_line(s, "statement_part", &fields);
		rest = str_skip(rest, part.len);
		fiber_yield(s->world);
	}
	arena_free(a);
}

static bool
masks_constants(struct str text, enum sql_text_kind kind)
{
	struct sql_lexer lexer = {.text = text};
	enum sql_token_kind t;

	if (kind != SQL_TEXT_DYNAMIC)
		return kind == SQL_TEXT_SENSITIVE;
	if (text.len > TEXT_MAX || sql_is_sensitive(text))
		return true;
	while ((t = sql_lex_next(&lexer).kind))
		if (t == SQL_TOK_STRING || t == SQL_TOK_LITERAL ||
		    t == SQL_TOK_NUMBER)
			return true;
	return false;
}

/* Logs a text of which the preceding line has hidden something. Otherwise a
 * client could hide any constant by adding a sensitive word. It can yield. */
static void
log_encrypted(struct gw_session *s, const char *event, struct str text)
{
	for (unsigned n = 1; text.len; n++) {
		struct str part = utf8_clip(text, GW_LOG_PLAIN_MAX);
		struct buf fields = begin_line(s);
		uint8_t salt[CL_NONCE];

		ASSERT(part.len);
		world_random(s->world, salt, sizeof salt);
		buf_printf(&fields, " part=%u text=\"%.*s\"", n,
		    STR_FMT(gw_log_encrypt(
			fields.arena, gw_worker_log_secret(s->w), salt, part)));
		end_line(s, event, &fields);
		text = str_skip(text, part.len);
		if (text.len)
			fiber_yield(s->world);
	}
}

/* The grammar makes these strings passwords, and they can have no other effect.
 * So not even the encrypted text has them. */
static void
put_without_password(struct buf *out, const struct sql_stmt *stmt)
{
	struct sql_lexer lexer = {.text = stmt->text};
	bool in_password = false;
	struct sql_token t;
	size_t copied = 0;

	while ((stmt->kind == SQL_STMT_CREATE_ROLE ||
		   stmt->kind == SQL_STMT_ALTER_ROLE) &&
	       (t = sql_lex_next(&lexer)).kind) {
		if (t.kind != SQL_TOK_STRING && t.kind != SQL_TOK_LITERAL) {
			in_password =
			    sql_token_is_word(lexer.text, t, "password");
		} else if (in_password) {
			buf_put(out, lexer.text.p + copied, t.start - copied);
			buf_str(out, STR(SQL_SECRET));
			copied = t.end;
		}
	}
	buf_str(out, str_skip(lexer.text, copied));
}

/* Completes the line of a statement. `text` consists of `stmts`. */
static void
log_rest(struct gw_session *s, struct str text, enum sql_text_kind kind,
    bool cut, const struct sql_stmt *stmts, size_t n)
{
	struct buf whole;

	if (cut)
		log_parts(s, text, kind);
	if (!masks_constants(text, kind))
		return;
	buf_init(&whole, arena_new(NULL, "masked statements"));
	for (size_t i = 0; i < n; i++) {
		buf_str(&whole, i ? STR("; ") : STR(""));
		put_without_password(&whole, &stmts[i]);
	}
	log_encrypted(s, "encrypted_statement", buf_view(&whole));
	arena_free(whole.arena);
}

struct gw_masked
gw_log_mask(struct gw_session *s, struct arena *a, const struct sql_stmt *stmt,
    struct str text, bool tainted)
{
	struct whole w = {
	    text, .kind = tainted ? SQL_TEXT_DYNAMIC : SQL_TEXT_SENSITIVE};
	struct buf hidden;

	if (logs_secrets(s) || !(tainted ? masks_constants(text, w.kind)
					 : gw_log_is_sensitive(s, a, text)))
		return (struct gw_masked){text, STR("")};
	buf_init(&w.shown, arena_new(NULL, "long log text"));
	if (text.len > TEXT_MAX)
		fiber_compute(s->world, redact_whole, &w);
	else
		redact_whole(&w);
	arena_adopt(a, w.shown.arena);
	buf_init(&hidden, a);
	if (stmt)
		put_without_password(&hidden, stmt);
	return (struct gw_masked){buf_view(&w.shown), buf_view(&hidden)};
}

/* Appends the fields of a statement. Returns whether some text was left out. */
static bool
put_command(struct buf *fields, const struct sql_stmt *stmt, struct str text,
    enum sql_text_kind kind)
{
	size_t start;

	log_put_text(fields, "command", str_c(sql_tag(stmt)), NAME_MAX_BYTES);
	start = fields->len;
	put_redacted(fields, "statement", text, kind);
	return text.len > TEXT_MAX || fields->len - start > TEXT_MAX;
}

static const struct sql_stmt *
prepared_by(const struct gw_session *s, const struct sql_stmt *execute)
{
	const struct gw_statement *st =
	    map_get(s->statements, str_c(execute->u.execute.name));

	return st ? st->stmt : NULL;
}

static bool
analyzes(struct gw_session *s, const struct sql_explain *explain)
{
	const struct sql_option *o =
	    sql_option_find(&explain->options, "analyze");
	bool on = false;

	return o && !sql_option_bool(s->msg_arena, o, &on) && on;
}

/* Returns the statement that decides how `stmt` is logged, or NULL. */
static const struct sql_stmt *
deciding(struct gw_session *s, const struct sql_stmt *stmt)
{
	if (stmt->kind == SQL_STMT_EXPLAIN)
		stmt =
		    analyzes(s, &stmt->u.explain) ? stmt->u.explain.stmt : NULL;
	if (stmt && stmt->kind == SQL_STMT_EXECUTE)
		stmt = prepared_by(s, stmt);
	if (stmt && stmt->kind == SQL_STMT_PREPARE)
		stmt = stmt->u.prepare.stmt;
	return stmt;
}

/* Returns the lowest value of log_statement that logs it, as in PostgreSQL. */
static enum gw_log_class
class_of(struct gw_session *s, const struct sql_stmt *stmt)
{
	stmt = deciding(s, stmt);
	if (!stmt)
		return GW_LOG_ALL;
	switch (stmt->kind) {
	case SQL_STMT_INSERT:
	case SQL_STMT_UPDATE:
	case SQL_STMT_DELETE:
	case SQL_STMT_MERGE:
	case SQL_STMT_TRUNCATE:
		return GW_LOG_MOD;
	case SQL_STMT_COPY:
		return stmt->u.copy.from ? GW_LOG_MOD : GW_LOG_ALL;
	case SQL_STMT_VACUUM:
		return stmt->u.vacuum.cluster ? GW_LOG_DDL : GW_LOG_ALL;
	case SQL_STMT_REINDEX:
		return GW_LOG_ALL;
	default:
		return gw_utility_writes(stmt) ? GW_LOG_DDL : GW_LOG_ALL;
	}
}

static enum gw_log_class
wanted_class(const struct gw_session *s)
{
	enum gw_log_class wanted =
	    gw_settings_derived(s->settings)->log_statement;

	if (s->login && s->login->visited_log_class > wanted)
		wanted = s->login->visited_log_class;
	return wanted;
}

static bool
is_logged(struct gw_session *s, const struct sql_stmt *stmt)
{
	enum gw_log_class wanted = wanted_class(s);

	return wanted != GW_LOG_NONE && class_of(s, stmt) <= wanted;
}

/* `command` names the statement even if a long text is cut before it. */
void
gw_log_query(struct gw_session *s, struct str text,
    const struct sql_stmt *stmts, size_t n)
{
	enum sql_text_kind kind;
	struct buf fields;
	size_t i = 0;
	bool cut;

	while (i < n && !is_logged(s, &stmts[i]))
		i++;
	if (i == n)
		return;
	fields = begin_line(s);
	kind = logs_secrets(s) ? SQL_TEXT_VERBATIM
			       : kind_of_valid(s, fields.arena, text);
	cut = put_command(&fields, &stmts[i], text, kind);
	end_line(s, "statement", &fields);
	log_rest(s, text, kind, cut, stmts, n);
}

/* The text may come from constants that were masked in any earlier statement,
 * such as the routine's definition. So any of its
 * constants may be a secret. */
static struct err *
log_dynamic(struct gw_session *s, struct arena *a, const struct sql_stmt *stmt,
    struct str text, const struct sql_stmt *all, size_t n)
{
	const enum sql_text_kind kind =
	    logs_secrets(s) ? SQL_TEXT_VERBATIM : SQL_TEXT_DYNAMIC;
	struct buf fields;
	bool cut;

	TRY(gw_speculation_refuse(s, a));
	fields = begin_line(s);
	cut = put_command(&fields, stmt, text, kind);
	end_line(s, "dynamic_statement", &fields);
	log_rest(s, text, kind, cut, all, n);
	return NULL;
}

struct err *
gw_parse_dynamic(struct gw_session *s, struct arena *a, struct str text,
    struct sql_stmt **stmts, size_t *n)
{
	TRY(gw_session_parse(s, a, text, stmts, n));
	for (size_t i = 0; i < *n; i++)
		if (is_logged(s, &(*stmts)[i]))
			return log_dynamic(
			    s, a, &(*stmts)[i], text, *stmts, *n);
	return NULL;
}

/* A body can have commands of any class. */
struct err *
gw_log_inner_body(struct gw_portal *p)
{
	struct gw_session *s = p->session;
	const struct sql_stmt *stmt = p->st->stmt;

	if (!s->nesting.routine || wanted_class(s) == GW_LOG_NONE ||
	    (stmt->kind != SQL_STMT_DO &&
		stmt->kind != SQL_STMT_CREATE_FUNCTION))
		return NULL;
	return log_dynamic(s, p->arena, stmt, stmt->text, stmt, 1);
}

static void
put_literal(struct buf *list, struct str value, size_t max)
{
	struct str shown = utf8_clip(value, max);

	buf_u8(list, '\'');
	for (size_t i = 0; i < shown.len; i++) {
		if (shown.p[i] == '\'')
			buf_u8(list, '\'');
		buf_u8(list, (uint8_t)shown.p[i]);
	}
	buf_str(list, shown.len < value.len ? STR("...'") : STR("'"));
}

/* One sensitive value makes all of them sensitive: it may be the name of a
 * setting, or a statement for format(). Returns the list if it is hidden, in
 * `a`. */
static struct str
put_parameters(struct buf *fields, struct arena *a, struct gw_portal *p)
{
	struct gw_session *s = p->session;
	long max = strtol(
	    gw_setting_get(s->settings, "log_parameter_max_length"), NULL, 10);
	struct buf list, value;
	struct gw_env env;
	bool masks = !logs_secrets(s), sensitive;

	if (!p->n_params || !max)
		return STR_NONE;
	sensitive = masks && gw_log_is_sensitive(s, a, p->st->stmt->text);
	buf_init(&list, a);
	buf_init(&value, a);
	(void)gw_env_now(s, &env);
	for (uint32_t i = 0; i < p->n_params && list.len <= TEXT_MAX; i++) {
		buf_printf(&list, "%s$%u = ", i ? ", " : "", i + 1);
		if (p->params[i].null) {
			buf_str(&list, STR("NULL"));
			continue;
		}
		value.len = 0;
		ex_out(&value, &env.ex, p->params[i]);
		sensitive =
		    sensitive || (masks && sql_is_sensitive(buf_view(&value)));
		put_literal(&list, buf_view(&value),
		    max < 0 || max > TEXT_MAX ? TEXT_MAX : (size_t)max);
	}
	log_put_text(fields, "parameters",
	    sensitive ? STR(SQL_SECRET) : buf_view(&list), TEXT_MAX);
	return sensitive ? buf_view(&list) : STR_NONE;
}

void
gw_log_execute(struct gw_portal *p)
{
	struct gw_session *s = p->session;
	const struct sql_stmt *stmt = p->st->stmt;
	enum sql_text_kind kind;
	struct buf fields;
	struct str hidden;
	struct arena *a;
	bool cut;

	/* Parse or Bind may have made the visit. */
	if (s->login)
		s->login->log_class_rose = false;
	if (!is_logged(s, stmt))
		return;
	fields = begin_line(s);
	kind = logs_secrets(s) ? SQL_TEXT_VERBATIM
			       : kind_of_valid(s, fields.arena, stmt->text);
	cut = put_command(&fields, stmt, stmt->text, kind);
	a = arena_new(NULL, "logged parameters");
	hidden = put_parameters(&fields, a, p);
	end_line(s, p->run->opened ? "fetch" : "statement", &fields);
	if (!p->run->opened) {
		log_rest(s, stmt->text, kind, cut, stmt, 1);
		log_encrypted(s, "encrypted_parameters", hidden);
	}
	arena_free(a);
}

static enum gw_log_class
class_named(struct str name)
{
	return str_ieq(name, STR("all"))   ? GW_LOG_ALL
	       : str_ieq(name, STR("mod")) ? GW_LOG_MOD
	       : str_ieq(name, STR("ddl")) ? GW_LOG_DDL
					   : GW_LOG_NONE;
}

void
gw_log_visit(struct gw_session *s, struct arena *a, uint32_t database)
{
	const enum gw_log_class wanted =
	    class_named(gw_login_default(s, a, database, "log_statement"));

	if (wanted > s->login->visited_log_class &&
	    wanted > gw_settings_derived(s->settings)->log_statement) {
		s->login->visited_log_class = (uint8_t)wanted;
		s->login->log_class_rose = true;
	}
}

void
gw_log_query_end(struct gw_session *s, struct str text,
    const struct sql_stmt *stmts, size_t n)
{
	if (!s->login || !s->login->log_class_rose)
		return;
	s->login->log_class_rose = false;
	gw_log_query(s, text, stmts, n);
}

/* ---- RAISE ---- */

/* In the log, LOG is more severe than ERROR. */
static size_t
rank_of(const char *level)
{
	static const char *const levels[] = {
	    "debug", "info", "notice", "warning", "error", "log", "fatal"};
	size_t i = 0;

	while (i < sizeof levels / sizeof *levels &&
	       !str_has_prefix(str_c(level), str_c(levels[i])))
		i++;
	return i;
}

bool
gw_log_admits(
    const struct gw_session *s, const char *parameter, const char *level)
{
	return rank_of(level) >=
	       rank_of(gw_setting_get(s->settings, parameter));
}

static void
put_message(struct buf *fields, const char *key, const char *text)
{
	if (text)
		put_redacted(fields, key, str_c(text), SQL_TEXT_MESSAGE);
}

/* The outer lines of the context quote statements, so they are left out. Only a
 * query's first line has its text, whose redaction takes time for each byte. */
void
gw_log_raise(struct gw_session *s, const char *level, const struct err *e)
{
	struct str text = gw_activity_lent_query(s);
	struct buf fields;

	if (!gw_log_admits(s, "log_min_messages", level) ||
	    gw_speculation_refuse(s, s->msg_arena))
		return;
	fields = begin_line(s);
	buf_printf(&fields, " severity=%s sqlstate=%s", level, e->sqlstate);
	put_message(&fields, "message", e->message);
	put_message(&fields, "detail", e->detail);
	put_message(&fields, "hint", e->hint);
	if (e->context)
		log_put_text(&fields, "context",
		    str_of(e->context, strcspn(e->context, "\n")),
		    NAME_MAX_BYTES);
	if (text.len && gw_activity_first_mention(s))
		gw_log_put_statement(&fields, s, text, NULL);
	end_line(s, "raise", &fields);
}

/* ---- log_lock_waits ---- */

/* A session waits for another transaction by locking its outcome row. */
static void
put_lock(struct buf *fields, const struct gw_lock_wait *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->stmt->worker->catalog);
	const struct cl_table *t = cl_catalog_table(c, w->table);

	buf_printf(fields, " lock=%s",
	    w->table == CL_TABLE_OUTCOMES ? "transaction" : w->kind);
	if (t && t->index)
		t = cl_catalog_table(c, t->index->table);
	if (t)
		log_put_text(fields, "relation", t->name, NAME_MAX_BYTES);
	if (!w->table)
		buf_printf(fields, " key=%" PRId64, (int64_t)w->key);
}

void
gw_log_lock_wait(void *session, const struct gw_lock_wait *w, const char *event)
{
	const struct gw_session *s = gw_session_of(session);
	uint64_t us = world_mono_us(s->world) - w->begun_us;
	struct buf fields = begin_line(s);

	put_lock(&fields, w);
	buf_printf(&fields, " waited_ms=%" PRIu64 ".%03u", us / 1000,
	    (unsigned)(us % 1000));
	if (w->since_level_11)
		put_message(&fields, "hint", SQL_RELEASE_10_HINT);
	gw_log_put_statement(&fields, s, gw_activity_lent_query(s), NULL);
	end_line(s, event, &fields);
}
