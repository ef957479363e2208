/* String-to-key: derives a cipher's key from a password (RFC 4880, 3.7). */
#include <openssl/evp.h>

#include "base/guard.h"
#include "base/order.h"
#include "expr/extension/pgcrypto/pgp.h"

#define PIECE_BYTES (1u << 13)

static const struct hash {
	const char *name;
	uint8_t id;
	const EVP_MD *(*md)(void);
} hashes[] = {
    {"md5", 1, EVP_md5},
    {"sha1", 2, EVP_sha1},
    {"sha-1", 2, EVP_sha1},
    {"ripemd160", 3, EVP_ripemd160},
    {"sha256", 8, EVP_sha256},
    {"sha384", 9, EVP_sha384},
    {"sha512", 10, EVP_sha512},
};
#define HASHES_END (hashes + sizeof hashes / sizeof *hashes)

uint8_t
ex_pgp_hash_named(struct str name)
{
	for (const struct hash *h = hashes; h < HASHES_END; h++)
		if (str_eq(name, str_c(h->name)))
			return h->id;
	return 0;
}

static uint32_t
count_of(unsigned code)
{
	return (16u + (code & 15)) << ((code >> 4) + 6);
}

uint8_t
ex_pgp_s2k_code(uint32_t bytes)
{
	unsigned code;

	BISECT(code, UINT8_MAX, count_of(code) < bytes);
	return (uint8_t)code;
}

struct err *
ex_pgp_s2k_get(struct arena *a, struct cur *c, struct pgp_s2k *out)
{
	*out = (struct pgp_s2k){.mode = cur_u8(c), .salt = STR("")};
	out->hash = cur_u8(c);
	if (out->mode > PGP_S2K_SALTED && out->mode != PGP_S2K_ITERATED)
		return ex_pgp_error(a, "Bad S2K mode");
	if (out->mode != PGP_S2K_SIMPLE)
		out->salt = cur_bytes(c, PGP_SALT_BYTES);
	if (out->mode == PGP_S2K_ITERATED)
		out->count = cur_u8(c);
	return cur_ok(c) ? NULL : ex_pgp_error(a, PGP_CORRUPT);
}

void
ex_pgp_s2k_put(struct buf *b, const struct pgp_s2k *s)
{
	buf_u8(b, s->mode);
	buf_u8(b, s->hash);
	buf_str(b, s->salt);
	if (s->mode == PGP_S2K_ITERATED)
		buf_u8(b, s->count);
}

/* Hashes `zeros` zero bytes, and then `total` bytes of the endlessly repeated
 * `unit`. */
static bool
hash_repeated(
    const EVP_MD *md, size_t zeros, struct str unit, size_t total, uint8_t *out)
{
	static const uint8_t zero[EX_CIPHER_KEY_MAX];
	EVP_MD_CTX *c = EVP_MD_CTX_new();
	bool ok = c && EVP_DigestInit_ex(c, md, NULL) &&
		  EVP_DigestUpdate(c, zero, zeros);

	for (size_t done = 0, n; ok && done < total; done += n) {
		size_t at = done % unit.len;

		n = u64_min(u64_min(unit.len - at, total - done), PIECE_BYTES);
		ok =
		    !guard_interrupted() && EVP_DigestUpdate(c, unit.p + at, n);
	}
	ok = ok && EVP_DigestFinal_ex(c, out, NULL);
	EVP_MD_CTX_free(c);
	guard_poll();
	return ok;
}

struct err *
ex_pgp_s2k_derive(struct arena *a, const struct pgp_s2k *s, struct str password,
    const struct ex_cipher *cipher, struct str *key)
{
	uint8_t *p = arena_alloc(a, cipher->key_bytes + EVP_MAX_MD_SIZE);
	size_t total = s->salt.len + password.len, size;
	const struct hash *h = hashes;
	struct buf unit;

	while (h->id != s->hash)
		if (++h == HASHES_END)
			return ex_pgp_error(a, "Unsupported digest algorithm");
	if (s->mode == PGP_S2K_ITERATED)
		total = u64_max(total, count_of(s->count));
	/* Several copies in a row make the calls of the library few. */
	buf_init(&unit, a);
	do {
		buf_str(&unit, s->salt);
		buf_str(&unit, password);
	} while (unit.len < u64_min(total, PIECE_BYTES / 8));
	size = (size_t)EVP_MD_get_size(h->md());
	for (size_t i = 0; i * size < cipher->key_bytes; i++)
		if (!hash_repeated(
			h->md(), i, buf_view(&unit), total, p + i * size))
			return ERR(a, ERRCODE_INTERNAL_ERROR,
			    "could not compute %s hash", h->name);
	*key = str_of(p, cipher->key_bytes);
	return NULL;
}
