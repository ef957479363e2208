/* The first phase of REPAIR CLUSTER: the nodes verify their pages on disk. It
 * precedes the comparison of rows, because reading a damaged page takes a node
 * out of service even if the cluster cannot do without it. */
#ifndef GATEWAY_COMMANDS_CLUSTER_REPAIR_PAGES_H
#define GATEWAY_COMMANDS_CLUSTER_REPAIR_PAGES_H

#include "base/map.h"
#include "gateway/task/task.h"

/* REPAIR CLUSTER repeats its phases, so each tries a node only briefly. */
#define GW_REPAIR_PATIENCE_US 1u

struct gw_page_repair {
	struct map *verified; /* by member id */
	uint64_t rebuilt;     /* replicas of the nodes that were rebuilt */
	/* Of the last call: why a node with replicas was left out, or NULL. */
	const char *skipped;
};

/* Checks the nodes that are not verified yet. If one is damaged, this has it
 * rebuilt and waits for that. XX001: damage remains. */
struct err *gw_repair_pages(
    struct gw_task *t, struct arena *a, struct gw_page_repair *r);

#endif
