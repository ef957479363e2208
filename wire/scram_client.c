#include "wire/client.h"

#include <openssl/evp.h>
#include <openssl/md5.h>

/* A server could otherwise keep a thread of the gateway busy for seconds. */
#define ITERATIONS_MAX 1000000u

struct str
wire_scram_begin(struct wire_scram_client *s, struct arena *a,
    const uint8_t nonce[WIRE_SCRAM_NONCE])
{
	*s = (struct wire_scram_client){
	    .arena = a, .nonce = verifier_base64(a, nonce, WIRE_SCRAM_NONCE)};
	s->first_bare = str_c(arena_printf(a, "n=,r=%.*s", STR_FMT(s->nonce)));
	return str_c(arena_printf(a, "n,,%.*s", STR_FMT(s->first_bare)));
}

/* Takes "x=value" off the front of a message. */
static bool
take_attribute(struct str *rest, char name, struct str *value)
{
	if (!verifier_take(rest, ',', value)) {
		*value = *rest;
		*rest = STR("");
	}
	if (value->len < 3 || value->p[0] != name || value->p[1] != '=')
		return false;
	*value = str_skip(*value, 2);
	return true;
}

bool
wire_scram_challenge(struct wire_scram_client *s, struct str message)
{
	struct str rest = s->server_first = arena_str(s->arena, message), count;
	uint64_t n;

	if (!take_attribute(&rest, 'r', &s->server_nonce) ||
	    !str_has_prefix(s->server_nonce, s->nonce) ||
	    !take_attribute(&rest, 's', &s->keys.salt64) ||
	    !take_attribute(&rest, 'i', &count) || !str_u64(count, &n) || !n ||
	    n > ITERATIONS_MAX)
		return false;
	s->keys.iterations = (uint32_t)n;
	return true;
}

struct str
wire_scram_answer(struct wire_scram_client *s)
{
	uint8_t proof[VERIFIER_KEY];
	struct buf final, signed_text;

	buf_init(&final, s->arena);
	buf_str(&final, STR("c=biws,r="));
	buf_str(&final, s->server_nonce);
	buf_init(&signed_text, s->arena);
	buf_printf(&signed_text, "%.*s,%.*s,", STR_FMT(s->first_bare),
	    STR_FMT(s->server_first));
	buf_str(&signed_text, buf_view(&final));
	if (!verifier_hmac(s->keys.stored_key, buf_view(&signed_text), proof) ||
	    !verifier_hmac(
		s->keys.server_key, buf_view(&signed_text), s->expected))
		return STR_NONE;
	for (size_t i = 0; i < VERIFIER_KEY; i++)
		proof[i] ^= s->client_key[i];
	buf_str(&final, STR(",p="));
	buf_str(&final, verifier_base64(s->arena, proof, sizeof proof));
	return buf_view(&final);
}

bool
wire_scram_verify(const struct wire_scram_client *s, struct str message)
{
	uint8_t signature[VERIFIER_KEY];
	struct str text;

	return take_attribute(&message, 'v', &text) &&
	       verifier_key_parse(text, signature) &&
	       memcmp(signature, s->expected, sizeof signature) == 0;
}

struct str
wire_md5_hex(struct arena *a, struct str first, struct str second)
{
	uint8_t sum[EVP_MAX_MD_SIZE] = {0};
	struct buf in, hex;

	buf_init(&in, a);
	buf_init(&hex, a);
	buf_str(&in, first);
	buf_str(&in, second);
	(void)EVP_Digest(in.p, in.len, sum, NULL, EVP_md5(), NULL);
	for (size_t i = 0; i < MD5_DIGEST_LENGTH; i++)
		buf_printf(&hex, "%02x", sum[i]);
	return buf_view(&hex);
}
