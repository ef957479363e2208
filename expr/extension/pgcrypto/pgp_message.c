/* A message is a packet with the session key, and an encrypted packet. That
 * holds a literal packet with the data, which may be inside a compressed one.
 */
#define ZLIB_CONST
#include <openssl/crypto.h>
#include <zlib.h>

#include "base/guard.h"
#include "base/order.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/scalar/crypto.h"

#define PASSWORD_VERSION 4
#define HASHED_VERSION   1
/* The head of the packet with the hash, which the hash covers. */
#define HASH_HEAD   STR("\xd3\x14")
#define PIECE_BYTES (1u << 15)
/* The default counts of S2K have this code and the next 31. */
#define USUAL_COUNT_CODE 96u

/* ---- compression ---- */

/* zlib allocates from the arena, so nothing leaks if a poll does not return. */
static void *
zlib_alloc_ev(void *arena, unsigned items, unsigned size)
{
	return arena_alloc(arena, (size_t)items * size);
}

static void
zlib_free_ev(void *arena, void *p)
{
	UNUSED(arena);
	UNUSED(p);
}

/* Appends all that zlib makes of `in`. A `level` of -1 means decompression. */
static struct err *
run_zlib(const struct ex_ctx *ctx, int algorithm, int level, struct str in,
    struct buf *out)
{
	const int window = algorithm == PGP_ZIP ? -MAX_WBITS : MAX_WBITS;
	z_stream z = {.zalloc = zlib_alloc_ev,
	    .zfree = zlib_free_ev,
	    .opaque = ctx->arena};
	int status;

	if (algorithm != PGP_ZIP && algorithm != PGP_ZLIB)
		return ex_pgp_error(ctx->arena, PGP_NO_COMPRESSION);
	status = level < 0 ? inflateInit2(&z, window)
			   : deflateInit2(&z, level, Z_DEFLATED, window, 8,
				 Z_DEFAULT_STRATEGY);
	while (status == Z_OK) {
		size_t given = u64_min(in.len, PIECE_BYTES);

		guard_poll();
		TRY(ex_room(ctx, out->len));
		z.next_in = (const uint8_t *)in.p;
		z.avail_in = (unsigned)given;
		z.next_out = buf_reserve(out, PIECE_BYTES);
		z.avail_out = PIECE_BYTES;
		status = level < 0 ? inflate(&z, Z_NO_FLUSH)
				   : deflate(&z, given == in.len ? Z_FINISH
								 : Z_NO_FLUSH);
		in = str_skip(in, given - z.avail_in);
		out->len += PIECE_BYTES - z.avail_out;
	}
	return status == Z_STREAM_END ? NULL
				      : ex_pgp_error(ctx->arena, PGP_CORRUPT);
}

/* ---- the encrypted packet ---- */

/* Without a hash, the feedback starts again after the random prefix. */
static struct err *
run_cipher(const struct pgp_session *s, enum ex_direction way, bool hashed,
    struct str in, struct buf *out)
{
	const size_t block = s->cipher->block_bytes;
	const size_t first = hashed ? in.len : block + 2;
	char iv[EX_CIPHER_BLOCK_MAX];

	TRY(ex_cipher_cfb(
	    s->cipher, way, s->key, STR(""), str_of(in.p, first), out));
	if (hashed)
		return NULL;
	memcpy(iv,
	    way == EX_ENCRYPT ? (const char *)out->p + out->len - block
			      : in.p + 2,
	    block);
	return ex_cipher_cfb(s->cipher, way, s->key, str_of(iv, block),
	    str_skip(in, first), out);
}

static struct err *
put_encrypted(const struct ex_ctx *ctx, const struct pgp_session *s,
    bool hashed, struct str packets, struct buf *out)
{
	const size_t block = s->cipher->block_bytes;
	struct buf plain, body;
	uint8_t *prefix;
	struct str hash;

	buf_init(&plain, ctx->arena);
	buf_init(&body, ctx->arena);
	TRY(ex_random_bytes(ctx, block, &prefix));
	(void)buf_reserve(&plain, block + 4 + packets.len + PGP_SHA1_BYTES);
	buf_put(&plain, prefix, block);
	buf_put(&plain, prefix + block - 2, 2);
	buf_str(&plain, packets);
	if (hashed) {
		buf_str(&plain, HASH_HEAD);
		TRY(ex_pgp_sha1(ctx->arena, STR(""), buf_view(&plain), &hash));
		buf_str(&plain, hash);
		buf_u8(&body, HASHED_VERSION);
	}
	TRY(run_cipher(s, EX_ENCRYPT, hashed, buf_view(&plain), &body));
	ex_pgp_packet_put(out, hashed ? PGP_ENCRYPTED_WITH_HASH : PGP_ENCRYPTED,
	    buf_view(&body));
	return NULL;
}

/* Nothing in the plaintext is parsed before the hash is verified. */
static struct err *
get_encrypted(struct arena *a, const struct pgp_session *s,
    struct pgp_packet *p, struct str *packets)
{
	const bool hashed = p->tag == PGP_ENCRYPTED_WITH_HASH;
	const size_t block = s->cipher->block_bytes, head = block + 2;
	const size_t tail = hashed ? HASH_HEAD.len + PGP_SHA1_BYTES : 0;
	struct buf plain;
	struct str hash;
	bool intact;

	if ((hashed && cur_u8(&p->body) != HASHED_VERSION) ||
	    p->body.left < head + tail)
		return ex_pgp_error(a, PGP_CORRUPT);
	buf_init(&plain, a);
	TRY(run_cipher(
	    s, EX_DECRYPT, hashed, str_of(p->body.p, p->body.left), &plain));
	intact = memcmp(plain.p + block - 2, plain.p + block, 2) == 0;
	if (hashed) {
		size_t covered = plain.len - PGP_SHA1_BYTES;

		TRY(ex_pgp_sha1(a, STR(""), str_of(plain.p, covered), &hash));
		intact &= !CRYPTO_memcmp(plain.p + covered, hash.p, hash.len);
		intact &= !memcmp(plain.p + plain.len - tail, HASH_HEAD.p, 2);
	}
	*packets = str_of(plain.p + head, plain.len - head - tail);
	return intact ? NULL : ex_pgp_error(a, PGP_CORRUPT);
}

/* ---- encrypting ---- */

static struct err *
put_data(const struct ex_ctx *ctx, const struct pgp_options *o, struct str data,
    struct buf *out)
{
	struct buf body;

	buf_init(&body, ctx->arena);
	buf_u8(&body, !o->text ? 'b' : o->unicode ? 'u' : 't');
	buf_u8(&body, 0);   /* the length of a file name */
	buf_be32(&body, 0); /* the file's time */
	if (!o->text || !o->converts_crlf)
		buf_str(&body, data);
	for (size_t i = 0; o->text && o->converts_crlf && i < data.len; i++) {
		guard_poll();
		if (data.p[i] == '\n')
			buf_u8(&body, '\r');
		buf_u8(&body, (uint8_t)data.p[i]);
	}
	ex_pgp_packet_put(out, PGP_LITERAL, buf_view(&body));
	/* Otherwise the message could not be decompressed. */
	TRY(ex_room(ctx, out->len));
	if (o->compression == PGP_UNCOMPRESSED || o->level == 0)
		return NULL;
	body.len = 0;
	buf_u8(&body, (uint8_t)o->compression);
	TRY(run_zlib(ctx, o->compression, o->level, buf_view(out), &body));
	out->len = 0;
	ex_pgp_packet_put(out, PGP_COMPRESSED, buf_view(&body));
	return NULL;
}

/* Unless the options ask for a separate one, the password's key becomes the
 * session key. */
static struct err *
seal_by_password(const struct ex_ctx *ctx, const struct pgp_options *o,
    struct str password, struct pgp_session *s, struct buf *body)
{
	const struct ex_cipher *cipher =
	    o->separate_key && o->s2k_cipher ? o->s2k_cipher : o->cipher;
	struct pgp_s2k s2k = {(uint8_t)o->s2k_mode, o->s2k_hash, STR(""), 0};
	struct buf plain;
	uint8_t *random;
	struct str key;

	TRY(ex_random_bytes(ctx, PGP_SALT_BYTES + 1, &random));
	if (s2k.mode != PGP_S2K_SIMPLE)
		s2k.salt = str_of(random + 1, PGP_SALT_BYTES);
	s2k.count = o->s2k_count ? ex_pgp_s2k_code((uint32_t)o->s2k_count)
				 : (uint8_t)(USUAL_COUNT_CODE + random[0] % 32);
	TRY(ex_pgp_s2k_derive(ctx->arena, &s2k, password, cipher, &key));
	buf_u8(body, PASSWORD_VERSION);
	buf_u8(body, cipher->pgp_id);
	ex_pgp_s2k_put(body, &s2k);
	if (!o->separate_key) {
		s->key = key;
		return NULL;
	}
	buf_init(&plain, ctx->arena);
	buf_u8(&plain, s->cipher->pgp_id);
	buf_str(&plain, s->key);
	return ex_cipher_cfb(
	    cipher, EX_ENCRYPT, key, STR(""), buf_view(&plain), body);
}

struct err *
ex_pgp_encrypt(const struct ex_ctx *ctx, const struct pgp_options *o,
    const struct pgp_secret *with, struct str data, struct str *out)
{
	struct pgp_session s = {.cipher = o->cipher};
	struct buf sealed, packets, message;
	uint8_t *random;

	buf_init(&sealed, ctx->arena);
	buf_init(&packets, ctx->arena);
	buf_init(&message, ctx->arena);
	TRY(ex_random_bytes(ctx, s.cipher->key_bytes, &random));
	s.key = str_of(random, s.cipher->key_bytes);
	TRY(with->key ? ex_pgp_session_seal(ctx, with->key, &s, &sealed)
		      : seal_by_password(ctx, o, with->password, &s, &sealed));
	ex_pgp_packet_put(&message,
	    with->key ? PGP_SESSION_FOR_KEY : PGP_SESSION_FOR_PASSWORD,
	    buf_view(&sealed));
	TRY(put_data(ctx, o, data, &packets));
	TRY(put_encrypted(
	    ctx, &s, !o->without_hash, buf_view(&packets), &message));
	*out = buf_view(&message);
	return ex_room(ctx, out->len);
}

/* ---- decrypting ---- */

static struct err *
open_by_password(struct arena *a, struct str password, struct cur body,
    struct pgp_session *s)
{
	struct pgp_s2k s2k;
	struct buf plain;

	if (cur_u8(&body) != PASSWORD_VERSION)
		return ex_pgp_error(a, PGP_CORRUPT);
	s->cipher = ex_pgp_cipher(cur_u8(&body));
	TRY(ex_pgp_s2k_get(a, &body, &s2k));
	if (!s->cipher)
		return ex_pgp_error(a, PGP_NO_CIPHER);
	TRY(ex_pgp_s2k_derive(a, &s2k, password, s->cipher, &s->key));
	if (!body.left)
		return NULL;
	buf_init(&plain, a);
	TRY(ex_cipher_cfb(s->cipher, EX_DECRYPT, s->key, STR(""),
	    str_of(body.p, body.left), &plain));
	s->cipher = ex_pgp_cipher(plain.p[0]);
	s->key = str_skip(buf_view(&plain), 1);
	return s->cipher && s->key.len == s->cipher->key_bytes
		   ? NULL
		   : ex_pgp_error(a, PGP_CORRUPT);
}

/* Reads the packets up to the encrypted one, which it leaves in *p. The first
 * session key that is meant for `with` counts. */
static struct err *
find_session(struct arena *a, const struct pgp_secret *with, struct cur *in,
    struct pgp_session *s, struct pgp_packet *p)
{
	bool has_recipient = false;

	*s = (struct pgp_session){0};
	while (in->left) {
		TRY(ex_pgp_packet_get(a, in, p));
		switch (p->tag) {
		case PGP_SESSION_FOR_KEY:
			has_recipient = true;
			if (with->key && !s->cipher)
				TRY(ex_pgp_session_open(
				    a, with->key, p->body, s));
			break;
		case PGP_SESSION_FOR_PASSWORD:
			if (!with->key && !s->cipher)
				TRY(open_by_password(
				    a, with->password, p->body, s));
			break;
		case PGP_MARKER:
			break;
		case PGP_ENCRYPTED:
		case PGP_ENCRYPTED_WITH_HASH:
			if (s->cipher)
				return NULL;
			return ex_pgp_error(a, with->key && has_recipient
						   ? "Wrong key"
						   : PGP_CORRUPT);
		default:
			return ex_pgp_error(a, PGP_CORRUPT);
		}
	}
	return ex_pgp_error(a, PGP_CORRUPT);
}

static struct err *
only_packet(struct arena *a, struct str bytes, struct pgp_packet *p)
{
	struct cur in = cur_of(bytes);

	TRY(ex_pgp_packet_get(a, &in, p));
	return in.left ? ex_pgp_error(a, PGP_CORRUPT) : NULL;
}

static struct err *
decompress(const struct ex_ctx *ctx, struct pgp_packet *p)
{
	int algorithm = cur_u8(&p->body);
	struct str packed = cur_bytes(&p->body, p->body.left);
	struct buf plain;

	if (algorithm == PGP_UNCOMPRESSED)
		return only_packet(ctx->arena, packed, p);
	buf_init(&plain, ctx->arena);
	TRY(run_zlib(ctx, algorithm, -1, packed, &plain));
	return only_packet(ctx->arena, buf_view(&plain), p);
}

static struct str
without_crlf(struct arena *a, struct str text)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < text.len; i++) {
		guard_poll();
		if (!str_has_prefix(str_skip(text, i), STR("\r\n")))
			buf_u8(&b, (uint8_t)text.p[i]);
	}
	return buf_view(&b);
}

struct err *
ex_pgp_decrypt(const struct ex_ctx *ctx, const struct pgp_options *o,
    const struct pgp_secret *with, struct str message, struct str *out)
{
	struct cur in = cur_of(message);
	struct arena *a = ctx->arena;
	struct pgp_packet p = {0};
	struct str packets = {0};
	struct pgp_session s;
	uint8_t format;

	TRY(find_session(a, with, &in, &s, &p));
	if (in.left)
		return ex_pgp_error(a, PGP_CORRUPT);
	TRY(get_encrypted(a, &s, &p, &packets));
	TRY(only_packet(a, packets, &p));
	if (p.tag == PGP_COMPRESSED)
		TRY(decompress(ctx, &p));
	format = cur_u8(&p.body);
	(void)cur_bytes(&p.body, cur_u8(&p.body) + 4u); /* name and time */
	*out = cur_bytes(&p.body, p.body.left);
	if (p.tag != PGP_LITERAL || !cur_ok(&p.body))
		return ex_pgp_error(a, PGP_CORRUPT);
	if (o->text && format != 't' && format != 'u')
		return ex_pgp_error(a, "Not text data");
	if (o->text && o->converts_crlf)
		*out = without_crlf(a, *out);
	return NULL;
}
