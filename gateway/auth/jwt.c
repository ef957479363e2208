#include "gateway/auth/jwt.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <openssl/err.h>
#include <stdlib.h>

#include "base/buf.h"

#define SKEW_S       60
#define IDENTITY_MAX 1024u
/* The header is parsed before anything vouches for it, by recursion. */
#define HEADER_BRACKETS_MAX 64u
/* The verifications that one token can cause. */
#define CANDIDATES_MAX 8u
#define BASE64URL                                                              \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
/* Of moduli of 2,048 and 16,384 bits, in base64. */
#define MODULUS_MIN 342u
#define MODULUS_MAX 2732u

static const struct gw_jwt_algorithm {
	const char *name, *kind;
	size_t signature; /* its length in base64; 0: that of the key */
} algorithms[] = {{"RS256", "RSA", 0}, {"RS384", "RSA", 0}, {"RS512", "RSA", 0},
    {"PS256", "RSA", 0}, {"PS384", "RSA", 0}, {"PS512", "RSA", 0},
    {"ES256", "P-256", 86}, {"ES384", "P-384", 128}, {"ES512", "P-521", 176}};
#define N_ALGORITHMS (sizeof algorithms / sizeof *algorithms)

/* ---- JSON ---- */

static void
release_ev(void *json)
{
	json_decref(json);
}

/* Returns an object that lasts as long as `a`, or NULL. Its strings have no
 * zero byte. */
static json_t *
read_object(struct arena *a, struct str text)
{
	json_t *json = text.len ? json_loadb(text.p, text.len,
				      JSON_REJECT_DUPLICATES, NULL)
				: NULL;

	if (json)
		arena_cleanup(a, release_ev, json);
	return json_is_object(json) ? json : NULL;
}

/* Empty unless the member is a string. */
static const char *
text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

static bool
is_base64url(const char *text)
{
	return *text && !text[strspn(text, BASE64URL)];
}

/* ---- keys ---- */

/* The library gets only members that have been checked. */
static bool
read_key(struct arena *a, const json_t *json, struct gw_jwk *out)
{
	const char *type = text_of(json, "kty"), *curve = text_of(json, "crv");
	const bool rsa = strcmp(type, "RSA") == 0;
	const char *x = text_of(json, rsa ? "n" : "x");
	const char *y = text_of(json, rsa ? "e" : "y");
	size_t i = 0;

	while (i < N_ALGORITHMS &&
	       (rsa != !algorithms[i].signature ||
		   (!rsa && strcmp(algorithms[i].kind, curve))))
		i++;
	if (i == N_ALGORITHMS || (!rsa && strcmp(type, "EC") != 0) ||
	    !is_base64url(x) || !is_base64url(y) ||
	    (rsa && (strlen(x) < MODULUS_MIN || strlen(x) > MODULUS_MAX)) ||
	    (json_object_get(json, "use") &&
		strcmp(text_of(json, "use"), "sig")))
		return false;
	*out = (struct gw_jwk){.id = arena_strdup(a, text_of(json, "kid")),
	    .algorithm = arena_strdup(a, text_of(json, "alg")),
	    .kind = algorithms[i].kind,
	    .json =
		rsa ? arena_printf(a,
			  "{\"kty\":\"RSA\",\"n\":\"%s\",\"e\":\"%s\"}", x, y)
		    : arena_printf(a,
			  "{\"kty\":\"EC\",\"crv\":\"%s\",\"x\":\"%s\",\"y\":"
			  "\"%s\"}",
			  curve, x, y)};
	return true;
}

const char *
gw_jwks_read(struct arena *a, struct str json, struct gw_jwks *out)
{
	struct arena *scratch = arena_new(a, "key set");
	const json_t *list =
	    json_object_get(read_object(scratch, json), "keys");
	const bool valid = json_is_array(list);

	*out = (struct gw_jwks){NEW_N(a, struct gw_jwk, GW_JWT_KEYS_MAX), 0};
	for (size_t i = 0;
	     i < json_array_size(list) && out->n < GW_JWT_KEYS_MAX; i++)
		out->n +=
		    read_key(a, json_array_get(list, i), &out->keys[out->n]);
	arena_free(scratch);
	return valid ? NULL : "it is no JSON web key set";
}

struct gw_jwks
gw_jwt_candidates(struct arena *a, const struct gw_jwt *t, struct gw_jwks all)
{
	struct gw_jwks out = {NEW_N(a, struct gw_jwk, CANDIDATES_MAX), 0};

	for (const struct gw_jwk *k = all.keys;
	     all.n && k < all.keys + all.n && out.n < CANDIDATES_MAX; k++)
		if (strcmp(k->kind, t->algorithm->kind) == 0 &&
		    (!*t->key_id || strcmp(k->id, t->key_id) == 0) &&
		    (!*k->algorithm ||
			strcmp(k->algorithm, t->algorithm->name) == 0))
			out.keys[out.n++] = (struct gw_jwk){.id = t->key_id,
			    .algorithm = t->algorithm->name,
			    .kind = k->kind,
			    .json = arena_strdup(a, k->json)};
	return out;
}

/* ---- the signature ---- */

static const json_t *
read_header(struct arena *a, const char *text)
{
	uint8_t *bytes = NULL;
	unsigned brackets = 0;
	const json_t *header;
	size_t len = 0;

	if (!cjose_base64url_decode(text, strlen(text), &bytes, &len, NULL))
		return NULL;
	for (size_t i = 0; i < len; i++)
		brackets += bytes[i] == '[' || bytes[i] == '{';
	header = brackets <= HEADER_BRACKETS_MAX
		     ? read_object(a, str_of(bytes, len))
		     : NULL;
	cjose_get_dealloc()(bytes);
	return header;
}

const char *
gw_jwt_open(struct arena *a, struct str text, struct gw_jwt *out)
{
	char *rest = arena_cstr(a, text), *parts[3];
	const json_t *header;
	size_t i;

	if (strlen(rest) != text.len)
		return "the token has a zero byte";
	for (i = 0; i < 3; i++)
		if (!(parts[i] = strsep(&rest, ".")) || !is_base64url(parts[i]))
			break;
	header = i == 3 && !rest ? read_header(a, parts[0]) : NULL;
	if (!header)
		return "the token is no signed JSON web token";
	if (json_object_get(header, "crit"))
		return "the token has a critical extension";
	for (i = 0; i < N_ALGORITHMS; i++)
		if (strcmp(text_of(header, "alg"), algorithms[i].name) == 0)
			break;
	if (i == N_ALGORITHMS)
		return "the token's algorithm is not accepted";
	if (algorithms[i].signature &&
	    algorithms[i].signature != strlen(parts[2]))
		return "the token's signature has the wrong length";
	*out = (struct gw_jwt){text, text_of(header, "kid"), &algorithms[i]};
	return NULL;
}

static bool
is_signed_by(struct arena *a, const struct gw_jwt *t, const struct gw_jwk *k,
    struct str *claims)
{
	cjose_jwk_t *key = cjose_jwk_import(k->json, strlen(k->json), NULL);
	cjose_jws_t *jws = cjose_jws_import(t->text.p, t->text.len, NULL);
	uint8_t *payload;
	size_t len;
	const bool valid = key && jws && cjose_jws_verify(jws, key, NULL) &&
			   cjose_jws_get_plaintext(jws, &payload, &len, NULL);

	if (valid)
		*claims = arena_str(a, str_of(payload, len));
	if (jws)
		cjose_jws_release(jws);
	if (key)
		(void)cjose_jwk_release(key);
	/* TLS connections of this thread would take these errors for theirs. */
	ERR_clear_error();
	return valid;
}

const char *
gw_jwt_verify(struct arena *a, const struct gw_jwt *t,
    struct gw_jwks candidates, struct str *claims)
{
	for (uint32_t i = 0; i < candidates.n; i++)
		if (is_signed_by(a, t, &candidates.keys[i], claims))
			return NULL;
	return candidates.n ? "the token's signature is wrong"
			    : "the provider has no key for the token";
}

/* ---- claims ---- */

/* Whether the value is this string, or an array that has it. */
static bool
lists(const json_t *value, struct str wanted)
{
	for (size_t i = 0; i < json_array_size(value); i++)
		if (str_eq(str_c(json_string_value(json_array_get(value, i))),
			wanted))
			return true;
	return str_eq(str_c(json_string_value(value)), wanted);
}

/* Takes a word off the text. Returns an empty one at the end. */
static struct str
next_word(const char **text)
{
	const char *start = *text + strspn(*text, " ");

	*text = start + strcspn(start, " ");
	return str_of(start, (size_t)(*text - start));
}

static bool
grants(const json_t *scopes, struct str wanted)
{
	const char *text = json_string_value(scopes);
	struct str word;

	while (text && (word = next_word(&text)).len)
		if (str_eq(word, wanted))
			return true;
	return lists(scopes, wanted);
}

static const char *
check_times(const json_t *claims, double now_s)
{
	const json_t *until = json_object_get(claims, "exp");
	const json_t *from = json_object_get(claims, "nbf");

	if (!json_is_number(until))
		return "the token has no expiry";
	if (json_number_value(until) + SKEW_S <= now_s)
		return "the token has expired";
	if (from &&
	    (!json_is_number(from) || json_number_value(from) - SKEW_S > now_s))
		return "the token is not valid yet";
	return NULL;
}

const char *
gw_jwt_check_claims(struct arena *a, const struct gw_oauth *rule,
    struct str text, uint64_t wall_us, const char **identity)
{
	const char *name = *rule->values[GW_OAUTH_CLAIM]
			       ? rule->values[GW_OAUTH_CLAIM]
			       : "sub";
	const char *scopes = rule->values[GW_OAUTH_SCOPE], *why;
	const json_t *claims = read_object(a, text);
	const json_t *verified = json_object_get(claims, "email_verified");
	struct str scope;

	if (!claims)
		return "the token's claims are no JSON object";
	if (strcmp(text_of(claims, "iss"), rule->issuer) != 0)
		return "the token is of another issuer";
	if (!lists(json_object_get(claims, "aud"),
		str_c(rule->values[GW_OAUTH_AUDIENCE])))
		return "the token is for another audience";
	if ((why = check_times(claims, (double)wall_us / 1e6)))
		return why;
	while ((scope = next_word(&scopes)).len)
		if (!grants(json_object_get(claims, "scope"), scope) &&
		    !grants(json_object_get(claims, "scp"), scope))
			return arena_printf(a,
			    "the token lacks the scope \"%.*s\"",
			    STR_FMT(scope));
	if (strcmp(name, "email") == 0 && verified && !json_is_true(verified) &&
	    !lists(verified, STR("true")))
		return "the token's email address is not verified";
	*identity = text_of(claims, name);
	return **identity && strlen(*identity) <= IDENTITY_MAX
		   ? NULL
		   : arena_printf(
			 a, "the token has no usable claim \"%s\"", name);
}
