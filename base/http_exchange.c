/* One request and its reply.
 *
 * Only the server's loop touches evhttp. A handler, on any thread, puts its
 * reply into `pending`, and the loop moves that to the connection whenever the
 * previous piece has been sent. Calls between two threads arrive in order, so
 * the exchange is freed after one last round trip to the handler's thread. */
#include "base/http_int.h"

#include <netinet/in.h>
#include <pthread.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/http.h>
#include <event2/http_struct.h>

#include "base/fiber.h"
#include "base/metrics.h"
#include "base/real_int.h"

#define REPLY_HEADERS_MAX 12
/* A handler waits while this much of its reply is pending. */
#define PENDING_MAX (256u << 10)

struct http_exchange {
	/* Constant once a handler runs. */
	struct http_server *server;
	struct arena *arena;
	struct http_request request;
	struct world *world; /* of the handler; NULL without one */
	enum http_kind kind;
	void (*handler)(struct http_exchange *x, struct arena *a, void *arg);
	void *arg;

	/* The loop's. The first two are NULL once the connection is closed or
	 * the reply is queued. */
	struct http_connection *connection;
	struct evhttp_request *ev;
	bool started;  /* the headers are sent */
	bool sending;  /* a piece is not sent completely */
	bool returned; /* the handler is done */

	/* The handler's, until it hands over the first piece. */
	int status;
	struct {
		const char *name, *value;
	} headers[REPLY_HEADERS_MAX];
	unsigned n_headers;
	struct cond room; /* always the handler's */

	pthread_mutex_t lock; /* guards the rest */
	struct evbuffer *pending;
	bool hung_up, closed;
};

const struct http_request *
http_request_of(const struct http_exchange *x)
{
	return &x->request;
}

struct arena *
http_arena(struct http_exchange *x)
{
	return x->arena;
}

/* ---- the loop's side ---- */

static void
room_ev(void *arg)
{
	struct http_exchange *x = arg;

	cond_broadcast(&x->room);
}

static void
wake_handler(struct http_exchange *x)
{
	if (x->world && !x->server->stopped)
		world_real_call(x->world, room_ev, x);
}

void
http_exchange_hung_up(struct http_exchange *x)
{
	pthread_mutex_lock(&x->lock);
	x->hung_up = true;
	pthread_mutex_unlock(&x->lock);
}

/* Returns evhttp's request. */
static struct evhttp_request *
leave_connection(struct http_exchange *x)
{
	struct evhttp_request *req = x->ev;

	x->connection->exchange = NULL;
	x->connection = NULL;
	x->ev = NULL;
	return req;
}

static void complete(struct http_exchange *x);

void
http_exchange_detach(struct http_exchange *x)
{
	struct evhttp_request *req = leave_connection(x);

	/* After a failed write, evhttp leaves the request to its user. */
	if (!evhttp_request_get_connection(req))
		evhttp_request_free(req);
	pthread_mutex_lock(&x->lock);
	x->closed = true;
	pthread_mutex_unlock(&x->lock);
	if (x->returned)
		complete(x);
	else
		wake_handler(x);
}

static void
add_headers(struct http_exchange *x)
{
	struct evkeyvalq *out = evhttp_request_get_output_headers(x->ev);

	for (unsigned i = 0; i < x->n_headers; i++)
		(void)evhttp_add_header(
		    out, x->headers[i].name, x->headers[i].value);
}

static void
start_streaming(struct http_exchange *x)
{
	add_headers(x);
	/* HTTP/1.0 has no chunks: only closing can end the body. */
	if (x->ev->major == 1 && x->ev->minor == 0)
		while (evhttp_remove_header(
			   evhttp_request_get_input_headers(x->ev),
			   "Connection") == 0)
			;
	evhttp_send_reply_start(x->ev, x->status, NULL);
	x->started = true;
}

static void pump_ev(void *arg);

static void
sent_ev(struct evhttp_connection *ev, void *arg)
{
	struct http_exchange *x = arg;

	(void)ev;
	x->sending = false;
	if (x->returned)
		complete(x);
	else
		pump_ev(x);
}

static void
pump_ev(void *arg)
{
	struct http_exchange *x = arg;

	if (!x->ev || x->sending)
		return;
	if (!x->started)
		start_streaming(x);
	pthread_mutex_lock(&x->lock);
	if (x->request.method == HTTP_HEAD)
		(void)evbuffer_drain(x->pending, SIZE_MAX);
	x->sending = evbuffer_get_length(x->pending) > 0;
	evhttp_send_reply_chunk_with_cb(x->ev, x->pending, sent_ev, x);
	pthread_mutex_unlock(&x->lock);
	wake_handler(x);
}

/* Queues the rest of the reply. The handler, if any, has returned. */
static void
finish(struct http_exchange *x)
{
	struct evhttp_request *req;

	ASSERT(x->status);
	if (!x->ev)
		return;
	if (!x->started)
		add_headers(x);
	req = leave_connection(x);
	if (x->request.method == HTTP_HEAD)
		(void)evbuffer_drain(x->pending, SIZE_MAX);
	if (!x->started) {
		evhttp_send_reply(req, x->status, NULL, x->pending);
		return;
	}
	evhttp_send_reply_chunk(req, x->pending);
	evhttp_send_reply_end(req);
}

static void
free_ev(void *arg)
{
	struct http_exchange *x = arg;

	arena_free(x->arena);
}

/* On the handler's thread, after all calls of room_ev. */
static void
retire_ev(void *arg)
{
	struct http_exchange *x = arg;

	world_real_call(x->server->world, free_ev, x);
}

static void
complete(struct http_exchange *x)
{
	x->server->handlers[x->kind]--;
	finish(x);
	if (!x->server->stopped)
		world_real_call(x->world, retire_ev, x);
}

/* The end of the reply waits for the previous piece. With TLS, libevent reports
 * an empty buffer late; evhttp would take that report for the end of the reply,
 * and never send what was added in between. */
static void
returned_ev(void *arg)
{
	struct http_exchange *x = arg;

	x->returned = true;
	if (!x->ev || !x->sending)
		complete(x);
}

/* ---- the handler's side ---- */

void
http_header(struct http_exchange *x, const char *name, const char *value)
{
	unsigned i = 0;

	while (i < x->n_headers && strcmp(x->headers[i].name, name) != 0)
		i++;
	ASSERT(i < REPLY_HEADERS_MAX);
	x->headers[i].name = name;
	x->headers[i].value = value;
	x->n_headers += i == x->n_headers;
}

/* Returns whether nothing was pending before. */
static bool
append(struct http_exchange *x, struct str data)
{
	bool first;

	pthread_mutex_lock(&x->lock);
	first = evbuffer_get_length(x->pending) == 0;
	if (!x->closed && data.len)
		ASSERT(evbuffer_add(x->pending, data.p, data.len) == 0);
	pthread_mutex_unlock(&x->lock);
	return first;
}

void
http_reply(
    struct http_exchange *x, int status, const char *type, struct str body)
{
	ASSERT(!x->status);
	if (status == 401 && x->request.authorization.p)
		metric_inc(M_HTTP_AUTH_FAILED);
	if (status == 401 && !x->request.scripted)
		http_header(x, "WWW-Authenticate",
		    "Basic realm=\"skaidb\", charset=\"UTF-8\"");
	x->status = status;
	http_header(x, "Content-Type", type);
	(void)append(x, body);
}

void
http_fail(struct http_exchange *x, int status, const struct err *e)
{
	struct buf b;

	buf_init(&b, e->arena);
	buf_u8(&b, '{');
	http_json_error(&b, e);
	buf_str(&b, STR("}\n"));
	http_reply(x, status, HTTP_JSON, buf_view(&b));
}

static bool
is_full(struct http_exchange *x)
{
	bool full;

	pthread_mutex_lock(&x->lock);
	full = !x->closed && evbuffer_get_length(x->pending) >= PENDING_MAX;
	pthread_mutex_unlock(&x->lock);
	return full;
}

void
http_stream(struct http_exchange *x, const char *type, struct str piece)
{
	if (!x->status) {
		x->status = HTTP_OK;
		http_header(x, "Content-Type", type);
	}
	if (append(x, piece))
		world_real_call(x->server->world, pump_ev, x);
	while (is_full(x))
		cond_wait_hard(&x->room);
}

bool
http_abandoned(struct http_exchange *x)
{
	bool abandoned;

	pthread_mutex_lock(&x->lock);
	abandoned = x->hung_up || x->closed;
	pthread_mutex_unlock(&x->lock);
	return abandoned;
}

static void
handler_fiber(void *arg)
{
	struct http_exchange *x = arg;
	struct arena *a = arena_new(x->world->arena, "http handler");

	x->handler(x, a, x->arg);
	arena_free(a);
	world_real_call(x->server->world, returned_ev, x);
}

static void
spawn_ev(void *arg)
{
	struct http_exchange *x = arg;

	cond_init(&x->room, x->world);
	(void)fiber_spawn(
	    x->world, "http", FIBER_STACK_GATEWAY, handler_fiber, x);
}

/* ---- starting ---- */

void
http_exchange_spawn(struct http_exchange *x, enum http_kind kind,
    struct world *w,
    void (*handler)(struct http_exchange *x, struct arena *a, void *arg),
    void *arg)
{
	struct http_server *s = x->server;
	static const uint32_t share[HTTP_KINDS] = {
	    [HTTP_KIND_ROUTE] = 2, [HTTP_KIND_PAGE] = 4, [HTTP_KIND_PROBE] = 1};
	uint32_t max = s->conf.connections_max / share[kind];

	if (s->stopped) {
		http_fail(x, HTTP_SERVUNAVAIL,
		    ERR(x->arena, ERRCODE_CANNOT_CONNECT_NOW,
			"the database system is shutting down"));
		return;
	}
	if (s->handlers[kind] >= max) {
		http_fail(x, HTTP_SERVUNAVAIL,
		    err_hint(ERR(x->arena, ERRCODE_TOO_MANY_CONNECTIONS,
				 "too many HTTP requests are in progress"),
			"Retry later, or raise http_connections_max."));
		return;
	}
	s->handlers[kind]++;
	x->kind = kind;
	x->world = w;
	x->handler = handler;
	x->arg = arg;
	world_real_call(w, spawn_ev, x);
}

void
http_spawn(struct http_exchange *x, struct world *w,
    void (*handler)(struct http_exchange *x, struct arena *a, void *arg),
    void *arg)
{
	http_exchange_spawn(x, HTTP_KIND_ROUTE, w, handler, arg);
}

static struct str
copy_of(struct http_exchange *x, const char *s)
{
	return s ? str_c(arena_strdup(x->arena, s)) : STR_NONE;
}

static struct str
header_of(struct http_exchange *x, const char *name)
{
	return copy_of(x,
	    evhttp_find_header(evhttp_request_get_input_headers(x->ev), name));
}

static void
read_peer(struct http_exchange *x)
{
	const struct http_conf *conf = &x->server->conf;
	const struct sockaddr *peer =
	    evhttp_connection_get_addr(x->connection->ev);
	struct http_request *r = &x->request;

	r->peer = !peer ? ""
			: addr_text(x->arena, peer,
			      peer->sa_family == AF_INET
				  ? sizeof(struct sockaddr_in)
				  : sizeof(struct sockaddr_in6));
	r->encrypted = conf->tls != NULL;
	r->private_channel = r->encrypted || conf->insecure_passwords ||
			     (peer && addr_is_local(peer));
}

static void
read_request(struct http_exchange *x)
{
	const struct evhttp_uri *uri = evhttp_request_get_evhttp_uri(x->ev);
	enum evhttp_cmd_type method = evhttp_request_get_command(x->ev);
	struct evbuffer *in = evhttp_request_get_input_buffer(x->ev);
	struct http_request *r = &x->request;
	size_t len = evbuffer_get_length(in);
	char *body = arena_alloc_raw(x->arena, len + 1);

	r->method = method == EVHTTP_REQ_POST   ? HTTP_POST
		    : method == EVHTTP_REQ_HEAD ? HTTP_HEAD
						: HTTP_GET;
	r->path = copy_of(x, evhttp_uri_get_path(uri));
	r->query = copy_of(x, evhttp_uri_get_query(uri));
	(void)evbuffer_remove(in, body, len);
	r->body = str_of(body, len);
	r->authorization = header_of(x, "Authorization");
	r->role = header_of(x, "Skaidb-Role");
	r->content_type = header_of(x, "Content-Type");
	r->host = header_of(x, "Host");
	r->origin = header_of(x, "Origin");
	r->scripted = header_of(x, "X-Requested-With").p != NULL;
	r->from_prometheus =
	    header_of(x, "X-Prometheus-Scrape-Timeout-Seconds").p != NULL;
	read_peer(x);
}

static void
release(void *arg)
{
	struct http_exchange *x = arg;

	evbuffer_free(x->pending);
	pthread_mutex_destroy(&x->lock);
}

void
http_exchange_start(struct http_connection *c, struct evhttp_request *req)
{
	struct http_server *s = c->server;
	struct arena *a = arena_new(s->arena, "http request");
	struct http_exchange *x = NEW(a, struct http_exchange);

	x->server = s;
	x->arena = a;
	x->connection = c;
	x->ev = req;
	x->pending = evbuffer_new();
	ASSERT(x->pending && pthread_mutex_init(&x->lock, NULL) == 0);
	arena_cleanup(a, release, x);
	c->exchange = x;
	read_request(x);
	metric_inc(M_HTTP_REQUESTS);
	http_header(x, "Cache-Control", "no-store");
	http_header(x, "X-Content-Type-Options", "nosniff");
	http_header(x, "X-Frame-Options", "DENY");
	http_header(x, "Content-Security-Policy",
	    "default-src 'none'; frame-ancestors 'none'");
	if (!http_page(s, x) &&
	    !(s->pages.route && s->pages.route(s->pages.arg, x)))
		http_fail(x, HTTP_NOTFOUND,
		    ERR(a, ERRCODE_UNDEFINED_OBJECT,
			"there is no page at this path"));
	if (x->world)
		return;
	finish(x);
	arena_free(a);
}
