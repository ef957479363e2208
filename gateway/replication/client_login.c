/* Opens a client: the connection, TLS and authentication. */
#include "base/tls.h"
#include "gateway/replication/client.h"
#include "gateway/session/internal.h"
#include "gateway/session/session.h"
#include "wire/conninfo.h"

#define CONNECT_US 10000000u /* for each host, without connect_timeout */
/* A publisher may wait for its transactions before it creates a slot. */
#define QUERY_SILENCE_US (UINT64_C(3600) * 1000000)
#define SCRAM            "SCRAM-SHA-256"

enum request {
	AUTH_OK = 0,
	CLEARTEXT = 3,
	MD5 = 5,
	SASL = 10,
	SASL_CONTINUE = 11,
	SASL_FINAL = 12
};

/* Both sides must write and read values alike. */
#define COMMON_SETTINGS                                                        \
	GW_INTERNAL_SESSION, "on", "client_encoding", "UTF8", "DateStyle",     \
	    "ISO", "IntervalStyle", "postgres", "extra_float_digits", "3",     \
	    "search_path", ""
/* PostgreSQL has no internal sessions, so its defaults are overridden one by
 * one. The connection string's own options follow these, and override them. */
#define PUBLISHER_OPTIONS "-c lock_timeout=0"

struct login {
	struct gw_client *client;
	struct arena *arena;
	struct str user, password;
	struct wire_scram_client scram;
	enum request expects; /* the next step of SCRAM, or AUTH_OK */
	bool derived, authenticated;
};

static struct err *
failure(struct arena *a, const char *why)
{
	return ERR(a, ERRCODE_UNABLE_TO_CONNECT, "%s", why);
}

/* ---- authentication ---- */

static struct err *
begin_scram(struct login *x, struct cur mechanisms)
{
	uint8_t nonce[WIRE_SCRAM_NONCE];
	struct buf *out = &x->client->out;
	struct str name, first;
	size_t at;

	while ((name = cur_cstr(&mechanisms)).len && !str_eq(name, STR(SCRAM)))
		continue;
	if (!name.len)
		return failure(x->arena, "the server does not offer " SCRAM);
	world_random(x->client->worker->world, nonce, sizeof nonce);
	first = wire_scram_begin(&x->scram, x->arena, nonce);
	at = wire_begin(out, WIRE_PASSWORD);
	buf_terminated(out, name);
	buf_be32(out, (uint32_t)first.len);
	buf_str(out, first);
	wire_end(out, at);
	x->expects = SASL_CONTINUE;
	return NULL;
}

static void
derive_keys(void *arg)
{
	struct login *x = arg;

	x->derived =
	    verifier_derive(x->password, &x->scram.keys, x->scram.client_key);
}

static struct err *
continue_scram(struct login *x, struct str message)
{
	if (x->expects == SASL_FINAL) {
		x->expects = AUTH_OK;
		return wire_scram_verify(&x->scram, message)
			   ? NULL
			   : failure(x->arena,
				 "the server's SCRAM signature is wrong");
	}
	if (wire_scram_challenge(&x->scram, message))
		fiber_compute(x->client->worker->world, derive_keys, x);
	if (!x->derived)
		return failure(
		    x->arena, "the server sent an invalid SCRAM message");
	wire_message_put(
	    &x->client->out, WIRE_PASSWORD, wire_scram_answer(&x->scram));
	x->expects = SASL_FINAL;
	return NULL;
}

static struct err *
answer_request(struct login *x, struct str body)
{
	struct cur c = cur_of(body);
	uint32_t request = cur_be32(&c);
	struct arena *a = x->arena;
	struct str secret = x->password;

	if (!cur_ok(&c) || x->authenticated ||
	    (x->expects && request != x->expects))
		return failure(
		    a, "the server sent an unexpected authentication request");
	if (x->expects)
		return continue_scram(x, cur_bytes(&c, c.left));
	x->authenticated = request == AUTH_OK;
	if (x->authenticated)
		return NULL;
	if (request != CLEARTEXT && request != MD5 && request != SASL)
		return failure(
		    a, "the server's authentication method is not supported");
	if (!secret.len)
		return failure(a, "the server wants a password, and the "
				  "connection string has none");
	if (request == SASL)
		return begin_scram(x, c);
	if (request == MD5) {
		secret = wire_md5_hex(
		    a, wire_md5_hex(a, secret, x->user), cur_bytes(&c, 4));
		secret = str_c(arena_printf(a, "md5%.*s", STR_FMT(secret)));
	}
	wire_text_message_put(&x->client->out, WIRE_PASSWORD, secret);
	return NULL;
}

/* *standby: the server has reported that it is one. */
static struct err *
log_in(struct login *x, struct str database, const char *const *settings,
    bool *standby)
{
	struct gw_client *l = x->client;
	uint8_t type = 0;

	wire_startup_put(&l->out, x->user, database, settings);
	while (type != 'Z') {
		struct str body;
		struct cur c;

		gw_client_send(l);
		TRY(gw_client_read(l, x->arena, &type, &body));
		c = cur_of(body);
		if (type == 'R') {
			TRY(answer_request(x, body));
		} else if (!x->authenticated) {
			return failure(x->arena,
			    "the server does not speak PostgreSQL's protocol");
		} else if (type == 'K') {
			l->pid = cur_be32(&c);
			l->secret = cur_be32(&c);
		} else if (type == 'S' &&
			   str_eq(cur_cstr(&c), STR("in_hot_standby"))) {
			*standby = str_eq(cur_cstr(&c), STR("on"));
		}
	}
	return NULL;
}

/* Returns the session's end of the stream. */
static struct stream *
connect_locally(struct gw_client *l)
{
	struct stream *far;

	l->local = true;
	stream_pair(l->worker->world, &l->stream, &far);
	return far;
}

static struct err *
log_in_locally(struct login *x, struct str database, const char *application)
{
	const char *const settings[] = {COMMON_SETTINGS, "application_name",
	    application, "session_replication_role", "replica", NULL};
	bool unused;

	return log_in(x, database, settings, &unused);
}

struct err *
gw_client_open_local(struct gw_client *l, struct arena *a, struct str user,
    struct str database, bool run_as_owner)
{
	struct login x = {.client = l, .arena = a, .user = user};

	gw_session_serve_apply(l->worker, connect_locally(l), run_as_owner);
	return log_in_locally(&x, database, "logical replication worker");
}

struct err *
gw_client_open_upgrade(
    struct gw_client *l, struct arena *a, struct str user, struct str database)
{
	struct login x = {.client = l, .arena = a, .user = user};

	gw_session_serve_upgrade(l->worker, connect_locally(l));
	return log_in_locally(&x, database, "upgrade");
}

struct err *
gw_client_open_task(struct gw_client *l, struct arena *a, struct str user,
    struct str database, uint32_t task, uint32_t term)
{
	struct login x = {.client = l, .arena = a, .user = user};

	gw_session_serve_task(l->worker, connect_locally(l), task, term);
	return log_in_locally(&x, database, "job");
}

struct err *
gw_client_open_launcher(struct gw_client *l, struct arena *a, struct str user,
    struct str database, const struct gw_term *term)
{
	struct login x = {.client = l, .arena = a, .user = user};

	gw_session_serve_cron(l->worker, connect_locally(l), term, true);
	return log_in_locally(&x, database, "pg_cron scheduler");
}

struct err *
gw_client_open_job(struct gw_client *l, struct arena *a, struct str user,
    struct str database, const struct gw_term *term)
{
	const char *const settings[] = {
	    "client_encoding", "UTF8", "application_name", "pg_cron", NULL};
	struct login x = {.client = l, .arena = a, .user = user};
	bool unused;

	gw_session_serve_cron(l->worker, connect_locally(l), term, false);
	return log_in(&x, database, settings, &unused);
}

/* ---- to a publisher ---- */

static struct err *
secure(struct gw_client *l, struct arena *a, const struct wire_conninfo *c,
    const struct wire_host *host, uint64_t deadline_us)
{
	const struct tls_files files = {.cert = c->sslcert,
	    .key = c->sslkey,
	    .ca = c->sslrootcert,
	    .crl = c->sslcrl,
	    .protocol = c->direct_tls ? TLS_POSTGRESQL : NULL};
	struct tls_context *ctx;
	char answer = 'S';

	if (!c->direct_tls) {
		buf_be32(&l->out, 8);
		buf_be32(&l->out, WIRE_SSL_REQUEST);
		gw_client_send(l);
		if (stream_read(l->stream, &answer, 1, deadline_us) !=
		    STREAM_OK)
			return failure(
			    a, "the server did not answer the request for TLS");
	}
	if (answer == 'N' && c->sslmode < WIRE_SSL_REQUIRE)
		return NULL;
	if (answer != 'S')
		return failure(a, "the server does not support TLS");
	TRY(tls_context_outgoing(
	    a, &files, c->sslmode == WIRE_SSL_VERIFY_FULL, &ctx));
	if (stream_connect_tls(l->stream, ctx, host->name, deadline_us) !=
	    STREAM_OK)
		return failure(a, arena_printf(a, "TLS failed: %s",
				      stream_tls_error(l->stream)));
	if (c->direct_tls && !stream_tls(l->stream)->protocol_agreed)
		return failure(a,
		    "the server did not select PostgreSQL's protocol by ALPN");
	return NULL;
}

static struct err *
try_host(struct login *x, const struct wire_conninfo *c,
    const struct wire_host *host)
{
	struct gw_client *l = x->client;
	const char *const settings[] = {COMMON_SETTINGS, "replication",
	    "database", "application_name", c->application_name, "row_security",
	    "off", "standard_conforming_strings", "on", "statement_timeout",
	    "0", "idle_session_timeout", "0",
	    "idle_in_transaction_session_timeout", "0", "options",
	    arena_printf(x->arena, PUBLISHER_OPTIONS " %s",
		c->options ? c->options : ""),
	    NULL};
	uint64_t deadline_us;
	bool standby = false;

	l->silence_max_us = c->connect_timeout_s
				? c->connect_timeout_s * UINT64_C(1000000)
				: CONNECT_US;
	deadline_us = world_mono_us(l->worker->world) + l->silence_max_us;
	TRY(stream_connect(l->worker->world, x->arena, host->address,
	    deadline_us, &l->stream));
	if (c->sslmode != WIRE_SSL_DISABLE && !host->is_unix)
		TRY(secure(l, x->arena, c, host, deadline_us));
	TRY(log_in(
	    x, c->dbname ? str_c(c->dbname) : x->user, settings, &standby));
	l->role_given = c->options && strcasestr(c->options, "role=");
	l->silence_max_us = QUERY_SILENCE_US;
	return standby && c->wants_primary
		   ? failure(x->arena, "the server is a standby")
		   : NULL;
}

struct err *
gw_client_connect(struct gw_client *l, struct arena *a, struct str conninfo,
    struct str name, struct str user)
{
	struct wire_conninfo c;
	struct buf reasons;

	TRY(wire_conninfo_read(a, conninfo, &c));
	if (!c.application_name)
		c.application_name = arena_cstr(a, name);
	buf_init(&reasons, a);
	for (uint32_t i = 0; i < c.n_hosts && !fiber_cancelled(fiber_self());
	     i++) {
		struct login x = {.client = l,
		    .arena = a,
		    .user = c.user ? str_c(c.user) : user,
		    .password = str_c(c.password)};
		struct err *e = try_host(&x, &c, &c.hosts[i]);

		if (!e)
			return NULL;
		buf_printf(&reasons,
		    "%sconnection to server at \"%s\", port %u failed: %s",
		    i ? "; " : "", c.hosts[i].name, c.hosts[i].port,
		    e->message);
		if (l->stream)
			stream_close(l->stream);
		l->stream = NULL;
		l->in.len = l->in_used = l->out.len = 0;
	}
	if (fiber_cancelled(fiber_self()))
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	return ERR(a, ERRCODE_CONNECTION_FAILURE,
	    "could not connect to the publisher: %s", buf_cstr(&reasons));
}
