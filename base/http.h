/* The HTTP server of a program, on libevent's evhttp. Real world only.
 *
 * Every program serves GET /healthz (the process answers), /readyz (it can
 * serve), /metrics and /status. A program may add routes, whose handlers run
 * in fibers, also on other threads, and stream their replies. */
#ifndef BASE_HTTP_H
#define BASE_HTTP_H

#include "base/conf.h"
#include "base/world.h"

struct http_exchange;
struct http_server;
struct tls_context;

#define HTTP_JSON "application/json"

struct http_conf {
	const char *addr;        /* "host:port"; empty: no server */
	struct tls_context *tls; /* NULL: plain HTTP */
	bool auth;               /* /status and /metrics need a login */
	bool insecure_passwords; /* accepted unencrypted from other hosts */
	bool deprecated_metrics; /* /metrics has the former names by default */
	bool table_names; /* /metrics names the busiest tables without auth */
	uint64_t timeout_us;
	size_t body_max;
	uint32_t connections_max;
};

/* Settings for the table of each program, beside its http_listen. */
#define HTTP_CONF_ITEMS                                                        \
	{"http_auth", CONF_BOOL, "off", 0, 0, NULL,                            \
	    "Require HTTP Basic authentication for /status and /metrics, as "  \
	    "a superuser or a member of pg_monitor."},                         \
	    {"http_insecure_passwords", CONF_BOOL, "off", 0, 0, NULL,          \
		"Accept passwords over unencrypted HTTP from other hosts, "    \
		"for example from a proxy that terminates TLS."},              \
	    {"metrics_table_names", CONF_BOOL, "off", 0, 0, NULL,              \
		"Name the busiest tables and shards in /metrics although "     \
		"http_auth is off."},                                          \
	    {"metrics_deprecated_names", CONF_BOOL, "off", 0, 0, NULL,         \
		"Include the deprecated metric names that end in "             \
		"_milliseconds in /metrics for every client, not only for "    \
		"Prometheus. promtool check metrics rejects those names."},    \
	    {"http_timeout", CONF_DURATION, "30s", 100000, 3600ll * 1000000,   \
		"TIME",                                                        \
		"How long an HTTP client may take to send a request, and how " \
		"long it may pause while reading the response."},              \
	    {"http_body_max", CONF_BYTES, "4MB", 1024, 64 << 20, "SIZE",       \
		"Largest body of an HTTP request; a larger one gets status "   \
		"413."},                                                       \
	{                                                                      \
		"http_connections_max", CONF_INT, "256", 8, 4096, "N",         \
		    "Maximum number of HTTP connections; a new one replaces "  \
		    "the longest idle one. Half of them may run admin "        \
		    "requests at a time."                                      \
	}
/* Call it after tls_process_setup. */
void http_conf_read(const struct conf *c, struct http_conf *out);

/* A complete request. Headers that are absent have p NULL. */
struct http_request {
	enum { HTTP_GET, HTTP_HEAD, HTTP_POST } method;
	struct str path, query; /* still percent-encoded */
	struct str body;
	struct str authorization, content_type, host, origin;
	struct str role; /* Skaidb-Role, which goes with a bearer token */
	bool scripted;   /* has X-Requested-With: no login dialog is wanted */
	bool from_prometheus;
	const char *peer; /* "host:port" */
	bool encrypted;
	bool private_channel; /* the settings allow a password on it */
};

struct http_login {
	struct str user, password;
	const struct http_request *request;
};

/* The callbacks run on the server's loop. */
struct http_pages {
	bool (*ready)(void *arg);
	/* One JSON object, fields only ever added; no secrets, no client data
	 * in it. */
	void (*status)(void *arg, struct buf *out);
	void *arg;
	/* With http_conf.auth: whether this login may read /status and
	 * /metrics. Runs in a fiber and may wait. */
	struct err *(*authorize)(
	    void *arg, struct arena *a, const struct http_login *login);
	/* May be NULL. Gets all other paths, and returns false for an unknown
	 * one. Otherwise it calls http_reply, http_fail or http_spawn. */
	bool (*route)(void *arg, struct http_exchange *x);
	/* If not NULL, `ready`, `status` and `authorize` run in this world. */
	struct world *world;
};

/* Serves from the world's loop, until the world ends. `conf` and `pages` are
 * copied; `a` is only for the error. `out` may be NULL. */
struct err *http_serve(struct world *w, struct arena *a,
    const struct http_conf *conf, const struct http_pages *pages,
    struct http_server **out);
/* Whether a handler runs, or its reply has not been sent yet. */
bool http_busy(const struct http_server *s);
/* Call this before the world of a handler ends. It closes the connections that
 * wait for handlers, and http_spawn answers 503 from then on. */
void http_stop_handlers(struct http_server *s);

/* ---- answering: for `route`, and then for the handler that it spawned ---- */

const struct http_request *http_request_of(const struct http_exchange *x);
/* Lives as long as the exchange. Only `route` may allocate from it. */
struct arena *http_arena(struct http_exchange *x);
/* Runs the handler in a fiber of `w`, which may be another thread's world, with
 * an arena of its own. The reply ends when the handler returns. Answers 503
 * instead if too many handlers run. */
void http_spawn(struct http_exchange *x, struct world *w,
    void (*handler)(struct http_exchange *x, struct arena *a, void *arg),
    void *arg);
/* Adds or replaces a header of the reply. Both strings are static. */
void http_header(struct http_exchange *x, const char *name, const char *value);
/* The whole reply. `type` is static. Status 401 adds the challenge. */
void http_reply(
    struct http_exchange *x, int status, const char *type, struct str body);
/* Replies with the error as a JSON object. */
void http_fail(struct http_exchange *x, int status, const struct err *e);
/* Sends the next piece of a reply with status 200. Waits while the client is
 * behind, and drops the piece if the connection is closed. Handlers only. */
void http_stream(struct http_exchange *x, const char *type, struct str piece);
/* Whether the client has closed the connection, or its own half of it. */
bool http_abandoned(struct http_exchange *x);

/* ---- reading requests (http_request.c) ---- */

/* Decodes HTTP Basic credentials, or takes a bearer token as the password.
 * Fails with 42501 if the channel is not private, and with 28000 if they are
 * missing or malformed. */
struct err *http_login_of(
    const struct http_request *r, struct arena *a, struct http_login *out);
/* Takes the next name=value pair off a query string and decodes it. Call it
 * while query->len is not 0. */
struct err *http_query_next(
    struct arena *a, struct str *query, struct str *name, struct str *value);
/* False if a browser sent the request for a page of another host or port. */
bool http_same_origin(const struct http_request *r);
bool http_body_is_json(const struct http_request *r);

/* ---- writing JSON (http_json.c) ---- */

/* Appends a quoted string. Bytes that are not UTF-8 become U+FFFD. */
void http_json_string(struct buf *b, struct str s);
/* Appends the members "error", "sqlstate" and so on, without braces. */
void http_json_error(struct buf *b, const struct err *e);
/* The HTTP status that fits an error's SQLSTATE. */
int http_status_of(const struct err *e);

#endif
