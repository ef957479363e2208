/* Fits a node's buckets (rows/buckets.h) to the shards, where no write does
 * that. Only the speed of counting depends on it. */
#ifndef STORAGE_RUNTIME_REBUCKET_H
#define STORAGE_RUNTIME_REBUCKET_H

#include "storage/runtime/node_int.h"

/* Starts a fiber for the tables whose shard lists have changed since its last
 * run. That reads all their buckets, which the sweeper must not wait for. */
void st_rebucket(struct st_node *n);
/* Cuts the buckets of a table that a restore has loaded. `scratch` is a root.
 * Yields. Returns false if the disk is full. */
bool st_rebucket_loaded(struct engine *e, struct arena *scratch,
    const struct cl_catalog *c, uint32_t table);

#endif
