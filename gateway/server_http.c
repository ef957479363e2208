#include "gateway/server_http.h"

#include "base/world_real.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/monitoring.h"
#include "gateway/server.h"

static bool
page_ready(void *arg)
{
	return gw_server_ready(arg);
}

static void
page_status(void *arg, struct buf *out)
{
	gw_server_status(arg, out);
}

static struct err *
page_authorize(void *arg, struct arena *a, const struct http_login *login)
{
	return gw_admin_monitoring_login(gw_server_control(arg), a, login);
}

static void
drain_ev(void *arg)
{
	gw_server_drain(arg, true);
}

static void
resume_ev(void *arg)
{
	gw_server_drain(arg, false);
}

/* The main thread gets this call before it gets the reply to send. */
static void
request_drain(void *arg, bool on)
{
	world_real_call(
	    gw_server_control(arg)->world, on ? drain_ev : resume_ev, arg);
}

static bool
route(void *arg, struct http_exchange *x)
{
	struct gw_admin_host host = {.ready = gw_server_ready(arg),
	    .draining = gw_server_draining(arg),
	    .stopping = gw_server_stopping(arg),
	    .closed = gw_server_control(arg)->stopping,
	    .drain = request_drain,
	    .arg = arg};

	gw_server_next_worker(arg, &host.worker, &host.world);
	return gw_admin_route(&host, x);
}

struct err *
gw_server_http_start(
    struct gw_server *s, struct arena *a, struct http_server **out)
{
	const struct gw_worker *w = gw_server_control(s);
	struct http_pages pages = {
	    page_ready, page_status, s, page_authorize, route, NULL};
	struct http_conf conf;

	http_conf_read(w->settings, &conf);
	return http_serve(w->world, a, &conf, &pages, out);
}
