/* Connects a gateway process to its HTTP server. */
#ifndef GATEWAY_SERVER_HTTP_H
#define GATEWAY_SERVER_HTTP_H

#include "base/http.h"

struct gw_server;
struct gw_worker;

/* Serves the monitoring pages, the admin API and the web UI at http_listen. */
struct err *gw_server_http_start(
    struct gw_server *s, struct arena *a, struct http_server **out);

/* Whether gw_server_stop has been called. Defined in server.c. */
bool gw_server_stopping(const struct gw_server *s);
/* Gives the worker threads in turn. It does not touch them, so they may have
 * ended. Defined in server.c. */
void gw_server_next_worker(
    struct gw_server *s, struct gw_worker **worker, struct world **world);

#endif
