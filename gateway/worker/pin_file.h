/* The file in which a gateway remembers the cluster behind its seeds
 * (doc/manual/cluster-identity.md). Real world only. */
#ifndef GATEWAY_WORKER_PIN_FILE_H
#define GATEWAY_WORKER_PIN_FILE_H

#include "base/world.h"
#include "cluster/identity.h"

struct gw_pin_file {
	const char *path, *seeds;
	bool known; /* the file names `cluster` for these very seeds */
	uint8_t cluster[CL_CLUSTER_ID];
	struct str *nodes; /* the addresses of its voting nodes */
	uint32_t n_nodes;
};

/* Reads the file, which may be missing. Any other content is an error, so that
 * a wrong path destroys nothing. */
struct err *gw_pin_file_load(struct gw_pin_file *f, struct arena *a);
/* Starts a fiber that keeps the file up to date with the worker's cluster. A
 * failure is only logged. */
struct gw_worker;
void gw_pin_file_start(struct gw_worker *w);

#endif
