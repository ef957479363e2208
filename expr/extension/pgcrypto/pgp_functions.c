/* The SQL functions for PGP messages, and their options. */
#include "base/ascii.h"
#include "base/guard.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/type_impl.h"

#define ILLEGAL "Illegal argument to function"

/* ---- options: "name=value, ..." ---- */

/* Takes a word in lower case, and the spaces around it. */
static struct str
take_word(struct arena *a, struct str *rest)
{
	struct buf word;
	bool ended = false;

	buf_init(&word, a);
	for (; rest->len; *rest = str_skip(*rest, 1)) {
		char c = rest->p[0];

		guard_poll();
		if (c == ' ' || c == '\t' || c == '\n')
			ended = word.len;
		else if (ended || c == '=' || c == ',')
			break;
		else
			buf_u8(&word,
			    (uint8_t)(ascii_is_letter(c) ? c | 0x20 : c));
	}
	return buf_view(&word);
}

/* As in PostgreSQL, the leading digits count, and no digit means 0. */
static int
number_of(struct str text)
{
	bool negative = text.p[0] == '-';
	int n = 0;

	for (size_t i = negative || text.p[0] == '+';
	     i < text.len && ascii_is_digit(text.p[i]) &&
	     n <= PGP_S2K_COUNT_MAX;
	     i++)
		n = n * 10 + (text.p[i] - '0');
	return negative ? -n : n;
}

static const char *
set_number(int *field, int value, int least, int most)
{
	*field = value;
	return value < least || value > most ? ILLEGAL : NULL;
}

static const char *
set_cipher(const struct ex_cipher **field, struct str name)
{
	*field = ex_pgp_cipher_named(name);
	return *field ? NULL : PGP_NO_CIPHER;
}

static bool *
flag_named(struct pgp_options *o, struct str name)
{
	return str_eq(name, STR("convert-crlf"))   ? &o->converts_crlf
	       : str_eq(name, STR("disable-mdc"))  ? &o->without_hash
	       : str_eq(name, STR("sess-key"))     ? &o->separate_key
	       : str_eq(name, STR("unicode-mode")) ? &o->unicode
						   : NULL;
}

/* Returns the message of an error, or NULL. */
static const char *
set_option(struct pgp_options *o, struct str name, struct str value)
{
	bool *flag = flag_named(o, name);
	int n = number_of(value);

	if (str_eq(name, STR("cipher-algo")))
		return set_cipher(&o->cipher, value);
	if (str_eq(name, STR("s2k-cipher-algo")))
		return set_cipher(&o->s2k_cipher, value);
	if (str_eq(name, STR("compress-algo")))
		return set_number(&o->compression, n, 0, PGP_BZIP2);
	if (str_eq(name, STR("compress-level")))
		return set_number(&o->level, n, 0, 9);
	if (str_eq(name, STR("s2k-mode")) && n != 2)
		return set_number(&o->s2k_mode, n, 0, PGP_S2K_ITERATED);
	if (str_eq(name, STR("s2k-count")) && o->s2k_mode == PGP_S2K_ITERATED)
		return set_number(
		    &o->s2k_count, n, PGP_S2K_COUNT_MIN, PGP_S2K_COUNT_MAX);
	if (str_eq(name, STR("s2k-digest-algo"))) {
		o->s2k_hash = ex_pgp_hash_named(value);
		return o->s2k_hash ? NULL : "Unsupported digest algorithm";
	}
	if (flag)
		*flag = n != 0;
	return flag ? NULL : ILLEGAL;
}

static struct err *
read_options(struct arena *a, struct str text, struct pgp_options *o)
{
	*o = (struct pgp_options){.cipher = ex_pgp_cipher_named(STR("aes128")),
	    .s2k_mode = PGP_S2K_ITERATED,
	    .s2k_hash = ex_pgp_hash_named(STR("sha1")),
	    .level = 6};
	while (text.len) {
		struct str name = take_word(a, &text), value = {0};
		const char *wrong = ILLEGAL;

		if (str_take_char(&text, '='))
			value = take_word(a, &text);
		if (value.len && (!text.len || str_take_char(&text, ',')))
			wrong = set_option(o, name, value);
		if (wrong)
			return ex_pgp_error(a, wrong);
	}
	return NULL;
}

/* ---- the functions ---- */

static struct str
optional(const struct val *args, uint32_t n, uint32_t at)
{
	return at < n ? args[at].u.s : STR("");
}

/* The arguments are the data, the password or public key, and the options. */
struct encryption {
	const struct ex_ctx *ctx;
	const struct val *args;
	uint32_t n;
	struct val *out;
};

static struct err *
run_encryption(void *arg)
{
	const struct encryption *x = arg;
	struct pgp_secret with = {.password = x->args[1].u.s};
	struct arena *a = x->ctx->arena;
	struct pgp_options o;
	struct pgp_key key;

	TRY(read_options(a, optional(x->args, x->n, 2), &o));
	o.text = x->args[0].type != EX_BYTEA;
	if (x->args[1].type == EX_BYTEA) {
		TRY(ex_pgp_public_key_read(a, x->args[1].u.s, &key));
		with.key = &key;
	} else if (!with.password.len) {
		return ex_pgp_error(a, ILLEGAL);
	}
	x->out->null = false;
	return ex_pgp_encrypt(x->ctx, &o, &with, x->args[0].u.s, &x->out->u.s);
}

/* A volatile function is called outside guards, where polls do nothing. */
BODY(encrypt_message)
{
	return guard_run_ambient(ctx->arena, run_encryption,
	    &(struct encryption){ctx, args, n, out});
}

static struct err *
decrypt_with(const struct ex_ctx *ctx, const struct pgp_secret *with,
    struct str message, struct str options, struct val *out)
{
	struct pgp_options o;

	TRY(read_options(ctx->arena, options, &o));
	o.text = out->type != EX_BYTEA;
	out->null = false;
	TRY(ex_pgp_decrypt(ctx, &o, with, message, &out->u.s));
	return o.text ? ex_check_utf8(ctx->arena, out->u.s) : NULL;
}

BODY(sym_decrypt)
{
	if (!args[1].u.s.len)
		return ex_pgp_error(ctx->arena, ILLEGAL);
	return decrypt_with(ctx, &(struct pgp_secret){NULL, args[1].u.s},
	    args[0].u.s, optional(args, n, 2), out);
}

/* The arguments are the message, the key, its password, and the options. */
BODY(pub_decrypt)
{
	struct pgp_key key;

	TRY(ex_pgp_secret_key_read(
	    ctx->arena, args[1].u.s, n > 2 ? &args[2].u.s : NULL, &key));
	return decrypt_with(ctx, &(struct pgp_secret){.key = &key}, args[0].u.s,
	    optional(args, n, 3), out);
}

BODY(key_id)
{
	UNUSED(n);
	out->null = false;
	return ex_pgp_key_id(ctx->arena, args[0].u.s, &out->u.s);
}

#define B EX_BYTEA
#define T EX_TEXT
#define ENCRYPT(id, name, ...)                                                 \
	FN_VOLATILE_IS(EX_NO_EFFECT, id, "pgcrypto.pgp_" name,                 \
	    encrypt_message, B, __VA_ARGS__)
#define DECRYPT(id, name, body, ...)                                           \
	FN(id, "pgcrypto.pgp_" name, body, __VA_ARGS__)
static const struct ex_func funcs[] = {
    ENCRYPT(2170020, "sym_encrypt", T, T),
    ENCRYPT(2170021, "sym_encrypt", T, T, T),
    ENCRYPT(2170022, "sym_encrypt_bytea", B, T),
    ENCRYPT(2170023, "sym_encrypt_bytea", B, T, T),
    ENCRYPT(2170024, "pub_encrypt", T, B),
    ENCRYPT(2170025, "pub_encrypt", T, B, T),
    ENCRYPT(2170026, "pub_encrypt_bytea", B, B),
    ENCRYPT(2170027, "pub_encrypt_bytea", B, B, T),
    DECRYPT(2170030, "sym_decrypt", sym_decrypt, T, B, T),
    DECRYPT(2170031, "sym_decrypt", sym_decrypt, T, B, T, T),
    DECRYPT(2170032, "sym_decrypt_bytea", sym_decrypt, B, B, T),
    DECRYPT(2170033, "sym_decrypt_bytea", sym_decrypt, B, B, T, T),
    DECRYPT(2170034, "pub_decrypt", pub_decrypt, T, B, B),
    DECRYPT(2170035, "pub_decrypt", pub_decrypt, T, B, B, T),
    DECRYPT(2170036, "pub_decrypt", pub_decrypt, T, B, B, T, T),
    DECRYPT(2170037, "pub_decrypt_bytea", pub_decrypt, B, B, B),
    DECRYPT(2170038, "pub_decrypt_bytea", pub_decrypt, B, B, B, T),
    DECRYPT(2170039, "pub_decrypt_bytea", pub_decrypt, B, B, B, T, T),
    FN(2170040, "pgcrypto.pgp_key_id", key_id, T, B),
};
EX_FUNCS(ex_funcs_pgp);
