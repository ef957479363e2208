#include "gateway/admin/client.h"

#include "base/stream.h"
#include "expr/type.h"
#include "gateway/session/session.h"
#include "gateway/worker/worker.h"
#include "wire/client.h"

#define NOTICES_MAX      100u
#define NOTICE_BYTES_MAX (1u << 20) /* of all together */
/* A cancel that arrives between two statements is lost, so it is repeated. */
#define CANCEL_EVERY_US 100000u
#define AUTH_CLEARTEXT  3u
#define HEADER          5u /* type and length of a message */

/* ---- writing ---- */

/* If the session has ended, the next read reports that. */
static void
flush(struct gw_admin_client *c)
{
	stream_write(c->stream, buf_view(&c->out));
	(void)stream_flush(c->stream, WORLD_FOREVER);
	c->out.len = 0;
}

/* ---- reading ---- */

static void
cancel_if_abandoned(struct gw_admin_client *c, uint64_t now_us)
{
	if (!c->cancels || !c->pid || now_us < c->next_cancel_us ||
	    !http_abandoned(c->exchange))
		return;
	c->next_cancel_us = now_us + CANCEL_EVERY_US;
	gw_cancel_request(c->worker, c->pid, c->secret);
}

/* Waits for `need` unread bytes. Returns false if the session ends first. */
static bool
fill(struct gw_admin_client *c, size_t need)
{
	while (c->in.len - c->in_used < need) {
		uint64_t now_us = world_mono_us(c->worker->world);
		enum stream_status r;
		struct str data;

		if (c->in_used) {
			c->in.len -= c->in_used;
			memmove(c->in.p, c->in.p + c->in_used, c->in.len);
			c->in_used = 0;
		}
		cancel_if_abandoned(c, now_us);
		r = stream_peek(c->stream, 1, now_us + CANCEL_EVERY_US, &data);
		if (r == STREAM_DEADLINE)
			continue;
		if (r != STREAM_OK)
			return false;
		buf_str(&c->in, data);
		stream_consume(c->stream, data.len);
	}
	return true;
}

static void
keep_notice(struct gw_admin_client *c, struct cur body)
{
	static const struct {
		uint8_t code;
		const char *name;
	} members[] = {{'S', "severity"}, {'C', "sqlstate"}, {'M', "message"},
	    {'D', "detail"}, {'H', "hint"}};
	struct buf *b = &c->notices;

	if (c->n_notices == NOTICES_MAX || b->len > NOTICE_BYTES_MAX)
		return;
	buf_str(b, c->n_notices++ ? STR(",{") : STR("{"));
	for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
		struct str value = wire_error_field(
		    str_of(body.p, body.left), members[i].code);

		if (!value.p)
			continue;
		buf_printf(b, "%s\"%s\":", i ? "," : "", members[i].name);
		http_json_string(b, value);
	}
	buf_u8(b, '}');
}

/* Returns the type of the next message, or 0 at the end of the session. The
 * body is valid until the next call. */
static uint8_t
next_message(struct gw_admin_client *c, struct cur *body)
{
	struct cur head;
	uint8_t type;
	size_t len;

	if (!fill(c, HEADER))
		return 0;
	head = cur_of(str_of(c->in.p + c->in_used, HEADER));
	type = cur_u8(&head);
	len = (size_t)cur_be32(&head) + 1;
	ASSERT(len >= HEADER);
	if (!fill(c, len))
		return 0;
	*body = cur_of(str_of(c->in.p + c->in_used + HEADER, len - HEADER));
	c->in_used += len;
	if (type == 'N')
		keep_notice(c, *body);
	return type;
}

static struct err *
session_ended(struct gw_admin_client *c)
{
	return ERR(c->arena, ERRCODE_CONNECTION_FAILURE,
	    "the session ended unexpectedly");
}

/* ---- logging in and out ---- */

struct err *
gw_admin_connect(struct gw_admin_client *c, const struct http_login *login,
    struct str database, const char *const *settings)
{
	const struct http_request *r = http_request_of(c->exchange);
	struct stream *far;
	struct cur body;
	uint8_t type;

	buf_init(&c->in, c->arena);
	buf_init(&c->out, c->arena);
	buf_init(&c->notices, c->arena);
	stream_pair(c->worker->world, &c->stream, &far);
	gw_session_serve(c->worker, far,
	    &(struct gw_http_client){.peer = r->peer,
		.encrypted = r->encrypted,
		.only_plans = c->only_plans});
	wire_startup_put(&c->out, login->user, database, settings);
	flush(c);
	while ((type = next_message(c, &body)) != 'Z') {
		if (!type)
			return session_ended(c);
		if (type == 'E')
			return wire_error_read(
			    c->arena, str_of(body.p, body.left));
		if (type == 'R' && cur_be32(&body) == AUTH_CLEARTEXT) {
			wire_text_message_put(
			    &c->out, WIRE_PASSWORD, login->password);
			flush(c);
		} else if (type == 'S' &&
			   str_eq(cur_cstr(&body), STR("is_superuser"))) {
			c->superuser = str_eq(cur_cstr(&body), STR("on"));
		} else if (type == 'K') {
			c->pid = cur_be32(&body);
			c->secret = cur_be32(&body);
		}
	}
	return NULL;
}

void
gw_admin_disconnect(struct gw_admin_client *c)
{
	struct cur body;

	if (!c->stream)
		return;
	c->cancels = false;
	wire_message_put(&c->out, WIRE_TERMINATE, STR(""));
	flush(c);
	while (next_message(c, &body))
		;
	stream_close(c->stream);
	c->stream = NULL;
}

/* ---- statements ---- */

/* The replies up to one ReadyForQuery. */
struct replies {
	struct gw_admin_client *client;
	const struct gw_admin_sink *sink; /* NULL: only describing */
	struct arena *arena;              /* of the current result */
	struct gw_admin_column *columns;
	struct str *values;
	uint32_t n_columns;
	uint32_t *param_types;
	uint32_t n_params;
	bool extended;
	struct err *error; /* the first */
};

static void
new_result(struct replies *r, uint32_t n)
{
	arena_reset(r->arena);
	r->n_columns = n;
	r->columns = NEW_N(r->arena, struct gw_admin_column, n + 1);
	r->values = NEW_N(r->arena, struct str, n + 1);
}

static void
announce_columns(struct replies *r)
{
	if (r->sink && r->sink->columns)
		r->sink->columns(r->sink->arg, r->columns, r->n_columns);
}

static void
on_description(struct replies *r, struct cur body)
{
	new_result(r, cur_be16(&body));
	for (uint32_t i = 0; i < r->n_columns; i++) {
		r->columns[i].name = arena_str(r->arena, cur_cstr(&body));
		(void)cur_bytes(&body, 6); /* table and column */
		r->columns[i].type = cur_be32(&body);
		(void)cur_be16(&body); /* length */
		r->columns[i].typmod = (int32_t)cur_be32(&body);
		r->columns[i].binary = cur_be16(&body) != 0;
		if (r->columns[i].binary) {
			r->columns[i].type = EX_BYTEA;
			r->columns[i].typmod = -1;
		}
	}
	announce_columns(r);
}

static struct str
bytea_text(struct arena *a, struct str bytes)
{
	struct buf hex;

	buf_init(&hex, a);
	buf_str(&hex, STR("\\x"));
	for (size_t i = 0; i < bytes.len; i++)
		buf_printf(&hex, "%02x", (unsigned)(uint8_t)bytes.p[i]);
	return buf_view(&hex);
}

static void
pass_row(struct replies *r)
{
	struct arena *a = NULL;

	for (uint32_t i = 0; i < r->n_columns; i++) {
		if (!r->columns[i].binary || !r->values[i].p)
			continue;
		if (!a)
			a = arena_new(r->arena, "binary row");
		r->values[i] = bytea_text(a, r->values[i]);
	}
	r->sink->row(r->sink->arg, r->columns, r->values, r->n_columns);
	if (a)
		arena_free(a);
}

static void
on_row(struct replies *r, struct cur body)
{
	ASSERT(r->sink && wire_row_read(str_of(body.p, body.left), r->values,
			      r->n_columns));
	pass_row(r);
}

static void
on_copy_out(struct replies *r, struct cur body)
{
	bool binary = cur_u8(&body) != 0;

	new_result(r, 1);
	r->columns[0] = (struct gw_admin_column){
	    STR("line"), binary ? EX_BYTEA : EX_TEXT, -1, binary};
	announce_columns(r);
}

static void
on_copy_data(struct replies *r, struct cur body)
{
	struct str line = cur_bytes(&body, body.left);

	ASSERT(r->sink);
	if (!r->columns[0].binary && line.len && line.p[line.len - 1] == '\n')
		line.len--;
	r->values[0] = line;
	pass_row(r);
}

static void
on_copy_in(struct replies *r)
{
	struct gw_admin_client *c = r->client;

	r->error = err_hint(ERR(c->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				"COPY FROM STDIN is not supported over HTTP"),
	    "Use INSERT with parameters, or a PostgreSQL client.");
	wire_text_message_put(
	    &c->out, WIRE_COPY_FAIL, STR("not supported over HTTP"));
	if (r->extended)
		wire_message_put(&c->out, WIRE_SYNC, STR(""));
	flush(c);
}

static void
on_message(struct replies *r, uint8_t type, struct cur body)
{
	if (type == 'D')
		on_row(r, body);
	else if (type == 'T')
		on_description(r, body);
	else if (type == 'C' && r->sink && r->sink->done)
		r->sink->done(r->sink->arg, cur_cstr(&body));
	else if (type == 'E' && !r->error)
		r->error = wire_error_read(
		    r->client->arena, str_of(body.p, body.left));
	else if (type == 'H')
		on_copy_out(r, body);
	else if (type == 'd')
		on_copy_data(r, body);
	else if (type == 'G')
		on_copy_in(r);
	else if (type == 't' && cur_be16(&body) == r->n_params)
		for (uint32_t i = 0; i < r->n_params; i++)
			r->param_types[i] = cur_be32(&body);
}

/* The session ended before ReadyForQuery, maybe after a commit. */
static struct err *
session_lost(struct replies *r)
{
	struct gw_admin_client *c = r->client;
	struct err *e = r->error ? r->error : session_ended(c);

	if (!c->writes || !r->sink || (r->error && e->severity != ERR_FATAL))
		return e;
	return err_detail(
	    ERR(c->arena, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
		"the session ended before it reported the outcome"),
	    "%s: %s.", e->sqlstate, e->message);
}

static struct err *
read_replies(struct replies *r)
{
	struct gw_admin_client *c = r->client;
	struct cur body;
	uint8_t type;

	flush(c);
	r->arena = arena_new(c->arena, "result");
	while ((type = next_message(c, &body)) && type != 'Z')
		on_message(r, type, body);
	arena_free(r->arena);
	if (!type)
		return session_lost(r);
	c->in_transaction = cur_u8(&body) != 'I';
	return r->error;
}

static void
put_bind(struct gw_admin_client *c, const struct gw_admin_param *params,
    const uint32_t *types, uint32_t n)
{
	size_t at = wire_begin(&c->out, WIRE_BIND);

	/* Unnamed portal and statement; all parameters are text. */
	buf_str(&c->out, STR("\0\0\0\0"));
	buf_be16(&c->out, (uint16_t)n);
	for (uint32_t i = 0; i < n; i++) {
		bool is_json = types[i] == EX_JSON || types[i] == EX_JSONB;
		struct str v = params[i].array.p && !is_json ? params[i].array
							     : params[i].text;

		buf_be32(&c->out, v.p ? (uint32_t)v.len : UINT32_MAX);
		buf_str(&c->out, v);
	}
	buf_be16(&c->out, 0); /* so are the results */
	wire_end(&c->out, at);
}

struct err *
gw_admin_run(struct gw_admin_client *c, struct str sql,
    const struct gw_admin_param *params, uint32_t n_params,
    const struct gw_admin_sink *sink)
{
	struct replies r = {.client = c, .n_params = n_params};
	size_t at;

	if (!n_params) {
		wire_text_message_put(&c->out, WIRE_QUERY, sql);
		r.sink = sink;
		return read_replies(&r);
	}
	r.extended = true;
	r.param_types = NEW_N(c->arena, uint32_t, n_params);
	at = wire_begin(&c->out, WIRE_PARSE);
	buf_terminated(&c->out, STR(""));
	buf_terminated(&c->out, sql);
	buf_be16(&c->out, 0);
	wire_end(&c->out, at);
	wire_text_message_put(&c->out, WIRE_DESCRIBE, STR("S"));
	wire_message_put(&c->out, WIRE_SYNC, STR(""));
	TRY(read_replies(&r));

	put_bind(c, params, r.param_types, n_params);
	wire_text_message_put(&c->out, WIRE_DESCRIBE, STR("P"));
	wire_message_put(&c->out, WIRE_EXECUTE, STR("\0\0\0\0\0"));
	wire_message_put(&c->out, WIRE_SYNC, STR(""));
	r.sink = sink;
	return read_replies(&r);
}
