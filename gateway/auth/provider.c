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
	return arena_printf(a, "%s\n%s\n%s\n%d", o->issuer,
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

/* A waiting HTTP request occupies a handler, so most handlers stay free. */
static atomic_uint waiting_requests;

static bool
begin_wait(struct gw_oauth_call *c)
{
	if (!c->http || waiting_requests++ <
			    gw_auth_conf(c->auth)->http_connections_max / 8)
		return true;
	waiting_requests--;
	c->reason = "too many requests are waiting for the provider";
	return false;
}

static void
end_wait(const struct gw_oauth_call *c)
{
	waiting_requests -= c->http;
}

/* Copies what the caller needs: the token's keys, or else the endpoints. A step
 * that fetches is reserved for the caller. */
static enum gw_provider_step
look(struct gw_oauth_call *c, const struct gw_jwt *token, uint64_t now_us,
    bool may_fetch, struct description *out)
{
	const char *name = name_of(c->arena, c->rule);
	struct gw_provider_times times;
	enum gw_provider_step step;
	struct provider *p;

	pthread_mutex_lock(&lock);
	p = provider_named(name, now_us);
	*out = (struct description){.authorization = "", .token = ""};
	if (p->arena && token) {
		out->keys = gw_jwt_candidates(c->arena, token, p->known.keys);
	} else if (p->arena) {
		out->authorization =
		    arena_strdup(c->arena, p->known.authorization);
		out->token = arena_strdup(c->arena, p->known.token);
	}
	times = p->times;
	times.next_us = may_fetch ? times.next_us : UINT64_MAX;
	step = gw_provider_step(&times, now_us, out->keys.n || *out->token);
	if (step == GW_PROVIDER_FETCH || step == GW_PROVIDER_REFRESH) {
		p->times.next_us = now_us + PAUSE_US;
		p->times.busy_until_us = now_us + FETCH_US;
	}
	c->reason = p->failing ? arena_strdup(c->arena, p->failure) : NULL;
	pthread_mutex_unlock(&lock);
	return step;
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

static enum gw_oauth_result
await(struct gw_oauth_call *c, const struct gw_jwt *token,
    enum gw_provider_step step, struct description *out)
{
	const bool fetches = step != GW_PROVIDER_WAIT;
	uint64_t now_us = world_mono_us(c->world);

	if (fetches)
		fetch(c, now_us,
		    step == GW_PROVIDER_REFRESH &&
			    now_us + SECOND_US < c->deadline_us
			? now_us + SECOND_US
			: c->deadline_us);
	while ((step = look(c, token, now_us = world_mono_us(c->world), false,
		    out)) == GW_PROVIDER_WAIT)
		if (now_us >= c->deadline_us ||
		    fiber_sleep(c->world, now_us + POLL_US) == WAKE_CANCEL) {
			c->reason = "the provider has not answered in time";
			break;
		}
	if (fetches && c->reason)
		log_failure(c);
	return step == GW_PROVIDER_USE ? GW_OAUTH_OK
	       : c->reason             ? GW_OAUTH_UNAVAILABLE
				       : GW_OAUTH_REFUSED;
}

/* GW_OAUTH_REFUSED: the provider has answered, and has no such thing. */
static enum gw_oauth_result
find(struct gw_oauth_call *c, const struct gw_jwt *token,
    struct description *out)
{
	const bool may_wait = begin_wait(c);
	const char *busy = c->reason;
	const enum gw_provider_step step =
	    look(c, token, world_mono_us(c->world), may_wait, out);
	enum gw_oauth_result result = GW_OAUTH_OK;

	if (step == GW_PROVIDER_GIVE_UP ||
	    (step == GW_PROVIDER_WAIT && !may_wait)) {
		c->reason = may_wait ? c->reason : busy;
		result = c->reason ? GW_OAUTH_UNAVAILABLE : GW_OAUTH_REFUSED;
	} else if (step != GW_PROVIDER_USE) {
		result = await(c, token, step, out);
	}
	if (may_wait)
		end_wait(c);
	return result;
}

enum gw_oauth_result
gw_oauth_verify(struct gw_oauth_call *c, struct str text, const char **identity)
{
	struct description provider;
	enum gw_oauth_result result;
	struct gw_jwt token;
	struct str claims;

	if ((c->reason = gw_jwt_open(c->arena, text, &token)))
		return GW_OAUTH_REFUSED;
	result = find(c, &token, &provider);
	if (result == GW_OAUTH_UNAVAILABLE)
		return result;
	if (result != GW_OAUTH_OK)
		provider.keys.n = 0;
	c->reason = gw_jwt_verify(c->arena, &token, provider.keys, &claims);
	if (!c->reason)
		c->reason = gw_jwt_check_claims(c->arena, c->rule, claims,
		    world_wall_us(c->world), identity);
	return c->reason ? GW_OAUTH_REFUSED : GW_OAUTH_OK;
}

/* ---- the authorization code flow ---- */

static enum gw_oauth_result
find_endpoints(struct gw_oauth_call *c, struct description *out)
{
	const enum gw_oauth_result result = find(c, NULL, out);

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

	if (find_endpoints(c, &provider) || !begin_wait(c))
		return GW_OAUTH_UNAVAILABLE;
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
	end_wait(c);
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
