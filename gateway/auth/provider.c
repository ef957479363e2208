#include "gateway/auth/provider.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/blocking.h"
#include "base/fiber.h"
#include "base/log_text.h"
#include "gateway/auth/https.h"
#include "gateway/auth/jwt.h"

#define SECOND_US  UINT64_C(1000000)
#define REFRESH_US (3600 * SECOND_US)
#define KEEP_US    (86400 * SECOND_US) /* if the provider does not answer */
#define PAUSE_US   (10 * SECOND_US)    /* between two fetches */
/* A fetch makes two requests. One that never got a thread ends by this time. */
#define FETCH_US      ((2 * GW_HTTPS_TIMEOUT_S + 5) * SECOND_US)
#define POLL_US       10000u
#define PROVIDERS_MAX 64u
#define LOGGED_MAX    400u

struct description {
	struct gw_jwks keys;
	const char *authorization, *token; /* URLs; empty if not known */
};

struct provider {
	struct arena *own; /* of the name; NULL: the entry is free */
	const char *name;  /* all options that affect a fetch */
	uint64_t used_us;
	struct gw_provider_times times;
	struct arena *arena; /* of `known`; may be NULL */
	struct description known;
	uint64_t fetches; /* that have ended */
	bool failing;
	char failure[LOGGED_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct provider providers[PROVIDERS_MAX];

enum gw_provider_step
gw_provider_step(const struct gw_provider_times *t, uint64_t now_us, bool found)
{
	const bool busy = now_us < t->busy_until_us;
	const bool may_fetch = !busy && now_us >= t->next_us;

	if (busy && now_us < t->awaited_until_us)
		return GW_PROVIDER_WAIT;
	if (found && t->fetched_us && now_us < t->fetched_us + KEEP_US)
		return may_fetch && now_us >= t->fetched_us + REFRESH_US
			   ? GW_PROVIDER_REFRESH
			   : GW_PROVIDER_USE;
	return may_fetch ? GW_PROVIDER_FETCH
	       : busy    ? GW_PROVIDER_WAIT
			 : GW_PROVIDER_GIVE_UP;
}

/* ---- the cache; the caller holds the lock ---- */

static const char *
name_of(struct arena *a, const struct gw_oauth *o)
{
	return arena_printf(a, "%s\n%s\n%s\n%d", o->discovery,
	    o->values[GW_OAUTH_JWKS], o->values[GW_OAUTH_CA_FILE],
	    *o->values[GW_OAUTH_CLIENT_ID] != 0);
}

/* A new entry replaces the one that has been unused for the longest time. */
static struct provider *
provider_named(const char *name, uint64_t now_us)
{
	struct provider *p = providers;

	for (struct provider *x = providers; x < providers + PROVIDERS_MAX;
	     x++) {
		if (x->own && strcmp(x->name, name) == 0) {
			x->used_us = now_us > x->used_us ? now_us : x->used_us;
			return x;
		}
		if (x->used_us < p->used_us)
			p = x;
	}
	if (p->own)
		arena_free(p->own);
	*p = (struct provider){
	    .own = arena_new(NULL, "identity provider"), .used_us = now_us};
	p->name = arena_strdup(p->own, name);
	return p;
}

/* ---- fetching, on another thread ---- */

struct fetch {
	struct arena *arena;
	const char *name, *issuer, *discovery, *jwks, *ca_file;
	bool needs_endpoints;
	uint64_t started_us;
};

static const char *
ask(struct arena *a, const struct gw_https_request *r, long *status,
    struct str *body)
{
	const char *why = gw_https_ask(a, r, status, body);

	if (!why && *status != 200)
		why = arena_printf(a, "HTTP status %ld", *status);
	return why ? arena_printf(a, "%s: %s", r->url, why) : NULL;
}

/* Returns these strings of a JSON object, or empty ones. */
static void
read_members(struct arena *a, struct str text, const char *const *names,
    const char **values)
{
	json_t *json = text.len ? json_loadb(text.p, text.len, 0, NULL) : NULL;

	for (; *names; names++) {
		const char *value =
		    json_string_value(json_object_get(json, *names));

		*values++ = arena_strdup(a, value ? value : "");
	}
	json_decref(json);
}

static const char *
discover(struct fetch *f, struct arena *a, struct description *out)
{
	static const char *const names[] = {"issuer", "jwks_uri",
	    "authorization_endpoint", "token_endpoint", NULL};
	const char *values[4], *why;
	struct str body;
	long status;

	why = ask(f->arena,
	    &(struct gw_https_request){f->discovery, f->ca_file, NULL}, &status,
	    &body);
	if (why)
		return why;
	read_members(a, body, names, values);
	if (strcmp(values[0], f->issuer) != 0)
		return arena_printf(
		    f->arena, "%s describes another issuer", f->discovery);
	if (!*f->jwks && !gw_is_https(values[1]))
		return arena_printf(
		    f->arena, "%s has no jwks_uri with https", f->discovery);
	f->jwks = *f->jwks ? f->jwks : values[1];
	if (gw_is_https(values[2]) && gw_is_https(values[3])) {
		out->authorization = values[2];
		out->token = values[3];
	}
	return NULL;
}

static const char *
describe(struct fetch *f, struct arena *a, struct description *out)
{
	const char *why =
	    !*f->jwks || f->needs_endpoints ? discover(f, a, out) : NULL;
	struct str body;
	struct err *e;
	long status;

	if (why)
		return why;
	if (*f->jwks != '/')
		why = ask(f->arena,
		    &(struct gw_https_request){f->jwks, f->ca_file, NULL},
		    &status, &body);
	else if ((e = gw_lines_file(f->arena, f->jwks, &body)))
		why = e->message;
	if (!why && (why = gw_jwks_read(a, body, &out->keys)))
		why = arena_printf(f->arena, "%s: %s", f->jwks, why);
	return why;
}

/* The login may have left, so this stores the result itself. */
static void
fetch_ev(void *arg)
{
	struct description found = {.authorization = "", .token = ""};
	struct arena *a = arena_new(NULL, "provider's keys");
	struct fetch *f = arg;
	const char *why = describe(f, a, &found);
	struct provider *p;

	pthread_mutex_lock(&lock);
	p = provider_named(f->name, f->started_us);
	p->times.busy_until_us = 0;
	p->fetches++;
	p->failing = why;
	if (why) {
		(void)snprintf(p->failure, sizeof p->failure, "%s", why);
		arena_free(a);
	} else {
		if (p->arena)
			arena_free(p->arena);
		arena_adopt(p->own, a);
		p->arena = a;
		p->known = found;
		p->times.fetched_us = f->started_us;
	}
	pthread_mutex_unlock(&lock);
}

static void
fetch(struct gw_oauth_call *c, uint64_t now_us, uint64_t deadline_us)
{
	struct arena *a = arena_new(NULL, "fetch of keys");
	const struct gw_oauth *o = c->rule;
	struct fetch *f = NEW(a, struct fetch);

	*f = (struct fetch){.arena = a,
	    .name = name_of(a, o),
	    .issuer = arena_strdup(a, o->issuer),
	    .discovery = arena_strdup(a, o->discovery),
	    .jwks = arena_strdup(a, o->values[GW_OAUTH_JWKS]),
	    .ca_file = arena_strdup(a, o->values[GW_OAUTH_CA_FILE]),
	    .needs_endpoints = *o->values[GW_OAUTH_CLIENT_ID],
	    .started_us = now_us};
	(void)blocking_run(c->world, c->arena,
	    (struct blocking_call){a, f->issuer, fetch_ev, f}, deadline_us);
}

/* ---- looking up ---- */

/* A waiting HTTP request occupies a handler, so most handlers stay free. Anyone
 * can start an exchange, so those have a quota of their own. */
static atomic_uint waiting_logins, waiting_exchanges;

static bool
begin_wait(struct gw_oauth_call *c, atomic_uint *waiting)
{
	if (!c->http ||
	    (*waiting)++ < gw_auth_conf(c->auth)->http_connections_max / 8)
		return true;
	(*waiting)--;
	return false;
}

struct lookup {
	struct gw_oauth_call *call;
	const char *name;
	const struct gw_jwt *token; /* NULL: the endpoints are wanted */
	struct description found;   /* with only the token's keys */
	struct gw_provider_times times;
	uint64_t fetches;
};

enum look { LOOK, LOOK_FOR_NEWER, LOOK_LAST };

/* Copies what the caller needs. A step that fetches is reserved for it. */
static enum gw_provider_step
look(struct lookup *l, enum look how)
{
	struct gw_oauth_call *c = l->call;
	const uint64_t now_us = world_mono_us(c->world);
	struct description *out = &l->found;
	enum gw_provider_step step;
	struct provider *p;

	pthread_mutex_lock(&lock);
	p = provider_named(l->name, now_us);
	*out = (struct description){.authorization = "", .token = ""};
	if (p->arena && l->token) {
		out->keys =
		    gw_jwt_candidates(c->arena, l->token, p->known.keys);
	} else if (p->arena) {
		out->authorization =
		    arena_strdup(c->arena, p->known.authorization);
		out->token = arena_strdup(c->arena, p->known.token);
	}
	l->times = p->times;
	if (how == LOOK_LAST) {
		l->times.next_us = UINT64_MAX;
		l->times.awaited_until_us = 0;
	}
	step = gw_provider_step(&l->times, now_us,
	    how != LOOK_FOR_NEWER && (out->keys.n || *out->token));
	if (step == GW_PROVIDER_FETCH || step == GW_PROVIDER_REFRESH) {
		p->times.next_us = now_us + PAUSE_US;
		p->times.busy_until_us = now_us + FETCH_US;
		p->times.awaited_until_us =
		    step == GW_PROVIDER_REFRESH && !p->failing
			? now_us + SECOND_US
			: 0;
	}
	l->fetches = p->fetches;
	c->reason = p->failing ? arena_strdup(c->arena, p->failure)
		    : step == GW_PROVIDER_WAIT
			? "the provider has not answered yet"
			: NULL;
	pthread_mutex_unlock(&lock);
	return step;
}

static bool
has_fetched(const struct lookup *l, uint64_t now_us)
{
	bool ended;

	pthread_mutex_lock(&lock);
	ended = provider_named(l->name, now_us)->fetches != l->fetches;
	pthread_mutex_unlock(&lock);
	return ended;
}

/* Waits for the running fetch, and never for a later one. */
static void
await_fetch(const struct lookup *l)
{
	struct gw_oauth_call *c = l->call;
	uint64_t now_us = world_mono_us(c->world);
	const uint64_t until_us = now_us < l->times.awaited_until_us
				      ? l->times.awaited_until_us
				      : l->times.busy_until_us;

	if (!begin_wait(c, &waiting_logins))
		return;
	while (now_us < until_us && now_us < c->deadline_us &&
	       !has_fetched(l, now_us) &&
	       fiber_sleep(c->world, now_us + POLL_US) != WAKE_CANCEL)
		now_us = world_mono_us(c->world);
	waiting_logins -= c->http;
}

static void
log_failure(const struct gw_oauth_call *c)
{
	struct buf b;

	buf_init(&b, c->arena);
	log_put_text(&b, "why", str_c(c->reason), LOGGED_MAX);
	LOG(c->world, LOG_WARN, "auth", "provider_failed", "issuer=%s%s",
	    c->rule->issuer, buf_cstr(&b));
}

/* GW_OAUTH_REFUSED: the provider has answered, and has no such thing. */
static enum gw_oauth_result
find(struct gw_oauth_call *c, const struct gw_jwt *token, enum look how,
    struct description *out)
{
	struct lookup l = {c, name_of(c->arena, c->rule), .token = token};
	enum gw_provider_step step = look(&l, how);
	const bool fetches =
	    step == GW_PROVIDER_FETCH || step == GW_PROVIDER_REFRESH;
	const uint64_t now_us = world_mono_us(c->world);

	if (fetches)
		fetch(c, now_us,
		    step == GW_PROVIDER_REFRESH &&
			    now_us + SECOND_US < c->deadline_us
			? now_us + SECOND_US
			: c->deadline_us);
	else if (step == GW_PROVIDER_WAIT)
		await_fetch(&l);
	if (fetches || step == GW_PROVIDER_WAIT)
		step = look(&l, LOOK_LAST);
	if (fetches && c->reason)
		log_failure(c);
	*out = l.found;
	return step == GW_PROVIDER_USE ? GW_OAUTH_OK
	       : c->reason             ? GW_OAUTH_UNAVAILABLE
				       : GW_OAUTH_REFUSED;
}

enum gw_oauth_result
gw_oauth_verify(struct gw_oauth_call *c, struct str text, const char **identity)
{
	struct description provider;
	enum gw_oauth_result result;
	struct gw_jwt token;
	struct str claims;
	const char *why;

	if ((c->reason = gw_jwt_open(c->arena, text, &token)))
		return GW_OAUTH_REFUSED;
	result = find(c, &token, LOOK, &provider);
	if (result == GW_OAUTH_UNAVAILABLE)
		return result;
	if (result != GW_OAUTH_OK)
		provider.keys.n = 0;
	why = gw_jwt_verify(c->arena, &token, provider.keys, &claims);
	/* The provider may have replaced a key without giving it a new id. */
	if (why && provider.keys.n &&
	    find(c, &token, LOOK_FOR_NEWER, &provider) == GW_OAUTH_OK)
		why = gw_jwt_verify(c->arena, &token, provider.keys, &claims);
	c->reason = why ? why
			: gw_jwt_check_claims(c->arena, c->rule, claims,
			      world_wall_us(c->world), identity);
	return c->reason ? GW_OAUTH_REFUSED : GW_OAUTH_OK;
}

/* ---- the authorization code flow ---- */

static enum gw_oauth_result
find_endpoints(struct gw_oauth_call *c, struct description *out)
{
	const enum gw_oauth_result result = find(c, NULL, LOOK, out);

	if (result == GW_OAUTH_REFUSED)
		c->reason = "the provider names no endpoints with https";
	return result ? GW_OAUTH_UNAVAILABLE : GW_OAUTH_OK;
}

enum gw_oauth_result
gw_oauth_endpoint(struct gw_oauth_call *c, const char **url)
{
	struct description provider;
	const enum gw_oauth_result result = find_endpoints(c, &provider);

	*url = provider.authorization;
	return result;
}

struct exchange {
	struct arena *arena;
	struct gw_https_request request;
	long status;
	const char *why, *token;
};

static void
exchange_ev(void *arg)
{
	static const char *const names[] = {"access_token", NULL};
	struct exchange *x = arg;
	struct str body;

	x->why = ask(x->arena, &x->request, &x->status, &body);
	if (!x->why)
		read_members(x->arena, body, names, &x->token);
	if (!x->why && !*x->token)
		x->why = "the provider's answer has no access token";
}

enum gw_oauth_result
gw_oauth_redeem(
    struct gw_oauth_call *c, struct gw_oauth_code code, const char **token)
{
	struct description provider;
	enum blocking_result result;
	struct exchange *x;
	struct arena *a;
	struct buf form;

	if (find_endpoints(c, &provider))
		return GW_OAUTH_UNAVAILABLE;
	if (!begin_wait(c, &waiting_exchanges)) {
		c->reason = "too many requests are waiting for the provider";
		return GW_OAUTH_UNAVAILABLE;
	}
	a = arena_new(NULL, "exchange of a code");
	buf_init(&form, a);
	gw_form_put(&form, "grant_type", STR("authorization_code"));
	gw_form_put(
	    &form, "client_id", str_c(c->rule->values[GW_OAUTH_CLIENT_ID]));
	gw_form_put(&form, "code", code.code);
	gw_form_put(&form, "code_verifier", code.verifier);
	gw_form_put(&form, "redirect_uri", code.redirect_uri);
	x = NEW(a, struct exchange);
	*x = (struct exchange){.arena = a,
	    .request = {arena_strdup(a, provider.token),
		arena_strdup(a, c->rule->values[GW_OAUTH_CA_FILE]),
		buf_cstr(&form)}};
	/* Anyone can ask for this, so it must not take the threads that fetch
	 * keys: it names another server. */
	result = blocking_run(c->world, c->arena,
	    (struct blocking_call){a, x->request.url, exchange_ev, x},
	    c->deadline_us);
	waiting_exchanges -= c->http;
	if (result != BLOCKING_DONE) {
		c->reason = "the provider has not answered in time";
		return GW_OAUTH_UNAVAILABLE;
	}
	c->reason = x->why;
	*token = x->token;
	return !x->why                ? GW_OAUTH_OK
	       : x->status / 100 == 4 ? GW_OAUTH_REFUSED
				      : GW_OAUTH_UNAVAILABLE;
}
