/* Compares column values between processes without sending them. */
#ifndef EXPR_DIGEST_H
#define EXPR_DIGEST_H

#include "expr/type.h"

/* Adds a hash of the value's stored form and the column's id to *sum. Returns
 * false if its type has no such form. `a` is scratch memory. */
bool ex_value_digest(
    struct arena *a, uint32_t column, struct val v, uint64_t *sum);

#endif
