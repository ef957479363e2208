/* The bounds of ordered shards (cluster/shards.h) as text. */
#ifndef EXPR_SHARD_BOUND_H
#define EXPR_SHARD_BOUND_H

#include "cluster/catalog.h"
#include "expr/type.h"

/* Appends the key's values, separated by commas. Bytes that are no value are
 * shown in hexadecimal. */
void ex_shard_bound_text(struct buf *b, struct arena *a,
    const struct ex_env *env, const struct cl_catalog *c,
    const struct cl_table *t, struct str key);

#endif
