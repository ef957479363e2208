/* A client's session: one fiber from the startup packet to the end. */
#ifndef GATEWAY_SESSION_SESSION_H
#define GATEWAY_SESSION_SESSION_H

#include "base/stream.h"

struct gw_worker;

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
 * authentication. */
void gw_session_serve_apply(struct gw_worker *w, struct stream *s);

#endif
