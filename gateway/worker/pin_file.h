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
};

/* Reads the file, which may be missing. Any other content is an error, so that
 * a wrong path destroys nothing. */
struct err *gw_pin_file_load(struct gw_pin_file *f, struct arena *a);
/* In a fiber: replaces the file if it differs. A failure is only logged. */
void gw_pin_file_save(const struct gw_pin_file *f, struct world *w,
    const uint8_t cluster[CL_CLUSTER_ID]);

#endif
