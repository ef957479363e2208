/* The listener and its connections. evhttp 2.1 has no limit on connections and
 * no deadline for a whole request, so this file tracks each connection from
 * the callback that makes its bufferevent. */
#include "base/http_int.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/http.h>
#include <event2/listener.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/real_int.h"
#include "base/tls.h"

#define HEADERS_MAX 16384
#define BACKLOG     256
#define SWEEP_US    100000u
/* After accept failed, most likely for lack of descriptors. */
#define PAUSE_US 100000u
/* Connections that are allowed even when descriptors are short, so that health
 * checks get an answer. */
#define CONNECTIONS_MIN 4u
/* Each byte of a request extends its deadline, which suits 32 kB a second. */
#define US_PER_BYTE 30u
/* Incomplete requests may together hold this many bodies of the largest size.
 */
#define BODIES_MAX   16u
#define RECEIVED_MIN (16u << 20)
/* The sweep enforces the real deadlines. */
#define EVHTTP_TIMEOUT_SECS (7 * 24 * 3600)

/* evhttp takes the listener's argument for itself, so the error callback has to
 * look its server up. */
static _Thread_local struct list servers;

void
http_conf_read(const struct conf *c, struct http_conf *out)
{
	*out = (struct http_conf){
	    .addr = conf_text(c, "http_listen"),
	    .tls = tls_process()->http,
	    .auth = conf_bool(c, "http_auth"),
	    .insecure_passwords = conf_bool(c, "http_insecure_passwords"),
	    .deprecated_metrics = conf_bool(c, "metrics_deprecated_names"),
	    .table_names = conf_bool(c, "metrics_table_names"),
	    .timeout_us = (uint64_t)conf_int(c, "http_timeout"),
	    .body_max = (size_t)conf_int(c, "http_body_max"),
	    .connections_max = (uint32_t)conf_int(c, "http_connections_max"),
	};
}

/* ---- connections ---- */

static void sweep_ev(void *arg);

static void
sweep_in(struct http_server *s, uint64_t us)
{
	timer_set(
	    s->world, &s->sweep, world_mono_us(s->world) + us, sweep_ev, s);
}

static void
resume_ev(void *arg)
{
	struct http_server *s = arg;

	(void)evconnlistener_enable(s->listener);
}

static void
pause_accepting(struct http_server *s, const char *why)
{
	metric_inc(M_ACCEPT_FAILED);
	LOG(s->world, LOG_WARN, "http", "accept-failed", "why=\"%s\"", why);
	(void)evconnlistener_disable(s->listener);
	timer_set(s->world, &s->resume, world_mono_us(s->world) + PAUSE_US,
	    resume_ev, s);
	s->short_of_files = true;
	sweep_in(s, 0);
}

static bool
receives_too_much(const struct http_server *s)
{
	return s->received > RECEIVED_MIN &&
	       s->received > BODIES_MAX * s->conf.body_max;
}

static void
forget_received(struct http_connection *c)
{
	c->server->received -= c->received;
	c->received = 0;
}

static void
connection_free(struct http_connection *c)
{
	if (c->exchange)
		http_exchange_detach(c->exchange);
	forget_received(c);
	list_del(&c->link);
	c->server->n_connections--;
	evbuffer_remove_cb_entry(bufferevent_get_input(c->bev), c->on_input);
	evbuffer_remove_cb_entry(bufferevent_get_output(c->bev), c->on_output);
	(void)bufferevent_decref(c->bev);
	arena_free(c->arena);
}

static void
closed_ev(struct evhttp_connection *ev, void *arg)
{
	(void)ev;
	connection_free(arg);
}

/* Learns evhttp's connection, which is the argument of the bufferevent's
 * callbacks. Returns false, and frees `c`, if evhttp has closed it already. */
static bool
adopt(struct http_connection *c)
{
	void *ev;

	if (c->ev)
		return true;
	bufferevent_getcb(c->bev, NULL, NULL, NULL, &ev);
	if (!ev) {
		connection_free(c);
		return false;
	}
	c->ev = ev;
	evhttp_connection_set_closecb(c->ev, closed_ev, c);
	return true;
}

static void
connection_close(struct http_connection *c)
{
	struct evhttp_connection *ev;

	if (!adopt(c))
		return;
	ev = c->ev;
	evhttp_connection_set_closecb(ev, NULL, NULL);
	connection_free(c);
	evhttp_connection_free(ev);
}

static void
input_ev(struct evbuffer *b, const struct evbuffer_cb_info *info, void *arg)
{
	struct http_connection *c = arg;

	(void)b;
	c->received += info->n_added;
	c->server->received += info->n_added;
	if (receives_too_much(c->server))
		sweep_in(c->server, 0);
}

static void
output_ev(struct evbuffer *b, const struct evbuffer_cb_info *info, void *arg)
{
	struct http_connection *c = arg;

	(void)b;
	if (c->answering && (info->n_deleted || !info->orig_size))
		c->since_us = world_mono_us(c->server->world);
}

static struct bufferevent *
connected_ev(struct event_base *base, void *arg)
{
	struct http_server *s = arg;
	struct arena *a = arena_new(s->arena, "http connection");
	struct http_connection *c = NEW(a, struct http_connection);

	c->server = s;
	c->arena = a;
	c->since_us = world_mono_us(s->world);
	c->bev = s->conf.tls
		     ? tls_bufferevent_accept(base, s->conf.tls)
		     : bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
	/* Given NULL, evhttp would serve the connection without TLS. */
	ASSERT(c->bev);
	bufferevent_incref(c->bev);
	c->on_input =
	    evbuffer_add_cb(bufferevent_get_input(c->bev), input_ev, c);
	c->on_output =
	    evbuffer_add_cb(bufferevent_get_output(c->bev), output_ev, c);
	ASSERT(c->on_input && c->on_output);
	list_push(&s->connections, &c->link);
	s->n_connections++;
	if (s->n_connections > CONNECTIONS_MIN &&
	    listener_short_of_files(s->listener))
		pause_accepting(
		    s, "the process is close to its limit of open files");
	sweep_in(s, 0);
	return c->bev;
}

static void
answered_ev(struct evhttp_request *req, void *arg)
{
	struct http_connection *c = arg;

	(void)req;
	c->answering = false;
	c->since_us = world_mono_us(c->server->world);
	list_del(&c->link);
	list_push(&c->server->connections, &c->link);
}

static void
request_ev(struct evhttp_request *req, void *arg)
{
	struct http_server *s = arg;
	struct bufferevent *bev = evhttp_connection_get_bufferevent(
	    evhttp_request_get_connection(req));

	LIST_FOREACH(n, &s->connections)
	{
		struct http_connection *c =
		    LIST_ENTRY(n, struct http_connection, link);

		if (c->bev != bev)
			continue;
		ASSERT(adopt(c));
		forget_received(c);
		c->answering = true;
		c->since_us = world_mono_us(s->world);
		evhttp_request_set_on_complete_cb(req, answered_ev, c);
		http_exchange_start(c, req);
		return;
	}
	UNREACHABLE();
}

/* ---- deadlines and limits ---- */

static bool
is_overdue(const struct http_connection *c, uint64_t now_us)
{
	uint64_t deadline_us = c->since_us + c->server->conf.timeout_us;

	if (!c->answering)
		return now_us > deadline_us + c->received * US_PER_BYTE;
	return now_us > deadline_us &&
	       evbuffer_get_length(bufferevent_get_output(c->bev)) > 0;
}

/* evhttp does not read while a request is being answered. */
static bool
has_hung_up(const struct http_connection *c)
{
	struct pollfd p = {
	    .fd = bufferevent_getfd(c->bev), .events = POLLRDHUP};

	return poll(&p, 1, 0) > 0;
}

static struct http_connection *
largest_sender(const struct http_server *s)
{
	struct http_connection *largest = NULL;

	LIST_FOREACH(n, &s->connections)
	{
		struct http_connection *c =
		    LIST_ENTRY(n, struct http_connection, link);

		if (!largest || c->received > largest->received)
			largest = c;
	}
	return largest;
}

static void
sweep_ev(void *arg)
{
	struct http_server *s = arg;
	uint64_t now_us = world_mono_us(s->world);
	uint32_t max =
	    s->short_of_files ? CONNECTIONS_MIN : s->conf.connections_max;

	s->short_of_files = false;
	LIST_FOREACH_SAFE(n, &s->connections)
	{
		struct http_connection *c =
		    LIST_ENTRY(n, struct http_connection, link);

		if (!adopt(c))
			continue;
		if (is_overdue(c, now_us))
			connection_close(c);
		else if (c->exchange && has_hung_up(c))
			http_exchange_hung_up(c->exchange);
	}
	LIST_FOREACH_SAFE(n, &s->connections)
	{
		struct http_connection *c =
		    LIST_ENTRY(n, struct http_connection, link);

		if (s->n_connections > max && !c->exchange)
			connection_close(c);
	}
	while (receives_too_much(s))
		connection_close(largest_sender(s));
	if (s->n_connections)
		sweep_in(s, SWEEP_US);
}

bool
http_busy(const struct http_server *s)
{
	LIST_FOREACH(n, &s->connections)
	{
		if (LIST_ENTRY(n, struct http_connection, link)->answering)
			return true;
	}
	return s->handlers[HTTP_KIND_ROUTE] > 0;
}

void
http_stop_handlers(struct http_server *s)
{
	s->stopped = true;
	LIST_FOREACH_SAFE(n, &s->connections)
	{
		struct http_connection *c =
		    LIST_ENTRY(n, struct http_connection, link);

		if (c->exchange)
			connection_close(c);
	}
}

/* ---- the listener ---- */

static void
accept_failed_ev(struct evconnlistener *listener, void *arg)
{
	int error = errno;

	(void)arg;
	LIST_FOREACH(n, &servers)
	{
		struct http_server *s = LIST_ENTRY(n, struct http_server, link);

		if (s->listener == listener)
			pause_accepting(s, strerror(error));
	}
}

static void
server_free(void *arg)
{
	struct http_server *s = arg;

	s->stopped = true;
	LIST_FOREACH_SAFE(n, &s->connections)
	{
		connection_close(LIST_ENTRY(n, struct http_connection, link));
	}
	list_del(&s->link);
	evhttp_free(s->ev);
	arena_free(s->arena);
}

static void
server_start(struct http_server *s)
{
	/* Connections inherit this. A reply takes several writes, and Nagle's
	 * algorithm would delay the last one. */
	(void)setsockopt(evconnlistener_get_fd(s->listener), IPPROTO_TCP,
	    TCP_NODELAY, &(int){1}, sizeof(int));
	s->ev = evhttp_new(world_real_base(s->world));
	ASSERT(s->ev);
	ASSERT(evhttp_bind_listener(s->ev, s->listener));
	evconnlistener_set_error_cb(s->listener, accept_failed_ev);
	/* Reads an oversized body to its end, so that the client sees the 413.
	 */
	(void)evhttp_set_flags(s->ev, EVHTTP_SERVER_LINGERING_CLOSE);
	evhttp_set_max_body_size(s->ev, (ev_ssize_t)s->conf.body_max);
	evhttp_set_max_headers_size(s->ev, HEADERS_MAX);
	evhttp_set_timeout(s->ev, EVHTTP_TIMEOUT_SECS);
	evhttp_set_allowed_methods(
	    s->ev, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_POST);
	evhttp_set_bevcb(s->ev, connected_ev, s);
	evhttp_set_gencb(s->ev, request_ev, s);
	list_init(&s->connections);
	if (!list_linked(&servers))
		list_init(&servers);
	list_push(&servers, &s->link);
	arena_cleanup(s->world->arena, server_free, s);
}

struct err *
http_serve(struct world *w, struct arena *a, const struct http_conf *conf,
    const struct http_pages *pages, struct http_server **out)
{
	char host[ADDR_HOST_MAX];
	struct evconnlistener *ev;
	struct http_server *s;
	const char *port, *why;
	struct addrs at;

	ASSERT(pages->ready && pages->status);
	ASSERT(pages->authorize || !conf->auth);
	why = addr_split(conf->addr, host, &port);
	if (why)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "invalid HTTP listen address \"%s\": %s", conf->addr, why);
	TRY(addr_resolve(a, conf->addr, &at));
	ev = evconnlistener_new_bind(world_real_base(w), NULL, NULL,
	    LEV_OPT_REUSEABLE | LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC,
	    BACKLOG, (struct sockaddr *)&at.v[0].ss, (int)at.v[0].len);
	if (!ev)
		return listener_failed(a, "serve HTTP", conf->addr, errno);
	s = NEW(w->arena, struct http_server);
	s->world = w;
	/* A root, because the world frees its children before its cleanups. */
	s->arena = arena_new(NULL, "http");
	s->conf = *conf;
	s->pages = *pages;
	s->listener = ev;
	server_start(s);
	LOG(w, LOG_INFO, "http", "listen", "addr=%s tls=%s", conf->addr,
	    conf->tls ? "on" : "off");
	if (out)
		*out = s;
	return NULL;
}
