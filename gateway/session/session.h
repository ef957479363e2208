/* A client's session: one fiber from the startup packet to the end. */
#ifndef GATEWAY_SESSION_SESSION_H
#define GATEWAY_SESSION_SESSION_H

#include "base/stream.h"

struct gw_worker;

/* Serves the connection in a fiber of its own, which closes the stream and
 * says gw_worker_left at its end. */
void gw_session_serve(struct gw_worker *w, struct stream *s);

struct gw_http_client {
	const char *peer; /* "host:port", "[host]:port" or "unix" */
	bool encrypted;
};
/* Serves a request of the admin API as a session on an in-memory stream, in
 * place of gw_worker_serve. The session always asks for a cleartext password,
 * and is admitted also while the worker drains. */
void gw_session_serve_http(
    struct gw_worker *w, struct stream *s, const struct gw_http_client *client);

#endif
