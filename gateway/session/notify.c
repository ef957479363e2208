#include "gateway/session/notify.h"

#include "gateway/kv/trace.h"
#include "gateway/session/activity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_nested.h"

#define CHANNEL_MAX 63u
#define PAYLOAD_MAX 7999u
/* Each channel that follows the announcement of a commit costs a round trip. */
#define LATE_CHANNELS_MAX 16u

enum action_kind { ACTION_LISTEN, ACTION_UNLISTEN, ACTION_NOTIFY };

struct action {
	enum action_kind kind;
	struct cl_notification item; /* of the others only the channel */
	struct str key;              /* NOTIFY: in `unique` */
};

struct gw_notify {
	struct gw_session *session;
	struct gw_services *services;

	/* Of the transaction. */
	struct arena *txn_arena;
	struct action *actions;
	uint32_t n, cap;
	struct map *unique; /* its notifications; NULL before the first */
	size_t bytes;       /* of these */
	struct gw_opening commit;
	cl_stamp seen; /* the session's, when the commit began */

	struct arena *channels_arena;
	struct map *channels;
	uint32_t removed; /* from `channels`, whose arena still holds them */
	bool listening;   /* counted by the relay, and in the inbox */
	struct gw_listener listener;
	bool idle;     /* the last message was answered by ReadyForQuery */
	bool sleeping; /* and the session waits for the next one */
	bool woken;
};

/* ---- as a listener ---- */

static bool
wants(struct gw_listener *l, uint32_t database, struct str channel)
{
	const struct gw_notify *y = CONTAINER(l, struct gw_notify, listener);

	return database == y->session->database &&
	       (channel.len ? map_get(y->channels, channel) != NULL
			    : map_count(y->channels) > 0);
}

static void
wake(struct gw_listener *l)
{
	struct gw_notify *y = CONTAINER(l, struct gw_notify, listener);

	if (!y->sleeping)
		return;
	y->woken = true;
	fiber_cancel(y->session->fiber);
}

static void
dropped(struct gw_listener *l, const char *why)
{
	struct gw_notify *y = CONTAINER(l, struct gw_notify, listener);

	gw_activity_terminate(y->session, ERRCODE_CONNECTION_FAILURE,
	    "terminating connection because notifications may have been lost",
	    why);
}

static const char *
for_client(struct gw_session *s, struct str text)
{
	return arena_cstr(s->out_arena,
	    ex_charset_encode_lossy(s->out_arena, gw_session_charset(s), text));
}

static void
take(struct gw_listener *l, const struct cl_notification *n)
{
	struct gw_session *s =
	    CONTAINER(l, struct gw_notify, listener)->session;

	wire_notification(&s->out, n->pid, for_client(s, n->channel),
	    for_client(s, n->payload));
}

void
gw_notify_deliver(struct gw_session *s)
{
	struct gw_notify *y = s->notify;

	if (!y)
		return;
	/* A statement's reply includes what was acknowledged before it. */
	if (!y->idle && s->txn == GW_TXN_IDLE && y->listening)
		gw_inbox_await_held(y->services->inbox, &y->listener);
	y->idle = s->txn == GW_TXN_IDLE;
	while (y->idle && !s->broken &&
	       gw_inbox_read(y->services->inbox, &y->listener, take))
		if (s->out.len >= GW_OUT_CHUNK)
			gw_session_flush(s);
}

void
gw_notify_sleep(struct gw_session *s)
{
	struct gw_notify *y = s->notify;

	if (!y || !y->idle)
		return;
	while (y->listener.next && !s->broken) {
		gw_notify_deliver(s);
		gw_session_flush(s);
	}
	y->sleeping = true;
}

bool
gw_notify_awake(struct gw_session *s, bool message)
{
	struct gw_notify *y = s->notify;
	bool woken;

	if (!y)
		return false;
	woken = y->woken;
	y->idle &= !message;
	y->sleeping = y->woken = false;
	if (woken && !gw_worker_stopping(s->w) && !gw_activity_ending(s))
		fiber_uncancel(s->fiber);
	return woken;
}

const struct map *
gw_notify_channels(const struct gw_session *s)
{
	return s->notify ? s->notify->channels : NULL;
}

/* ---- recording ---- */

static void
new_channels(struct gw_notify *y)
{
	y->channels_arena = arena_new(y->session->arena, "channels");
	y->channels = map_new(y->channels_arena);
	y->removed = 0;
}

static struct gw_notify *
notify_of(struct gw_session *s)
{
	struct gw_notify *y = s->notify;

	if (y)
		return y;
	y = s->notify = NEW(s->arena, struct gw_notify);
	y->session = s;
	y->services = gw_services_of(s->w);
	y->txn_arena = arena_new(s->arena, "notifications");
	y->listener = (struct gw_listener){
	    .wants = wants, .wake = wake, .dropped = dropped};
	new_channels(y);
	return y;
}

static struct action *
record(struct gw_notify *y, enum action_kind kind, struct str channel)
{
	struct action *x;

	y->actions = arena_more(
	    y->txn_arena, y->actions, y->n, &y->cap, sizeof *y->actions);
	x = &y->actions[y->n++];
	*x = (struct action){
	    .kind = kind, .item.channel = arena_str(y->txn_arena, channel)};
	return x;
}

static struct err *
available(struct gw_session *s, struct arena *a, const char *verb)
{
	if (gw_settings_derived(s->settings)->standby)
		return ERR(a, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute %s during recovery", verb);
	return gw_need_for(s->w, a, GW_NEED_NOTIFY, verb);
}

static struct err *
listen_on(struct gw_session *s, struct arena *a, struct str channel)
{
	struct gw_notify *y = notify_of(s);

	TRY(available(s, a, "LISTEN"));
	TRY(arena_check(a));
	/* Now, because nothing may fail after the commit. */
	if (!y->listening) {
		if (!gw_relay_listen(y->services->relay, s->stmt->deadline_us))
			return gw_relay_unreached(s->stmt, a);
		y->listening = true;
	}
	(void)record(y, ACTION_LISTEN, channel);
	if (gw_relay_is_strict(y->services->relay)) {
		if (!list_linked(&y->listener.link))
			gw_inbox_add(y->services->inbox, &y->listener);
		if (!gw_inbox_survey(y->services->inbox, y->services->relay, a,
			s->stmt->deadline_us))
			return gw_relay_unreached(s->stmt, a);
	}
	/* What was committed before LISTEN is not for this session. */
	gw_inbox_await_held(y->services->inbox, NULL);
	return NULL;
}

struct err *
gw_notify_unlisten(struct gw_session *s, struct arena *a, struct str channel)
{
	if (!s->notify || !s->notify->listening)
		return NULL;
	TRY(arena_check(a));
	(void)record(s->notify, ACTION_UNLISTEN, channel);
	return NULL;
}

static struct err *
queue_full(struct arena *a)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "too many notifications in the NOTIFY queue");
}

/* Outside of a block, a statement that writes commits while it runs. */
static bool
commits_itself(struct gw_session *s)
{
	const struct gw_portal *p;

	if (s->txn != GW_TXN_IDLE || !s->running)
		return false;
	p = CONTAINER(s->stmt, struct gw_portal, stmt);
	return p->plan->prepared->writes || gw_utility_writes(p->st->stmt);
}

static bool
await_outbox(struct gw_session *s, uint64_t ticket, uint64_t deadline_us)
{
	bool sent;

	gw_trace_await(s->trace, CL_MSG_NOTIFY, 0);
	sent = gw_outbox_wait(s->notify->services->outbox, ticket, deadline_us);
	gw_trace_await(s->trace, 0, 0);
	return sent;
}

/* For a statement that has announced its commit, and goes on notifying. */
static struct err *
announce_channel(
    struct gw_session *s, struct arena *a, const struct cl_notification *item)
{
	struct gw_notify *y = s->notify;

	if (!gw_channels_add(
		&y->commit.channels, y->txn_arena, item, LATE_CHANNELS_MAX) ||
	    !gw_relay_lists_channels(y->services->relay) ||
	    await_outbox(s, gw_outbox_announce(y->services->outbox),
		s->stmt->deadline_us))
		return NULL;
	return gw_relay_unreached(s->stmt, a);
}

struct err *
gw_notify_send(struct gw_session *s, struct arena *a, struct str channel,
    struct str payload)
{
	struct gw_notify *y = notify_of(s);
	struct action *x;
	struct buf key;

	TRY(available(s, a, "NOTIFY"));
	if (!channel.len || channel.len > CHANNEL_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "channel name %s",
		    channel.len ? "too long" : "cannot be empty");
	if (payload.len > PAYLOAD_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "payload string too long");
	buf_init(&key, a);
	buf_str(&key, channel);
	buf_u8(&key, 0);
	buf_str(&key, payload);
	if (!y->unique)
		y->unique = map_new(y->txn_arena);
	if (map_get(y->unique, buf_view(&key)))
		return NULL;
	if (y->bytes + gw_outbox_bytes(y->services->outbox) > GW_OUTBOX_BYTES)
		return queue_full(a);
	TRY(arena_check(a));
	x = record(y, ACTION_NOTIFY, STR_NONE);
	x->key = arena_str(y->txn_arena, buf_view(&key));
	x->item = (struct cl_notification){.database = s->database,
	    .pid = s->pid,
	    .channel = str_of(x->key.p, channel.len),
	    .payload = str_of(x->key.p + channel.len + 1, payload.len)};
	map_put(y->unique, x->key, y);
	y->bytes += gw_notification_bytes(&x->item);
	if (y->commit.number)
		return announce_channel(s, a, &x->item);
	/* An announced commit holds back the notifications of other sessions.
	 * In a block it is announced only once the statement has finished. */
	if (!commits_itself(s) ||
	    (s->nesting.own_source && !gw_nested_block(s, a)))
		return NULL;
	return gw_notify_prepare(s, a);
}

uint32_t
gw_notify_mark(const struct gw_session *s)
{
	return s->notify ? s->notify->n : 0;
}

void
gw_notify_cut(struct gw_session *s, uint32_t mark)
{
	struct gw_notify *y = s->notify;

	while (y && y->n > mark) {
		const struct action *x = &y->actions[--y->n];

		if (x->kind != ACTION_NOTIFY)
			continue;
		(void)map_del(y->unique, x->key);
		y->bytes -= gw_notification_bytes(&x->item);
	}
}

/* ---- the end of a transaction ---- */

struct err *
gw_notify_prepare(struct gw_session *s, struct arena *a)
{
	struct gw_notify *y = s->notify;
	struct gw_outbox *outbox;

	if (!y || !y->bytes)
		return NULL;
	outbox = y->services->outbox;
	if (gw_outbox_bytes(outbox) > GW_OUTBOX_BYTES)
		return queue_full(a);
	/* A COMMIT of BEGIN ATOMIC can be repeated. */
	gw_outbox_close(outbox, &y->commit);
	y->seen = s->ops.seen;
	y->commit.channels = (struct gw_channels){0};
	for (uint32_t i = 0; i < y->n; i++)
		if (y->actions[i].kind == ACTION_NOTIFY)
			(void)gw_channels_add(&y->commit.channels, y->txn_arena,
			    &y->actions[i].item, GW_COMMIT_CHANNELS_MAX);
	if (await_outbox(
		s, gw_outbox_open(outbox, &y->commit), s->stmt->deadline_us))
		return NULL;
	gw_outbox_close(outbox, &y->commit);
	return gw_relay_unreached(s->stmt, a);
}

void
gw_notify_retract(struct gw_session *s)
{
	if (s->notify)
		gw_outbox_close(
		    s->notify->services->outbox, &s->notify->commit);
}

/* Frees the memory of removed channels; `keep` keeps the others. */
static void
renew_channels(struct gw_notify *y, bool keep)
{
	struct arena *old_arena = y->channels_arena;
	const struct map *old = y->channels;
	struct str channel;
	void *value;
	size_t at = 0;

	new_channels(y);
	while (keep && map_next(old, &at, &channel, &value))
		map_put(y->channels, channel, value);
	arena_free(old_arena);
}

static void
apply_subscriptions(struct gw_notify *y)
{
	for (uint32_t i = 0; i < y->n; i++) {
		const struct action *x = &y->actions[i];

		if (x->kind == ACTION_LISTEN)
			map_put(y->channels, x->item.channel, y);
		else if (x->kind == ACTION_UNLISTEN && !x->item.channel.len)
			renew_channels(y, false);
		else if (x->kind == ACTION_UNLISTEN)
			y->removed +=
			    map_del(y->channels, x->item.channel) != NULL;
	}
	if (y->removed > map_count(y->channels))
		renew_channels(y, true);
	if (map_count(y->channels) && !list_linked(&y->listener.link))
		gw_inbox_add(y->services->inbox, &y->listener);
}

static void
stop_listening(struct gw_notify *y)
{
	gw_inbox_remove(y->services->inbox, &y->listener);
	if (y->listening)
		gw_relay_unlisten(y->services->relay);
	y->listening = false;
}

/* A transaction that wrote nothing commits now, and after all that it read. */
static cl_stamp
commit_stamp(const struct gw_notify *y)
{
	const struct gw_session *s = y->session;
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(s->w->peers), world_mono_us(s->world));

	if (y->commit.number && s->ops.seen != y->seen)
		return s->ops.seen;
	return now > s->ops.seen ? now : s->ops.seen + 1;
}

/* Returns the outbox's ticket, or 0 if there is nothing to send. */
static uint64_t
publish(struct gw_notify *y, bool in_doubt)
{
	struct cl_notification *items =
	    NEW_N(y->txn_arena, struct cl_notification, y->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < y->n; i++) {
		if (y->actions[i].kind != ACTION_NOTIFY)
			continue;
		items[n] = y->actions[i].item;
		items[n++].in_doubt = in_doubt;
	}
	/* A failed statement has already forgotten its channels. */
	if (!n && in_doubt)
		items[n++] = (struct cl_notification){
		    .database = y->session->database, .in_doubt = true};
	return n ? gw_outbox_add(y->services->outbox, &y->commit,
		       commit_stamp(y), items, n)
		 : 0;
}

static void
await_delivery(struct gw_session *s, uint64_t ticket)
{
	uint64_t until =
	    world_mono_us(s->world) + s->w->conf->statement_timeout_us;

	if (s->stmt && s->stmt->end_us < until)
		until = s->stmt->end_us;
	if (!await_outbox(s, ticket, until))
		gw_session_warn(s, s->msg_arena, ERRCODE_WARNING,
		    "the transaction is committed, but its notifications are "
		    "still queued at the gateway");
}

void
gw_notify_end(struct gw_session *s, bool committed, const struct err *e)
{
	struct gw_notify *y = s->notify;
	uint64_t ticket = 0;

	if (!y || (!y->cap && !y->unique))
		return;
	if (committed) {
		apply_subscriptions(y);
		ticket = publish(y, false);
	} else if (y->commit.number && gw_is_unknown_outcome(e)) {
		(void)publish(y, true);
	}
	gw_notify_retract(s);
	if (!map_count(y->channels))
		stop_listening(y);
	arena_reset(y->txn_arena);
	y->actions = NULL;
	y->unique = NULL;
	y->n = y->cap = 0;
	y->bytes = 0;
	if (ticket)
		await_delivery(s, ticket);
}

void
gw_notify_close(struct gw_session *s)
{
	if (!s->notify)
		return;
	gw_notify_end(s, false, NULL);
	stop_listening(s->notify);
}

struct err *
gw_util_notify(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct sql_notify *n = &stmt->u.notify;
	struct str channel = str_c(n->channel ? n->channel : "");

	if (stmt->kind == SQL_STMT_LISTEN)
		return listen_on(s, p->arena, channel);
	if (stmt->kind == SQL_STMT_UNLISTEN)
		return gw_notify_unlisten(s, p->arena, channel);
	return gw_notify_send(
	    s, p->arena, channel, str_c(n->payload ? n->payload : ""));
}
