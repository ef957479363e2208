#include "cluster/handshake.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/memory.h"
#include "base/text_file.h"

void
cl_proof(struct str key, char side, const uint8_t caller_nonce[CL_NONCE],
    const uint8_t listener_nonce[CL_NONCE], uint8_t out[CL_PROOF])
{
	uint8_t text[1 + 2 * CL_NONCE];
	unsigned len = 0, tries = 0;

	ASSERT(key.len > 0 && key.len <= 1u << 20);
	text[0] = (uint8_t)side;
	memcpy(text + 1, caller_nonce, CL_NONCE);
	memcpy(text + 1 + CL_NONCE, listener_nonce, CL_NONCE);
	/* It fails only for lack of memory. */
	while (!HMAC(
	    EVP_sha256(), key.p, (int)key.len, text, sizeof text, out, &len)) {
		ERR_clear_error();
		if (!memory_await(&tries))
			UNREACHABLE();
	}
	ASSERT(len == CL_PROOF);
}

bool
cl_proof_ok(struct str key, char side, const uint8_t caller_nonce[CL_NONCE],
    const uint8_t listener_nonce[CL_NONCE], struct str proof)
{
	uint8_t mine[CL_PROOF];

	if (proof.len != CL_PROOF)
		return false;
	cl_proof(key, side, caller_nonce, listener_nonce, mine);
	return CRYPTO_memcmp(mine, proof.p, CL_PROOF) == 0;
}

/* False: something else than whole bytes in hexadecimal. */
static bool
decode(struct buf *out, struct str text)
{
	while (text.len) {
		int high = str_hex_digit(text.p[0]), low;

		if (strchr(" \t\r\n", text.p[0]) && text.p[0]) {
			text = str_skip(text, 1);
			continue;
		}
		low = text.len > 1 ? str_hex_digit(text.p[1]) : -1;
		if (high < 0 || low < 0)
			return false;
		buf_u8(out, (uint8_t)(high << 4 | low));
		text = str_skip(text, 2);
	}
	return true;
}

static bool
parse_key(struct arena *a, struct str text, struct str *key)
{
	struct buf b;

	buf_init(&b, a);
	if (!decode(&b, text) || b.len < CL_KEY_MIN)
		return false;
	*key = buf_view(&b);
	return true;
}

struct err *
cl_cluster_key_parse(
    struct arena *a, const char *path, struct str text, struct cl_key_file *out)
{
	struct str word = STR(CL_KEY_PREVIOUS), first = text;
	const char *at =
	    text.len ? memmem(text.p, text.len, word.p, word.len) : NULL;
	const char *problem = text_problem(text);
	struct cl_key_file file = {0};

	*out = file;
	if (problem)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read the cluster key file \"%s\": %s", path,
		    problem);
	if (at)
		first.len = (size_t)(at - text.p);
	if (!parse_key(a, text_without_bom(first), &file.current))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the cluster key file \"%s\" must have at least %d "
		    "hexadecimal digits and nothing else%s",
		    path, 2 * CL_KEY_MIN,
		    at ? " before the word \"" CL_KEY_PREVIOUS "\"" : "");
	if (at &&
	    !parse_key(a, str_skip(text, first.len + word.len), &file.previous))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the cluster key file \"%s\" must have at least %d "
		    "hexadecimal digits and nothing else after the word "
		    "\"" CL_KEY_PREVIOUS "\"",
		    path, 2 * CL_KEY_MIN);
	if (str_eq(file.previous, file.current))
		file.previous = STR_NONE;
	*out = file;
	return NULL;
}
