/* Inside of the HTTP server: http.c has the connections, http_exchange.c the
 * requests in progress, and http_pages.c the pages of every program. */
#ifndef BASE_HTTP_INT_H
#define BASE_HTTP_INT_H

#include "base/http.h"
#include "base/list.h"

struct bufferevent;
struct evbuffer_cb_entry;
struct evconnlistener;
struct evhttp;
struct evhttp_connection;
struct evhttp_request;

/* Handlers are limited by kind, so that admin requests cannot crowd out
 * monitoring, and both together leave connections for /readyz. */
/* A probe is a page that needs no login, and so never waits. */
enum http_kind { HTTP_KIND_ROUTE, HTTP_KIND_PAGE, HTTP_KIND_PROBE, HTTP_KINDS };

struct http_server {
	struct list link; /* in the thread's servers */
	struct world *world;
	struct arena *arena;
	struct http_conf conf;
	struct http_pages pages;
	struct evhttp *ev;
	struct evconnlistener *listener;
	struct timer sweep, resume;
	struct list connections; /* the longest idle first */
	uint32_t n_connections;
	size_t received; /* sum over the connections */
	uint32_t handlers[HTTP_KINDS];
	bool short_of_files; /* the next sweep closes idle connections */
	bool stopped;        /* the worlds of handlers may be gone */
};

struct http_connection {
	struct list link;
	struct http_server *server;
	struct arena *arena;
	struct bufferevent *bev;      /* holds a reference */
	struct evhttp_connection *ev; /* NULL until it is known */
	struct evbuffer_cb_entry *on_input, *on_output;
	bool answering;    /* from a complete request until its reply is sent */
	uint64_t since_us; /* idle since; when answering, the last progress */
	size_t received;   /* bytes of the request that is arriving */
	struct http_exchange *exchange; /* until its reply is queued */
};

/* Answers the request. */
void http_exchange_start(struct http_connection *c, struct evhttp_request *req);
/* The client has closed its half of the connection. */
void http_exchange_hung_up(struct http_exchange *x);
/* The connection is being freed. */
void http_exchange_detach(struct http_exchange *x);
void http_exchange_spawn(struct http_exchange *x, enum http_kind kind,
    struct world *w,
    void (*handler)(struct http_exchange *x, struct arena *a, void *arg),
    void *arg);

/* Returns false if the path is not one of the four pages. */
bool http_page(struct http_server *s, struct http_exchange *x);

#endif
