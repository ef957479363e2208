/* Connections from load balancers that speak the PROXY protocol. */
#ifndef GATEWAY_SESSION_SESSION_PROXY_H
#define GATEWAY_SESSION_SESSION_PROXY_H

#include "base/stream.h"

/* The load balancers that the setting proxy_from lists. */
struct gw_proxies;

/* *out is NULL if the list is empty. */
struct err *gw_proxies_parse(
    struct arena *a, const char *list, const struct gw_proxies **out);

/* Reads the header, which a listed peer must send and no other peer may send,
 * and makes the stream report the client's addresses. Returns false if the
 * connection is to end; *e is then NULL if the peer is gone or silent. */
bool gw_proxy_accept(const struct gw_proxies *proxies, struct stream *s,
    struct arena *a, uint64_t deadline_us, struct err **e);

#endif
