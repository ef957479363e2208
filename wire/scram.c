#include "wire/scram.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include "base/buf.h"

#define KEY VERIFIER_KEY

struct wire_scram {
	struct arena *arena;
	bool doomed; /* no verifier: fails whatever the client proves */
	uint32_t iterations;
	struct str salt64;
	uint8_t stored_key[KEY];
	uint8_t server_key[KEY];
	struct str nonce; /* client's and ours */
	struct str our_nonce;
	struct str first_bare; /* client-first-message-bare */
	struct str server_first;
	struct str gs2;     /* client's gs2-header */
	struct str offered; /* the channel's binding data, or empty */
	bool bound;         /* the client chose SCRAM-SHA-256-PLUS */
};

char *
wire_scram_verifier(
    struct arena *a, struct str password, const uint8_t salt[WIRE_SCRAM_SALT])
{
	return verifier_make(a, password, salt);
}

bool
wire_scram_is_verifier(struct str s)
{
	struct verifier v;

	return verifier_parse(s, &v);
}

struct wire_scram *
wire_scram_new(struct arena *a, struct str verifier, struct str mock,
    const uint8_t nonce[WIRE_SCRAM_NONCE])
{
	struct wire_scram *s = NEW(a, struct wire_scram);
	struct verifier v;

	s->arena = a;
	s->our_nonce = verifier_base64(a, nonce, WIRE_SCRAM_NONCE);
	if (verifier_parse(verifier, &v)) {
		s->iterations = v.iterations;
		s->salt64 = arena_str(a, v.salt64);
		memcpy(s->stored_key, v.stored_key, KEY);
		memcpy(s->server_key, v.server_key, KEY);
	} else {
		uint8_t salt[KEY];

		SHA256((const uint8_t *)mock.p, mock.len, salt);
		s->doomed = true;
		s->iterations = WIRE_SCRAM_ITERATIONS;
		s->salt64 = verifier_base64(a, salt, WIRE_SCRAM_SALT);
	}
	return s;
}

static struct err *
malformed(struct wire_scram *s, const char *detail)
{
	return err_detail(ERR(s->arena, ERRCODE_PROTOCOL_VIOLATION,
			      "malformed SCRAM message"),
	    "%s", detail);
}

struct err *
wire_scram_choose(
    struct wire_scram *s, struct str mechanism, struct str binding)
{
	s->offered = arena_str(s->arena, binding);
	s->bound = binding.len && str_eq(mechanism, STR("SCRAM-SHA-256-PLUS"));
	if (s->bound || str_eq(mechanism, STR("SCRAM-SHA-256")))
		return NULL;
	return ERR(s->arena, ERRCODE_PROTOCOL_VIOLATION,
	    "client selected an invalid SASL authentication mechanism");
}

/* "n": the client cannot bind; "y": it could, but saw no offer; "p=": it binds.
 */
static struct err *
check_binding_flag(struct wire_scram *s, struct str flag)
{
	bool binds = str_has_prefix(flag, STR("p="));

	if (!binds && !str_eq(flag, STR("n")) && !str_eq(flag, STR("y")))
		return malformed(s, "Unexpected channel-binding flag.");
	if (binds && !s->bound)
		return malformed(s,
		    "The client selected SCRAM-SHA-256 without channel "
		    "binding, but the SCRAM message includes channel binding "
		    "data.");
	if (!binds && s->bound)
		return malformed(s,
		    "The client selected SCRAM-SHA-256-PLUS, but the SCRAM "
		    "message does not include channel binding data.");
	if (binds && !str_eq(flag, STR("p=tls-server-end-point")))
		return ERR(s->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "unsupported SCRAM channel-binding type");
	/* The offer was removed on its way to the client. */
	if (str_eq(flag, STR("y")) && s->offered.len)
		return err_detail(
		    ERR(s->arena, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			"SCRAM channel binding negotiation error"),
		    "The client supports SCRAM channel binding but thinks the "
		    "server does not.  However, this server does support "
		    "channel binding.");
	return NULL;
}

/* The gs2-header: a channel-binding flag, and no authorization identity. */
static struct err *
read_gs2(struct wire_scram *s, struct str in, struct str *bare)
{
	struct str rest = in, flag, authzid;

	if (!verifier_take(&rest, ',', &flag) ||
	    !verifier_take(&rest, ',', &authzid))
		return malformed(s, "The message has no GS2 header.");
	TRY(check_binding_flag(s, flag));
	if (authzid.len)
		return ERR(s->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "client uses authorization identity, but it is not "
		    "supported");
	s->gs2 = arena_str(s->arena, str_of(in.p, in.len - rest.len));
	*bare = rest;
	return NULL;
}

struct err *
wire_scram_first(struct wire_scram *s, struct str in, struct str *out)
{
	struct str bare, rest, name, nonce;

	*out = STR_NONE;
	TRY(read_gs2(s, in, &bare));
	s->first_bare = arena_str(s->arena, bare);
	rest = bare;
	if (str_has_prefix(rest, STR("m=")))
		return ERR(s->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "client requires an unsupported SCRAM extension");
	/* The name is that of the startup packet: this one is ignored, as
	 * PostgreSQL does. */
	if (!verifier_take(&rest, ',', &name) ||
	    !str_has_prefix(name, STR("n=")) ||
	    !str_has_prefix(rest, STR("r=")))
		return malformed(s, "Attribute expected: user name or nonce.");
	nonce = str_skip(rest, 2);
	if (memchr(nonce.p, ',', nonce.len))
		nonce.len =
		    (size_t)((const char *)memchr(nonce.p, ',', nonce.len) -
			     nonce.p);
	if (!nonce.len)
		return malformed(s, "The nonce is empty.");
	s->nonce = str_c(arena_printf(
	    s->arena, "%.*s%.*s", STR_FMT(nonce), STR_FMT(s->our_nonce)));
	s->server_first = str_c(arena_printf(s->arena, "r=%.*s,s=%.*s,i=%u",
	    STR_FMT(s->nonce), STR_FMT(s->salt64), s->iterations));
	*out = s->server_first;
	return NULL;
}

/* The proof holds when H(ClientKey) is StoredKey, ClientKey being the proof
 * xored with ClientSignature. */
static bool
verify(const struct wire_scram *s, struct str auth, const uint8_t proof[KEY])
{
	uint8_t sig[KEY], client[KEY], hash[KEY];

	if (!verifier_hmac(s->stored_key, auth, sig))
		return false;
	for (size_t i = 0; i < KEY; i++)
		client[i] = proof[i] ^ sig[i];
	SHA256(client, KEY, hash);
	OPENSSL_cleanse(client, KEY);
	return CRYPTO_memcmp(hash, s->stored_key, KEY) == 0;
}

static struct err *
check_binding(struct wire_scram *s, struct str given)
{
	struct buf b;

	buf_init(&b, s->arena);
	buf_str(&b, s->gs2);
	if (s->bound)
		buf_str(&b, s->offered);
	if (str_eq(given, verifier_base64(s->arena, b.p, b.len)))
		return NULL;
	if (s->bound)
		return ERR(s->arena,
		    ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "SCRAM channel binding check failed");
	return malformed(s, "Unexpected channel-binding attribute.");
}

struct err *
wire_scram_final(struct wire_scram *s, struct str in, struct str *out, bool *ok)
{
	struct str rest = in, binding, nonce, auth, without = in;
	uint8_t proof[KEY], sig[KEY];

	*out = STR_NONE;
	*ok = false;
	ASSERT(s->server_first.len);
	if (!verifier_take(&rest, ',', &binding) ||
	    !str_has_prefix(binding, STR("c=")) ||
	    !verifier_take(&rest, ',', &nonce) ||
	    !str_has_prefix(nonce, STR("r=")))
		return malformed(s, "Attribute expected: channel binding.");
	TRY(check_binding(s, str_skip(binding, 2)));
	if (!str_eq(str_skip(nonce, 2), s->nonce))
		return malformed(s, "The nonce does not match.");
	/* Extensions may stand before the proof, which is last. */
	while (!str_has_prefix(rest, STR("p="))) {
		struct str skipped;

		if (!verifier_take(&rest, ',', &skipped))
			return malformed(s, "The proof is missing.");
	}
	without.len = (size_t)(rest.p - in.p) - 1;
	if (!verifier_key_parse(str_skip(rest, 2), proof))
		return malformed(s, "The proof is malformed.");
	auth = str_c(
	    arena_printf(s->arena, "%.*s,%.*s,%.*s", STR_FMT(s->first_bare),
		STR_FMT(s->server_first), STR_FMT(without)));
	*ok = verify(s, auth, proof) && !s->doomed;
	if (*ok && verifier_hmac(s->server_key, auth, sig)) {
		struct str sig64 = verifier_base64(s->arena, sig, KEY);

		*out = str_c(arena_printf(s->arena, "v=%.*s", STR_FMT(sig64)));
	}
	return NULL;
}
