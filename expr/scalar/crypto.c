#include "expr/scalar/crypto.h"

#include <openssl/evp.h>

#include "base/guard.h"
#include "expr/func_int.h"

#define DIGEST_PIECE (1u << 18)

struct err *
ex_random_bytes(const struct ex_ctx *ctx, size_t n, uint8_t **out)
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

void
ex_set_uuid(struct val *out, uint8_t *p, unsigned version)
{
	p[6] = (uint8_t)((p[6] & 0x0f) | version << 4);
	p[8] = (uint8_t)((p[8] & 0x3f) | 0x80);
	ex_set_str(out, str_of(p, EX_UUID_BYTES));
}

struct err *
ex_uuid_random(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	uint8_t *p;

	UNUSED(args);
	UNUSED(n);
	TRY(ex_random_bytes(ctx, EX_UUID_BYTES, &p));
	ex_set_uuid(out, p, 4);
	return NULL;
}
