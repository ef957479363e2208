/* What the process knows of identity providers: their keys and endpoints. It
 * fetches them when a login needs them. The functions run in a fiber, and wait
 * until the deadline or a cancel at most. */
#ifndef GATEWAY_AUTH_PROVIDER_H
#define GATEWAY_AUTH_PROVIDER_H

#include "gateway/auth/auth.h"

struct gw_oauth_call {
	struct gw_auth *auth;
	struct world *world;
	struct arena *arena;
	const struct gw_oauth *rule;
	bool http; /* the client occupies a handler of the HTTP server */
	uint64_t deadline_us;
	const char *reason; /* of a failure: for the log, not for the client */
};

enum gw_oauth_result {
	GW_OAUTH_OK,
	GW_OAUTH_REFUSED,
	GW_OAUTH_UNAVAILABLE /* the provider has not answered */
};

/* Returns the name of the token's user at the provider. */
enum gw_oauth_result gw_oauth_verify(
    struct gw_oauth_call *c, struct str token, const char **identity);

/* For the web UI: returns the provider's authorization endpoint. */
enum gw_oauth_result gw_oauth_endpoint(
    struct gw_oauth_call *c, const char **url);
/* Exchanges an authorization code for an access token, which it does not
 * verify. */
struct gw_oauth_code {
	struct str code, verifier, redirect_uri;
};
enum gw_oauth_result gw_oauth_redeem(
    struct gw_oauth_call *c, struct gw_oauth_code code, const char **token);

/* ---- when to fetch; times are monotonic ---- */

struct gw_provider_times {
	uint64_t fetched_us;    /* the start of the last success; 0: none */
	uint64_t next_us;       /* no fetch starts before */
	uint64_t busy_until_us; /* a fetch is running, unless this has passed */
	uint64_t awaited_until_us; /* logins wait for a refresh */
};
enum gw_provider_step {
	GW_PROVIDER_USE,
	GW_PROVIDER_REFRESH, /* fetch, but use the cache if that is slow */
	GW_PROVIDER_FETCH,
	GW_PROVIDER_WAIT, /* for another login's fetch */
	GW_PROVIDER_GIVE_UP
};
/* `found`: the cache has what the login needs. */
enum gw_provider_step gw_provider_step(
    const struct gw_provider_times *t, uint64_t now_us, bool found);

#endif
