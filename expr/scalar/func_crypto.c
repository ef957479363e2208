/* The functions of the extensions pgcrypto and uuid-ossp. Their names start
 * with that of the extension; sql/bind/extension.h decides where they are
 * visible. */
#include <openssl/evp.h>

#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/scalar/crypto.h"

#define DIGEST_PIECE     (1u << 18)
#define UUID_BYTES       16
#define RANDOM_BYTES_MAX 1024
/* From 1582-10-15, where UUID timestamps start, to 2000-01-01. */
#define UUID_EPOCH_US (INT64_C(152384) * 86400 * 1000000)

static struct err *
random_bytes(const struct ex_ctx *ctx, size_t n, uint8_t **out)
{
	*out = arena_alloc(ctx->arena, n);
	if (!ctx->env || !ctx->env->random)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "random values cannot be generated in this context");
	ctx->env->random(ctx->env->arg, *out, n);
	return NULL;
}

struct err *
ex_digest(struct arena *a, const EVP_MD *md, struct str prefix, struct str data,
    struct str *out)
{
	unsigned char *p = arena_alloc(a, EVP_MAX_MD_SIZE);
	EVP_MD_CTX *c = EVP_MD_CTX_new();
	bool ok = c && EVP_DigestInit_ex(c, md, NULL) &&
		  EVP_DigestUpdate(c, prefix.p, prefix.len);
	unsigned len = 0;

	while (ok && data.len && !guard_interrupted()) {
		size_t n = data.len < DIGEST_PIECE ? data.len : DIGEST_PIECE;

		ok = EVP_DigestUpdate(c, data.p, n);
		data = str_skip(data, n);
	}
	ok = ok && EVP_DigestFinal_ex(c, p, &len);
	EVP_MD_CTX_free(c);
	guard_poll();
	*out = str_of(p, len);
	return ok ? NULL
		  : ERR(a, ERRCODE_INTERNAL_ERROR, "could not compute %s hash",
			EVP_MD_get0_name(md));
}

/* ---- pgcrypto ---- */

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
	TRY(random_bytes(ctx, (size_t)len, &p));
	ex_set_str(out, str_of(p, (size_t)len));
	return NULL;
}

/* ---- UUIDs (RFC 4122) ---- */

static void
set_uuid(struct val *out, uint8_t *p, unsigned version)
{
	p[6] = (uint8_t)((p[6] & 0x0f) | version << 4);
	p[8] = (uint8_t)((p[8] & 0x3f) | 0x80);
	ex_set_str(out, str_of(p, UUID_BYTES));
}

BODY(uuid_random)
{
	uint8_t *p;

	UNUSED(args);
	UNUSED(n);
	TRY(random_bytes(ctx, UUID_BYTES, &p));
	set_uuid(out, p, 4);
	return NULL;
}

/* The clock sequence and the node are random. The multicast bit says that the
 * node is no hardware address. */
BODY(uuid_timed)
{
	struct buf time;
	uint64_t ticks;
	uint8_t *p;

	UNUSED(args);
	UNUSED(n);
	TRY(random_bytes(ctx, UUID_BYTES, &p));
	ticks = 10 * (uint64_t)(UUID_EPOCH_US +
				(ctx->env->clock_us
					? ctx->env->clock_us(ctx->env->arg)
					: ctx->env->now_us));
	buf_init(&time, ctx->arena);
	buf_be32(&time, (uint32_t)ticks);
	buf_be16(&time, (uint16_t)(ticks >> 32));
	buf_be16(&time, (uint16_t)(ticks >> 48));
	memcpy(p, time.p, time.len);
	p[10] |= 0x03;
	set_uuid(out, p, 1);
	return NULL;
}

static struct err *
uuid_named(const struct ex_ctx *ctx, const struct val *args, const EVP_MD *md,
    unsigned version, struct val *out)
{
	struct str hash;

	TRY(ex_digest(ctx->arena, md, args[0].u.s, args[1].u.s, &hash));
	set_uuid(out, arena_dup(ctx->arena, hash.p, UUID_BYTES), version);
	return NULL;
}

BODY(uuid_md5)
{
	UNUSED(n);
	return uuid_named(ctx, args, EVP_md5(), 3, out);
}

BODY(uuid_sha1)
{
	UNUSED(n);
	return uuid_named(ctx, args, EVP_sha1(), 5, out);
}

#define CONSTANT(fname, bytes)                                                 \
	BODY(fname)                                                            \
	{                                                                      \
		_Static_assert(sizeof(bytes) == UUID_BYTES + 1, "a UUID");     \
		UNUSED(ctx);                                                   \
		UNUSED(args);                                                  \
		UNUSED(n);                                                     \
		ex_set_str(out, str_of(bytes, UUID_BYTES));                    \
		return NULL;                                                   \
	}
#define NAMESPACE(fname, byte)                                                 \
	CONSTANT(fname, "\x6b\xa7\xb8" byte                                    \
			"\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8")
CONSTANT(uuid_nil, "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0")
NAMESPACE(ns_dns, "\x10")
NAMESPACE(ns_url, "\x11")
NAMESPACE(ns_oid, "\x12")
NAMESPACE(ns_x500, "\x14")

#define NAMED(id, name, body)                                                  \
	{                                                                      \
		FN_HEAD(id, name, EX_UUID, EX_UUID, EX_TEXT),                  \
		    .fn = body, .strict = true, FN_NAMES("namespace", "name")  \
	}

static const struct ex_func funcs[] = {
    FN(1474000, "pgcrypto.digest", digest, EX_BYTEA, EX_TEXT, EX_TEXT),
    FN(1474001, "pgcrypto.digest", digest, EX_BYTEA, EX_BYTEA, EX_TEXT),
    FN(1474002, "pgcrypto.hmac", hmac, EX_BYTEA, EX_TEXT, EX_TEXT, EX_TEXT),
    FN(1474003, "pgcrypto.hmac", hmac, EX_BYTEA, EX_BYTEA, EX_BYTEA, EX_TEXT),
    FN_VOLATILE(1474004, "pgcrypto.gen_random_bytes", gen_random_bytes,
	EX_BYTEA, EX_INT4),
    FN_VOLATILE(1474005, "pgcrypto.gen_random_uuid", uuid_random, EX_UUID),
    FN(1474020, "uuid-ossp.uuid_nil", uuid_nil, EX_UUID),
    FN(1474021, "uuid-ossp.uuid_ns_dns", ns_dns, EX_UUID),
    FN(1474022, "uuid-ossp.uuid_ns_url", ns_url, EX_UUID),
    FN(1474023, "uuid-ossp.uuid_ns_oid", ns_oid, EX_UUID),
    FN(1474024, "uuid-ossp.uuid_ns_x500", ns_x500, EX_UUID),
    FN_VOLATILE(1474025, "uuid-ossp.uuid_generate_v1", uuid_timed, EX_UUID),
    FN_VOLATILE(1474026, "uuid-ossp.uuid_generate_v1mc", uuid_timed, EX_UUID),
    NAMED(1474027, "uuid-ossp.uuid_generate_v3", uuid_md5),
    FN_VOLATILE(1474028, "uuid-ossp.uuid_generate_v4", uuid_random, EX_UUID),
    NAMED(1474029, "uuid-ossp.uuid_generate_v5", uuid_sha1),
};
EX_FUNCS(ex_funcs_crypto);

const struct ex_func *
ex_extension_func_at(size_t n)
{
	return n < sizeof funcs / sizeof *funcs ? &funcs[n] : NULL;
}
