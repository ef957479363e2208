/* What a client or an identity provider sends: the message of OAUTHBEARER, a
 * token, its claims and a key set. A line break separates a token from its key
 * set. No token is valid without a key. */
#include "gateway/auth/jwt.h"
#include "wire/oauth.h"

#define NOW_US UINT64_C(1800000000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
try_claims(struct arena *a, struct str claims)
{
	struct gw_oauth rule = {
	    .values = {[GW_OAUTH_ISSUER] = "https://id.test",
		[GW_OAUTH_SCOPE] = "openid db",
		[GW_OAUTH_AUDIENCE] = "skaidb",
		[GW_OAUTH_CLAIM] = "email"}};
	const char *identity;

	ASSERT(!gw_oauth_complete(a, &rule));
	if (!gw_jwt_check_claims(a, &rule, claims, NOW_US, &identity))
		ASSERT(*identity && str_utf8(str_c(identity), NULL));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
	const struct str all = str_of(data, size);
	const struct str first = end ? str_of(data, (size_t)(end - data)) : all;
	struct str bearer, claims;
	struct gw_jwks keys;
	struct gw_jwt token;

	if (!wire_oauth_read(a, all, &bearer))
		ASSERT(!bearer.len || !memchr(bearer.p, 1, bearer.len));
	try_claims(a, all);
	(void)gw_jwks_read(a, str_skip(all, first.len), &keys);
	if (!gw_jwt_open(a, first, &token) &&
	    !gw_jwt_verify(
		a, &token, gw_jwt_candidates(a, &token, keys), &claims)) {
		ASSERT(keys.n);
		try_claims(a, claims);
	}
	arena_free(a);
	return 0;
}
