/* The options of a rule with the method oauth or jwt. */
#ifndef GATEWAY_AUTH_OAUTH_OPTIONS_H
#define GATEWAY_AUTH_OAUTH_OPTIONS_H

#include "base/err.h"

/* In the order of pg_hba_file_rules. */
enum gw_oauth_option {
	GW_OAUTH_ISSUER,
	GW_OAUTH_SCOPE,
	GW_OAUTH_AUDIENCE,
	GW_OAUTH_CLAIM,
	GW_OAUTH_JWKS,
	GW_OAUTH_CA_FILE,
	GW_OAUTH_CLIENT_ID,
	GW_OAUTH_OPTIONS
};

struct gw_oauth {
	/* After gw_oauth_complete, one that was not given is empty. */
	const char *values[GW_OAUTH_OPTIONS];
	const char *issuer;     /* as tokens name it */
	const char *discovery;  /* the URL of the provider's description */
	const char *advertised; /* the same, in the form that libpq expects */
};

bool gw_oauth_is_option(struct str name);
void gw_oauth_set(
    struct arena *a, struct gw_oauth *o, struct str name, struct str value);
/* After the last option: checks them. */
struct err *gw_oauth_complete(struct arena *a, struct gw_oauth *o);
/* Writes "name=value" for each option that was given, and returns their number.
 */
uint32_t gw_oauth_show(struct arena *a, const struct gw_oauth *o,
    struct str out[GW_OAUTH_OPTIONS]);

bool gw_is_https(const char *url);

#endif
