/* The node's snapshot of the catalog, which member/catalog.h replaces.
 * Snapshots are immutable; code that uses one across a wait pins it. */
#ifndef STORAGE_RUNTIME_CATALOG_H
#define STORAGE_RUNTIME_CATALOG_H

#include "storage/runtime/node_int.h"

/* Whether the cluster has that feature level, by the node's catalog. */
bool st_catalog_has_level(const struct st_node *n, uint32_t level);
/* The present snapshot, kept alive until `a` is freed. */
struct cl_catalog *st_catalog_pin(struct st_node *n, struct arena *a);
/* Is this node a member of that group, by what it knows? */
bool st_catalog_is_member(const struct st_node *n, struct st_gid gid);
/* Has it a copy of a slot, or is it to get one? */
bool st_catalog_has_copy(const struct st_node *n, const struct cl_slot_map *s);
/* This node has a copy of the catalog group, or is about to get one. */
void st_catalog_learn(struct st_node *n);
/* In a fiber: until the version is at least `version`; false at the deadline,
 * or when the node stops. */
bool st_catalog_wait(struct st_node *n, uint64_t version, uint64_t deadline_us);
/* Like st_catalog_wait, but gives up early on the minority side of a partition,
 * so that the sender of the request can ask another node. */
bool st_catalog_await(
    struct st_node *n, uint64_t catalog, uint64_t deadline_us);
/* Whether definitions have just changed, so that more changes are likely to
 * follow. Work that no statement waits for is then done in batches. */
bool st_catalog_in_burst(const struct st_node *n);

#endif
