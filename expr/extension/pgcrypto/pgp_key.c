/* Keys of version 4 for RSA and Elgamal, and the session keys that they
 * encrypt. As in PostgreSQL, only subkeys encrypt, and no signature of a key is
 * verified. */
#include <openssl/bn.h>
#include <openssl/err.h>

#include "base/sandbox.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/scalar/crypto.h"

enum { RSA_BOTH = 1, RSA_ENCRYPTS, RSA_SIGNS, ELGAMAL = 16, DSA_SIGNS };
/* How a secret key is protected: not at all, or encrypted with its check. */
enum { IN_CLEAR = 0, WITH_SHA1 = 254, WITH_CHECKSUM = 255 };

#define KEY_VERSION     4
#define SESSION_VERSION 3
/* One power of this size takes about a second. */
#define NUMBER_BYTES_MAX 2048u
/* The head of a padded session key: 0, 2, eight random bytes or more, and 0. */
#define PADDING_MIN 11u

#define CORRUPT_KEY  "Corrupt key packet"
#define SEVERAL_KEYS "Several keys given - pgcrypto does not handle keyring"
#define WRONG_KEY    "Wrong key"

/* ---- reading keys ---- */

static bool
can_encrypt(const struct pgp_key *k)
{
	return k->algorithm != RSA_SIGNS && k->algorithm != DSA_SIGNS;
}

/* Reads the public part, with which a secret key begins too. */
static struct err *
read_public(struct arena *a, struct cur *c, struct pgp_key *k)
{
	struct str all = str_of(c->p, c->left), hash;
	struct buf head;

	*k = (struct pgp_key){0};
	if (cur_u8(c) != KEY_VERSION)
		return ex_pgp_error(a, "Only V4 key packets are supported");
	(void)cur_be32(c); /* the time of its creation */
	k->algorithm = cur_u8(c);
	if (!can_encrypt(k))
		return NULL;
	k->modulus = ex_pgp_number_get(c);
	if (k->algorithm == ELGAMAL) {
		k->generator = ex_pgp_number_get(c);
		k->power = ex_pgp_number_get(c);
	} else if (k->algorithm == RSA_BOTH || k->algorithm == RSA_ENCRYPTS) {
		k->exponent = ex_pgp_number_get(c);
	} else {
		return ex_pgp_error(
		    a, "Unknown public-key encryption algorithm");
	}
	if (!cur_ok(c))
		return ex_pgp_error(a, PGP_CORRUPT);
	all.len -= c->left;
	buf_init(&head, a);
	buf_u8(&head, 0x99);
	buf_be16(&head, (uint16_t)all.len);
	TRY(ex_pgp_sha1(a, buf_view(&head), all, &hash));
	k->id = str_skip(hash, hash.len - PGP_KEY_ID_BYTES);
	return NULL;
}

static bool
is_primary_key(enum pgp_tag tag)
{
	return tag == PGP_PUBLIC_KEY || tag == PGP_SECRET_KEY;
}

static bool
is_subkey(enum pgp_tag tag)
{
	return tag == PGP_PUBLIC_SUBKEY || tag == PGP_SECRET_SUBKEY;
}

static bool
is_ignored(enum pgp_tag tag)
{
	return tag == PGP_SIGNATURE || tag == PGP_MARKER || tag == PGP_TRUST ||
	       tag == PGP_USER_ID || tag == PGP_USER_ATTRIBUTE ||
	       tag == PGP_COMMENT;
}

/* Sets *rest to what follows the public part in the subkey's packet. */
static struct err *
find_subkey(struct arena *a, struct str bytes, enum pgp_tag wanted,
    struct pgp_key *out, struct cur *rest)
{
	struct cur in = cur_of(bytes);
	unsigned primaries = 0;

	*out = (struct pgp_key){0};
	while (in.left) {
		struct pgp_packet p;
		struct pgp_key k;

		TRY(ex_pgp_packet_get(a, &in, &p));
		if (is_primary_key(p.tag) && primaries++)
			return ex_pgp_error(a, SEVERAL_KEYS);
		if (is_primary_key(p.tag) || is_ignored(p.tag))
			continue;
		if (!is_subkey(p.tag))
			return ex_pgp_error(a, "Unexpected packet in key data");
		if (p.tag != wanted)
			return ex_pgp_error(
			    a, wanted == PGP_PUBLIC_SUBKEY
				   ? "Refusing to encrypt with secret key"
				   : "Cannot decrypt with public key");
		TRY(read_public(a, &p.body, &k));
		if (!can_encrypt(&k))
			continue;
		if (out->id.len)
			return ex_pgp_error(a, "Several subkeys not supported");
		*out = k;
		*rest = p.body;
	}
	return out->id.len ? NULL : ex_pgp_error(a, PGP_NO_KEY);
}

struct err *
ex_pgp_public_key_read(struct arena *a, struct str bytes, struct pgp_key *out)
{
	return find_subkey(a, bytes, PGP_PUBLIC_SUBKEY, out, &(struct cur){0});
}

/* Replaces *c by the decrypted numbers and their check. */
static struct err *
unprotect(struct arena *a, struct cur *c, struct str password)
{
	const struct ex_cipher *cipher = ex_pgp_cipher(cur_u8(c));
	struct str key, iv;
	struct pgp_s2k s2k;
	struct buf plain;

	TRY(ex_pgp_s2k_get(a, c, &s2k));
	if (!cipher)
		return ex_pgp_error(a, PGP_NO_CIPHER);
	TRY(ex_pgp_s2k_derive(a, &s2k, password, cipher, &key));
	iv = cur_bytes(c, cipher->block_bytes);
	buf_init(&plain, a);
	TRY(ex_cipher_cfb(
	    cipher, EX_DECRYPT, key, iv, cur_bytes(c, c->left), &plain));
	*c = cur_of(buf_view(&plain));
	return NULL;
}

struct err *
ex_pgp_secret_key_read(struct arena *a, struct str bytes,
    const struct str *password, struct pgp_key *out)
{
	struct str numbers, hash;
	struct cur c = {0};
	uint8_t protection;
	bool intact;

	TRY(find_subkey(a, bytes, PGP_SECRET_SUBKEY, out, &c));
	protection = cur_u8(&c);
	if (protection != IN_CLEAR && protection < WITH_SHA1)
		return ex_pgp_error(a, CORRUPT_KEY);
	if (protection != IN_CLEAR && !password)
		return ex_pgp_error(a, "Need password for secret key");
	if (protection != IN_CLEAR)
		TRY(unprotect(a, &c, *password));
	numbers = str_of(c.p, c.left);
	out->secret = ex_pgp_number_get(&c);
	/* RSA has two primes and an inverse too, which only save time. */
	for (int i = 0; i < 3 && out->algorithm != ELGAMAL; i++)
		(void)ex_pgp_number_get(&c);
	if (!cur_ok(&c))
		return ex_pgp_error(a, PGP_CORRUPT);
	numbers.len -= c.left;
	if (protection == WITH_SHA1) {
		TRY(ex_pgp_sha1(a, STR(""), numbers, &hash));
		intact = str_eq(cur_bytes(&c, PGP_SHA1_BYTES), hash);
	} else {
		intact = cur_be16(&c) == ex_pgp_checksum(numbers);
	}
	if (intact && cur_done(&c))
		return NULL;
	return ex_pgp_error(
	    a, protection == IN_CLEAR ? CORRUPT_KEY : PGP_CORRUPT);
}

/* ---- arithmetic ---- */

/* factor * base^exponent, or factor / base^exponent, modulo the modulus. */
enum { FACTOR, BASE, EXPONENT, MODULUS, OPERANDS };
struct formula {
	struct str operands[OPERANDS];
	bool divides;
};

/* In the sandbox, since the library cannot poll. The reply has the length of
 * the modulus, or is empty if there is no result. */
static void
compute(struct arena *a, struct str request, struct buf *reply)
{
	struct cur c = cur_of(request);
	uint8_t *bytes = buf_reserve(reply, NUMBER_BYTES_MAX);
	bool divides = cur_u8(&c), ok = true;
	BN_CTX *scratch = BN_CTX_new();
	BIGNUM *x[OPERANDS], *r = BN_new();
	struct str n = {0};

	(void)a;
	for (int i = 0; i < OPERANDS; i++) {
		n = cur_lenstr(&c);
		x[i] = BN_bin2bn((const uint8_t *)n.p, (int)n.len, NULL);
		ok = ok && x[i];
	}
	if (ok && r && scratch && BN_is_odd(x[MODULUS]) &&
	    BN_mod_exp_mont_consttime(
		r, x[BASE], x[EXPONENT], x[MODULUS], scratch, NULL) &&
	    (!divides || BN_mod_inverse(r, r, x[MODULUS], scratch)) &&
	    BN_mod_mul(r, r, x[FACTOR], x[MODULUS], scratch) &&
	    BN_bn2binpad(r, bytes, (int)n.len) > 0)
		reply->len += n.len;
	for (int i = 0; i < OPERANDS; i++)
		BN_clear_free(x[i]);
	BN_clear_free(r);
	BN_CTX_free(scratch);
	ERR_clear_error();
}

static struct err *
evaluate(struct arena *a, struct formula f, struct str *out)
{
	struct buf request;

	buf_init(&request, a);
	buf_u8(&request, f.divides);
	for (int i = 0; i < OPERANDS; i++) {
		if (f.operands[i].len > NUMBER_BYTES_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a PGP key may have at most %u bits",
			    NUMBER_BYTES_MAX * 8);
		buf_lenstr(&request, f.operands[i]);
	}
	TRY(sandbox_call_cancellable(a, compute, buf_view(&request), out));
	return out->len ? NULL : ex_pgp_error(a, "Math operation failed");
}

#define ONE STR("\1")

static struct err *
put_result(struct buf *b, struct str factor, struct str base,
    struct str exponent, struct str modulus)
{
	struct str result;

	TRY(evaluate(b->arena,
	    (struct formula){.operands = {factor, base, exponent, modulus}},
	    &result));
	ex_pgp_number_put(b, result);
	return NULL;
}

/* ---- session keys ---- */

/* PKCS #1 version 1.5, to the length of the modulus. */
static struct err *
pad(const struct ex_ctx *ctx, const struct pgp_session *s, size_t len,
    struct str *out)
{
	size_t payload = 1 + s->key.len + 2;
	uint8_t *random;
	struct buf b;

	if (len < PADDING_MIN + payload)
		return ex_pgp_error(ctx->arena, "Public key too short");
	buf_init(&b, ctx->arena);
	buf_be16(&b, 2);
	while (b.len < len - payload - 1) {
		size_t missing = len - payload - 1 - b.len;

		TRY(ex_random_bytes(ctx, missing, &random));
		for (size_t i = 0; i < missing; i++)
			if (random[i])
				buf_u8(&b, random[i]);
	}
	buf_u8(&b, 0);
	buf_u8(&b, s->cipher->pgp_id);
	buf_str(&b, s->key);
	buf_be16(&b, ex_pgp_checksum(s->key));
	*out = buf_view(&b);
	return NULL;
}

struct err *
ex_pgp_session_seal(const struct ex_ctx *ctx, const struct pgp_key *k,
    const struct pgp_session *s, struct buf *body)
{
	struct str padded, nonce;
	uint8_t *random;

	TRY(pad(ctx, s, k->modulus.len, &padded));
	buf_u8(body, SESSION_VERSION);
	buf_str(body, k->id);
	buf_u8(body, k->algorithm);
	if (k->algorithm != ELGAMAL)
		return put_result(body, ONE, padded, k->exponent, k->modulus);
	/* A short exponent is unsafe with keys of some implementations. */
	TRY(ex_random_bytes(ctx, k->modulus.len - 1, &random));
	nonce = str_of(random, k->modulus.len - 1);
	TRY(put_result(body, ONE, k->generator, nonce, k->modulus));
	return put_result(body, padded, k->power, nonce, k->modulus);
}

/* All faults get one error, so that it tells nothing about the padding. */
static struct err *
unpad(struct arena *a, struct str padded, struct pgp_session *out)
{
	struct cur c = cur_of(padded);
	bool ok = cur_be16(&c) == 2 && cur_cstr(&c).len >= PADDING_MIN - 3;

	out->cipher = ex_pgp_cipher(cur_u8(&c));
	out->key = cur_bytes(&c, out->cipher ? out->cipher->key_bytes : 0);
	ok = ok && out->cipher && cur_be16(&c) == ex_pgp_checksum(out->key);
	return ok && cur_done(&c) ? NULL : ex_pgp_error(a, WRONG_KEY);
}

static const char any_key[PGP_KEY_ID_BYTES];

static struct err *
read_recipient(struct arena *a, struct cur *body, struct str *id)
{
	bool known = cur_u8(body) == SESSION_VERSION;

	*id = cur_bytes(body, PGP_KEY_ID_BYTES);
	return known && cur_ok(body) ? NULL : ex_pgp_error(a, PGP_CORRUPT);
}

struct err *
ex_pgp_session_open(struct arena *a, const struct pgp_key *k, struct cur body,
    struct pgp_session *out)
{
	struct formula f = {
	    {ONE, ONE, k->secret, k->modulus}, k->algorithm == ELGAMAL};
	struct str id, padded;

	TRY(read_recipient(a, &body, &id));
	if (!str_eq(id, k->id) && !str_eq(id, str_of(any_key, sizeof any_key)))
		return NULL;
	if ((cur_u8(&body) == ELGAMAL) != f.divides)
		return ex_pgp_error(a, WRONG_KEY);
	f.operands[BASE] = ex_pgp_number_get(&body);
	if (f.divides)
		f.operands[FACTOR] = ex_pgp_number_get(&body);
	if (!cur_done(&body))
		return ex_pgp_error(a, PGP_CORRUPT);
	TRY(evaluate(a, f, &padded));
	return unpad(a, padded, out);
}

/* ---- pgp_key_id() ---- */

static struct str
id_text(struct arena *a, struct str id)
{
	struct cur c = cur_of(id);
	unsigned long long number = cur_be64(&c);

	return number ? str_c(arena_printf(a, "%016llX", number))
		      : STR("ANYKEY");
}

struct err *
ex_pgp_key_id(struct arena *a, struct str bytes, struct str *out)
{
	unsigned primaries = 0, ids = 0;
	struct cur in = cur_of(bytes);
	bool has_password = false;
	struct str id = {0};

	while (in.left) {
		struct pgp_packet p;
		struct err *e = ex_pgp_packet_get(a, &in, &p);
		struct pgp_key k;

		/* The caller may have fetched only the start of a message. */
		if (p.tag == PGP_ENCRYPTED || p.tag == PGP_ENCRYPTED_WITH_HASH)
			break;
		TRY(e);
		if (is_subkey(p.tag)) {
			TRY(read_public(a, &p.body, &k));
			ids += can_encrypt(&k);
			id = can_encrypt(&k) ? k.id : id;
		} else if (p.tag == PGP_SESSION_FOR_KEY) {
			TRY(read_recipient(a, &p.body, &id));
			ids++;
		} else if (p.tag == PGP_SESSION_FOR_PASSWORD) {
			has_password = true;
		} else if (is_primary_key(p.tag)) {
			primaries++;
		} else if (!is_ignored(p.tag)) {
			return ex_pgp_error(a, PGP_CORRUPT);
		}
	}
	if (ids > 1 || primaries > 1)
		return ex_pgp_error(a, SEVERAL_KEYS);
	*out = ids ? id_text(a, id) : STR("SYMKEY");
	return ids || has_password ? NULL : ex_pgp_error(a, PGP_NO_KEY);
}
