/* /healthz, /readyz, /metrics and /status. */
#include "base/http_int.h"

#include "base/log_queue.h"
#include "base/metrics.h"
#include "base/resources.h"

#define TEXT "text/plain; charset=utf-8"

/* Prometheus gets the former names of metrics by default, so that existing
 * dashboards keep working. Others do not, because promtool objects to them. */
static bool
wants_deprecated(
    const struct http_server *s, const struct http_request *r, struct arena *a)
{
	struct str query = r->query, name, value;

	while (query.len)
		if (!http_query_next(a, &query, &name, &value) &&
		    str_eq(name, STR("deprecated")))
			return !str_eq(value, STR("off"));
	return r->from_prometheus || s->conf.deprecated_metrics;
}

static void
report(struct http_server *s, struct http_exchange *x, struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	resources_sample();
	if (str_eq(http_request_of(x)->path, STR("/metrics"))) {
		unsigned form = 0;

		if (wants_deprecated(s, http_request_of(x), a))
			form |= METRICS_DEPRECATED;
		if (!s->conf.auth && !s->conf.table_names)
			form |= METRICS_ANONYMOUS;
		metric_set(M_READY, s->pages.ready(s->pages.arg));
		metrics_print_as(&b, form);
		http_reply(x, 200, "text/plain; version=0.0.4; charset=utf-8",
		    buf_view(&b));
		return;
	}
	s->pages.status(s->pages.arg, &b);
	buf_u8(&b, '\n');
	http_reply(x, 200, HTTP_JSON, buf_view(&b));
}

static void
report_ev(struct http_exchange *x, struct arena *a, void *arg)
{
	report(arg, x, a);
}

static void
readiness_ev(struct http_exchange *x, struct arena *a, void *arg)
{
	const struct http_server *s = arg;

	(void)a;
	if (s->pages.ready(s->pages.arg))
		http_reply(x, 200, TEXT, STR("ready\n"));
	else
		http_reply(x, 503, TEXT, STR("not ready\n"));
}

static void
log_failed_login(const struct http_server *s, struct arena *a, const char *peer,
    const struct err *e)
{
	struct buf source, fields;

	buf_init(&source, a);
	buf_str(&source, STR(" kind=logins"));
	log_put_host(&source, peer);
	if (!log_enabled(LOG_WARN) || !log_admit(buf_view(&source), 0))
		return;
	buf_init(&fields, a);
	buf_printf(&fields, " peer=%s sqlstate=%s", peer, e->sqlstate);
	log_queue(s->world, LOG_WARN, "http", "login_failed", buf_view(&source),
	    &fields);
}

static void
report_after_login(struct http_exchange *x, struct arena *a, void *arg)
{
	const struct http_request *r = http_request_of(x);
	struct http_server *s = arg;
	struct http_login login;
	struct err *e = http_login_of(r, a, &login);

	if (!e)
		e = s->pages.authorize(s->pages.arg, a, &login);
	if (!e) {
		report(s, x, a);
		return;
	}
	if (r->authorization.p)
		log_failed_login(s, a, r->peer, e);
	http_fail(x, http_status_of(e), e);
}

bool
http_page(struct http_server *s, struct http_exchange *x)
{
	const struct http_request *r = http_request_of(x);
	bool health = str_eq(r->path, STR("/healthz"));
	bool readiness = str_eq(r->path, STR("/readyz"));
	void (*answer)(struct http_exchange *, struct arena *, void *) =
	    readiness ? readiness_ev : report_ev;

	if (!health && !readiness && !str_eq(r->path, STR("/metrics")) &&
	    !str_eq(r->path, STR("/status")))
		return false;
	if (r->method == HTTP_POST) {
		http_header(x, "Allow", "GET, HEAD");
		http_fail(x, 405,
		    ERR(http_arena(x), ERRCODE_PROTOCOL_VIOLATION,
			"this path requires the method GET"));
	} else if (health)
		http_reply(x, 200, TEXT, STR("ok\n"));
	else if (!readiness && s->conf.auth)
		http_exchange_spawn(x, HTTP_KIND_PAGE,
		    s->pages.world ? s->pages.world : s->world,
		    report_after_login, s);
	else if (s->pages.world)
		http_exchange_spawn(
		    x, HTTP_KIND_PROBE, s->pages.world, answer, s);
	else
		answer(x, http_arena(x), s);
	return true;
}
