/* The functions of the extensions pgcrypto and uuid-ossp. */
#ifndef EXPR_SCALAR_CRYPTO_H
#define EXPR_SCALAR_CRYPTO_H

#include "expr/func.h"

/* Returns the n-th one, named "extension.function", or NULL past the end. */
const struct ex_func *ex_extension_func_at(size_t n);

struct evp_md_st; /* OpenSSL's EVP_MD */

/* Hashes a short prefix followed by data of any length. It polls. */
struct err *ex_digest(struct arena *a, const struct evp_md_st *md,
    struct str prefix, struct str data, struct str *out);

#endif
