/* Batched catalog fetches for a worker that serves no sessions. */
#ifndef GATEWAY_WORKER_CATALOG_PACE_H
#define GATEWAY_WORKER_CATALOG_PACE_H

#include "gateway/worker/catalog.h"

/* From now on the cache pauses briefly after each fetch, unless a fiber waits
 * for a newer catalog. */
void gw_catalog_pace_polls(struct gw_catalog *c);

#endif
