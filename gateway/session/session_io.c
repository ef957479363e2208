#include "base/arena_room.h"
#include "base/memory.h"
#include "base/metrics.h"
#include "gateway/session/activity.h"
#include "gateway/session/assumption.h"
#include "gateway/session/counting.h"
#include "gateway/session/notify.h"
#include "gateway/session/session_int.h"
#include "gateway/session/speculate.h"
#include "wire/oversize.h"

/* Bytes read per step of a large message: what a client must send before more
 * memory is taken for it. */
#define STEP (256u * 1024)
/* libevent rounds a piece and its header up to a power of two. */
#define OUT_PIECE ((4u << 20) - 1024)
/* How far ahead Sync is looked for. */
#define LOOK_MAX 4096u
/* Short CopyData messages are joined up to this size. */
#define JOINED_MAX 8192u

static enum gw_read
status(struct gw_session *s, enum stream_status st)
{
	switch (st) {
	case STREAM_OK:
		return GW_READ_OK;
	case STREAM_DEADLINE:
		return GW_READ_IDLE;
	case STREAM_CANCEL:
		return GW_READ_STOP;
	case STREAM_EOF:
	case STREAM_ERROR:
		break;
	}
	s->broken = true;
	return GW_READ_GONE;
}

static enum gw_read
peek(struct gw_session *s, size_t need, uint64_t deadline_us, struct str *data)
{
	return status(s, stream_peek(s->stream, need, deadline_us, data));
}

/* Whether the message is skipped, with 53200, when memory is lacking. */
static bool
may_skip(uint8_t type, size_t n)
{
	return n >= ARENA_ROOM_MIN &&
	       (type == WIRE_QUERY || type == WIRE_PARSE || type == WIRE_BIND ||
		   type == WIRE_COPY_DATA);
}

/* Begins a body of n bytes in the message arena. */
static void
begin_body(struct gw_session *s, uint8_t type, size_t n)
{
	s->in.open = true;
	s->in.type = type;
	s->in.len = n;
	s->in.no_memory = may_skip(type, n) && !memory_take(n);
	if (s->in.no_memory)
		s->in.type |= WIRE_OVERSIZE;
	buf_init(&s->in.body, s->msg_arena);
	if (n <= STEP)
		buf_reserve(&s->in.body, n + 1);
}

/* Reads the rest of the body; memory grows only as bytes arrive. If a cancel or
 * the deadline interrupts it, the next call continues at the same byte. */
static enum gw_read
take_body(
    struct gw_session *s, uint64_t deadline_us, uint8_t *type, struct str *out)
{
	struct buf *b = &s->in.body;

	ASSERT(s->in.open);
	while (b->len < s->in.len) {
		size_t left = s->in.len - b->len, k = left < STEP ? left : STEP;
		struct str data;
		enum gw_read r = peek(s, k, deadline_us, &data);

		if (r != GW_READ_OK)
			return r;
		buf_put(b, data.p, k);
		stream_consume(s->stream, k);
		/* Other sessions may have taken the room since it began. */
		if (may_skip(s->in.type, b->len) && memory_is_short())
			s->in.no_memory = true;
		if (s->in.no_memory ||
		    wire_is_oversize(s->in.type, s->in.len, buf_view(b)))
			s->in.type |= WIRE_OVERSIZE;
		/* Such a message is skipped. */
		if (s->in.type & WIRE_OVERSIZE) {
			s->in.len -= b->len;
			b->len = 0;
		}
	}
	s->in.open = false;
	*type = s->in.type;
	/* After a COPY has failed, its data is ignored at any size. */
	if (*type == (WIRE_COPY_DATA | WIRE_OVERSIZE))
		*type = WIRE_COPY_DATA;
	*out = buf_view(b);
	return GW_READ_OK;
}

static uint32_t
be32(const char *p)
{
	struct cur c = cur_of(str_of(p, 4));

	return cur_be32(&c);
}

struct err *
gw_session_sync_next(struct gw_session *s, bool *yes)
{
	uint8_t type = WIRE_CLOSE;

	ASSERT(!s->in.open);
	*yes = false;
	for (size_t at = 0; type == WIRE_CLOSE && at < LOOK_MAX;) {
		struct str data;
		enum gw_read r = peek(s, at + 5, WORLD_FOREVER, &data);

		if (r == GW_READ_GONE)
			return ERR(s->msg_arena, ERRCODE_CONNECTION_FAILURE,
			    "unexpected EOF on client connection");
		if (r != GW_READ_OK) {
			/* The cancel ends this statement and no later one. */
			if (!gw_worker_stopping(s->w))
				fiber_uncancel(s->fiber);
			return ERR(s->msg_arena, ERRCODE_QUERY_CANCELED,
			    "canceling statement due to user request");
		}
		type = (uint8_t)data.p[at];
		at += 1 + (size_t)be32(data.p + at + 1);
	}
	*yes = type == WIRE_SYNC;
	return NULL;
}

enum gw_read
gw_session_read(struct gw_session *s, uint64_t deadline_us, uint8_t *type,
    struct str *body, struct err **e)
{
	struct str data;
	enum gw_read r;
	uint32_t len, max;

	*e = NULL;
	if (s->in.open)
		return take_body(s, deadline_us, type, body);
	arena_reset(s->msg_arena);
	s->in.no_memory = false;
	r = peek(s, 5, deadline_us, &data);
	if (r != GW_READ_OK)
		return r;
	*type = (uint8_t)data.p[0];
	len = be32(data.p + 1);
	max = wire_front_max(*type);
	if (!max)
		*e = ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid frontend message type %u", *type);
	else if (len < 4 ||
		 (len > max && !wire_is_oversize(*type, len - 4, STR_NONE)))
		*e = ERR(s->msg_arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid message length");
	if (*e)
		return GW_READ_OK;
	/* Most messages have arrived whole. */
	if (len < data.len) {
		*body = str_of(
		    arena_cstr(s->msg_arena, str_of(data.p + 5, len - 4)),
		    len - 4);
		stream_consume(s->stream, 1 + (size_t)len);
		return GW_READ_OK;
	}
	stream_consume(s->stream, 5);
	begin_body(s, *type, len - 4);
	return take_body(s, deadline_us, type, body);
}

static void
give(struct gw_session *s, size_t from)
{
	if (s->out.len && !s->broken)
		stream_write(s->stream, from ? str_skip(buf_view(&s->out), from)
					     : buf_view(&s->out));
	s->flushes++;
	arena_reset(s->out_arena);
	buf_init(&s->out, s->out_arena);
}

void
gw_session_flush(struct gw_session *s)
{
	enum stream_status st;

	give(s, 0);
	if (s->broken)
		return;
	st = stream_flush(s->stream, WORLD_FOREVER);
	if (st == STREAM_EOF || st == STREAM_ERROR)
		s->broken = true;
}

/* Passes all but the last piece of a large row to the stream, and lets other
 * sessions run in between. A cancel has to wait for the end of the message. */
static size_t
give_in_pieces(struct gw_session *s)
{
	size_t at = 0;

	for (; !s->broken && s->out.len - at > OUT_PIECE; at += OUT_PIECE) {
		stream_write(s->stream, str_of(s->out.p + at, OUT_PIECE));
		fiber_yield(s->world);
	}
	return at;
}

struct err *
gw_session_push(struct gw_session *s, struct arena *a)
{
	enum stream_status st;

	if (s->out.len < GW_OUT_CHUNK)
		return NULL;
	give(s, give_in_pieces(s));
	st = s->broken ? STREAM_ERROR : stream_flush(s->stream, WORLD_FOREVER);
	switch (st) {
	case STREAM_OK:
	case STREAM_DEADLINE:
		if (s->stmt)
			gw_stmt_progress(s->stmt);
		return NULL;
	case STREAM_CANCEL:
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	case STREAM_EOF:
	case STREAM_ERROR:
		break;
	}
	s->broken = true;
	return ERR(a, ERRCODE_CONNECTION_FAILURE, "connection to client lost");
}

const struct ex_charset *
gw_session_charset(const struct gw_session *s)
{
	return s->settings ? gw_settings_derived(s->settings)->charset
			   : ex_charset_find(STR("UTF8"));
}

struct err *
gw_session_decode(struct gw_session *s, struct str *text)
{
	return ex_charset_decode(
	    s->msg_arena, gw_session_charset(s), *text, text);
}

void
gw_session_error(struct gw_session *s, const struct err *e)
{
	/* The error that ends the session replaces that of its statement. */
	if (e->severity == ERR_ERROR && gw_activity_ending(s))
		return;
	if (e->severity == ERR_ERROR || e->severity == ERR_FATAL)
		metric_count_sqlstate(M_GW_ERRORS, e->sqlstate);
	gw_counting_error(s, e);
	gw_charset_error(&s->out, gw_session_charset(s), e);
}

bool
gw_session_try_notice(struct gw_session *s, const struct err *e)
{
	enum err_severity least =
	    gw_settings_derived(s->settings)->min_messages;
	bool wanted = e->severity == ERR_INFO || least == ERR_NOTICE ||
		      (least == ERR_WARNING && e->severity == ERR_WARNING);

	if (!wanted)
		return true;
	if (gw_speculation_refuse(s, s->msg_arena) ||
	    !gw_assumption_allows_notice(s))
		return false;
	gw_session_error(s, e);
	return true;
}

void
gw_session_notice(void *session, struct err *e)
{
	(void)gw_session_try_notice(gw_session_of(session), e);
}

void
gw_session_warn(struct gw_session *s, struct arena *a, const char *sqlstate,
    const char *fmt, ...)
{
	struct err *e;
	va_list ap;

	va_start(ap, fmt);
	e = ERR(a, sqlstate, "%s", arena_vprintf(a, fmt, ap));
	va_end(ap);
	e->severity = ERR_WARNING;
	gw_session_notice(s, e);
}

static void
send_parameter(void *arg, const char *name, const char *value)
{
	struct gw_session *s = gw_session_of(arg);
	struct str sent = ex_charset_encode_lossy(
	    s->msg_arena, gw_session_charset(s), str_c(value));

	wire_parameter_status(&s->out, name, arena_cstr(s->msg_arena, sent));
}

void
gw_session_report(struct gw_session *s)
{
	gw_settings_report(s->settings, send_parameter, s);
	if (s->stream)
		stream_set_keepalive(
		    s->stream, &gw_settings_derived(s->settings)->keepalive);
}

void
gw_session_ready(struct gw_session *s)
{
	gw_types_end_query(s->types);
	if (s->out_of_step || gw_activity_ending(s))
		return;
	gw_notify_deliver(s);
	gw_activity_ready(s);
	gw_session_follow_role(s);
	gw_session_report(s);
	wire_ready(&s->out, (char)s->txn);
	gw_session_flush(s);
}

struct buf *
gw_session_output(struct gw_session *s)
{
	return &s->out;
}

struct stream *
gw_session_stream(struct gw_session *s)
{
	ASSERT(!s->in.open);
	return s->stream;
}

/* Appends the CopyData messages that have arrived whole after `first`. Clients
 * such as pg_restore send one for each row, and their bounds have no meaning.
 */
static struct str
join_copy_data(struct gw_session *s, struct str first)
{
	struct str all, rest;
	struct buf b;

	if (first.len > JOINED_MAX / 2 || !stream_buffered(s->stream) ||
	    stream_peek(s->stream, 1, WORLD_FOREVER, &all) != STREAM_OK)
		return first;
	buf_init(&b, s->msg_arena);
	buf_reserve(&b, JOINED_MAX);
	buf_str(&b, first);
	for (rest = all; rest.len >= 5 && rest.p[0] == WIRE_COPY_DATA;) {
		size_t len = be32(rest.p + 1);

		if (len < 4 || len >= rest.len || len - 4 > JOINED_MAX - b.len)
			break;
		buf_put(&b, rest.p + 5, len - 4);
		rest = str_skip(rest, 1 + len);
	}
	stream_consume(s->stream, all.len - rest.len);
	return buf_view(&b);
}

struct err *
gw_session_copy_read(struct gw_portal *p, struct gw_copy_input *out)
{
	struct gw_session *s = p->session;
	struct arena *a = p->arena;
	uint8_t type;
	struct str body;
	struct err *e;

	*out = (struct gw_copy_input){STR(""), s->msg_arena, false};
	/* How long the client takes is its own affair. */
	switch (gw_session_read(s, p->stmt.end_us, &type, &body, &e)) {
	case GW_READ_OK:
		gw_stmt_progress(&p->stmt);
		break;
	case GW_READ_GONE:
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "unexpected EOF on client connection with an open "
		    "transaction");
	case GW_READ_IDLE:
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to statement timeout");
	case GW_READ_STOP:
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	}
	if (e) {
		s->out_of_step = true;
		return err_copy(a, e);
	}
	switch (type) {
	case WIRE_COPY_DATA:
		if (s->in.no_memory)
			return ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory");
		out->data = join_copy_data(s, body);
		return memory_is_short() ? arena_check(a) : NULL;
	case WIRE_COPY_DONE:
		out->last = true;
		return NULL;
	case WIRE_COPY_FAIL:
		TRY(wire_copy_fail_read(a, body, &body));
		TRY(gw_session_decode(s, &body));
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "COPY from stdin failed: %.*s", STR_FMT(body));
	case WIRE_FLUSH:
	case WIRE_SYNC:
		/* Allowed inside a copy, and without meaning there. */
		return NULL;
	default:
		s->out_of_step = true;
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "unexpected message type 0x%02X during COPY from stdin",
		    type);
	}
}
