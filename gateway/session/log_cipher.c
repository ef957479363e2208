#include "gateway/session/log_cipher.h"

#include <openssl/evp.h>

#include "base/verifier.h"

#define FORMAT    1u
#define HEADER    (1u + CL_NONCE)
#define TAG       16u
#define BLOCK     64u
#define BYTES_MAX (HEADER + GW_LOG_PLAIN_MAX + BLOCK + TAG)

/* Works in place on the `len` bytes between the header and the tag. Each key
 * encrypts one text, so the nonce can be constant. */
static bool
transform(struct str secret, uint8_t *p, size_t len, bool encrypt)
{
	static const uint8_t label[CL_NONCE] = "skaidb statement log";
	static const uint8_t nonce[12];
	EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
	uint8_t key[CL_PROOF], *text = p + HEADER, *tag = text + len;
	bool ok;
	int n;

	cl_proof(secret, 'l', label, p + 1, key);
	ok = c &&
	     EVP_CipherInit_ex(
		 c, EVP_aes_256_gcm(), NULL, key, nonce, encrypt) &&
	     EVP_CipherUpdate(c, text, &n, text, (int)len) &&
	     (encrypt ||
		 EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, TAG, tag) > 0) &&
	     EVP_CipherFinal_ex(c, tag, &n) > 0 &&
	     (!encrypt ||
		 EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, TAG, tag) > 0);
	EVP_CIPHER_CTX_free(c);
	explicit_bzero(key, sizeof key);
	return ok;
}

struct str
gw_log_encrypt(struct arena *a, struct str secret, const uint8_t salt[CL_NONCE],
    struct str text)
{
	size_t len = (text.len / BLOCK + 1) * BLOCK;
	uint8_t *p = arena_alloc(a, HEADER + len + TAG);

	ASSERT(text.len && text.len <= GW_LOG_PLAIN_MAX);
	p[0] = FORMAT;
	memcpy(p + 1, salt, CL_NONCE);
	memcpy(p + HEADER, text.p, text.len);
	if (!transform(secret, p, len, true))
		return STR("");
	return verifier_base64(a, p, HEADER + len + TAG);
}

struct err *
gw_log_decrypt(
    struct arena *a, struct str secret, struct str in, struct str *text)
{
	uint8_t *p = arena_alloc(a, BYTES_MAX + 3);
	int n = in.len && in.len <= (BYTES_MAX + 2) / 3 * 4
		    ? EVP_DecodeBlock(p, (const uint8_t *)in.p, (int)in.len)
		    : -1;
	/* The decoder counts the padding of base64, which is below a block. */
	size_t len = n < (int)(HEADER + TAG)
			 ? 0
			 : ((size_t)n - HEADER - TAG) / BLOCK * BLOCK;

	if (!len || p[0] != FORMAT || !transform(secret, p, len, false))
		return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				    "could not decrypt the text"),
		    "If the cluster key has changed, pass the former key as "
		    "the second argument.");
	*text = str_of(p + HEADER, strnlen((char *)p + HEADER, len));
	return NULL;
}
