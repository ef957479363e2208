/* A node's reports on shards, for skaidb.shards. The balancer gets those on
 * ordered shards only. */
#ifndef STORAGE_PLACEMENT_SHARD_STATS_H
#define STORAGE_PLACEMENT_SHARD_STATS_H

#include "storage/raft/group.h"

/* SHARD_STATS_GET. It covers the groups that the node leads, and those of its
 * groups that have no leader, so that asking causes no election. Yields. */
struct cl_shard_stats *st_shard_stats(struct st_node *n, struct arena *a,
    const struct cl_shard_stats_get *m, uint64_t catalog, uint64_t deadline_us);
/* SHARD_CUTS_GET. Yields. */
struct cl_shard_cuts *st_shard_cuts(
    struct st_node *n, struct arena *a, const struct cl_shard_cuts_get *m);

/* Whether the balancer's last survey may be outdated by this node's work. */
bool st_shard_stats_changed(const struct st_node *n);

#endif
