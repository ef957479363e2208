/* From the first packet of a connection to its first ReadyForQuery. */
#include "base/cidr.h"
#include "base/log_queue.h"
#include "base/metrics.h"
#include "base/tls.h"
#include "cluster/site.h"
#include "gateway/replication/slot.h"
#include "gateway/session/activity.h"
#include "gateway/session/cached_roles.h"
#include "gateway/session/login.h"
#include "gateway/session/session.h"
#include "gateway/session/session_proxy.h"

/* How long a client waits for a gateway that has just started. */
#define CATALOG_WAIT_US (10 * UINT64_C(1000000))
/* How long a login waits for the catalog leader. */
#define CONFIRM_US (UINT64_C(1000000))
/* SSLRequest and GSSENCRequest, each answered once. */
#define REQUESTS_MAX 4
/* The most that gw_proxy_accept consumes. */
#define PROXY_BYTES 4096u
/* Bytes of a name or a message in the log. */
#define LOGGED_MAX 400u

static void
leave(void *arg)
{
	struct gw_login *l = arg;

	gw_auth_leave(l->auth, &l->occupant);
}

void
gw_login_new(struct gw_session *s, const struct gw_http_client *http)
{
	struct gw_login *l = s->login = NEW(s->arena, struct gw_login);

	l->auth = s->w->auth;
	l->http = http != NULL;
	l->encrypted = http && http->encrypted;
	l->only_plans = http && http->only_plans;
	l->deadline_us =
	    world_mono_us(s->world) + gw_auth_conf(l->auth)->timeout_us;
	l->bytes_left = GW_HANDSHAKE_BYTES;
	l->arena = arena_new(s->arena, "login");
	arena_cleanup(s->arena, leave, l);
}

/* ---- reading, within the handshake's limits ---- */

/* The error for a wait that has ended with this status. */
static struct err *
interrupted(struct gw_session *s, enum stream_status status)
{
	struct gw_login *l = s->login;

	if (status == STREAM_OK)
		return NULL;
	if (status == STREAM_DEADLINE)
		return ERR(l->arena, ERRCODE_QUERY_CANCELED,
		    "canceling authentication due to timeout");
	if (status == STREAM_CANCEL && l->handshake.evicted)
		return err_detail(ERR(l->arena, ERRCODE_TOO_MANY_CONNECTIONS,
				      "sorry, too many clients already"),
		    "Too many connections are waiting to log in, and this one "
		    "has "
		    "waited longest.");
	if (status == STREAM_CANCEL)
		return ERR(l->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the database system is shutting down");
	s->broken = true;
	return ERR(
	    l->arena, ERRCODE_CONNECTION_FAILURE, "connection to client lost");
}

/* Takes a message whose header has `header` bytes and ends with the length. */
static struct err *
read_message(struct gw_session *s, size_t header, struct str *body)
{
	struct gw_login *l = s->login;
	bool startup = header == 4;
	struct str data;
	struct cur in;
	size_t len;

	gw_session_flush(s);
	TRY(interrupted(
	    s, stream_peek(s->stream, header, l->deadline_us, &data)));
	if (!startup && data.p[0] == WIRE_TERMINATE)
		return interrupted(s, STREAM_EOF);
	if (!startup && data.p[0] != WIRE_PASSWORD)
		return ERR(l->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "expected password response, got message type %u",
		    (uint8_t)data.p[0]);
	in = cur_of(str_skip(data, header - 4));
	len = cur_be32(&in);
	if (startup && (len < 8 || len > WIRE_STARTUP_MAX))
		return ERR(l->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid length of startup packet");
	if (len < 4)
		return ERR(l->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid message length");
	len += header - 4;
	if (len > l->bytes_left)
		return err_detail(ERR(l->arena, ERRCODE_PROTOCOL_VIOLATION,
				      "invalid message length"),
		    "A client may send at most %u bytes before it has logged "
		    "in.",
		    GW_HANDSHAKE_BYTES);
	l->bytes_left -= len;
	TRY(interrupted(s, stream_peek(s->stream, len, l->deadline_us, &data)));
	*body = arena_str(l->arena, str_of(data.p + header, len - header));
	stream_consume(s->stream, len);
	return NULL;
}

struct err *
gw_login_read(struct gw_session *s, struct str *body)
{
	return read_message(s, 5, body);
}

/* ---- the handshake ---- */

static bool
over_tcp(const struct gw_session *s)
{
	struct cidr address;

	return !s->login->http && !s->login->local &&
	       cidr_of_endpoint(stream_peer(s->stream), &address);
}

static struct err *
read_proxy_header(struct gw_session *s)
{
	struct gw_login *l = s->login;
	const struct gw_proxies *proxies = s->w->conf->proxies;
	struct err *e = NULL;

	if (l->http || l->local)
		return NULL;
	if (proxies)
		l->bytes_left -= PROXY_BYTES;
	if (gw_proxy_accept(proxies, s->stream, l->arena, l->deadline_us, &e))
		return NULL;
	if (e) {
		metric_inc(M_GW_PROXY_REFUSED);
		return e;
	}
	if (fiber_cancelled(s->fiber))
		return interrupted(s, STREAM_CANCEL);
	return interrupted(s, world_mono_us(s->world) < l->deadline_us
				  ? STREAM_EOF
				  : STREAM_DEADLINE);
}

/* The client could not read the error, so only the log gets it. */
static struct err *
tls_failed(struct gw_session *s, const char *reason)
{
	s->broken = true;
	s->login->reason = reason;
	return ERR(s->login->arena, ERRCODE_PROTOCOL_VIOLATION,
	    "could not accept SSL connection");
}

static struct err *
start_tls(struct gw_session *s)
{
	struct gw_login *l = s->login;

	stream_write(s->stream, STR("S"));
	l->encrypted = stream_start_tls(s->stream, tls_process()->clients,
			   &l->bytes_left, l->deadline_us) == STREAM_OK;
	return l->encrypted ? NULL : tls_failed(s, stream_tls_error(s->stream));
}

/* For sslnegotiation=direct. No valid startup packet is long enough to begin
 * with the byte that begins a TLS handshake. */
static struct err *
accept_direct_tls(struct gw_session *s)
{
	struct gw_login *l = s->login;
	struct str data;

	TRY(interrupted(s, stream_peek(s->stream, 1, l->deadline_us, &data)));
	if (data.p[0] != TLS_FIRST_BYTE || !over_tcp(s))
		return NULL;
	if (!tls_process()->clients)
		return tls_failed(s, "tls.clients is off");
	l->encrypted = stream_accept_tls(s->stream, tls_process()->clients,
			   &l->bytes_left, l->deadline_us) == STREAM_OK;
	if (!l->encrypted)
		return tls_failed(s, stream_tls_error(s->stream));
	/* Otherwise the client may have meant another service that has the
	 * same certificate. */
	if (!stream_tls(s->stream)->protocol_agreed)
		return tls_failed(s, "a direct SSL connection must name the "
				     "protocol \"" TLS_POSTGRESQL "\" by ALPN");
	return NULL;
}

static struct err *
answer_request(struct gw_session *s, uint32_t request)
{
	/* A man in the middle could have added what follows the request. */
	if (stream_buffered(s->stream))
		return ERR(s->login->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "received unencrypted data after %s request",
		    request == WIRE_SSL_REQUEST ? "SSL" : "GSSAPI encryption");
	if (s->login->encrypted)
		return ERR(s->login->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "received an encryption request on an encrypted "
		    "connection");
	if (request == WIRE_SSL_REQUEST && tls_process()->clients &&
	    over_tcp(s))
		return start_tls(s);
	buf_u8(&s->out, 'N');
	return NULL;
}

/* Answers encryption requests until another packet comes. */
static struct err *
first_packet(struct gw_session *s, struct wire_startup *p)
{
	struct arena *a = s->login->arena;

	for (int i = 0; i < REQUESTS_MAX; i++) {
		struct str body = STR_NONE;

		TRY(read_message(s, 4, &body));
		TRY(wire_startup_read(a, body, p));
		if (p->protocol != WIRE_SSL_REQUEST &&
		    p->protocol != WIRE_GSSENC_REQUEST)
			return NULL;
		TRY(answer_request(s, p->protocol));
	}
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "too many encryption requests");
}

static uint64_t
within_deadline(const struct gw_session *s, uint64_t us)
{
	uint64_t until = world_mono_us(s->world) + us;

	return until < s->login->deadline_us ? until : s->login->deadline_us;
}

/* Another gateway may just have changed the role or the database. If the
 * catalog leader does not answer, the cached catalog decides, within the limits
 * of gw_cached_roles_check_login. A trusted client that this catalog admits
 * does not wait for the leader. */
static void
confirm_catalog(struct gw_session *s)
{
	const struct cl_catalog *c = gw_worker_catalog(s->w);
	const struct cl_object *role = cl_find_name(c, CL_ROLE, 0, s->user);

	if (!gw_login_trusted(s) || !role || !role->u.role.superuser ||
	    !role->u.role.login ||
	    !cl_find_name(c, CL_DATABASE, 0, s->database_name))
		(void)gw_cached_roles_verify(s, within_deadline(s, CONFIRM_US));
}

static struct err *
authenticate(struct gw_session *s, const struct wire_startup *p)
{
	struct gw_login *l = s->login;
	struct err *e;

	if (!str_utf8(p->user, NULL) || !str_utf8(p->database, NULL))
		return ERR(l->arena, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
		    "invalid byte sequence for encoding \"UTF8\" in startup "
		    "packet");
	l->user = s->user = arena_str(s->arena, p->user);
	s->database_name = arena_str(s->arena, p->database);
	if (p->protocol != WIRE_PROTOCOL_3 || p->n_unknown)
		wire_negotiate(&s->out, p->unknown, p->n_unknown);
	if (tls_process()->clients_mode == TLS_REQUIRED && over_tcp(s) &&
	    !l->encrypted)
		return err_hint(
		    ERR(l->arena, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			"this server requires SSL encryption (TLS)"),
		    "Connect with sslmode=require or sslmode=verify-full.");
	if (s->w->draining && !gw_login_outlasts_drain(l))
		return interrupted(s, STREAM_CANCEL);
	e = gw_worker_admit(
	    s->w, l->arena, within_deadline(s, CATALOG_WAIT_US));
	if (!e) {
		confirm_catalog(s);
		e = gw_login_authenticate(s);
	}
	return fiber_cancelled(s->fiber) ? interrupted(s, STREAM_CANCEL) : e;
}

static struct err *
handshake(struct gw_session *s, struct wire_startup *p)
{
	TRY(read_proxy_header(s));
	TRY(accept_direct_tls(s));
	TRY(first_packet(s, p));
	return p->protocol == WIRE_CANCEL_REQUEST ? NULL : authenticate(s, p);
}

static struct err *
check_replication(struct gw_session *s, struct str value)
{
	struct val wanted = val_bool(true);
	struct arena *a = s->arena;

	s->login->replicates = str_eq(value, STR("database"));
	if (s->login->replicates)
		return gw_slot_check_role(a, gw_worker_catalog(s->w),
		    s->login->role, "start walsender");
	if (ex_in(a, &ex_env_default, EX_BOOL, -1, value, &wanted))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for parameter \"replication\": \"%.*s\"",
		    STR_FMT(value));
	if (!wanted.u.b)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"physical replication connections are not supported"),
	    "For logical replication, connect with replication=database.");
}

static struct err *
apply_setting(struct gw_session *s, const struct wire_param_pair *p)
{
	const char *name = arena_cstr(s->arena, p->name);

	if (str_eq(p->name, STR("replication")))
		return check_replication(s, p->value);
	return gw_session_excuse(s, s->arena, name,
	    gw_setting_set(s->settings, s->arena, name,
		arena_cstr(s->arena, p->value), GW_SET_DEFAULT));
}

static struct err *
note_internal(struct gw_session *s, const struct wire_param_pair *p)
{
	struct val on;

	if (!str_ieq(p->name, STR(GW_INTERNAL_SESSION)))
		return NULL;
	TRY(ex_in(s->arena, &ex_env_default, EX_BOOL, -1, p->value, &on));
	s->login->internal = on.u.b;
	return NULL;
}

/* As in PostgreSQL, a parameter of the packet overrides one in "options". */
static struct err *
each_setting(struct gw_session *s, const struct wire_param_pair *p, size_t n,
    struct err *(*visit)(struct gw_session *, const struct wire_param_pair *))
{
	for (size_t i = 0; i < n; i++) {
		struct wire_param_pair *inner = NULL;
		size_t k = 0;

		if (str_eq(p[i].name, STR("options")))
			TRY(wire_options_read(
			    s->arena, p[i].value, &inner, &k));
		for (size_t j = 0; j < k; j++)
			TRY(visit(s, &inner[j]));
	}
	for (size_t i = 0; i < n; i++)
		if (!str_eq(p[i].name, STR("options")))
			TRY(visit(s, &p[i]));
	return NULL;
}

static struct err *
open_session(struct gw_session *s, const struct wire_startup *p)
{
	struct gw_login *l = s->login;

	l->occupant.role = l->role;
	l->occupant.superuser = s->superuser;
	s->settings = gw_settings_new(s->arena,
	    &(struct gw_settings_facts){s->user, s->superuser,
		cl_catalog_is_read_only(gw_catalog_now(s->w->catalog))});
	TRY(gw_login_choose_database(s));
	TRY(each_setting(s, p->params, p->n_params, note_internal));
	gw_settings_login(s);
	TRY(each_setting(s, p->params, p->n_params, apply_setting));
	if (l->http)
		gw_settings_pin_utf8(s->settings);
	TRY(gw_login_enter(s, l->arena, s->database_name));
	gw_session_report(s);
	wire_backend_key(&s->out, s->pid, s->secret);
	gw_session_ready(s);
	return NULL;
}

/* ---- the log ---- */

static struct buf
client_fields(const struct gw_session *s)
{
	const struct gw_login *l = s->login;
	struct buf b;

	buf_init(&b, l->arena);
	log_put_text(&b, "client", str_c(stream_peer(s->stream)), LOGGED_MAX);
	log_put_text(&b, "user", l->user, LOGGED_MAX);
	log_put_text(&b, "database", s->database_name, LOGGED_MAX);
	buf_printf(&b, " protocol=%s tls=%s", l->http ? "http" : "sql",
	    l->encrypted ? "on" : "off");
	if (l->rule.line)
		buf_printf(&b, " hba_line=%u", l->rule.line);
	return b;
}

static void
log_success(const struct gw_session *s)
{
	struct buf b = client_fields(s);

	buf_printf(&b, " method=%s pid=%u",
	    gw_hba_method_name(s->login->rule.method), s->pid);
	log_always(s->world, "auth", "login", &b);
}

/* A client can claim any name, so all unknown ones share its host's quota. */
static struct str
failure_source(const struct gw_session *s)
{
	const struct gw_login *l = s->login;
	struct buf b;

	buf_init(&b, l->arena);
	buf_str(&b, STR(" kind=logins"));
	log_put_host(&b, stream_peer(s->stream));
	if (l->user.len &&
	    cl_find_name(gw_catalog_now(s->w->catalog), CL_ROLE, 0, l->user))
		log_put_text(&b, "user", l->user, LOGGED_MAX);
	return buf_view(&b);
}

static void
log_failure(const struct gw_session *s, const struct err *e)
{
	const struct gw_login *l = s->login;
	const struct str source = failure_source(s);
	const char *why =
	    l->reason ? arena_printf(l->arena, "%s: %s", e->message, l->reason)
		      : e->message;
	struct buf client = client_fields(s), b;

	buf_init(&b, l->arena);
	buf_printf(&b, " sqlstate=%s%s", e->sqlstate, buf_cstr(&client));
	log_put_text(&b, "reason", str_c(why), LOGGED_MAX);
	if (log_enabled(LOG_WARN) && log_admit(source, b.len))
		log_queue(
		    s->world, LOG_WARN, "auth", "login_failed", source, &b);
}

static void
refuse(struct gw_session *s, struct err *e)
{
	/* Clients disconnect to ask for a password, and so do health checks. */
	if (s->broken && !s->login->reason)
		return;
	if (str_has_prefix(str_c(e->sqlstate), STR("28")) &&
	    !s->login->only_asks)
		metric_inc(M_GW_LOGINS_FAILED);
	if (err_is(e, ERRCODE_TOO_MANY_CONNECTIONS))
		metric_inc(M_GW_CONNECTIONS_REFUSED);
	if (!err_is(e, ERRCODE_CANNOT_CONNECT_NOW) && !s->login->only_asks)
		log_failure(s, e);
	e->severity = ERR_FATAL;
	gw_session_error(s, e);
	gw_session_flush(s);
}

bool
gw_session_startup(struct gw_session *s)
{
	struct gw_login *l = s->login;
	struct wire_startup p = {0};
	struct err *e;

	gw_handshake_begin(s->w, &l->handshake);
	e = handshake(s, &p);
	gw_handshake_end(s->w, &l->handshake);
	if (l->handshake.evicted)
		stream_end_input(s->stream);
	if (!e && p.protocol == WIRE_CANCEL_REQUEST) {
		gw_services_allow_cancels(s->w);
		gw_cancel_request(s->w, p.cancel_pid, p.cancel_secret);
		return false;
	}
	if (!e)
		e = open_session(s, &p);
	if (e)
		refuse(s, e);
	else if (gw_auth_conf(l->auth)->log_connections)
		log_success(s);
	arena_free(l->arena);
	l->arena = NULL;
	return !e && !s->broken;
}
