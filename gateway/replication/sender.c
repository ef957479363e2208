/* START_REPLICATION. The session's fiber runs the feed. A second fiber reads
 * the consumer's replies and sends keepalives, also while the first one waits
 * for the nodes. Both write only whole messages to the stream. */
#include "gateway/replication/sender.h"

#include "base/mutate.h"
#include "base/stream.h"
#include "gateway/replication/feed.h"
#include "gateway/session/session_io.h"

#define CHUNK_BYTES 65536u
#define REPLY_MAX   1024u /* bytes of a message from the consumer */
/* The pause between intervals grows while there is nothing to send. */
#define PAUSE_MIN_US 20000u
#define PAUSE_MAX_US 100000u
#define RETRY_US     200000u
/* In an idle cluster the position follows the clock in such steps. */
#define FRESH_US     2000000u
#define STORE_US     30000000u
#define KEEPALIVE_US 10000000u
#define SILENCE_US   60000000u /* until the consumer is taken for dead */
#define TICK_US      1000000u

struct sender {
	struct gw_session *session;
	struct world *world;
	struct stream *stream;
	struct arena *arena;
	struct gw_slot_use *use;
	struct gw_feed *feed;
	struct arena *out_arena;
	struct buf out;
	uint64_t keepalive_us, fresh_us, stored_us; /* of the last ones */

	struct fiber *fiber,
	    *listener; /* the second is NULL once it has ended */
	struct cond listener_ended;
	bool done;         /* the consumer has sent CopyDone */
	struct err *fatal; /* why the connection cannot go on */
};

/* ---- writing ---- */

static void
pass_output(struct sender *s)
{
	if (s->out.len)
		stream_write(s->stream, buf_view(&s->out));
	s->use->status.bytes += s->out.len;
	arena_reset(s->out_arena);
	buf_init(&s->out, s->out_arena);
}

static struct err *
push(struct sender *s, struct arena *a)
{
	pass_output(s);
	switch (stream_flush(s->stream, WORLD_FOREVER)) {
	case STREAM_OK:
	case STREAM_DEADLINE:
		gw_stmt_progress(&s->use->owner.stmt);
		return NULL;
	case STREAM_CANCEL:
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	default:
		return ERR(
		    a, ERRCODE_CONNECTION_FAILURE, "connection to client lost");
	}
}

static struct err *
emit(void *arg, struct arena *a, uint64_t lsn, struct str message)
{
	struct sender *s = arg;

	wire_stream_put(
	    &s->out, &(struct wire_stream_message){.type = WIRE_STREAM_DATA,
			 .lsn = lsn,
			 .time_us = world_wall_us(s->world),
			 .data = message});
	return s->out.len >= CHUNK_BYTES ? push(s, a) : NULL;
}

/* The session decides whether its client wants the warning. Its buffer is
 * otherwise empty during the stream. */
static struct err *
warn(void *arg, struct arena *a, const struct err *e)
{
	struct sender *s = arg;
	struct buf *notice = gw_session_output(s->session);

	(void)gw_session_try_notice(s->session, e);
	buf_str(&s->out, buf_view(notice));
	notice->len = 0;
	return s->out.len >= CHUNK_BYTES ? push(s, a) : NULL;
}

/* The consumer may confirm this position, so it follows all data up to it. */
static void
send_keepalive(struct sender *s, bool wants_reply)
{
	wire_stream_put(&s->out,
	    &(struct wire_stream_message){.type = WIRE_STREAM_KEEPALIVE,
		.lsn = gw_lsn_after(s->feed->position),
		.time_us = world_wall_us(s->world),
		.wants_reply = wants_reply});
	pass_output(s);
	(void)stream_flush(s->stream, 0);
	s->keepalive_us = world_mono_us(s->world);
}

/* ---- the listener ---- */

static void
take_status(struct sender *s, const struct wire_stream_message *m)
{
	struct gw_slot_use *u = s->use;
	cl_stamp flushed = m->flushed ? m->flushed - 1 : 0;

	if (mutate("slot_confirms_sent") || flushed > s->feed->position)
		flushed = s->feed->position;
	if (flushed > u->confirmed)
		u->confirmed = flushed;
	u->status.written = m->lsn;
	u->status.flushed = gw_lsn_after(u->confirmed);
	u->status.applied = m->applied;
	u->status.heard_us = world_wall_us(s->world);
	if (m->wants_reply)
		send_keepalive(s, false);
}

static struct err *
take_message(struct sender *s, uint8_t type, struct str body)
{
	struct wire_stream_message m;

	s->done = type == WIRE_COPY_DONE;
	if (s->done)
		return NULL;
	if (type != WIRE_COPY_DATA)
		return ERR(s->arena,
		    type == WIRE_TERMINATE ? ERRCODE_CONNECTION_FAILURE
					   : ERRCODE_PROTOCOL_VIOLATION,
		    "unexpected message type 0x%02X during replication", type);
	TRY(wire_stream_read(s->arena, body, &m));
	if (m.type == WIRE_STREAM_STATUS)
		take_status(s, &m);
	return NULL;
}

/* *status is STREAM_OK if it has taken a message. */
static struct err *
listen_once(struct sender *s, enum stream_status *status)
{
	uint64_t until_us = world_mono_us(s->world) + TICK_US;
	struct str data;
	struct cur head;
	struct err *e;
	uint32_t len;

	if ((*status = stream_peek(s->stream, 5, until_us, &data)))
		return NULL;
	head = cur_of(str_skip(data, 1));
	len = cur_be32(&head);
	if (len < 4 || len > REPLY_MAX)
		return ERR(s->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid message length");
	if ((*status = stream_peek(s->stream, 1 + len, until_us, &data)))
		return NULL;
	e = take_message(s, (uint8_t)data.p[0], str_of(data.p + 5, len - 4));
	stream_consume(s->stream, 1 + len);
	return e;
}

static struct err *
listen_to_consumer(struct sender *s)
{
	uint64_t heard_us = world_mono_us(s->world);

	while (!s->done) {
		enum stream_status status;
		uint64_t now;

		TRY(listen_once(s, &status));
		now = world_mono_us(s->world);
		if (status == STREAM_CANCEL)
			return NULL;
		if (status == STREAM_OK)
			heard_us = now;
		else if (status != STREAM_DEADLINE)
			return ERR(s->arena, ERRCODE_CONNECTION_FAILURE,
			    "connection to client lost");
		if (now - heard_us > SILENCE_US)
			return ERR(s->arena, ERRCODE_CONNECTION_FAILURE,
			    "terminating walsender process due to replication "
			    "timeout");
		if (gw_session_worker(s->session)->draining)
			return ERR(s->arena, ERRCODE_ADMIN_SHUTDOWN,
			    "terminating connection due to administrator "
			    "command");
		if (now - s->keepalive_us >= KEEPALIVE_US ||
		    (now - heard_us > SILENCE_US / 2 &&
			now - s->keepalive_us >= TICK_US))
			send_keepalive(s, now - heard_us > SILENCE_US / 2);
	}
	return NULL;
}

static void
listener_fiber(void *arg)
{
	struct sender *s = arg;

	s->fatal = listen_to_consumer(s);
	if (s->done || s->fatal)
		fiber_cancel(s->fiber);
	s->listener = NULL;
	cond_broadcast(&s->listener_ended);
}

/* ---- the feed ---- */

/* *idle: nothing was committed since the last step. */
static struct err *
step(struct sender *s, struct arena *a, bool *idle)
{
	struct gw_feed *f = s->feed;
	uint64_t now = world_mono_us(s->world);
	bool fresh = now - s->fresh_us >= FRESH_US;
	cl_stamp target;

	TRY(gw_slot_check(s->use, a));
	TRY(gw_feed_target(f, a, fresh, &target));
	if (fresh)
		s->fresh_us = now;
	*idle = target <= f->position;
	while (f->position < target) {
		TRY(gw_feed_advance(f, a, target));
		send_keepalive(s, false);
		TRY(push(s, a));
		if (world_mono_us(s->world) - s->stored_us >= STORE_US) {
			s->stored_us = world_mono_us(s->world);
			TRY(gw_slot_store(s->use, a));
		}
		arena_reset(a);
	}
	s->use->status.state = GW_STREAM_STREAMING;
	return NULL;
}

/* The stream outlasts an election or an outage of a shard. */
static bool
is_transient(const struct sender *s, const struct err *e)
{
	return !s->feed->in_transaction && !fiber_cancelled(s->fiber) &&
	       (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
		   err_is(e, ERRCODE_QUERY_CANCELED) ||
		   err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ||
		   str_has_prefix(str_c(e->sqlstate), STR("40")) ||
		   err_is(e, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN));
}

/* Returns only with an error, which is 57014 if the listener has ended it. */
static struct err *
stream_changes(struct sender *s)
{
	struct arena *a = arena_new(s->arena, "step");
	uint64_t pause_us = PAUSE_MIN_US;

	s->use->status.state = GW_STREAM_CATCHUP;
	for (;; arena_reset(a)) {
		bool idle = false;
		struct err *e = step(s, a, &idle);

		if (e && !is_transient(s, e))
			return e;
		pause_us = idle ? 2 * pause_us : PAUSE_MIN_US;
		if (pause_us > PAUSE_MAX_US)
			pause_us = PAUSE_MAX_US;
		if (fiber_sleep(s->world,
			world_mono_us(s->world) + (e ? RETRY_US : pause_us)) ==
		    WAKE_CANCEL)
			return ERR(a, ERRCODE_QUERY_CANCELED,
			    "canceling statement due to user request");
	}
}

static struct err *
run(struct sender *s, struct arena *a)
{
	struct err *e;

	wire_copy_both(gw_session_output(s->session));
	gw_session_flush(s->session);
	s->keepalive_us = s->stored_us = s->fresh_us = world_mono_us(s->world);
	cond_init(&s->listener_ended, s->world);
	s->listener = fiber_spawn(
	    s->world, "listener", FIBER_STACK_GATEWAY, listener_fiber, s);
	gw_job_publish(s->feed->job);
	send_keepalive(s, false);
	e = stream_changes(s);
	if (s->listener)
		fiber_cancel(s->listener);
	while (s->listener)
		cond_wait_hard(&s->listener_ended);
	pass_output(s);
	if (s->fatal)
		(e = s->fatal)->severity = ERR_FATAL;
	else if (s->done)
		e = NULL;
	return e ? err_copy(a, e) : NULL;
}

/* A position that cannot be stored now is still in the slot's report. */
static void
store_at_end(struct sender *s)
{
	if (gw_worker_stopping(gw_session_worker(s->session)))
		return;
	fiber_uncancel(s->fiber);
	(void)gw_slot_store(s->use, s->arena);
}

struct err *
gw_send_changes(
    struct gw_session *session, struct arena *a, const struct wire_command *c)
{
	struct sender *s = NEW(a, struct sender);
	struct gw_output output = {.charset = gw_session_charset(session),
	    .emit = emit,
	    .warn = warn,
	    .arg = s};
	struct err *e;

	*s = (struct sender){.session = session,
	    .world = gw_session_worker(session)->world,
	    .stream = gw_session_stream(session),
	    .arena = arena_new(a, "sender"),
	    .out_arena = arena_new(a, "output"),
	    .fiber = fiber_self()};
	buf_init(&s->out, s->out_arena);
	TRY(gw_slot_acquire(session, a, c->slot, &s->use));
	e = gw_feed_open(
	    s->use, a, &output, c->options, c->n_options, &s->feed);
	if (!e) {
		if (c->lsn > gw_lsn_after(s->feed->position))
			e = gw_feed_skip_to(s->feed, a, c->lsn);
		if (!e)
			e = run(s, a);
		store_at_end(s);
		gw_feed_close(s->feed);
	}
	gw_slot_release(s->use);
	if (e)
		return e;
	wire_copy_done(gw_session_output(session));
	wire_command_complete(gw_session_output(session), "COPY 0");
	wire_command_complete(gw_session_output(session), "START_REPLICATION");
	return NULL;
}
