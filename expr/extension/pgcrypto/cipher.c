#include "expr/extension/pgcrypto/cipher.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <pthread.h>

#include "base/guard.h"

#define PIECE_BYTES (1u << 15)

enum { DES, TRIPLE_DES, CAST5, BLOWFISH, AES128, AES192, AES256, CIPHERS };
static const struct ex_cipher ciphers[CIPHERS] = {
    [DES] = {"des", "DES", 0, 8, 8, 0},
    [TRIPLE_DES] = {"3des", "DES-EDE3", 2, 24, 8, 0},
    [CAST5] = {"cast5", "CAST5", 3, 16, 8, 16},
    [BLOWFISH] = {"bf", "BF", 4, 16, 8, EX_CIPHER_KEY_MAX},
    [AES128] = {"aes128", "AES-128", 7, 16, 16, 0},
    [AES192] = {"aes192", "AES-192", 8, 24, 16, 0},
    [AES256] = {"aes256", "AES-256", 9, 32, 16, 0},
};

const struct ex_cipher *
ex_pgp_cipher(uint8_t id)
{
	for (const struct ex_cipher *c = ciphers; c < ciphers + CIPHERS; c++)
		if (id && c->pgp_id == id)
			return c;
	return NULL;
}

const struct ex_cipher *
ex_pgp_cipher_named(struct str name)
{
	if (str_eq(name, STR("blowfish")))
		return &ciphers[BLOWFISH];
	if (str_eq(name, STR("aes")))
		return &ciphers[AES128];
	for (const struct ex_cipher *c = ciphers; c < ciphers + CIPHERS; c++)
		if (c->pgp_id && str_eq(name, str_c(c->name)))
			return c;
	return NULL;
}

/* ---- OpenSSL ---- */

/* A context of its own, so that the old ciphers never become available to TLS,
 * and the system's configuration changes no result. */
static OSSL_LIB_CTX *library;

static void
open_library(void)
{
	library = OSSL_LIB_CTX_new();
	if (library && OSSL_PROVIDER_load(library, "default"))
		(void)OSSL_PROVIDER_load(library, "legacy");
}

struct work {
	const struct ex_cipher *cipher;
	const char *mode;
	enum ex_direction way;
	bool pads;
	struct str key, iv; /* too short: filled with zeros; too long: cut */
};

static bool
start(EVP_CIPHER_CTX *x, const EVP_CIPHER *algorithm, const struct work *w)
{
	uint8_t key[EX_CIPHER_KEY_MAX] = {0}, iv[EX_CIPHER_BLOCK_MAX] = {0};
	const struct ex_cipher *c = w->cipher;
	size_t key_bytes = c->key_max ? c->key_max : c->key_bytes;
	bool ok;

	for (size_t i = 0; i < w->key.len && i < key_bytes; i++)
		key[i] = (uint8_t)w->key.p[i];
	for (size_t i = 0; i < w->iv.len && i < c->block_bytes; i++)
		iv[i] = (uint8_t)w->iv.p[i];
	if (c->key_max && w->key.len < key_bytes)
		key_bytes = w->key.len;
	ok = key_bytes &&
	     EVP_CipherInit_ex2(x, algorithm, NULL, NULL, (int)w->way, NULL) &&
	     EVP_CIPHER_CTX_set_key_length(x, (int)key_bytes) > 0 &&
	     EVP_CipherInit_ex2(x, NULL, key, iv, (int)w->way, NULL) &&
	     EVP_CIPHER_CTX_set_padding(x, w->pads);
	OPENSSL_cleanse(key, sizeof key);
	return ok;
}

/* Sets *ok to whether the key, the data's length and its padding were right. */
static struct err *
transform(const struct work *w, struct str data, struct buf *out, bool *ok)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	const char *name =
	    arena_printf(out->arena, "%s-%s", w->cipher->openssl, w->mode);
	EVP_CIPHER *algorithm;
	EVP_CIPHER_CTX *x;
	int n = 0;

	/* No allocation may fail while OpenSSL's memory is held. */
	(void)buf_reserve(out, data.len + 2 * EX_CIPHER_BLOCK_MAX);
	pthread_once(&once, open_library);
	algorithm = library ? EVP_CIPHER_fetch(library, name, NULL) : NULL;
	x = algorithm ? EVP_CIPHER_CTX_new() : NULL;
	*ok = x && start(x, algorithm, w);
	while (*ok && data.len) {
		size_t piece = data.len < PIECE_BYTES ? data.len : PIECE_BYTES;

		/* TLS on this thread reads the same queue of errors. */
		ERR_clear_error();
		*ok = !guard_interrupted() &&
		      EVP_CipherUpdate(x, out->p + out->len, &n,
			  (const uint8_t *)data.p, (int)piece);
		out->len += *ok ? (size_t)n : 0;
		data = str_skip(data, piece);
	}
	*ok = *ok && EVP_CipherFinal_ex(x, out->p + out->len, &n);
	out->len += *ok ? (size_t)n : 0;
	EVP_CIPHER_CTX_free(x);
	EVP_CIPHER_free(algorithm);
	ERR_clear_error();
	guard_poll();
	return algorithm
		   ? NULL
		   : ERR(out->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "the system's OpenSSL lacks the cipher %s", name);
}

struct err *
ex_cipher_cfb(const struct ex_cipher *c, enum ex_direction way, struct str key,
    struct str iv, struct str data, struct buf *out)
{
	bool ok;

	ASSERT(key.len == c->key_bytes);
	TRY(transform(
	    &(struct work){c, "CFB", way, false, key, iv}, data, out, &ok));
	return ok ? NULL
		  : ERR(out->arena, ERRCODE_INTERNAL_ERROR,
			"could not run the cipher %s", c->name);
}

/* ---- encrypt() and decrypt() ---- */

/* The length of the key chooses among the kinds of AES. */
static const struct ex_cipher *
raw_cipher(struct str name, size_t key_bytes)
{
	if (str_ieq(name, STR("aes")) || str_ieq(name, STR("rijndael")))
		return &ciphers[AES128 + (key_bytes > 16) + (key_bytes > 24)];
	if (str_ieq(name, STR("blowfish")))
		return &ciphers[BLOWFISH];
	if (str_ieq(name, STR("des3")))
		return &ciphers[TRIPLE_DES];
	for (const struct ex_cipher *c = ciphers; c < ciphers + AES128; c++)
		if (str_ieq(name, str_c(c->name)))
			return c;
	return NULL;
}

/* Takes the text before the next `separator` from *rest, and that too. */
static struct str
take_until(struct str *rest, char separator)
{
	const char *at =
	    rest->len ? memchr(rest->p, separator, rest->len) : NULL;
	struct str head = at ? str_of(rest->p, (size_t)(at - rest->p)) : *rest;

	*rest = str_skip(*rest, head.len + (at != NULL));
	return head;
}

/* Reads "algorithm[-mode][/pad:padding]". Returns what is wrong, or NULL. */
static const char *
read_type(struct str type, struct work *w)
{
	struct str mode = take_until(&type, '/');
	struct str name = take_until(&mode, '-'), padding = STR("pkcs");

	while (type.len) {
		struct str option = take_until(&type, '/');

		guard_poll();
		if (!option.len)
			continue;
		if (!memchr(option.p, ':', option.len))
			return "Badly formatted type";
		if (!str_ieq(take_until(&option, ':'), STR("pad")))
			return "Unknown option";
		padding = option;
	}
	w->pads = str_ieq(padding, STR("pkcs"));
	w->cipher = raw_cipher(name, w->key.len);
	w->mode = !mode.len || str_ieq(mode, STR("cbc")) ? "CBC"
		  : str_ieq(mode, STR("ecb"))            ? "ECB"
		  : str_ieq(mode, STR("cfb"))            ? "CFB"
							 : NULL;
	return w->cipher && w->mode &&
		       (w->pads || str_ieq(padding, STR("none")))
		   ? NULL
		   : "No such cipher algorithm";
}

/* The arguments are the data, the key, an optional IV, and the type. */
static struct err *
run_raw(const struct ex_ctx *ctx, enum ex_direction way, const struct val *args,
    uint32_t n, struct val *out)
{
	struct work w = {.way = way,
	    .key = args[1].u.s,
	    .iv = n == 4 ? args[2].u.s : STR("")};
	const char *wrong = read_type(args[n - 1].u.s, &w);
	struct buf b;
	bool ok;

	if (wrong)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "Cannot use \"%.*s\": %s", STR_FMT(args[n - 1].u.s), wrong);
	TRY(ex_room(ctx, args[0].u.s.len + EX_CIPHER_BLOCK_MAX));
	buf_init(&b, ctx->arena);
	TRY(transform(&w, args[0].u.s, &b, &ok));
	if (!ok)
		return ERR(ctx->arena,
		    ERRCODE_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION,
		    way == EX_ENCRYPT ? "encrypt%s error: Encryption failed"
				      : "decrypt%s error: Decryption failed",
		    n == 4 ? "_iv" : "");
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(encrypt_raw)
{
	return run_raw(ctx, EX_ENCRYPT, args, n, out);
}

BODY(decrypt_raw)
{
	return run_raw(ctx, EX_DECRYPT, args, n, out);
}

#define B EX_BYTEA
static const struct ex_func funcs[] = {
    FN(2170000, "pgcrypto.encrypt", encrypt_raw, B, B, B, EX_TEXT),
    FN(2170001, "pgcrypto.decrypt", decrypt_raw, B, B, B, EX_TEXT),
    FN(2170002, "pgcrypto.encrypt_iv", encrypt_raw, B, B, B, B, EX_TEXT),
    FN(2170003, "pgcrypto.decrypt_iv", decrypt_raw, B, B, B, B, EX_TEXT),
};
EX_FUNCS(ex_funcs_cipher);
