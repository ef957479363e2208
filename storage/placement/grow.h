/* Decides when a ranged placement needs more Raft groups (split.h): because it
 * is large enough to use all nodes, because its groups are large, or because
 * one leader serves a load that several could share. */
#ifndef STORAGE_PLACEMENT_GROW_H
#define STORAGE_PLACEMENT_GROW_H

#include "storage/raft/group.h"

void st_grow_start(struct st_node *n);

/* Returns the bytes of a group's live rows on this node. Yields. */
uint64_t st_replica_bytes(
    struct st_node *n, const struct cl_catalog *c, struct st_gid gid);
/* The same without those of ordered tables. */
uint64_t st_replica_hashed_bytes(
    struct st_node *n, const struct cl_catalog *c, struct st_gid gid);
/* Returns the least time between two periodic walks over all relations. It
 * grows with the catalog, so that their share of the processor does not. */
uint64_t st_walk_pause_us(const struct cl_catalog *c);

/* SPLIT_WANTED. Only the catalog leader acts on it. */
void st_grow_serve(
    struct st_node *n, struct arena *a, const struct cl_split_wanted *m);

#endif
