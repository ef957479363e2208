/* The functions of the extensions pgcrypto and uuid-ossp. */
#ifndef EXPR_SCALAR_CRYPTO_H
#define EXPR_SCALAR_CRYPTO_H

#include "expr/func.h"

/* Returns the n-th one, named "extension.function", or NULL past the end. */
const struct ex_func *ex_extension_func_at(size_t n);

#endif
