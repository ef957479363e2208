/* pgcrypto: hashes, HMAC and random bytes. */
#include <openssl/evp.h>

#include "cluster/catalog.h"
#include "expr/extension/extension.h"
#include "expr/extension/pgcrypto/password.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/scalar/crypto.h"

#define RANDOM_BYTES_MAX 1024

/* A fixed list, so that all nodes agree whatever their OpenSSL offers. */
static struct err *
find_hash(const struct ex_ctx *ctx, struct str name, const EVP_MD **out)
{
	static const struct {
		const char *name;
		const EVP_MD *(*md)(void);
	} hashes[] = {
	    {"md5", EVP_md5},
	    {"sha1", EVP_sha1},
	    {"sha224", EVP_sha224},
	    {"sha256", EVP_sha256},
	    {"sha384", EVP_sha384},
	    {"sha512", EVP_sha512},
	    {"sha3-224", EVP_sha3_224},
	    {"sha3-256", EVP_sha3_256},
	    {"sha3-384", EVP_sha3_384},
	    {"sha3-512", EVP_sha3_512},
	};

	*out = NULL;
	for (size_t i = 0; i < sizeof hashes / sizeof *hashes; i++)
		if (str_ieq(name, str_c(hashes[i].name)))
			*out = hashes[i].md();
	return *out ? NULL
		    : ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			  "Cannot use \"%.*s\": No such hash algorithm",
			  STR_FMT(name));
}

BODY(digest)
{
	const EVP_MD *md;

	UNUSED(n);
	TRY(find_hash(ctx, args[1].u.s, &md));
	out->null = false;
	return ex_digest(ctx->arena, md, STR(""), args[0].u.s, &out->u.s);
}

static struct str
padded_key(struct arena *a, struct str key, size_t block, char pad)
{
	char *p = arena_alloc_raw(a, block);

	for (size_t i = 0; i < block; i++)
		p[i] = (char)(i < key.len ? key.p[i] ^ pad : pad);
	return str_of(p, block);
}

/* RFC 2104 on top of ex_digest, because both the key and the data may be long.
 */
BODY(hmac)
{
	struct str key = args[1].u.s, inner;
	struct arena *a = ctx->arena;
	const EVP_MD *md;
	size_t block;

	UNUSED(n);
	TRY(find_hash(ctx, args[2].u.s, &md));
	block = (size_t)EVP_MD_get_block_size(md);
	if (key.len > block)
		TRY(ex_digest(a, md, STR(""), key, &key));
	TRY(ex_digest(
	    a, md, padded_key(a, key, block, 0x36), args[0].u.s, &inner));
	out->null = false;
	return ex_digest(
	    a, md, padded_key(a, key, block, 0x5c), inner, &out->u.s);
}

BODY(gen_random_bytes)
{
	int64_t len = args[0].u.i;
	uint8_t *p;

	UNUSED(n);
	if (len < 1 || len > RANDOM_BYTES_MAX)
		return ERR(ctx->arena,
		    ERRCODE_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION,
		    "Length not in range");
	TRY(ex_random_bytes(ctx, (size_t)len, &p));
	ex_set_str(out, str_of(p, (size_t)len));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(1474000, "pgcrypto.digest", digest, EX_BYTEA, EX_TEXT, EX_TEXT),
    FN(1474001, "pgcrypto.digest", digest, EX_BYTEA, EX_BYTEA, EX_TEXT),
    FN(1474002, "pgcrypto.hmac", hmac, EX_BYTEA, EX_TEXT, EX_TEXT, EX_TEXT),
    FN(1474003, "pgcrypto.hmac", hmac, EX_BYTEA, EX_BYTEA, EX_BYTEA, EX_TEXT),
    FN_VOLATILE(1474004, "pgcrypto.gen_random_bytes", gen_random_bytes,
	EX_BYTEA, EX_INT4),
    FN_VOLATILE_IS(EX_NO_EFFECT, 1474005, "pgcrypto.gen_random_uuid",
	ex_uuid_random, EX_UUID),
};
static EX_FUNCS(area);

static const struct ex_funcs *const areas[] = {&area, &ex_funcs_password,
    &ex_funcs_cipher, &ex_funcs_armor, &ex_funcs_pgp};

EX_EXTENSION(pgcrypto, .name = "pgcrypto", .version = "1.3",
    .comment = "hashes, HMAC and random bytes", .level = CL_FEATURE_EXTENSIONS,
    EX_WITH(areas));
