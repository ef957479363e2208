/* Fits a node's buckets (rows/buckets.h) to the shards, where no write does
 * that. Only the speed of counting depends on it. In a fiber. */
#ifndef STORAGE_RUNTIME_REBUCKET_H
#define STORAGE_RUNTIME_REBUCKET_H

#include "storage/runtime/node_int.h"

/* Handles the tables whose shard lists have changed since the last call. */
void st_rebucket(struct st_node *n, const struct cl_catalog *c);
/* Cuts the buckets of a table that a restore has loaded. `scratch` is a root.
 * Returns false if the disk is full. */
bool st_rebucket_loaded(struct engine *e, struct arena *scratch,
    const struct cl_catalog *c, uint32_t table);

#endif
