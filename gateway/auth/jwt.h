/* Verifies signed JSON web tokens (RFC 7519) against a key set (RFC 7517). Only
 * the RS, PS and ES algorithms count, and nothing in a token can name a key
 * outside the set.
 *
 * The functions that return a text return NULL for success, and otherwise a
 * reason for the log, which quotes nothing of the token. */
#ifndef GATEWAY_AUTH_JWT_H
#define GATEWAY_AUTH_JWT_H

#include "gateway/auth/oauth_options.h"

#define GW_JWT_KEYS_MAX 64u

struct gw_jwk {
	const char *id;        /* empty if it has none */
	const char *algorithm; /* empty: any of its kind */
	const char *kind;      /* "RSA", or the name of a curve */
	const char *json;      /* only its public parts */
};

struct gw_jwks {
	struct gw_jwk *keys;
	uint32_t n;
};

/* Leaves out the keys that cannot verify such a token, or are too short. */
const char *gw_jwks_read(struct arena *a, struct str json, struct gw_jwks *out);

struct gw_jwt {
	struct str text;
	const char *key_id; /* empty if it names none */
	const struct gw_jwt_algorithm *algorithm;
};

/* Reads the header. */
const char *gw_jwt_open(struct arena *a, struct str text, struct gw_jwt *out);
/* Copies the keys that could have signed the token. */
struct gw_jwks gw_jwt_candidates(
    struct arena *a, const struct gw_jwt *t, struct gw_jwks all);
/* Returns the signed claims, in JSON. */
const char *gw_jwt_verify(struct arena *a, const struct gw_jwt *t,
    struct gw_jwks candidates, struct str *claims);
/* Checks them against the rule, and returns the user's name at the provider. */
const char *gw_jwt_check_claims(struct arena *a, const struct gw_oauth *rule,
    struct str claims, uint64_t wall_us, const char **identity);

#endif
