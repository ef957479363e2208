/* The warning about a cluster that has several nodes but keeps each row on only
 * one of them. */
#ifndef CLUSTER_REDUNDANCY_H
#define CLUSTER_REDUNDANCY_H

#include "cluster/catalog.h"

#define CL_SINGLE_REPLICA_WARNING                                              \
	"the cluster has several nodes but keeps only one replica of each "    \
	"row, so losing any node loses data"
#define CL_SINGLE_REPLICA_FIX "ALTER CLUSTER SET (replication = 3)"

/* True if the cluster's replication factor is 1 and it has at least two nodes,
 * not counting witnesses and nodes that are being removed. */
bool cl_single_replica(const struct cl_catalog *c);

struct world;
/* Logs the warning each time the condition becomes true. The caller keeps
 * *warned, initially false, between calls. */
void cl_single_replica_warn(
    struct world *w, const struct cl_catalog *c, bool *warned);

#endif
