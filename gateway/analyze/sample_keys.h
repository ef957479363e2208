/* A random sample of a table's primary keys. */
#ifndef GATEWAY_ANALYZE_SAMPLE_KEYS_H
#define GATEWAY_ANALYZE_SAMPLE_KEYS_H

#include "gateway/worker/stmt.h"

/* Returns some thousands of the committed keys of a permanent table without
 * partitions, in `a` and in no order. Yields. */
struct err *gw_sample_keys(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct str **keys, uint32_t *n);

#endif
