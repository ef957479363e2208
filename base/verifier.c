#include "base/verifier.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <unicode/usprep.h>
#include <unicode/ustring.h>

#define KEY            VERIFIER_KEY
#define ITERATIONS_MAX 10000000
/* Any role can set its own verifier, and the probe delays others' logins. */
#define PROBED_ITERATIONS_MAX 65536

struct str
verifier_base64(struct arena *a, const void *p, size_t n)
{
	char *out = arena_alloc(a, (n + 2) / 3 * 4 + 1);
	int len = EVP_EncodeBlock((unsigned char *)out, p, (int)n);

	return str_of(out, (size_t)len);
}

/* `out` has room for s.len bytes. Returns the decoded length; 0: malformed. */
static size_t
unbase64(struct str s, uint8_t *out)
{
	size_t pad = 0;
	int n;

	if (s.len % 4 || !s.len || s.len > INT32_MAX)
		return 0;
	while (pad < 2 && s.p[s.len - 1 - pad] == '=')
		pad++;
	n = EVP_DecodeBlock(out, (const unsigned char *)s.p, (int)s.len);
	return n > (int)pad ? (size_t)n - pad : 0;
}

bool
verifier_key_parse(struct str text, uint8_t out[VERIFIER_KEY])
{
	uint8_t bytes[2 * KEY];

	if (text.len > sizeof bytes || unbase64(text, bytes) != KEY)
		return false;
	memcpy(out, bytes, KEY);
	return true;
}

bool
verifier_hmac(const uint8_t *key, struct str data, uint8_t out[KEY])
{
	unsigned len = KEY;

	return HMAC(EVP_sha256(), key, KEY, (const uint8_t *)data.p, data.len,
		   out, &len) != NULL;
}

bool
verifier_take(struct str *rest, char end, struct str *out)
{
	const char *at = rest->len ? memchr(rest->p, end, rest->len) : NULL;

	if (!at)
		return false;
	*out = str_of(rest->p, (size_t)(at - rest->p));
	*rest = str_skip(*rest, out->len + 1);
	return true;
}

static bool
derive(struct str password, const uint8_t *salt, size_t n_salt, int iterations,
    uint8_t stored[KEY], uint8_t server[KEY], uint8_t *client_out)
{
	uint8_t salted[KEY], client[KEY];
	bool ok =
	    PKCS5_PBKDF2_HMAC(password.p, (int)password.len, salt, (int)n_salt,
		iterations, EVP_sha256(), KEY, salted) == 1 &&
	    verifier_hmac(salted, STR("Client Key"), client) &&
	    verifier_hmac(salted, STR("Server Key"), server);

	if (ok)
		SHA256(client, KEY, stored);
	if (ok && client_out)
		memcpy(client_out, client, KEY);
	OPENSSL_cleanse(salted, KEY);
	OPENSSL_cleanse(client, KEY);
	return ok;
}

static bool
ascii(struct str s)
{
	for (size_t i = 0; i < s.len; i++)
		if (s.p[i] & 0x80)
			return false;
	return true;
}

/* SASLprep (RFC 4013): the one form of a password that can be typed in several.
 * Clients do the same, and take the password as it is when that fails. */
static struct str
prepared(struct arena *a, struct str password)
{
	int32_t cap = (int32_t)password.len * 6 + 1; /* U+FDFA */
	UChar *in = NEW_N(a, UChar, password.len + 1);
	UChar *out = NEW_N(a, UChar, (size_t)cap);
	char *utf8 = arena_alloc(a, (size_t)cap * 3);
	UErrorCode e = U_ZERO_ERROR;
	UStringPrepProfile *profile;
	int32_t n = 0;

	if (ascii(password))
		return password;
	profile = usprep_openByType(USPREP_RFC4013_SASLPREP, &e);
	(void)u_strFromUTF8(in, (int32_t)password.len + 1, &n, password.p,
	    (int32_t)password.len, &e);
	n = usprep_prepare(profile, in, n, out, cap, USPREP_DEFAULT, NULL, &e);
	(void)u_strToUTF8(utf8, cap * 3, &n, out, n, &e);
	usprep_close(profile);
	return U_SUCCESS(e) && n ? str_of(utf8, (size_t)n) : password;
}

char *
verifier_make(
    struct arena *a, struct str password, const uint8_t salt[VERIFIER_SALT])
{
	uint8_t stored[KEY], server[KEY];
	struct str salt64, stored64, server64;

	if (password.len > VERIFIER_PASSWORD_MAX ||
	    !derive(prepared(a, password), salt, VERIFIER_SALT,
		VERIFIER_ITERATIONS, stored, server, NULL))
		return NULL;
	salt64 = verifier_base64(a, salt, VERIFIER_SALT);
	stored64 = verifier_base64(a, stored, KEY);
	server64 = verifier_base64(a, server, KEY);
	return arena_printf(a, "SCRAM-SHA-256$%d:%.*s$%.*s:%.*s",
	    VERIFIER_ITERATIONS, STR_FMT(salt64), STR_FMT(stored64),
	    STR_FMT(server64));
}

bool
verifier_parse(struct str text, struct verifier *out)
{
	struct str scheme, count, stored;
	uint64_t iterations;

	if (!verifier_take(&text, '$', &scheme) ||
	    !str_eq(scheme, STR("SCRAM-SHA-256")) ||
	    !verifier_take(&text, ':', &count) ||
	    !str_u64(count, &iterations) || !iterations ||
	    iterations > ITERATIONS_MAX)
		return false;
	out->iterations = (uint32_t)iterations;
	return verifier_take(&text, '$', &out->salt64) && out->salt64.len &&
	       verifier_take(&text, ':', &stored) &&
	       verifier_key_parse(stored, out->stored_key) &&
	       verifier_key_parse(text, out->server_key);
}

bool
verifier_matches(struct str text, struct str password)
{
	struct arena *a;
	struct verifier v;
	uint8_t stored[KEY], server[KEY], *salt;
	size_t n_salt;
	bool ok;

	if (!password.len || password.len > VERIFIER_PASSWORD_MAX)
		return false;
	ok = verifier_parse(text, &v);
	if (!ok)
		v = (struct verifier){
		    VERIFIER_ITERATIONS, STR("AAAA"), {0}, {0}};
	a = arena_new(NULL, "password");
	salt = arena_alloc(a, v.salt64.len);
	n_salt = unbase64(v.salt64, salt);
	ok = derive(prepared(a, password), salt, n_salt, (int)v.iterations,
		 stored, server, NULL) &&
	     CRYPTO_memcmp(stored, v.stored_key, KEY) == 0 && n_salt && ok;
	arena_free(a);
	return ok;
}

bool
verifier_is_empty(struct str text)
{
	struct verifier given, empty;
	uint8_t client[KEY];

	if (!verifier_parse(text, &given) ||
	    given.iterations > PROBED_ITERATIONS_MAX)
		return false;
	empty = given;
	return verifier_derive(STR(""), &empty, client) &&
	       memcmp(empty.stored_key, given.stored_key, KEY) == 0;
}

bool
verifier_derive(struct str password, struct verifier *v, uint8_t client[KEY])
{
	struct arena *a = arena_new(NULL, "password");
	uint8_t *salt = arena_alloc(a, v->salt64.len + 1);
	size_t n_salt = unbase64(v->salt64, salt);
	bool ok = n_salt && password.len <= VERIFIER_PASSWORD_MAX &&
		  v->iterations && v->iterations <= ITERATIONS_MAX &&
		  derive(prepared(a, password), salt, n_salt,
		      (int)v->iterations, v->stored_key, v->server_key, client);

	arena_free(a);
	return ok;
}
