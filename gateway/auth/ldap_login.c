/* Chooses the servers, and tries them in turn until one gives a verdict. */
#include "gateway/auth/ldap_login.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/blocking.h"
#include "base/buf.h"
#include "base/log.h"
#include "base/log_text.h"
#include "gateway/auth/ldap_request.h"

/* The time for each server but the last, which has until the deadline. */
#define ATTEMPT_US (5 * UINT64_C(1000000))
/* For this long, a server that has failed is tried after the others. */
#define SUSPECT_US   (30 * UINT64_C(1000000))
#define SUSPECTS_MAX 64u
#define ADDRESS_MAX  272u
#define LOGGED_MAX   400u

struct attempt {
	struct world *world;
	struct arena *arena;
	struct gw_ldap_login *login;
	bool refused; /* by a server */
	bool busy;    /* the queue of a server was full */
	bool canceled;
};

/* ---- servers that have failed ---- */

static pthread_mutex_t suspects_lock = PTHREAD_MUTEX_INITIALIZER;
static struct suspect {
	char address[ADDRESS_MAX];
	uint64_t until_us;
} suspects[SUSPECTS_MAX];

/* The server's entry, or else the one that expires first. */
static struct suspect *
entry_for(const char *address)
{
	struct suspect *first = suspects;

	for (struct suspect *s = suspects; s < suspects + SUSPECTS_MAX; s++) {
		if (strcmp(s->address, address) == 0)
			return s;
		if (s->until_us < first->until_us)
			first = s;
	}
	return first;
}

static bool
is_suspect(const char *address, uint64_t now_us)
{
	const struct suspect *s;
	bool found;

	pthread_mutex_lock(&suspects_lock);
	s = entry_for(address);
	found = strcmp(s->address, address) == 0 && now_us < s->until_us;
	pthread_mutex_unlock(&suspects_lock);
	return found;
}

static void
note_failure(struct attempt *t, const char *address, const char *why)
{
	struct suspect *s;
	struct buf b;

	pthread_mutex_lock(&suspects_lock);
	s = entry_for(address);
	snprintf(s->address, sizeof s->address, "%s", address);
	s->until_us = world_mono_us(t->world) + SUSPECT_US;
	pthread_mutex_unlock(&suspects_lock);
	buf_init(&b, t->arena);
	log_put_text(&b, "why", str_c(why), LOGGED_MAX);
	LOG(t->world, LOG_WARN, "auth", "ldap_server_failed", "server=%s%s",
	    address, buf_cstr(&b));
}

static void
put_suspects_last(struct gw_ldap_servers *servers, uint64_t now_us)
{
	struct gw_ldap_servers last = {.n = 0};
	uint32_t kept = 0;

	for (uint32_t i = 0; i < servers->n; i++)
		if (is_suspect(servers->addresses[i], now_us))
			last.addresses[last.n++] = servers->addresses[i];
		else
			servers->addresses[kept++] = servers->addresses[i];
	for (uint32_t i = 0; i < last.n; i++)
		servers->addresses[kept++] = last.addresses[i];
}

/* ---- asking ---- */

/* Returns NULL if the call has finished, and otherwise why not. */
static const char *
run(struct attempt *t, struct blocking_call call, uint64_t deadline_us)
{
	switch (blocking_run(t->world, t->arena, call, deadline_us)) {
	case BLOCKING_DONE:
		return NULL;
	case BLOCKING_BUSY:
		t->busy = true;
		return "too many logins are waiting";
	case BLOCKING_DEADLINE:
		return "no answer in time";
	case BLOCKING_CANCEL:
		t->canceled = true;
		return "the login was canceled";
	}
	UNREACHABLE();
}

static void
discover(struct attempt *t, struct gw_ldap_servers *out)
{
	const char *base_dn = t->login->options->values[GW_LDAP_BASE_DN], *why;
	struct arena *own = arena_new(NULL, "LDAP discovery");
	struct gw_ldap_discovery *d = NEW(own, struct gw_ldap_discovery);

	*d = (struct gw_ldap_discovery){own, arena_strdup(own, base_dn), NULL};
	why =
	    run(t, (struct blocking_call){own, d->base_dn, gw_ldap_discover, d},
		t->login->deadline_us);
	/* The servers before a malformed or surplus entry are usable. */
	if (!why && d->servers)
		(void)gw_ldap_read_servers(t->arena, d->servers, "389", out);
	t->login->reason = arena_printf(t->arena,
	    "could not find DNS SRV records for the domain of \"%s\": %s",
	    base_dn, why ? why : "set ldapserver");
}

static const char *
copy_option(struct arena *a, const struct gw_ldap *o, enum gw_ldap_option i)
{
	return arena_strdup(a, o->values[i] ? o->values[i] : "");
}

static struct gw_ldap_request *
new_request(const struct gw_ldap_login *l, const char *address)
{
	const struct gw_ldap *o = l->options;
	struct arena *a = arena_new(NULL, "LDAP request");
	struct gw_ldap_request *r = NEW(a, struct gw_ldap_request);

	*r = (struct gw_ldap_request){.arena = a,
	    .address = arena_strdup(a, address),
	    .ldaps = o->ldaps,
	    .start_tls = o->values[GW_LDAP_TLS] != NULL,
	    .base_dn = copy_option(a, o, GW_LDAP_BASE_DN),
	    .search_dn = copy_option(a, o, GW_LDAP_BIND_DN),
	    .search_password = copy_option(a, o, GW_LDAP_BIND_PASSWORD),
	    .scope = o->scope,
	    .password = arena_cstr(a, l->password)};
	if (o->values[GW_LDAP_BASE_DN])
		r->filter = gw_ldap_filter(a, o, l->user);
	else
		r->dn = gw_ldap_bind_name(a, o, l->user);
	return r;
}

static void
ask(struct attempt *t, const char *address, uint64_t deadline_us)
{
	struct gw_ldap_request *r = new_request(t->login, address);
	const char *why =
	    run(t, (struct blocking_call){r->arena, r->address, gw_ldap_ask, r},
		deadline_us);

	if (!why && r->verdict == GW_LDAP_ACCEPTED) {
		t->login->identity = r->dn;
		t->login->reason = NULL;
		return;
	}
	if (!why) {
		t->refused = r->verdict == GW_LDAP_REFUSED;
		why = r->why;
	}
	t->login->reason =
	    arena_printf(t->arena, "LDAP server %s: %s", address, why);
	if (!t->refused && !t->canceled)
		note_failure(t, address, why);
}

static void
ask_in_turn(struct attempt *t)
{
	struct gw_ldap_login *l = t->login;
	struct gw_ldap_servers servers = l->options->servers;

	l->reason = "no time was left to ask an LDAP server";
	if (!servers.n)
		discover(t, &servers);
	put_suspects_last(&servers, world_mono_us(t->world));
	for (uint32_t i = 0; i < servers.n; i++) {
		uint64_t now_us = world_mono_us(t->world), share_us;

		if (l->identity || t->refused || t->canceled ||
		    now_us >= l->deadline_us)
			return;
		share_us = (l->deadline_us - now_us) / (servers.n - i);
		if (i + 1 < servers.n && share_us > ATTEMPT_US)
			share_us = ATTEMPT_US;
		ask(t, servers.addresses[i], now_us + share_us);
	}
}

/* A waiting HTTP request occupies a handler (base/http_exchange.c). Half of the
 * handlers of each kind remain for logins that need no directory. */
static uint32_t
waiting_max(struct gw_auth *auth, enum gw_ldap_client client)
{
	uint32_t connections = gw_auth_conf(auth)->http_connections_max;

	if (client == GW_LDAP_SQL)
		return UINT32_MAX;
	return connections / (client == GW_LDAP_ADMIN_API ? 4 : 8);
}

struct err *
gw_ldap_log_in(struct gw_auth *auth, struct world *w, struct arena *a,
    struct gw_ldap_login *l)
{
	static atomic_uint waiting[GW_LDAP_MONITORING + 1];
	struct attempt t = {.world = w, .arena = a, .login = l};
	struct err *e;

	ASSERT(l->user.len && !l->identity);
	/* A directory may take it as an anonymous bind, and report success. */
	if (!l->password.len)
		return ERR(a, ERRCODE_INVALID_PASSWORD,
		    "empty password returned by client");
	t.busy = waiting[l->client]++ >= waiting_max(auth, l->client);
	if (!t.busy)
		ask_in_turn(&t);
	waiting[l->client]--;
	if (l->identity)
		return NULL;
	if (t.busy && !t.refused)
		return ERR(a, ERRCODE_TOO_MANY_CONNECTIONS,
		    "too many logins are waiting for the LDAP server");
	e = ERR(a,
	    t.refused || l->client == GW_LDAP_SQL
		? ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION
		: ERRCODE_UNABLE_TO_CONNECT,
	    "LDAP authentication failed for user \"%.*s\"", STR_FMT(l->user));
	return t.refused ? e : err_detail(e, "No LDAP server is available.");
}
