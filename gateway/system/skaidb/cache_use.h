/* How often the page caches of the nodes' engines had a page. */
#ifndef GATEWAY_SYSTEM_SKAIDB_CACHE_USE_H
#define GATEWAY_SYSTEM_SKAIDB_CACHE_USE_H

#include "gateway/worker/stmt.h"

/* The sums over the nodes that answer, each since its process started. */
struct gw_cache_use {
	bool known; /* some node has reported */
	int64_t hits, misses;
};

/* Asks all nodes, and waits up to a second. Fails only if the statement ends.
 */
struct err *gw_cache_use_read(
    struct gw_stmt *s, struct arena *a, struct gw_cache_use *out);

#endif
