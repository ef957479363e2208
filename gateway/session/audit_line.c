#include "gateway/session/audit_line.h"

#include <inttypes.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/log_queue.h"
#include "base/mutate.h"
#include "base/utf8.h"
#include "gateway/session/log_cipher.h"
#include "gateway/session/login.h"
#include "gateway/session/statement_log.h"
#include "gateway/session/txn/txn_nested.h"
#include "sql/parse/redact.h"

/* Even with every byte escaped, a part fits into an empty pipe. */
#define PART_MAX 8192u
#define PAUSE_US 5000u
/* Beyond so many lines of one statement, a restart repeats them. */
#define REMEMBERED_MAX 8192u
#define NOTICES_MAX    (64u << 10) /* bytes that wait for the statement's end */
#define NOT_LOGGED     "<not logged>"

struct delayed {
	struct arena *arena;
	struct buf message;
	size_t body; /* the offset of what follows the numbers */
};

struct gw_audit_state {
	uint64_t statements; /* that have had a line */
	/* The rest is of the client's running statement. */
	struct arena *arena; /* NULL before its first line */
	uint64_t substatements;
	bool judged, sensitive; /* see is_tainted */
	uint64_t *written;      /* hashes of the lines */
	uint32_t n_written, written_cap;
	struct map *undone; /* how many lines have each hash */
	struct delayed *delayed;
	uint32_t n_delayed, delayed_cap;
	/* By portal: its substatement number, and the routines that it calls.
	 */
	struct map *portals;
	struct arena *portals_arena;
	struct buf notices; /* C strings */
};

static const char *
setting(const struct gw_session *s, const char *name)
{
	return gw_setting_get(s->settings, name);
}

static bool
is_on(const struct gw_session *s, const char *name)
{
	return strcmp(setting(s, name), "on") == 0;
}

static struct gw_audit_state *
begin_statement(struct gw_session *s)
{
	struct gw_audit_state *st = s->login->audit;

	if (!st)
		st = s->login->audit = NEW(s->arena, struct gw_audit_state);
	if (st->arena)
		return st;
	*st = (struct gw_audit_state){.statements = st->statements + 1,
	    .arena = arena_new(s->arena, "audit")};
	st->portals_arena = arena_new(st->arena, "audited portals");
	st->portals = map_new(st->portals_arena);
	buf_init(&st->notices, st->arena);
	return st;
}

/* Object 0 has the portal's substatement number. A new entry is 0. */
static uint64_t *
entry_of(struct gw_audit_state *st, const struct gw_portal *p, uint64_t object)
{
	const uint64_t key[] = {p->run->number, object};
	uint64_t *entry = map_get(st->portals, str_of(key, sizeof key));

	if (entry)
		return entry;
	if (map_count(st->portals) >= REMEMBERED_MAX) {
		arena_reset(st->portals_arena);
		st->portals = map_new(st->portals_arena);
	}
	entry = NEW(st->portals_arena, uint64_t);
	map_put(st->portals, str_of(key, sizeof key), entry);
	return entry;
}

bool
gw_audit_first_use(const struct gw_portal *p, uint32_t id, bool on_update)
{
	return !(*entry_of(
	    begin_statement(p->session), p, (uint64_t)id << 1 | on_update))++;
}

/* ---- the server's log ---- */

/* A `patient` caller has already run its statement, and so must not give up. */
static struct err *
put_line(struct gw_session *s, struct arena *a, const char *event,
    const struct buf *fields, bool patient)
{
	const struct str line =
	    log_format(s->world, LOG_INFO, "audit", event, fields);
	const char *type = s->ops.wait_type, *name = s->ops.wait_event;
	bool cancelled = false;
	enum log_outcome outcome;
	struct err *e = NULL;

	while (!e && (outcome = log_try(line)) == LOG_BUSY) {
		s->ops.wait_type = "IO";
		s->ops.wait_event = "AuditLogWrite";
		if (patient && !gw_worker_stopping(s->w)) {
			cancelled |= fiber_cancelled(s->fiber);
			fiber_uncancel(s->fiber);
		}
		(void)fiber_sleep(s->world, world_mono_us(s->world) + PAUSE_US);
		if (s->stmt)
			gw_stmt_progress(s->stmt);
		if (gw_worker_stopping(s->w))
			e = ERR(a, ERRCODE_ADMIN_SHUTDOWN,
			    "canceling the wait for the audit log due to "
			    "shutdown");
		else if (!patient)
			e = gw_stmt_check(s->stmt, a);
	}
	s->ops.wait_type = type;
	s->ops.wait_event = name;
	if (cancelled)
		fiber_cancel(s->fiber);
	if (e || outcome == LOG_WRITTEN)
		return e;
	return ERR(a, ERRCODE_IO_ERROR, "could not write to the audit log");
}

/* A long text takes several lines, so that nothing can hide behind its start.
 */
static struct err *
put_parts(struct gw_session *s, struct arena *a, struct str text, bool secret,
    bool patient)
{
	const size_t max = secret ? GW_LOG_PLAIN_MAX : PART_MAX;
	const bool numbered = secret || text.len > max;
	struct arena *scratch = arena_new(NULL, "audit line");
	struct err *e = NULL;

	for (unsigned n = 1; !e && text.len; n++) {
		struct str part = utf8_clip(text, max);
		uint8_t salt[CL_NONCE];
		struct buf fields;

		ASSERT(part.len);
		text = str_skip(text, part.len);
		buf_init(&fields, scratch);
		gw_log_put_session(&fields, s);
		if (numbered)
			buf_printf(&fields, " part=%u", n);
		if (secret) {
			world_random(s->world, salt, sizeof salt);
			part = gw_log_encrypt(
			    scratch, gw_worker_log_secret(s->w), salt, part);
		}
		log_put_text(&fields, secret ? "text" : "message", part,
		    part.len * LOG_ESCAPED_MAX);
		e = put_line(s, a, secret ? "encrypted_statement" : "audit",
		    &fields, patient);
		arena_reset(scratch);
		if (text.len)
			fiber_yield(s->world);
	}
	arena_free(scratch);
	return e;
}

/* ---- the client ---- */

static size_t
client_rank(const char *level)
{
	static const char *const levels[] = {"debug5", "debug4", "debug3",
	    "debug2", "debug1", "log", "notice", "warning", "error", "info"};
	size_t i = 0;

	while (i < sizeof levels / sizeof *levels && strcmp(level, levels[i]))
		i++;
	return i;
}

static void
send_notices(struct gw_session *s, struct gw_audit_state *st)
{
	const char *level = setting(s, "pgaudit.log_level");
	const char *shown = level[0] == 'd'   ? "DEBUG"
			    : level[0] == 'l' ? "LOG"
			    : level[0] == 'n' ? "NOTICE"
			    : level[0] == 'w' ? "WARNING"
					      : "INFO";
	struct cur all = cur_of(buf_view(&st->notices));
	struct arena *a = arena_new(NULL, "audit notices");

	while (all.left) {
		const struct str text = cur_cstr(&all);
		struct err *e = ERR(
		    a, ERRCODE_SUCCESSFUL_COMPLETION, "%.*s", STR_FMT(text));

		e->severity = ERR_NOTICE;
		gw_session_notice_as(s, a, e, shown);
	}
	st->notices.len = 0;
	arena_free(a);
}

/* A restart takes back the client's output, so the notices wait. */
static struct err *
tell_client(struct gw_session *s, struct arena *a, struct str message)
{
	struct gw_audit_state *st = s->login->audit;

	if (!is_on(s, "pgaudit.log_client") ||
	    client_rank(setting(s, "pgaudit.log_level")) <
		client_rank(setting(s, "client_min_messages")))
		return NULL;
	buf_str(&st->notices, message);
	buf_u8(&st->notices, 0);
	if (st->notices.len <= NOTICES_MAX)
		return NULL;
	send_notices(s, st);
	return gw_nested_flush(s, a);
}

/* ---- repeats ---- */

static struct err *
emit(struct gw_session *s, struct arena *a, const struct delayed *line,
    bool patient)
{
	struct gw_audit_state *st = s->login->audit;
	const struct str message = buf_view(&line->message);
	const uint64_t hash =
	    XXH3_64bits(message.p + line->body, message.len - line->body);
	uint32_t *undone =
	    st->undone ? map_get(st->undone, MAP_KEY(&hash)) : NULL;
	const bool is_new = !undone || !*undone;

	if (is_new)
		TRY(put_parts(s, a, message, false, patient));
	else
		--*undone;
	if (st->n_written < REMEMBERED_MAX) {
		st->written = arena_more(st->arena, st->written, st->n_written,
		    &st->written_cap, sizeof hash);
		st->written[st->n_written++] = hash;
	}
	return is_new ? tell_client(s, a, message) : NULL;
}

struct gw_audit_mark
gw_audit_mark(const struct gw_session *s)
{
	const struct gw_audit_state *st = s->login ? s->login->audit : NULL;

	return st && st->arena
		   ? (struct gw_audit_mark){st->n_written, st->n_delayed}
		   : (struct gw_audit_mark){0};
}

static void
drop_delayed(struct gw_audit_state *st, uint32_t from)
{
	while (st->n_delayed > from)
		arena_free(st->delayed[--st->n_delayed].arena);
}

void
gw_audit_rewind(struct gw_session *s, struct gw_audit_mark m)
{
	struct gw_audit_state *st = s->login ? s->login->audit : NULL;

	if (!st || !st->arena || mutate("audit_repeats_restarts"))
		return;
	drop_delayed(st, m.delayed);
	if (!st->undone)
		st->undone = map_new(st->arena);
	while (st->n_written > m.written) {
		const uint64_t hash = st->written[--st->n_written];
		uint32_t *n = map_get(st->undone, MAP_KEY(&hash));

		if (!n && map_count(st->undone) < REMEMBERED_MAX) {
			n = NEW(st->arena, uint32_t);
			map_put(st->undone, MAP_KEY(&hash), n);
		}
		if (n)
			++*n;
	}
}

/* ---- fields ---- */

static void
put_field(struct buf *b, struct str text)
{
	bool quoted = false;

	for (size_t i = 0; i < text.len && !quoted; i++)
		quoted = text.p[i] && strchr(",\"\n\r", text.p[i]);
	if (!quoted) {
		buf_str(b, text);
		return;
	}
	buf_u8(b, '"');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '"')
			buf_u8(b, '"');
		buf_u8(b, (uint8_t)text.p[i]);
	}
	buf_u8(b, '"');
}

/* Returns whether a value may be a secret. */
static bool
put_parameters(struct buf *list, const struct gw_portal *p)
{
	const struct gw_session *s = p->session;
	const unsigned long max =
	    strtoul(setting(s, "pgaudit.log_parameter_max_size"), NULL, 10);
	bool sensitive = false;
	struct buf value;

	buf_init(&value, list->arena);
	for (uint32_t i = 0; i < p->n_params; i++) {
		value.len = 0;
		if (!p->params[i].null)
			ex_out(&value, &p->ex, p->params[i]);
		if (i)
			buf_u8(list, ',');
		if (max && value.len > max) {
			buf_str(list, STR("<long param suppressed>"));
			continue;
		}
		sensitive = sensitive || sql_is_sensitive(buf_view(&value));
		put_field(list, buf_view(&value));
	}
	return sensitive;
}

/* A routine can pass a secret of the client's statement on to its own. */
static bool
is_tainted(const struct gw_audited *x)
{
	struct gw_session *s = x->session;
	struct gw_audit_state *st = s->login->audit;
	const struct gw_portal *top = s->nesting.portal;

	if (!top || !s->nesting.routine)
		return false;
	while (top->run->outer)
		top = top->run->outer;
	if (!st->judged)
		st->sensitive =
		    gw_log_is_sensitive(s, x->arena, top->st->stmt->text);
	st->judged = true;
	return st->sensitive;
}

/* Sets x->shown, and logs an encrypted copy of what that hides. */
static struct err *
describe(struct gw_audited *x)
{
	struct gw_session *s = x->session;
	const bool has_list = is_on(s, "pgaudit.log_parameter");
	const bool tainted = is_tainted(x);
	struct gw_masked text = {STR(NOT_LOGGED), STR("")};
	struct buf shown, list, hidden;
	bool hides_list = false;

	buf_init(&shown, x->arena);
	buf_init(&list, x->arena);
	if (has_list && x->bound)
		hides_list = put_parameters(&list, x->bound);
	if (is_on(s, "pgaudit.log_statement"))
		text = gw_log_mask(s, x->arena,
		    x->portal ? x->portal->st->stmt : NULL, x->text, tainted);
	hides_list = list.len && !is_on(s, "skaidb.log_secrets") &&
		     (hides_list || tainted ||
			 gw_log_is_sensitive(s, x->arena, x->text));
	put_field(&shown, text.shown);
	buf_u8(&shown, ',');
	put_field(&shown, !has_list                        ? STR(NOT_LOGGED)
			  : hides_list                     ? STR(SQL_SECRET)
			  : x->bound && x->bound->n_params ? buf_view(&list)
							   : STR("<none>"));
	x->shown = buf_view(&shown);
	buf_init(&hidden, x->arena);
	buf_str(&hidden, text.hidden);
	if (hides_list)
		buf_printf(&hidden, " -- %.*s", STR_FMT(buf_view(&list)));
	return hidden.len
		   ? put_parts(s, x->arena, buf_view(&hidden), true, false)
		   : NULL;
}

/* ---- lines ---- */

static struct err *
format(struct gw_audited *x, struct gw_audit_line l, struct delayed *out)
{
	struct gw_audit_state *st = begin_statement(x->session);
	const bool first = !x->number;
	struct buf *b = &out->message;

	if (first) {
		uint64_t *number =
		    x->portal ? entry_of(st, x->portal, 0) : &x->number;

		if (!*number)
			*number = ++st->substatements;
		x->number = *number;
		TRY(describe(x));
	}
	buf_printf(b, "AUDIT: %s,%" PRIu64 ",%" PRIu64 ",",
	    l.of_object ? "OBJECT" : "SESSION", st->statements, x->number);
	out->body = b->len;
	buf_printf(b, "%s,%s,%s,", gw_audit_class_name(l.class), l.command,
	    l.type ? l.type : "");
	put_field(b, str_c(l.name));
	buf_u8(b, ',');
	buf_str(b, first || !is_on(x->session, "pgaudit.log_statement_once")
		       ? x->shown
		       : STR("<previously logged>,<previously logged>"));
	return NULL;
}

struct err *
gw_audit_write(struct gw_audited *x, struct gw_audit_line l)
{
	struct gw_session *s = x->session;
	struct gw_audit_state *st = begin_statement(s);
	struct delayed line = {.arena = arena_new(st->arena, "audit line")};
	const bool has_rows = is_on(s, "pgaudit.log_rows");
	struct err *e;

	buf_init(&line.message, line.arena);
	e = format(x, l, &line);
	if (!e && has_rows && x->counts_rows) {
		st->delayed = arena_more(st->arena, st->delayed, st->n_delayed,
		    &st->delayed_cap, sizeof line);
		st->delayed[st->n_delayed++] = line;
		return NULL;
	}
	if (has_rows)
		buf_str(&line.message, STR(",0"));
	e = e ? e : emit(s, x->arena, &line, false);
	arena_free(line.arena);
	return e;
}

static uint64_t
rows_of(const struct gw_portal *p)
{
	const char *last = p->done && p->tag ? strrchr(p->tag, ' ') : NULL;

	return last ? strtoull(last, NULL, 10) : p->run->sent;
}

/* Every line gets its attempt, also after an error. */
struct err *
gw_audit_flush(struct gw_portal *p, struct gw_audit_mark m, bool failed)
{
	struct gw_session *s = p->session;
	struct gw_audit_state *st;
	struct err *first = NULL;

	if (gw_audit_mark(s).delayed <= m.delayed)
		return NULL;
	st = s->login->audit;
	for (uint32_t i = m.delayed; i < st->n_delayed; i++) {
		struct err *e;

		buf_printf(&st->delayed[i].message, ",%" PRIu64,
		    failed ? p->run->sent : rows_of(p));
		e = emit(s, p->arena, &st->delayed[i], true);
		first = first ? first : e;
	}
	drop_delayed(st, m.delayed);
	return first;
}

void
gw_audit_send_notices(struct gw_session *s)
{
	struct gw_audit_state *st = s->login ? s->login->audit : NULL;

	if (st && st->arena && st->notices.len)
		send_notices(s, st);
}

void
gw_audit_end(struct gw_session *s)
{
	struct gw_audit_state *st = s->login ? s->login->audit : NULL;

	if (!st || !st->arena)
		return;
	gw_audit_send_notices(s);
	arena_free(st->arena);
	st->arena = NULL;
}
