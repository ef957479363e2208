/* Hashes, base64, random bytes and UUIDs, for built-in functions and
 * extensions. */
#ifndef EXPR_SCALAR_CRYPTO_H
#define EXPR_SCALAR_CRYPTO_H

#include "expr/func.h"

#define EX_UUID_BYTES 16

struct evp_md_st; /* OpenSSL's EVP_MD */

/* Hashes a short prefix followed by data of any length. It polls. */
struct err *ex_digest(struct arena *a, const struct evp_md_st *md,
    struct str prefix, struct str data, struct str *out);
/* As encode() and decode(): each line of 76 characters ends with a newline. */
void ex_put_base64(struct buf *b, struct str s);
struct err *ex_get_base64(
    const struct ex_ctx *ctx, struct str s, struct buf *b);
/* 0A000 without a session. */
struct err *ex_random_bytes(const struct ex_ctx *ctx, size_t n, uint8_t **out);
/* Sets the version and variant bits in p, and makes it the result. */
void ex_set_uuid(struct val *out, uint8_t *p, unsigned version);
/* The body of a function that returns a UUID of version 4. */
struct err *ex_uuid_random(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);

#endif
