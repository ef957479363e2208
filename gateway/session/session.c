#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/schema/exclusive.h"
#include "gateway/session/activity.h"
#include "gateway/session/counting.h"
#include "gateway/session/failure_log.h"
#include "gateway/session/id_reuse.h"
#include "gateway/session/internal.h"
#include "gateway/session/login.h"
#include "gateway/session/notify.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/statement_log.h"
#include "gateway/session/trace_access.h"
#include "gateway/session/txn/txn_schema.h"

#include "base/arena_setting.h"
#include "base/priority.h"
#include "gateway/analyze/analyze.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/objlocks.h"
#include "gateway/replication/slot.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_locks.h"

/* How long a draining worker waits for the next request of an idle session. */
#define NEXT_REQUEST_US 250000u

static struct gw_session *
session_new(struct gw_worker *w, struct stream *stream)
{
	struct world *world = w->world;
	struct arena *a = arena_new(world->arena, "session");
	struct gw_session *s = NEW(a, struct gw_session);

	s->magic = GW_SESSION_MAGIC;
	s->w = w;
	s->world = world;
	s->stream = stream;
	s->fiber = fiber_self();
	s->arena = s->caches.arena = a;
	arena_limit_by(a, w->conf->session_memory, "session_memory_max");
	s->txn_arena = arena_new(a, "transactions");
	s->temp = gw_temp_new(w, s->txn_arena);
	s->pending = gw_pending_new(w, s->txn_arena, &s->ops);
	s->types = gw_types_new(s);
	gw_session_guard_fiber(s);
	s->msg_arena = arena_new(a, "message");
	s->out_arena = arena_new(a, "output");
	buf_init(&s->out, s->out_arena);
	s->txn = GW_TXN_IDLE;
	s->statements = map_new(a);
	s->portals = map_new(a);
	s->sequences = map_new(a);
	gw_session_uses_open(s);
	list_init(&s->savepoints);
	gw_ops_init(&s->ops, w);
	gw_analyze_attach(w, a, &s->ops);
	s->ops.notice = gw_session_notice;
	s->ops.log_wait = gw_log_lock_wait;
	s->ops.notice_arg = s;
	return s;
}

static void
goodbye(struct gw_session *s, const char *sqlstate, const char *message)
{
	struct err *e = ERR(s->msg_arena, sqlstate, "%s", message);

	e->severity = ERR_FATAL;
	gw_log_fatal(s, e);
	gw_session_error(s, e);
	gw_session_flush(s);
}

/* When the wait for the next message ends the session. */
static uint64_t
idle_deadline(const struct gw_session *s)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	uint64_t us = s->txn == GW_TXN_IDLE ? d->idle_timeout_us
					    : d->idle_in_txn_timeout_us;

	return us ? world_mono_us(s->world) + us : WORLD_FOREVER;
}

static void
timed_out(struct gw_session *s)
{
	if (s->txn == GW_TXN_IDLE)
		goodbye(s, ERRCODE_IDLE_SESSION_TIMEOUT,
		    "terminating connection due to idle-session timeout");
	else
		goodbye(s, ERRCODE_IDLE_IN_TRANSACTION_SESSION_TIMEOUT,
		    "terminating connection due to idle-in-transaction "
		    "timeout");
}

static void
dispatch(struct gw_session *s, uint8_t type, struct str body)
{
	switch (type) {
	case WIRE_QUERY:
		/* A simple query inside a failed batch is part of it. */
		if (!s->skip_to_sync)
			gw_session_query(s, body);
		break;
	case WIRE_COPY_DATA:
	case WIRE_COPY_DONE:
	case WIRE_COPY_FAIL:
		/* Left over from a COPY that failed: the client had not heard
		 * of it yet. */
		break;
	default:
		gw_session_extended(s, type, body);
	}
}

/* What a statement writes it must have read exactly. Utilities read only to
 * write, or to vouch for a constraint: their queries have portals of their own.
 */
static enum cl_consistency
consistency_of(const struct gw_derived *d, const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	if (strcmp(d->consistency, "all") == 0)
		return CL_ALL;
	if (strcmp(d->consistency, "one") == 0 && !pr->writes && !pr->utility)
		return CL_ONE;
	return CL_QUORUM;
}

void
gw_session_begin(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	uint32_t block_used = s->ops.block_used;
	struct gw_command_event *event = p->stmt.event;
	bool outermost = !s->running;

	s->running = true;
	/* Planning may have taken back the cancel that ends the session. */
	if (gw_activity_ending(s))
		fiber_cancel(s->fiber);
	s->statements_run++;
	gw_activity_limit(s);
	gw_stmt_begin(
	    &p->stmt, s->w, &s->ops, p->plan->catalog, d->statement_timeout_us);
	/* The hidden keys of nested statements continue the outer one's. */
	if (s->nesting.routine)
		s->ops.block_used = block_used;
	if (p->run->end_us && p->run->end_us < p->stmt.end_us)
		gw_stmt_end_by(&p->stmt, p->run->end_us);
	p->stmt.cancel = NULL; /* a cancel is the fiber's */
	p->stmt.as_role = s->superuser ? 0 : s->role;
	p->stmt.temp = s->temp;
	p->stmt.event = event;
	s->ops.log_waits_after_us = d->log_waits_after_us;
	gw_pending_enter(s->pending, s->database, s->overlay, s->reads);
	gw_pending_drop_first(s->pending, !d->strict_drop);
	gw_pending_wait_for_writers(s->pending,
	    gw_txn_ddl_manner(
		p->st->stmt, s->txn == GW_TXN_IDLE && !s->nesting.routine),
	    d->ddl_wait_us, d->drop_unreachable);
	gw_pending_stay_local(s->pending, gw_txn_stays_local(p->st->stmt));
	gw_pending_ask_workers(s->pending,
	    !d->compat_level || d->compat_level >= CL_FEATURE_TABLE_USERS);
	/* The queries of a function that DDL calls are part of that DDL. */
	if (!s->nesting.routine || p->plan->prepared->utility ||
	    p->plan->prepared->n_new)
		gw_exclusive_enter(s->pending, gw_txn_is_exclusive(p->st->stmt),
		    !d->compat_level ||
			d->compat_level >= CL_FEATURE_LOCK_RULES);
	if (!gw_txn_changes_cluster(p->st->stmt)) {
		p->stmt.pending = s->pending;
		p->stmt.view = gw_pending_view(s->pending);
	}
	p->stmt.row_max = s->w->conf->row_size_max;
	p->stmt.consistency = consistency_of(d, p);
	p->stmt.snapshot = p->run->snapshot;
	if (p->run->snapshot && p->stmt.consistency == CL_ONE)
		p->stmt.consistency = CL_QUORUM;
	/* In the ATOMIC forms nobody waits: the last writer wins. */
	p->stmt.locks = s->atomic ? NULL : s->locks;
	p->stmt.atomic_locks = s->atomic ? s->locks : NULL;
	p->stmt.alone = s->txn == GW_TXN_IDLE;
	p->stmt.lock_timeout_us = d->lock_timeout_us;
	if (d->trace && !s->trace)
		s->trace = gw_trace_new(s->arena, s->world);
	if (d->trace && outermost)
		gw_trace_start(s->trace, s->w->peers,
		    str_of(s->ops.session, sizeof s->ops.session));
	p->stmt.trace =
	    d->trace || gw_trace_started(s->trace) ? s->trace : NULL;
	gw_trace_authorize(p, p->plan->prepared->needs);
	s->stmt = &p->stmt;
	/* Where its rows come from has the locks and the deadline of an earlier
	 * statement. */
	if (p->inner)
		gw_session_begin(s, p->inner);
}

void
gw_session_end(struct gw_session *s)
{
	if (s->txn == GW_TXN_IDLE)
		gw_uses_end_transaction(s->relations);
	else
		gw_uses_end_statement(s->relations);
	if (!s->running)
		return;
	s->running = false;
	s->stmt = NULL;
	s->transactions_ended += s->txn == GW_TXN_IDLE;
	/* A late cancel must not cut short the wait for the release. */
	if (!gw_activity_ending(s))
		fiber_uncancel(s->fiber);
	gw_rowlocks_end(s->ops.locks);
	s->ops.locks = NULL;
	if (s->times_waits)
		fiber_time_waits(NULL, NULL);
	s->times_waits = false;
	gw_trace_tell(s->trace, gw_session_notice, s);
	/* A cancel that came too late is for nobody. */
	if (!gw_activity_ending(s))
		fiber_uncancel(s->fiber);
}

static void
stopped(struct gw_session *s)
{
	goodbye(s, ERRCODE_ADMIN_SHUTDOWN,
	    "terminating connection due to administrator command");
}

/* Waits for the next message, and sends notifications that arrive first. */
static enum gw_read
next_message(
    struct gw_session *s, uint8_t *type, struct str *body, struct err **e)
{
	uint64_t deadline_us = idle_deadline(s);

	for (;;) {
		enum gw_read r;

		gw_notify_sleep(s);
		if (gw_activity_ending(s))
			return GW_READ_GONE;
		r = gw_session_read(s, deadline_us, type, body, e);
		if (!gw_notify_awake(s, r == GW_READ_OK) || r != GW_READ_STOP ||
		    gw_worker_stopping(s->w) || s->w->draining)
			return gw_activity_ending(s) ? GW_READ_GONE : r;
	}
}

/* libpq treats an error that arrives together with ReadyForQuery as a notice,
 * and its next statement then fails with an unknown outcome. An active client
 * therefore gets 57P01 as the answer to that statement. */
static void
await_next_request(struct gw_session *s)
{
	struct str data;

	if (gw_worker_stopping(s->w))
		return;
	fiber_uncancel(s->fiber);
	(void)stream_peek(
	    s->stream, 1, world_mono_us(s->world) + NEXT_REQUEST_US, &data);
}

/* Waits like next_message. If the session is `idle`, which means between two
 * transactions, a draining worker ends it before it starts the next one. */
static enum gw_read
next_unless_drained(struct gw_session *s, bool idle, uint8_t *type,
    struct str *body, struct err **e)
{
	enum gw_read r = GW_READ_STOP;

	if (!idle || gw_login_outlasts_drain(s->login))
		return next_message(s, type, body, e);
	if (!s->w->draining) {
		gw_cancel_idle(s->cancel, true);
		r = next_message(s, type, body, e);
		gw_cancel_idle(s->cancel, false);
	}
	if (!s->w->draining || r == GW_READ_GONE)
		return r;
	if (r != GW_READ_OK)
		await_next_request(s);
	stopped(s);
	return GW_READ_GONE;
}

/* Handles one message, and returns false if the session is to end. *idle says
 * whether the session is between two transactions. */
static bool
turn(struct gw_session *s, bool *idle)
{
	uint8_t type = 0;
	struct str body = STR_NONE;
	struct err *e = NULL;

	switch (next_unless_drained(s, *idle, &type, &body, &e)) {
	case GW_READ_OK:
		break;
	case GW_READ_GONE:
		return false;
	case GW_READ_IDLE:
		timed_out(s);
		return false;
	case GW_READ_STOP:
		if (!gw_worker_stopping(s->w)) {
			/* A cancel that came between statements. */
			fiber_uncancel(s->fiber);
			return true;
		}
		stopped(s);
		return false;
	}
	if (e) {
		goodbye(s, e->sqlstate, e->message);
		return false;
	}
	if (type == WIRE_TERMINATE) {
		gw_counting_goodbye(s);
		return false;
	}
	if (*idle) {
		gw_settings_follow(s);
		gw_ids_renew_temporary(s);
	}
	dispatch(s, type, body);
	if (gw_activity_ending(s))
		return false;
	if (s->out_of_step) {
		goodbye(s, ERRCODE_PROTOCOL_VIOLATION,
		    "terminating connection because protocol synchronization "
		    "was lost");
		return false;
	}
	*idle = !s->skip_to_sync && s->txn == GW_TXN_IDLE &&
		(type == WIRE_QUERY || type == WIRE_SYNC);
	if (gw_worker_stopping(s->w) &&
	    (type == WIRE_QUERY || type == WIRE_SYNC)) {
		stopped(s);
		return false;
	}
	/* Pipelined messages are answered together. */
	if (type == WIRE_FLUSH || s->out.len >= GW_OUT_CHUNK)
		gw_session_flush(s);
	return !s->broken;
}

static void
session_close(struct gw_session *s)
{
	if (gw_activity_ending(s)) {
		gw_log_fatal(s, gw_activity_ending(s));
		/* Without waiting for a client that does not read. */
		fiber_cancel(s->fiber);
		gw_session_error(s, gw_activity_ending(s));
		gw_session_flush(s);
		fiber_uncancel(s->fiber);
	}
	gw_uses_close(s->relations);
	gw_notify_close(s);
	gw_session_drop_portals(s, NULL, true);
	gw_pending_abort(s->pending);
	gw_rowlocks_end(s->locks);
	s->locks = NULL;
	gw_slots_end_session(s);
	gw_activity_end(s);
	if (s->cancel)
		gw_cancel_remove(s->w, s->cancel);
	stream_close(s->stream);
	gw_worker_left(s->w);
	s->magic = 0;
	ex_user_types_use(NULL);
	gw_session_guard_fiber(NULL);
	fiber_time_waits(NULL, NULL);
	arena_free(s->arena);
}

struct start {
	struct gw_worker *w;
	struct stream *stream;
	struct arena *arena;
	const struct gw_http_client *http; /* NULL for a SQL client */
	bool applies, as_table_owners, upgrades, launches;
	uint32_t task, term;
	struct gw_term cron;
};

static void
session_fiber(void *arg)
{
	struct start *st = arg;
	struct gw_session *s = session_new(st->w, st->stream);
	bool idle = true;

	gw_login_new(s, st->http);
	s->login->local = st->applies || st->cron.use != GW_TERM_NONE;
	s->login->launches = st->launches;
	s->login->term = st->cron;
	s->login->applies = st->applies;
	s->login->as_table_owners = st->as_table_owners;
	s->login->upgrades = st->upgrades;
	s->ops.resumed_task = st->task;
	s->ops.resumed_term = st->term;
	arena_free(st->arena);
	if (gw_session_startup(s))
		while (turn(s, &idle)) {
			priority_reset();
			if (s->txn == GW_TXN_IDLE)
				priority_release();
		}
	session_close(s);
}

static void
serve(struct gw_worker *w, struct stream *stream, struct start how)
{
	struct world *world = w->world;
	struct arena *a = arena_new(world->arena, "session start");
	struct start *st = NEW(a, struct start);

	gw_worker_joined(w);
	*st = how;
	st->w = w;
	st->stream = stream;
	st->arena = a;
	if (how.http) {
		stream_set_peer(stream, how.http->peer, "");
		st->http = arena_dup(a, how.http, sizeof *how.http);
	}
	(void)fiber_spawn(
	    world, "session", FIBER_STACK_SESSION, session_fiber, st);
}

void
gw_session_serve(struct gw_worker *w, struct stream *stream,
    const struct gw_http_client *http)
{
	serve(w, stream, (struct start){.http = http});
}

void
gw_session_serve_apply(
    struct gw_worker *w, struct stream *stream, bool run_as_owner)
{
	serve(w, stream,
	    (struct start){.applies = true, .as_table_owners = !run_as_owner});
}

void
gw_session_serve_upgrade(struct gw_worker *w, struct stream *stream)
{
	serve(w, stream, (struct start){.applies = true, .upgrades = true});
}

void
gw_session_serve_task(
    struct gw_worker *w, struct stream *stream, uint32_t task, uint32_t term)
{
	serve(w, stream,
	    (struct start){
		.applies = true, .upgrades = true, .task = task, .term = term});
}

void
gw_session_serve_cron(struct gw_worker *w, struct stream *stream,
    const struct gw_term *term, bool launches)
{
	ASSERT(term->use != GW_TERM_NONE);
	serve(w, stream, (struct start){.launches = launches, .cron = *term});
}

struct err *
gw_util_use(struct gw_session *s, struct gw_portal *p)
{
	struct str name = str_c(p->st->stmt->u.use);
	const struct cl_object *o =
	    cl_find_name(p->plan->catalog, CL_DATABASE, 0, name);

	if (!o)
		return ERR(p->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "database \"%.*s\" does not exist", STR_FMT(name));
	TRY(gw_login_use(s, p->arena, name));
	s->database_name = arena_str(s->arena, name);
	s->uses++;
	if (gw_temp_in_use(s->temp))
		gw_temp_open_schema(s->temp, s->database);
	return NULL;
}

struct err *
gw_util_discard(struct gw_session *s, struct gw_portal *p)
{
	enum sql_discard what = p->st->stmt->u.discard;

	if (what == SQL_DISCARD_SEQUENCES)
		gw_session_sequences_discard(s);
	if (what == SQL_DISCARD_TEMP || what == SQL_DISCARD_ALL)
		gw_temp_discard(s->temp);
	if (what != SQL_DISCARD_ALL)
		return NULL;
	gw_session_drop_portals(s, p, true);
	gw_session_deallocate_all(s);
	gw_session_advisory_unlock_all(s);
	gw_session_sequences_discard(s);
	gw_settings_reset_all(s->settings);
	TRY(gw_identity_reset(s, p->arena));
	return gw_notify_unlisten(s, p->arena, STR_NONE);
}
