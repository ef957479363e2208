/* A client's session: one fiber from the startup packet to the end. */
#ifndef GATEWAY_SESSION_SESSION_H
#define GATEWAY_SESSION_SESSION_H

#include "base/stream.h"

struct gw_worker;

/* With this startup parameter on, a session is *internal*: it runs the
 * product's own SQL. It ignores the stored defaults that could change or fail
 * that SQL, and runs no routine with its own privileges. The name is outside
 * "skaidb.", so that PostgreSQL and earlier releases accept it as a custom
 * parameter. */
#define GW_INTERNAL_SESSION "skaidb_client.internal"

struct gw_http_client {
	const char *peer; /* "host:port", "[host]:port" or "unix" */
	bool encrypted;
	/* The session plans other roles' statements, so it must not run their
	 * code with its own privileges. */
	bool only_plans;
};
/* Serves the connection in a fiber of its own, which closes the stream. `http`
 * is NULL, except for a request of the admin API on an in-memory stream. That
 * session always asks for a cleartext password, and is admitted also while the
 * worker drains. */
void gw_session_serve(
    struct gw_worker *w, struct stream *s, const struct gw_http_client *http);

/* The same for an apply worker's in-memory stream. The session needs no
 * authentication. `run_as_owner` is the subscription's option. */
void gw_session_serve_apply(
    struct gw_worker *w, struct stream *s, bool run_as_owner);

#endif
