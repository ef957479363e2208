/* PGP messages, keys and armor. The input also serves as the plaintext of a
 * message, since a fuzzer cannot get past the cipher by itself. */
#include "expr/extension/pgcrypto/pgp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct pgp_secret by_password = {NULL, {"key", 3}};

static void
count_ev(void *arg, void *out, size_t n)
{
	for (size_t i = 0; i < n; i++)
		((uint8_t *)out)[i] = ++*(uint8_t *)arg;
}

/* A message without a hash, whose encrypted packet holds `packets`. */
static struct str
wrap(struct arena *a, struct str packets)
{
	const struct ex_cipher *aes = ex_pgp_cipher_named(STR("aes"));
	const struct pgp_s2k s2k = {PGP_S2K_SIMPLE, 2, STR(""), 0};
	static const char prefix[18];
	struct buf body, message;
	struct str key;

	buf_init(&body, a);
	buf_init(&message, a);
	buf_u8(&body, 4);
	buf_u8(&body, aes->pgp_id);
	ex_pgp_s2k_put(&body, &s2k);
	ex_pgp_packet_put(&message, PGP_SESSION_FOR_PASSWORD, buf_view(&body));
	body.len = 0;
	ASSERT(!ex_pgp_s2k_derive(a, &s2k, by_password.password, aes, &key));
	ASSERT(!ex_cipher_cfb(aes, EX_ENCRYPT, key, STR(""),
	    str_of(prefix, sizeof prefix), &body));
	ASSERT(!ex_cipher_cfb(aes, EX_ENCRYPT, key,
	    arena_str(a, str_skip(buf_view(&body), 2)), packets, &body));
	ex_pgp_packet_put(&message, PGP_ENCRYPTED, buf_view(&body));
	return buf_view(&message);
}

static void
round_trip(const struct ex_ctx *ctx, struct str data)
{
	const struct pgp_options o = {
	    .cipher = ex_pgp_cipher(data.len % 2 ? 2 : 9),
	    .s2k_hash = 2,
	    .compression = (int)(data.len % 3),
	    .level = 1,
	    .text = true,
	    .converts_crlf = data.len % 5 == 0,
	    .without_hash = data.len % 7 < 3,
	    .separate_key = data.len % 11 < 5};
	struct str message, back;

	ASSERT(!ex_pgp_encrypt(ctx, &o, &by_password, data, &message));
	ASSERT(!ex_pgp_decrypt(ctx, &o, &by_password, message, &back));
	ASSERT(str_eq(data, back));
}

/* A key and a message in a row are split where the key ends. */
static void
as_key(const struct ex_ctx *ctx, struct str bytes)
{
	const struct pgp_options o = {.cipher = ex_pgp_cipher(7)};
	struct cur in = cur_of(bytes);
	struct pgp_packet p = {0};
	struct pgp_key key;
	struct str out;
	size_t len = 0;

	while (in.left && !ex_pgp_packet_get(ctx->arena, &in, &p) &&
	       p.tag != PGP_SESSION_FOR_KEY)
		len = bytes.len - in.left;
	if (!ex_pgp_public_key_read(ctx->arena, bytes, &key))
		(void)ex_pgp_encrypt(
		    ctx, &o, &(struct pgp_secret){.key = &key}, STR("x"), &out);
	if (!ex_pgp_secret_key_read(
		ctx->arena, str_of(bytes.p, len), &by_password.password, &key))
		(void)ex_pgp_decrypt(ctx, &o, &(struct pgp_secret){.key = &key},
		    str_skip(bytes, len), &out);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct str bytes = arena_str(a, str_of(data, size)), out;
	struct ex_env env = ex_env_default;
	const struct ex_ctx ctx = {.arena = a, .env = &env};
	const struct pgp_options o = {0};
	uint8_t counter = 0;

	env.random = count_ev;
	env.arg = &counter;
	(void)ex_pgp_key_id(a, bytes, &out);
	if (str_utf8(bytes, NULL))
		(void)ex_pgp_dearmor(&ctx, bytes, &out);
	(void)ex_pgp_decrypt(&ctx, &o, &by_password, bytes, &out);
	(void)ex_pgp_decrypt(&ctx, &o, &by_password, wrap(a, bytes), &out);
	as_key(&ctx, bytes);
	round_trip(&ctx, bytes);
	arena_free(a);
	return 0;
}
