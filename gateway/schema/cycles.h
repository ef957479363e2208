/* A gateway's part of deadlock detection. The nodes do not see the waits for
 * users and at gates. Each cycle with such a wait has a schema change or the
 * owner of a gate, which therefore collects the waits of the whole cluster, and
 * acts on what cluster/wait_graph.h decides. */
#ifndef GATEWAY_SCHEMA_CYCLES_H
#define GATEWAY_SCHEMA_CYCLES_H

#include "base/map.h"
#include "cluster/wait_graph.h"
#include "gateway/worker/worker.h"

struct gw_cycles {
	uint32_t pid;
	/* The session's waits for users, which replace those that its worker
	 * shows. There may be none. */
	const struct cl_wait *own;
	uint32_t n_own;
	const uint8_t *resolutions; /* out: an enum cl_resolution for each */
	/* Out: the pids whose waits at the session's gates have to end. */
	struct map *stopped;
};

/* Resolves the cycles through the session, and tells the nodes which of their
 * requests must pass or step back. The waits may be incomplete, and are not of
 * one moment. The results live in `a`. Yields. */
void gw_cycles_resolve(
    struct gw_worker *w, struct arena *a, struct gw_cycles *c);

#endif
