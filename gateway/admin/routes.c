/* The table of routes, and the steps that all API requests share. */
#include "gateway/admin/call.h"

#include "base/log_queue.h"
#include "gateway/admin/sign_in.h"
#include "gateway/session/login_rule.h"
#include "gateway/session/session.h"
#include "gateway/ui/ui.h"
#include "gateway/worker/access.h"
#include "gateway/worker/worker.h"

static const struct route {
	const char *path;
	bool post;
	const char *arguments; /* see input.h */
	struct err *(*run)(struct gw_admin_call *c);
} routes[] = {
    {"/cluster", false, "", gw_admin_cluster},
    {"/tables", false, "db", gw_admin_tables},
    {"/shards", false, "db", gw_admin_shards},
    {"/load", false, "db", gw_admin_load},
    {"/transitions", false, "db", gw_admin_transitions},
    {"/sessions", false, "db", gw_admin_sessions},
    {"/events", false, "db", gw_admin_events},
    {"/backups", false, "", gw_admin_backups},
    {"/replication", false, "", gw_admin_replication},
    {"/config", false, "", gw_admin_config},
    {"/may-stop", false, "node!", gw_admin_may_stop},
    {"/diagnostics", false, "", gw_admin_diagnostics},
    {"/explain", true, "sql!,db", gw_admin_explain},
    {"/query", true, "sql!,params,db,consistency,format,internal",
	gw_admin_query},
    {"/admin/status", true, "", gw_admin_cluster},
    {"/admin/repair", true, "", gw_admin_repair},
    {"/admin/reclaim", true, "table,schema,db", gw_admin_reclaim},
    {"/admin/add-node", true, "address!,alias,addr", gw_admin_add_node},
    {"/admin/remove-node", true, "node,id,alias", gw_admin_remove_node},
    {"/admin/drain", true, "resume", gw_admin_drain},
    {"/admin/cancel", true, "pid!,terminate", gw_admin_cancel},
    {"/sign-in/start", true, "role!", gw_admin_sign_in_start},
    {"/sign-in/finish", true, "role!,code!,verifier!,redirect_uri!",
	gw_admin_sign_in_finish},
};

static bool
needs_login(const struct route *route)
{
	return route->run != gw_admin_sign_in_start &&
	       route->run != gw_admin_sign_in_finish;
}

struct job {
	const struct route *route;
	struct gw_admin_host host;
};

/* ---- on the worker's thread ---- */

static bool
may_connect(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_object *role, const struct cl_object *database)
{
	return database && !database->u.database.no_connections &&
	       !gw_may_connect(a, catalog, role->id, &database->u.database);
}

struct str
gw_admin_default_database(
    struct arena *a, const struct cl_catalog *catalog, struct str user)
{
	const struct cl_object *role = cl_find_name(catalog, CL_ROLE, 0, user);
	const struct str preferred[] = {user, STR("postgres")};
	const struct cl_object *o;
	size_t at = 0;

	for (size_t i = 0; role && i < 2; i++)
		if (may_connect(a, catalog, role,
			cl_find_name(catalog, CL_DATABASE, 0, preferred[i])))
			return preferred[i];
	while (role && (o = cl_each(catalog, CL_DATABASE, &at)))
		if (!o->u.database.is_template &&
		    may_connect(a, catalog, role, o))
			return arena_str(a, o->u.database.name);
	return STR("postgres");
}

const struct gw_hba_rule *
gw_admin_rule(struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, const struct http_request *r, struct str user)
{
	const struct cl_catalog *c = gw_worker_catalog(w);

	if (!rules || !c || !cl_catalog_cluster(c))
		return NULL;
	return gw_login_match(w, a, rules,
	    &(struct gw_login_client){.peer = r->peer,
		.encrypted = r->encrypted,
		.user = user,
		.database = gw_admin_default_database(a, c, user)});
}

static struct err *
log_in(struct gw_admin_call *c, const struct route *route)
{
	const char *settings[9] = {
	    "application_name", "skaidb-http", "client_encoding", "UTF8"};
	const char **next = &settings[4];

	if (c->in.internal ||
	    (route->run != gw_admin_query && route->run != gw_admin_explain)) {
		*next++ = GW_INTERNAL_SESSION;
		*next++ = "on";
	}
	if (c->in.consistency.p) {
		*next++ = "skaidb.consistency";
		*next = c->in.consistency.p;
	}
	if (!c->in.db.len)
		c->in.db = STR_NONE;
	c->database =
	    c->in.db.p ? c->in.db
		       : gw_admin_default_database(c->arena,
			     gw_worker_catalog(c->host->worker), c->login.user);
	c->client = (struct gw_admin_client){.worker = c->host->worker,
	    .arena = c->arena,
	    .exchange = c->exchange,
	    .writes = route->post,
	    .only_plans = route->run == gw_admin_explain};
	return gw_admin_connect(&c->client, &c->login, c->database, settings);
}

static struct err *
read_arguments(struct gw_admin_call *c, const struct route *route)
{
	const struct http_request *r = http_request_of(c->exchange);

	if (!route->post)
		return gw_admin_read_query(
		    c->arena, r->query, route->arguments, &c->in);
	if (!http_body_is_json(r)) {
		c->status = 415;
		return ERR(c->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "the Content-Type of the request must be " HTTP_JSON);
	}
	if (r->query.len)
		return ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the arguments of a POST request belong in its body, not "
		    "in the query string");
	return gw_admin_read_body(c->arena, r->body, route->arguments, &c->in);
}

/* A route can refuse a role without a statement, which a session would log. */
static void
log_refusal(const struct gw_admin_call *c, const struct route *route)
{
	const struct http_request *r = http_request_of(c->exchange);
	struct buf source, fields;

	buf_init(&source, c->arena);
	buf_str(&source, STR(" kind=requests"));
	log_put_text(&source, "user", c->login.user, CL_NAME_MAX);
	if (!log_enabled(LOG_WARN) || !log_admit(buf_view(&source), 0))
		return;
	buf_init(&fields, c->arena);
	log_put_text(&fields, "user", c->login.user, CL_NAME_MAX);
	log_put_text(&fields, "client", str_c(r->peer), CL_NAME_MAX);
	buf_printf(&fields, " path=%s sqlstate=%s", route->path,
	    ERRCODE_INSUFFICIENT_PRIVILEGE);
	log_queue(c->host->world, LOG_WARN, "http", "access_refused",
	    buf_view(&source), &fields);
}

static struct err *
serve(struct gw_admin_call *c, const struct route *route)
{
	struct err *invalid, *e;

	if (!needs_login(route)) {
		TRY(read_arguments(c, route));
		return route->run(c);
	}
	TRY(http_login_of(http_request_of(c->exchange), c->arena, &c->login));
	invalid = read_arguments(c, route);
	if (invalid)
		c->in = (struct gw_admin_input){.pid = 0};
	/* A failed login is reported before invalid arguments. */
	e = log_in(c, route);
	if (e) {
		c->status = 0;
		return e;
	}
	e = invalid ? invalid : route->run(c);
	if (err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE) &&
	    route->run != gw_admin_query)
		log_refusal(c, route);
	return e;
}

static void
finish(struct gw_admin_call *c, const struct err *e)
{
	struct buf *b = &c->out;

	if (e && !c->streaming)
		b->len = 1;
	if (e) {
		gw_admin_comma(c);
		http_json_error(b, e);
	}
	if (e && c->completed)
		buf_printf(b, ",\"statement\":%u", c->completed + 1);
	if (c->client.notices.len) {
		gw_admin_comma(c);
		buf_printf(b, "\"notices\":[%.*s]",
		    STR_FMT(buf_view(&c->client.notices)));
	}
	buf_str(b, STR("}\n"));
	if (c->streaming)
		http_stream(c->exchange, HTTP_JSON, buf_view(b));
	else
		http_reply(c->exchange,
		    !e          ? 200
		    : c->status ? c->status
				: http_status_of(e),
		    HTTP_JSON, buf_view(b));
}

static void
handler(struct http_exchange *x, struct arena *a, void *arg)
{
	const struct job *job = arg;
	struct gw_admin_call c = {
	    .host = &job->host, .exchange = x, .arena = a};
	struct err *e;

	buf_init(&c.out, a);
	buf_u8(&c.out, '{');
	e = serve(&c, job->route);
	gw_admin_disconnect(&c.client);
	if (!c.answered)
		finish(&c, e);
}

/* ---- on the main thread ---- */

/* Answers 405 and returns false if the request has the other method. */
static bool
has_method(struct http_exchange *x, bool post)
{
	if ((http_request_of(x)->method == HTTP_POST) == post)
		return true;
	http_header(x, "Allow", post ? "POST" : "GET, HEAD");
	http_fail(x, 405,
	    ERR(http_arena(x), ERRCODE_PROTOCOL_VIOLATION,
		"this path requires the method %s", post ? "POST" : "GET"));
	return false;
}

static void
start(const struct gw_admin_host *host, struct http_exchange *x,
    const struct route *route)
{
	const struct http_request *r = http_request_of(x);
	struct arena *a = http_arena(x);
	struct job *job = NEW(a, struct job);
	struct http_login login;
	struct err *e = needs_login(route) ? http_login_of(r, a, &login) : NULL;

	if (!e && host->closed)
		e = ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the database system is shutting down");
	if (!http_same_origin(r))
		e = err_hint(ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
				 "cross-origin requests are not allowed"),
		    "A reverse proxy must pass the Host header on unchanged.");
	if (e) {
		http_fail(x, http_status_of(e), e);
		return;
	}
	*job = (struct job){route, *host};
	if (has_method(x, route->post))
		http_spawn(x, host->world, handler, job);
}

static bool
serve_file(struct http_exchange *x, struct str path)
{
	const char *type = HTTP_JSON;
	struct str body;

	if (str_eq(path, STR("/")) || str_eq(path, STR("/ui"))) {
		http_header(x, "Location", "/ui/");
		http_reply(x, 302, "text/plain", STR("See /ui/.\n"));
		return true;
	}
	if (str_eq(path, STR("/openapi.json")))
		ASSERT(gw_embedded("gateway/admin/openapi.json", &body));
	else if (!str_has_prefix(path, STR("/ui/")) ||
		 !gw_ui_file(str_skip(path, strlen("/ui/")), &type, &body))
		return false;
	if (!has_method(x, false))
		return true;
	http_header(x, "Cache-Control", "no-cache");
	http_header(x, "Content-Security-Policy", GW_UI_POLICY);
	http_header(x, "Referrer-Policy", "same-origin");
	http_reply(x, 200, type, body);
	return true;
}

bool
gw_admin_route(const struct gw_admin_host *host, struct http_exchange *x)
{
	struct str path = http_request_of(x)->path;

	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (str_eq(path, str_c(routes[i].path))) {
			start(host, x, &routes[i]);
			return true;
		}
	return serve_file(x, path);
}
