/* The JSON admin API and the files of the web UI, as routes of the gateway's
 * HTTP server (doc/manual/admin-api.md, openapi.json).
 *
 * Each API request logs in to a session of its own on a worker thread, over an
 * in-memory connection. So privileges, limits and authentication rules are
 * those of SQL clients. */
#ifndef GATEWAY_ADMIN_ADMIN_H
#define GATEWAY_ADMIN_ADMIN_H

#include "base/http.h"

struct gw_worker;

/* The gateway process as it is when a request arrives. */
struct gw_admin_host {
	struct gw_worker *worker; /* serves the request */
	struct world *world;      /* the worker's */
	bool ready, draining;
	bool stopping; /* the draining cannot be ended */
	bool closed;   /* it has stopped accepting SQL clients for good */
	/* Starts or ends draining. Called on the worker's thread. */
	void (*drain)(void *arg, bool on);
	void *arg;
};

/* For http_pages.route. `host` is copied. */
bool gw_admin_route(const struct gw_admin_host *host, struct http_exchange *x);

#endif
