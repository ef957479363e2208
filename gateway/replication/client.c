#include "gateway/replication/client.h"

#define HEADER      5u /* type and length of a message */
#define MESSAGE_MAX (WIRE_MESSAGE_MAX + (64u << 20))
#define KEPT_BYTES  (1u << 20) /* of the input buffer between messages */
#define RESULT_MAX  (64u << 20)
#define TICK_US     1000000u
#define CLOSE_US    2000000u
#define CANCEL_US   100000u

struct gw_client *
gw_client_new(struct gw_worker *w, struct arena *a)
{
	struct arena *own = arena_new(a, "client");
	struct gw_client *l = NEW(own, struct gw_client);

	*l = (struct gw_client){.worker = w,
	    .arena = own,
	    .silence_max_us = WORLD_FOREVER,
	    .in_arena = arena_new(own, "input")};
	buf_init(&l->out, own);
	buf_init(&l->in, l->in_arena);
	return l;
}

/* ---- waiting ---- */

static const char *
peer_of(const struct gw_client *l)
{
	return l->local ? "the local session" : "the publisher";
}

static uint64_t
now_us(const struct gw_client *l)
{
	return world_mono_us(l->worker->world);
}

static struct err *
after_wait(struct gw_client *l, struct arena *a, enum stream_status status)
{
	if (status == STREAM_CANCEL)
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	if (status == STREAM_EOF || status == STREAM_ERROR)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "%s closed the connection unexpectedly", peer_of(l));
	if (status == STREAM_OK)
		l->heard_us = now_us(l);
	if (now_us(l) - l->heard_us > l->silence_max_us)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "%s has not answered for %llu seconds", peer_of(l),
		    (unsigned long long)(l->silence_max_us / 1000000));
	if (!l->waiting ||
	    (status == STREAM_OK && now_us(l) - l->waited_us < TICK_US))
		return NULL;
	l->waited_us = now_us(l);
	return l->waiting(l->arg, a);
}

void
gw_client_send(struct gw_client *l)
{
	if (l->out.len)
		stream_write(l->stream, buf_view(&l->out));
	(void)stream_flush(l->stream, 0);
	l->out.len = 0;
}

struct err *
gw_client_push(struct gw_client *l, struct arena *a)
{
	enum stream_status status;

	gw_client_send(l);
	l->heard_us = now_us(l);
	do {
		status = stream_flush(l->stream, now_us(l) + TICK_US);
		TRY(after_wait(l, a, status));
	} while (status != STREAM_OK);
	return NULL;
}

/* ---- reading ---- */

static void
drop_consumed(struct gw_client *l)
{
	l->in.len -= l->in_used;
	if (l->in.len && l->in_used)
		memmove(l->in.p, l->in.p + l->in_used, l->in.len);
	l->in_used = 0;
	if (!l->in.len && l->in.cap > KEPT_BYTES) {
		arena_reset(l->in_arena);
		buf_init(&l->in, l->in_arena);
	}
}

/* Memory grows only as bytes arrive. */
static struct err *
fill(struct gw_client *l, struct arena *a, size_t need)
{
	if (l->in.len - l->in_used >= need)
		return NULL;
	drop_consumed(l);
	l->heard_us = now_us(l);
	while (l->in.len < need) {
		struct str data;
		enum stream_status status =
		    stream_peek(l->stream, 1, now_us(l) + TICK_US, &data);

		if (status == STREAM_OK) {
			buf_str(&l->in, data);
			stream_consume(l->stream, data.len);
		}
		TRY(after_wait(l, a, status));
		TRY(arena_check(a));
	}
	return NULL;
}

struct err *
gw_client_read(
    struct gw_client *l, struct arena *a, uint8_t *type, struct str *body)
{
	struct err *e;

	do {
		struct cur head;
		size_t len;

		TRY(fill(l, a, HEADER));
		head = cur_of(str_of(l->in.p + l->in_used, HEADER));
		*type = cur_u8(&head);
		len = (size_t)cur_be32(&head) + 1;
		if (len < HEADER || len > MESSAGE_MAX)
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "%s sent a message with an invalid length",
			    peer_of(l));
		TRY(fill(l, a, len));
		*body = str_of(l->in.p + l->in_used + HEADER, len - HEADER);
		l->in_used += len;
	} while (*type == 'N');
	if (*type != 'E')
		return NULL;
	l->refused = true;
	e = wire_error_read(a, *body);
	e->severity = ERR_ERROR;
	e->position = 0;
	return e;
}

bool
gw_client_has_input(const struct gw_client *l)
{
	return l->in.len > l->in_used || stream_buffered(l->stream);
}

static struct err *
unexpected(const struct gw_client *l, struct arena *a)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "%s sent an unexpected reply",
	    peer_of(l));
}

struct err *
gw_client_await(struct gw_client *l, struct arena *a, uint8_t type)
{
	struct str body;
	uint8_t got;

	gw_client_send(l);
	do
		TRY(gw_client_read(l, a, &got, &body));
	while (got != type && got != 'Z');
	return got == type ? NULL : unexpected(l, a);
}

static bool
keep_row(struct arena *a, struct str body, struct gw_client_rows *rows)
{
	struct str *row;

	rows->values = arena_more(a, rows->values, rows->n, &rows->cap,
	    rows->width * sizeof *rows->values);
	row = rows->values + (size_t)rows->n++ * rows->width;
	if (!wire_row_read(arena_str(a, body), row, rows->width))
		return false;
	for (uint32_t i = 0; i < rows->width; i++)
		if (!str_utf8(row[i], NULL))
			return false;
	return true;
}

struct err *
gw_client_query(struct gw_client *l, struct arena *a, const char *sql,
    struct gw_client_rows *rows)
{
	size_t bytes = 0;
	struct str body;
	uint8_t type;

	wire_text_message_put(&l->out, WIRE_QUERY, str_c(sql));
	gw_client_send(l);
	do {
		TRY(gw_client_read(l, a, &type, &body));
		if (type != 'D' || !rows)
			continue;
		bytes += body.len + rows->width * sizeof body;
		if (bytes > RESULT_MAX || !keep_row(a, body, rows))
			return unexpected(l, a);
	} while (type != 'Z');
	return NULL;
}

/* ---- the end ---- */

/* The server frees its slot and its locks before it closes the connection. A
 * cancel that arrives between two statements is lost, so it is repeated. */
static void
await_end(struct gw_client *l)
{
	uint64_t until_us = now_us(l) + CLOSE_US;
	enum stream_status status = STREAM_OK;
	struct str data;

	while (now_us(l) < until_us &&
	       (status == STREAM_OK || status == STREAM_DEADLINE)) {
		status =
		    stream_peek(l->stream, 1, now_us(l) + CANCEL_US, &data);
		if (status == STREAM_OK)
			stream_consume(l->stream, data.len);
		else if (status == STREAM_DEADLINE && l->local && l->pid)
			gw_cancel_request(l->worker, l->pid, l->secret);
	}
}

void
gw_client_close(struct gw_client *l)
{
	if (l && l->stream) {
		l->out.len = 0;
		wire_message_put(&l->out, WIRE_TERMINATE, STR(""));
		gw_client_send(l);
		await_end(l);
		stream_close(l->stream);
	}
	if (l)
		arena_free(l->arena);
}
