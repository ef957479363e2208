/* The part of OpenPGP (RFC 4880) that pgcrypto has: messages that are encrypted
 * with a password or a public key, without signatures. README.md lists the
 * files. Everything is in memory, and every function may poll. */
#ifndef EXPR_EXTENSION_PGCRYPTO_PGP_H
#define EXPR_EXTENSION_PGCRYPTO_PGP_H

#include "expr/extension/pgcrypto/cipher.h"

/* ---- pgp_packet.c ---- */

/* 39000. The messages are PostgreSQL's, since applications compare them. */
struct err *ex_pgp_error(struct arena *a, const char *message);
#define PGP_CORRUPT        "Wrong key or corrupt data"
#define PGP_NO_CIPHER      "Unsupported cipher algorithm"
#define PGP_NO_COMPRESSION "Unsupported compression algorithm"
#define PGP_NO_KEY         "No encryption key found"

enum pgp_tag {
	PGP_SESSION_FOR_KEY = 1,
	PGP_SIGNATURE = 2,
	PGP_SESSION_FOR_PASSWORD = 3,
	PGP_SECRET_KEY = 5,
	PGP_PUBLIC_KEY = 6,
	PGP_SECRET_SUBKEY = 7,
	PGP_COMPRESSED = 8,
	PGP_ENCRYPTED = 9,
	PGP_MARKER = 10,
	PGP_LITERAL = 11,
	PGP_TRUST = 12,
	PGP_USER_ID = 13,
	PGP_PUBLIC_SUBKEY = 14,
	PGP_USER_ATTRIBUTE = 17,
	PGP_ENCRYPTED_WITH_HASH = 18,
	PGP_COMMENT = 61
};

struct pgp_packet {
	enum pgp_tag tag;
	struct cur body;
};

/* Takes the next packet from `in`, which is not empty. */
struct err *ex_pgp_packet_get(
    struct arena *a, struct cur *in, struct pgp_packet *out);
void ex_pgp_packet_put(struct buf *b, enum pgp_tag tag, struct str body);
/* A big number is unsigned and big-endian. */
struct str ex_pgp_number_get(struct cur *c);
void ex_pgp_number_put(struct buf *b, struct str number);
/* The sum of the bytes. */
uint16_t ex_pgp_checksum(struct str bytes);
#define PGP_SHA1_BYTES 20u
struct err *ex_pgp_sha1(
    struct arena *a, struct str prefix, struct str data, struct str *out);

/* ---- pgp_s2k.c: a key from a password ---- */

enum pgp_s2k_mode { PGP_S2K_SIMPLE, PGP_S2K_SALTED, PGP_S2K_ITERATED = 3 };
#define PGP_SALT_BYTES    8u
#define PGP_S2K_COUNT_MIN 1024
#define PGP_S2K_COUNT_MAX 65011712

struct pgp_s2k {
	uint8_t mode, hash;
	struct str salt;
	uint8_t count; /* coded */
};

/* The id of a hash algorithm, or 0. */
uint8_t ex_pgp_hash_named(struct str name);
/* The code of the lowest count that is at least `bytes`. */
uint8_t ex_pgp_s2k_code(uint32_t bytes);
struct err *ex_pgp_s2k_get(struct arena *a, struct cur *c, struct pgp_s2k *out);
void ex_pgp_s2k_put(struct buf *b, const struct pgp_s2k *s);
struct err *ex_pgp_s2k_derive(struct arena *a, const struct pgp_s2k *s,
    struct str password, const struct ex_cipher *cipher, struct str *key);

/* ---- pgp_key.c: public keys ---- */

#define PGP_KEY_ID_BYTES 8u

/* The key of one message. */
struct pgp_session {
	const struct ex_cipher *cipher;
	struct str key;
};

struct pgp_key {
	uint8_t algorithm;
	struct str id;
	struct str modulus;
	struct str exponent;         /* of RSA */
	struct str generator, power; /* of Elgamal */
	struct str secret;           /* the private exponent, if it was read */
};

/* Both read the only subkey that can encrypt. `password` is NULL for none. */
struct err *ex_pgp_public_key_read(
    struct arena *a, struct str bytes, struct pgp_key *out);
struct err *ex_pgp_secret_key_read(struct arena *a, struct str bytes,
    const struct str *password, struct pgp_key *out);
/* Appends the body of a PGP_SESSION_FOR_KEY. */
struct err *ex_pgp_session_seal(const struct ex_ctx *ctx,
    const struct pgp_key *k, const struct pgp_session *s, struct buf *body);
/* Reads such a body. Leaves *out as it is if it is for another key. */
struct err *ex_pgp_session_open(struct arena *a, const struct pgp_key *k,
    struct cur body, struct pgp_session *out);
/* The id of a key, or of a message's key, as pgp_key_id() returns it. */
struct err *ex_pgp_key_id(struct arena *a, struct str bytes, struct str *out);

/* ---- pgp_message.c ---- */

enum pgp_compression { PGP_UNCOMPRESSED, PGP_ZIP, PGP_ZLIB, PGP_BZIP2 };

struct pgp_options {
	const struct ex_cipher *cipher;
	const struct ex_cipher *s2k_cipher; /* NULL: the same */
	int s2k_mode, s2k_count;            /* a count of 0: a random one */
	uint8_t s2k_hash;
	int compression, level;
	bool text, unicode, converts_crlf, without_hash, separate_key;
};

/* What a message is encrypted with: `key`, or if that is NULL `password`. */
struct pgp_secret {
	const struct pgp_key *key;
	struct str password;
};

struct err *ex_pgp_encrypt(const struct ex_ctx *ctx,
    const struct pgp_options *o, const struct pgp_secret *with, struct str data,
    struct str *out);
/* Only `text` and `converts_crlf` of the options count. */
struct err *ex_pgp_decrypt(const struct ex_ctx *ctx,
    const struct pgp_options *o, const struct pgp_secret *with,
    struct str message, struct str *out);

/* ---- pgp_armor.c and pgp_functions.c ---- */

struct err *ex_pgp_dearmor(
    const struct ex_ctx *ctx, struct str text, struct str *out);

extern const struct ex_funcs ex_funcs_armor, ex_funcs_pgp;

#endif
