/* Runs the balancer of ordered shards at the catalog leader: it surveys the
 * nodes, and proposes what cluster/balancer.h and cluster/carriers.h decide.
 * Only the shards' idle times are lost with the leader. */
#ifndef STORAGE_PLACEMENT_SHARD_DRIVER_H
#define STORAGE_PLACEMENT_SHARD_DRIVER_H

#include "storage/raft/group.h"

void st_shard_driver_start(struct st_node *n);
/* The time between two surveys of a cluster that is in use. */
uint64_t st_survey_period_us(const struct st_conf *conf);

#endif
