#include "gateway/session/activity.h"

#include <stdlib.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "base/tls.h"
#include "base/utf8.h"
#include "cluster/roles.h"
#include "expr/datetime/datetime.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/session/counting.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_locks.h"
#include "gateway/stats/row_counts.h"
#include "gateway/worker/shortened.h"
#include "sql/bind/compatibility.h"
#include "sql/parse/normalize.h"

#define QUERY_MAX 1023u /* track_activity_query_size, less its terminator */
#define PAGE_MAX  400u  /* sessions of one answer: below CL_RELAY_BODY_MAX */
/* How long DROP DATABASE waits for other sessions to end. */
#define VACATE_US      5000000u
#define FORCE_US       1000000u
#define RECHECK_US     2000u /* at first; it doubles */
#define RECHECK_MAX_US 100000u
/* Leaves 43 bits of a positive int8 for the milliseconds. */
#define XID_TICKS_PER_MS    64u
#define TRANSACTION_TIMEOUT "25P04"

struct gw_activity {
	struct list link;
	struct gw_session *session;
	uint64_t ordinal;
	bool active; /* between a query's first message and ReadyForQuery */
	uint64_t started_us, query_us, changed_us; /* wall clock */
	struct err *ending;
	struct timer limit; /* of transaction_timeout */
	bool limited;       /* that timer is set */
	uint64_t limit_of;  /* gw_session.transactions_ended, when it was set */
	uint64_t xid, xid_of; /* see gw_activity_xid */
	struct gw_counts_cache *counts;
	const struct cl_copy_progress *copy; /* or NULL */
	struct arena *snapshot_arena;        /* NULL: there is no snapshot */
	struct gw_sessions snapshot;
	uint64_t snapshot_of; /* gw_session.blocks_ended, when it was taken */
	struct str lent_query;
	bool mentioned; /* see gw_activity_first_mention */
	size_t query_len;
	char query[QUERY_MAX];
};

/* ---- the session's own record ---- */

void
gw_activity_start(struct gw_session *s)
{
	struct gw_services *v = gw_services_of(s->w);
	struct gw_activity *t = NEW(s->arena, struct gw_activity);

	gw_relay_await_number(v->relay);
	s->cancel = gw_cancel_add(s->w, s->fiber, &s->pid, &s->secret);
	gw_session_locks_open(s);
	s->activity = t;
	t->session = s;
	t->ordinal = ++v->n_started;
	t->started_us = t->changed_us = world_wall_us(s->world);
	list_push(&v->sessions, &t->link);
	gw_counting_start(s);
}

static void
change_state(struct gw_activity *t, bool active)
{
	uint64_t now = world_wall_us(t->session->world);

	gw_counting_time(t->session, t->active, t->changed_us, now);
	t->active = active;
	t->changed_us = now;
}

void
gw_activity_end(struct gw_session *s)
{
	gw_objects_close(&s->ops);
	if (!s->activity)
		return;
	change_state(s->activity, false);
	timer_clear(s->world, &s->activity->limit);
	gw_counting_end(s);
	list_del(&s->activity->link);
}

void
gw_activity_query(struct gw_session *s, struct str text)
{
	struct gw_activity *t = s->activity;

	text = utf8_clip(text, QUERY_MAX);
	if (text.len)
		memcpy(t->query, text.p, text.len);
	t->query_len = text.len;
	change_state(t, true);
	t->query_us = t->changed_us;
}

void
gw_activity_lend_query(struct gw_session *s, struct str text)
{
	s->activity->lent_query = text;
	s->activity->mentioned = false;
}

bool
gw_activity_first_mention(struct gw_session *s)
{
	bool first = !s->activity->mentioned;

	s->activity->mentioned = true;
	return first;
}

struct str
gw_activity_lent_query(const struct gw_session *s)
{
	return s->activity ? s->activity->lent_query : STR_NONE;
}

static void
limit_ev(void *arg)
{
	struct gw_session *s = arg;

	s->activity->limited = false;
	if (s->activity->limit_of == s->transactions_ended &&
	    s->txn != GW_TXN_FAILED)
		gw_activity_terminate(s, TRANSACTION_TIMEOUT,
		    "terminating connection due to transaction timeout", NULL);
}

void
gw_activity_limit(struct gw_session *s)
{
	uint64_t us = gw_settings_derived(s->settings)->transaction_timeout_us;
	struct gw_activity *t = s->activity;

	if (!t)
		return;
	if (!s->running && s->txn == GW_TXN_IDLE)
		us = 0;
	if (t->limited && (!us || t->limit_of != s->transactions_ended)) {
		timer_clear(s->world, &t->limit);
		t->limited = false;
	}
	if (!us || t->limited)
		return;
	t->limited = true;
	t->limit_of = s->transactions_ended;
	timer_set(
	    s->world, &t->limit, world_mono_us(s->world) + us, limit_ev, s);
}

void
gw_activity_ready(struct gw_session *s)
{
	struct gw_activity *t = s->activity;

	if (t->active)
		change_state(t, false);
	gw_activity_limit(s);
	gw_counts_forget(&t->counts);
	if (s->txn == GW_TXN_IDLE)
		gw_activity_clear_snapshot(s);
}

void
gw_activity_terminate(struct gw_session *s, const char *sqlstate,
    const char *message, const char *detail)
{
	struct gw_activity *t = s->activity;

	if (!t->ending) {
		t->ending = ERR(s->arena, sqlstate, "%s", message);
		t->ending->severity = ERR_FATAL;
		t->ending->detail = detail;
	}
	fiber_cancel(s->fiber);
}

struct err *
gw_activity_ending(const struct gw_session *s)
{
	/* After a pause of the process, the lease's timer may not have run yet.
	 */
	(void)gw_objects_lost(s->ops.objects);
	return s->activity ? s->activity->ending : NULL;
}

bool
gw_activity_is_active(const struct gw_session *s)
{
	return s->activity && s->activity->active;
}

struct gw_session *
gw_activity_next(struct gw_services *v, const struct gw_session *s)
{
	struct list *next = s ? s->activity->link.next : v->sessions.next;

	return next == &v->sessions
		   ? NULL
		   : LIST_ENTRY(next, struct gw_activity, link)->session;
}

uint64_t
gw_activity_xid(struct gw_session *s, bool assign)
{
	struct gw_activity *t = s->activity;
	struct gw_services *v = s->w->services;
	/* What tells this transaction from the session's earlier ones. */
	uint64_t txn = s->txn == GW_TXN_IDLE ? s->statements_run
					     : (uint64_t)s->txn_start_us;
	uint64_t ms, tick;

	if (t->xid_of != txn)
		t->xid = 0;
	if (t->xid || !assign)
		return t->xid;
	ms = CL_STAMP_MS(
	    gw_clock_now(gw_peers_clock(s->w->peers), world_mono_us(s->world)));
	tick = ms * XID_TICKS_PER_MS;
	v->xid_tick = tick > v->xid_tick ? tick : v->xid_tick + 1;
	t->xid = v->xid_tick * CL_RELAY_NUMBERS + s->w->number;
	t->xid_of = txn;
	return t->xid;
}

struct gw_counts_cache **
gw_activity_counts(struct gw_session *s)
{
	return &s->activity->counts;
}

/* ---- answering other workers ---- */

static enum gw_activity_state
state_of(const struct gw_activity *t)
{
	if (t->active)
		return GW_ACTIVITY_ACTIVE;
	if (t->session->txn == GW_TXN_IDLE)
		return GW_ACTIVITY_IDLE;
	return t->session->txn == GW_TXN_FAILED ? GW_ACTIVITY_IN_FAILED_TXN
						: GW_ACTIVITY_IN_TXN;
}

static struct str
shown_query(struct arena *a, const struct gw_activity *t)
{
	struct buf b;

	buf_init(&b, a);
	sql_put_redacted(&b, str_of(t->query, t->query_len));
	return buf_view(&b);
}

static struct cl_session_info
describe(struct arena *a, const struct gw_activity *t)
{
	const struct gw_session *s = t->session;
	const char *application =
	    gw_setting_get(s->settings, "application_name");
	struct cl_session_info info = {.pid = s->pid,
	    .database = s->database,
	    .role = gw_identity_login_role(s),
	    .state = (uint8_t)state_of(t),
	    .started = t->started_us,
	    .query_started = t->query_us,
	    .state_changed = t->changed_us,
	    .application = utf8_clip(str_c(application), 63),
	    .client = utf8_clip(str_c(stream_peer(s->stream)), CL_NAME_MAX),
	    .query = shown_query(a, t)};

	if (s->txn == GW_TXN_BLOCK)
		info.txn_started =
		    (uint64_t)(s->txn_start_us + DT_UNIX_DAYS * DT_DAY);
	else if (t->active)
		info.txn_started = t->query_us;
	/* A transaction begins with the query that has its first statement. */
	if (t->active && info.txn_started > t->query_us)
		info.txn_started = t->query_us;
	if (!t->active) {
		info.wait_type = STR("Client");
		info.wait_event = STR("ClientRead");
	} else if (s->ops.wait_type && s->ops.wait_event) {
		info.wait_type = str_c(s->ops.wait_type);
		info.wait_event = str_c(s->ops.wait_event);
	}
	return info;
}

void
gw_activity_serve_list(
    struct gw_services *v, const struct cl_sessions_get *m, struct buf *answer)
{
	struct arena *a = arena_new(v->w->world->arena, "sessions");
	struct cl_sessions page = {0};
	uint32_t cap = 0;

	LIST_FOREACH(n, &v->sessions)
	{
		const struct gw_activity *t =
		    LIST_ENTRY(n, struct gw_activity, link);

		if (t->ordinal < m->after ||
		    (m->database && m->database != t->session->database) ||
		    (m->pid && m->pid != t->session->pid))
			continue;
		if (page.n_items == PAGE_MAX) {
			page.next = t->ordinal;
			break;
		}
		page.items = arena_more(
		    a, page.items, page.n_items, &cap, sizeof *page.items);
		page.items[page.n_items++] = describe(a, t);
	}
	if (page.n_items)
		cl_msg_encode(answer, CL_MSG_SESSIONS, &page);
	arena_free(a);
}

/* The version is empty if the session is not encrypted. */
static struct cl_session_tls
describe_tls(const struct gw_session *s)
{
	const struct tls_info *tls = stream_tls(s->stream);

	if (!tls)
		return (struct cl_session_tls){.pid = s->pid};
	return (struct cl_session_tls){.pid = s->pid,
	    .bits = (uint16_t)tls->bits,
	    .version = utf8_clip(str_c(tls->version), CL_NAME_MAX),
	    .cipher = utf8_clip(str_c(tls->cipher), CL_NAME_MAX),
	    .client_dn = utf8_clip(str_c(tls->peer_dn), CL_NAME_MAX),
	    .client_serial = utf8_clip(str_c(tls->peer_serial), CL_NAME_MAX),
	    .issuer_dn = utf8_clip(str_c(tls->issuer_dn), CL_NAME_MAX)};
}

void
gw_activity_serve_tls(struct gw_services *v,
    const struct cl_sessions_tls_get *m, struct buf *answer)
{
	struct arena *a = arena_new(v->w->world->arena, "sessions");
	struct cl_sessions_tls page = {
	    .items = NEW_N(a, struct cl_session_tls, PAGE_MAX)};

	LIST_FOREACH(n, &v->sessions)
	{
		const struct gw_activity *t =
		    LIST_ENTRY(n, struct gw_activity, link);

		if (t->ordinal < m->after)
			continue;
		if (page.n_items == PAGE_MAX) {
			page.next = t->ordinal;
			break;
		}
		page.items[page.n_items++] = describe_tls(t->session);
	}
	if (page.n_items)
		cl_msg_encode(answer, CL_MSG_SESSIONS_TLS, &page);
	arena_free(a);
}

void
gw_activity_copy(struct gw_session *s, struct cl_copy_progress *progress)
{
	if (progress) {
		progress->pid = s->pid;
		progress->role = gw_identity_login_role(s);
		progress->database = s->database;
	}
	if (s->activity)
		s->activity->copy = progress;
}

void
gw_activity_serve_copies(
    struct gw_services *v, const struct cl_copies_get *m, struct buf *answer)
{
	struct arena *a = arena_new(v->w->world->arena, "copies");
	struct cl_copies all = {.n_items = 0};
	uint32_t cap = 0;

	LIST_FOREACH(n, &v->sessions)
	{
		const struct cl_copy_progress *c =
		    LIST_ENTRY(n, struct gw_activity, link)->copy;

		if (!c || (m->database && c->database != m->database) ||
		    all.n_items == CL_OBJECTS_MAX)
			continue;
		all.items =
		    arena_more(a, all.items, all.n_items, &cap, sizeof *c);
		all.items[all.n_items++] = *c;
	}
	if (all.n_items)
		cl_msg_encode(answer, CL_MSG_COPIES, &all);
	arena_free(a);
}

static void
deliver_signal(struct gw_session *s, const struct cl_signal *m)
{
	if (m->action == GW_SIGNAL_TERMINATE ||
	    m->action == GW_SIGNAL_DATABASE) {
		gw_activity_terminate(s, ERRCODE_ADMIN_SHUTDOWN,
		    "terminating connection due to administrator command",
		    NULL);
	} else if (m->action == GW_SIGNAL_CANCEL ||
		   (m->action == GW_SIGNAL_REQUEST && m->secret == s->secret)) {
		metric_inc(M_GW_CANCELS);
		fiber_cancel(s->fiber);
	}
}

void
gw_activity_serve_signal(struct gw_services *v, const struct cl_signal *m)
{
	LIST_FOREACH(n, &v->sessions)
	{
		struct gw_session *s =
		    LIST_ENTRY(n, struct gw_activity, link)->session;

		if (m->target ==
		    (m->action == GW_SIGNAL_DATABASE ? s->database : s->pid))
			deliver_signal(s, m);
	}
}

void
gw_activity_serve_sequence(struct gw_services *v,
    const struct cl_sequence_users *m, struct buf *answer)
{
	bool used = false;

	LIST_FOREACH(n, &v->sessions)
	{
		used |= gw_session_register_sequence(
		    LIST_ENTRY(n, struct gw_activity, link)->session, m);
	}
	if (used)
		buf_u8(answer, 1);
}

/* The write buffer outlasts the commit, and goes together with the locks. A
 * failed block can commit nothing that it wrote after its last savepoint. */
static bool
has_written(const struct gw_session *s, uint32_t table, struct str key)
{
	const struct gw_overlay *o = s->overlay;

	if (s->txn == GW_TXN_FAILED && s->n_savepoints)
		return gw_overlay_find(
		    LIST_ENTRY(s->savepoints.prev, struct gw_savepoint, link)
			->mark.view,
		    table, key);
	if (!o && s->nesting.own_source)
		o = gw_overlay_source_buffer(s->nesting.own_source);
	return o && gw_overlay_get(o, table, key);
}

static void
add_holder(struct arena *a, const struct gw_session *s,
    const struct cl_row_holders_get *m, struct cl_row_holders *out,
    uint32_t *cap)
{
	struct gw_rowlocks *locks = s->locks ? s->locks : s->ops.locks;

	if (!locks || !gw_rowlocks_in_table(locks, m->table))
		return;
	for (uint32_t i = 0; i < m->n_keys && out->n_holders < CL_BATCH_MAX;
	     i++) {
		struct str key = m->keys[i].key;
		bool written;

		if (gw_rowlocks_granted(locks, m->table, key) <
		    SQL_ROW_NO_KEY_UPDATE)
			continue;
		written = has_written(s, m->table, key);
		if (written && !mutate("undone_write_awaited"))
			gw_rowlocks_note_waiter(locks);
		out->holders = arena_more(
		    a, out->holders, out->n_holders, cap, sizeof *out->holders);
		out->holders[out->n_holders++] =
		    (struct cl_row_holder){i, gw_rowlocks_age(locks), written};
	}
}

void
gw_activity_serve_holders(struct gw_services *v,
    const struct cl_row_holders_get *m, struct buf *answer)
{
	struct cl_row_holders out = {.n_holders = 0};
	uint32_t cap = 0;

	LIST_FOREACH(n, &v->sessions)
	{
		add_holder(answer->arena,
		    LIST_ENTRY(n, struct gw_activity, link)->session, m, &out,
		    &cap);
	}
	if (out.n_holders)
		cl_msg_encode(answer, CL_MSG_ROW_HOLDERS, &out);
}

void
gw_activity_serve_journal(
    struct gw_services *v, const struct cl_entry_fence *m, struct buf *answer)
{
	const struct cl_catalog *c = gw_catalog_now(v->w->catalog);
	const struct cl_object *slot =
	    c ? cl_find(c, CL_REPLICATION_SLOT, m->id) : NULL;
	bool waits = c && cl_catalog_version(c) < m->above;

	LIST_FOREACH(n, &v->sessions)
	{
		struct gw_session *s =
		    LIST_ENTRY(n, struct gw_activity, link)->session;

		waits |= slot &&
			 gw_txn_eludes_slot(s, slot->u.slot.journaled) &&
			 gw_session_info(s).database == slot->u.slot.database;
	}
	if (waits)
		buf_u8(answer, 1);
}

/* ---- asking other workers ---- */

static struct err *
ask(struct gw_session *s, struct arena *a, struct gw_letter *letter,
    const struct cl_relay_sent **out)
{
	struct gw_relay *relay = s->w->services->relay;

	ASSERT(s->stmt);
	TRY(gw_need(s->w, a, GW_NEED_OTHER_SESSIONS));
	letter->deadline_us = s->stmt->deadline_us;
	*out = gw_relay_send(relay, a, letter);
	return *out ? NULL : gw_relay_unreached(s->stmt, a);
}

/* Adds one worker's answer, and fetches its further pages. */
static struct err *
add_pages(struct gw_session *s, struct arena *a, struct cl_sessions_get get,
    const struct cl_relay_answer *answer, struct gw_sessions *out)
{
	struct gw_letter letter = {
	    .to = answer->id, .kind = CL_MSG_SESSIONS_GET, .msg = &get};

	for (;;) {
		const struct cl_relay_sent *sent;
		const struct cl_sessions *page;
		void *msg;

		if (!answer->omitted) {
			TRY(cl_msg_decode(
			    a, CL_MSG_SESSIONS, answer->body, &msg));
			page = msg;
			for (uint32_t i = 0; i < page->n_items; i++) {
				out->items = arena_more(a, out->items, out->n,
				    &out->cap, sizeof *out->items);
				out->items[out->n++] = page->items[i];
			}
			if (page->next <= get.after)
				return NULL;
			get.after = page->next;
		}
		TRY(arena_check(a));
		TRY(ask(s, a, &letter, &sent));
		if (!sent->n_answers)
			return NULL;
		answer = &sent->answers[0];
	}
}

struct err *
gw_activity_list(struct gw_session *s, struct arena *a, uint32_t database,
    uint32_t pid, struct gw_sessions *out)
{
	struct cl_sessions_get get = {.database = database, .pid = pid};
	struct gw_letter letter = {.kind = CL_MSG_SESSIONS_GET, .msg = &get};
	const struct cl_relay_sent *sent;

	*out = (struct gw_sessions){0};
	TRY(ask(s, a, &letter, &sent));
	for (uint32_t i = 0; i < sent->n_answers; i++)
		TRY(add_pages(s, a, get, &sent->answers[i], out));
	if (out->n)
		qsort(out->items, out->n, sizeof *out->items, order_u32);
	return NULL;
}

void
gw_activity_clear_snapshot(struct gw_session *s)
{
	arena_free(s->activity->snapshot_arena);
	s->activity->snapshot_arena = NULL;
}

static struct err *
refresh_waits(struct gw_session *s, struct arena *a, struct gw_sessions *list)
{
	struct gw_sessions now;

	TRY(gw_activity_list(s, a, 0, 0, &now));
	list->items = arena_dup(a, list->items, list->n * sizeof *list->items);
	for (uint32_t i = 0, k = 0; i < list->n; i++) {
		struct cl_session_info *x = &list->items[i];

		while (k < now.n && now.items[k].pid < x->pid)
			k++;
		x->wait_type = x->wait_event = STR_NONE;
		if (k < now.n && now.items[k].pid == x->pid) {
			x->wait_type = now.items[k].wait_type;
			x->wait_event = now.items[k].wait_event;
		}
	}
	return NULL;
}

struct err *
gw_activity_snapshot(
    struct gw_session *s, struct arena *a, bool waits, struct gw_sessions *out)
{
	struct gw_activity *t = s->activity;
	struct err *e;

	if (sql_compatibility_includes(
		gw_setting_get(s->settings, SQL_COMPATIBILITY_SETTING),
		SQL_RELEASE_8))
		return gw_activity_list(s, a, 0, 0, out);
	if (t->snapshot_arena && t->snapshot_of == s->blocks_ended) {
		*out = t->snapshot;
		return waits && out->n ? refresh_waits(s, a, out) : NULL;
	}
	gw_activity_clear_snapshot(s);
	t->snapshot_arena = arena_new(s->arena, "activity snapshot");
	t->snapshot_of = s->blocks_ended;
	e = gw_activity_list(s, t->snapshot_arena, 0, 0, &t->snapshot);
	if (e) {
		e = err_copy(a, e);
		gw_activity_clear_snapshot(s);
		return e;
	}
	*out = t->snapshot;
	return NULL;
}

static struct err *
add_tls_pages(struct gw_session *s, struct arena *a,
    const struct cl_relay_answer *answer, struct map *out)
{
	struct cl_sessions_tls_get get = {0};
	struct gw_letter letter = {
	    .to = answer->id, .kind = CL_MSG_SESSIONS_TLS_GET, .msg = &get};

	for (;;) {
		const struct cl_relay_sent *sent;
		struct cl_sessions_tls *page;
		void *msg;

		if (!answer->omitted) {
			TRY(cl_msg_decode(
			    a, CL_MSG_SESSIONS_TLS, answer->body, &msg));
			page = msg;
			for (uint32_t i = 0; i < page->n_items; i++) {
				struct cl_session_tls *x = &page->items[i];

				map_put(out, str_of(&x->pid, sizeof x->pid), x);
			}
			if (page->next <= get.after)
				return NULL;
			get.after = page->next;
		}
		TRY(arena_check(a));
		TRY(ask(s, a, &letter, &sent));
		if (!sent->n_answers)
			return NULL;
		answer = &sent->answers[0];
	}
}

struct err *
gw_activity_list_tls(struct gw_session *s, struct arena *a, struct map **out)
{
	struct cl_sessions_tls_get get = {0};
	struct gw_letter letter = {
	    .kind = CL_MSG_SESSIONS_TLS_GET, .msg = &get};
	const struct cl_relay_sent *sent;

	*out = map_new(a);
	TRY(ask(s, a, &letter, &sent));
	for (uint32_t i = 0; i < sent->n_answers; i++)
		TRY(add_tls_pages(s, a, &sent->answers[i], *out));
	return NULL;
}

struct err *
gw_activity_list_copies(
    struct gw_session *s, struct arena *a, struct cl_copies *out)
{
	struct cl_copies_get get = {0};
	struct gw_letter letter = {.kind = CL_MSG_COPIES_GET, .msg = &get};
	const struct cl_relay_sent *sent, *again;
	bool shortened = false;
	uint32_t cap = 0;

	*out = (struct cl_copies){.n_items = 0};
	if (gw_level(s->w) < CL_FEATURE_COPY_PROGRESS)
		return NULL;
	TRY(ask(s, a, &letter, &sent));
	for (uint32_t i = 0; i < sent->n_answers; i++) {
		const struct cl_relay_answer *answer = &sent->answers[i];
		const struct cl_copies *some;
		void *msg;

		if (answer->omitted) {
			letter.to = answer->id;
			TRY(ask(s, a, &letter, &again));
			if (!again->n_answers)
				continue;
			answer = again->answers;
		}
		TRY(cl_msg_decode(a, CL_MSG_COPIES, answer->body, &msg));
		some = msg;
		shortened |= some->n_items == CL_OBJECTS_MAX;
		for (uint32_t k = 0; k < some->n_items; k++) {
			out->items = arena_more(a, out->items, out->n_items,
			    &cap, sizeof *out->items);
			out->items[out->n_items++] = some->items[k];
		}
	}
	if (shortened)
		gw_warn_shortened(gw_session_stmt(s), a, "COPY statements",
		    "gateway thread", CL_OBJECTS_MAX);
	return NULL;
}

struct err *
gw_activity_may_signal(struct gw_session *s, struct arena *a,
    const struct cl_session_info *target, enum gw_signal action)
{
	const struct cl_object *role =
	    cl_find(gw_worker_catalog(s->w), CL_ROLE, target->role);
	bool cancel = action == GW_SIGNAL_CANCEL;

	if (s->superuser)
		return NULL;
	if (role && role->u.role.superuser)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be a superuser to %s",
		    cancel ? "cancel superuser query"
			   : "terminate superuser process");
	if (gw_identity_has(s, target->role) ||
	    gw_identity_has(s, CL_ROLE_SIGNAL_BACKEND))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be a member of the role whose %s or member of "
	    "pg_signal_backend",
	    cancel ? "query is being canceled" : "process is being terminated");
}

struct err *
gw_activity_signal(struct gw_session *s, struct arena *a, enum gw_signal action,
    uint32_t target)
{
	struct cl_signal m = {.action = (uint8_t)action, .target = target};
	struct gw_letter letter = {.kind = CL_MSG_SIGNAL, .msg = &m};
	const struct cl_relay_sent *sent;

	if (action == GW_SIGNAL_DATABASE || target != s->pid)
		return ask(s, a, &letter, &sent);
	deliver_signal(s, &m);
	return gw_stmt_check(s->stmt, a);
}

struct err *
gw_activity_await_exit(struct gw_session *s, struct arena *a, uint32_t database,
    uint32_t pid, uint64_t timeout_us, uint32_t *left)
{
	struct arena *scratch = arena_new(a, "sessions");
	uint64_t until = world_mono_us(s->world) + timeout_us;

	for (uint64_t pause = RECHECK_US;; pause *= 2) {
		struct gw_sessions others;

		arena_reset(scratch);
		TRY(gw_activity_list(s, scratch, database, pid, &others));
		*left = 0;
		for (uint32_t i = 0; i < others.n; i++)
			*left += others.items[i].pid != s->pid;
		if (!*left || world_mono_us(s->world) >= until)
			break;
		pause = pause < RECHECK_MAX_US ? pause : RECHECK_MAX_US;
		(void)fiber_sleep(s->world, world_mono_us(s->world) + pause);
		gw_stmt_progress(s->stmt);
		TRY(gw_stmt_check(s->stmt, a));
	}
	arena_free(scratch);
	return NULL;
}

static struct err *
terminate_all(struct gw_session *s, struct arena *a, uint32_t database)
{
	struct gw_sessions all;

	TRY(gw_activity_list(s, a, database, 0, &all));
	for (uint32_t i = 0; i < all.n; i++)
		TRY(gw_activity_may_signal(
		    s, a, &all.items[i], GW_SIGNAL_TERMINATE));
	return gw_activity_signal(s, a, GW_SIGNAL_DATABASE, database);
}

struct err *
gw_activity_vacate(struct gw_session *s, struct arena *a,
    const struct cl_object *database, bool force)
{
	struct str name = arena_str(a, database->u.database.name);
	uint32_t id = database->id, left;
	struct err *e;

	/* At feature level 2 the sessions cannot be found. */
	if (!gw_relay_possible(s->w->services->relay))
		return NULL;
	/* A pool may reconnect at once; gw_activity_evict ends those sessions.
	 */
	if (force) {
		TRY(terminate_all(s, a, id));
		return gw_activity_await_exit(s, a, id, 0, FORCE_US, &left);
	}
	TRY(gw_activity_await_exit(s, a, id, 0, VACATE_US, &left));
	if (!left)
		return NULL;
	e = ERR(a, ERRCODE_OBJECT_IN_USE,
	    "database \"%.*s\" is being accessed by other users",
	    STR_FMT(name));
	if (left == 1)
		return err_detail(
		    e, "There is 1 other session using the database.");
	return err_detail(
	    e, "There are %u other sessions using the database.", left);
}

void
gw_activity_evict(struct gw_session *s, struct arena *a, uint32_t database)
{
	/* The database is gone even if they cannot be reached. */
	(void)gw_activity_signal(s, a, GW_SIGNAL_DATABASE, database);
}
