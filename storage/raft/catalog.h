/* The catalog at a node: a snapshot, rebuilt from applied rows by the leader of
 * the catalog group, followed by everybody else.
 *
 * Snapshots are immutable; code that keeps something of one over a wait pins
 * it. */
#ifndef STORAGE_RAFT_CATALOG_H
#define STORAGE_RAFT_CATALOG_H

#include "storage/raft/group.h"

void st_catalog_init(struct st_node *n);

/* The present snapshot, kept alive until `a` is freed. */
struct cl_catalog *st_catalog_pin(struct st_node *n, struct arena *a);
/* Is this node a member of that group, by what it knows? */
bool st_catalog_is_member(const struct st_node *n, struct st_gid gid);
/* Has it a copy of a slot, or is it to get one? */
bool st_catalog_has_copy(const struct st_node *n, const struct cl_slot_map *s);
/* In a fiber: until the version is at least `version`; false at the deadline,
 * or when the node stops. */
bool st_catalog_wait(struct st_node *n, uint64_t version, uint64_t deadline_us);
/* Whether definitions have just changed, so that more changes are likely to
 * follow. Work that no statement waits for is then done in batches. */
bool st_catalog_in_burst(const struct st_node *n);
/* Pauses between two polls of a burst, unless a request needs a newer catalog
 * or is likely to. */
void st_catalog_pace_polls(struct st_node *n);

/* The catalog group was loaded: its rows become the snapshot, unless a newer
 * one is known. */
struct err *st_catalog_rebuild(
    struct st_node *n, struct arena *a, struct st_group *g);
/* Entries of the catalog group up to `upto` were applied, and are still
 * pending. */
void st_catalog_applied(struct st_node *n, struct st_group *g, uint64_t upto);
/* This node has a copy of the catalog group, or is about to get one. */
void st_catalog_learn(struct st_node *n);
/* In the start fiber: finds out whether it has one. */
void st_catalog_held(struct st_node *n);
/* Has this node a copy of the catalog group that may lead, or know who does? A
 * voter that is taken out gets no more entries, perhaps not even the one that
 * says so: its copy names the leader of that time for ever. */
bool st_catalog_takes_part(struct st_node *n);
/* Objects from a page of another node. */
struct err *st_catalog_adopt(struct st_node *n, struct arena *a,
    uint64_t version, bool full, const struct cl_object_change *objects,
    size_t n_objects);

/* CATALOG_GET: with a wait any node answers from its snapshot, and holds the
 * answer until there is news; without one the answer is exact: only the leader
 * gives it to a member, any node asks the leader for others. */
struct err *st_catalog_get(struct st_node *n, struct arena *a,
    const struct cl_catalog_get *m, bool member, struct cl_catalog_page *out);

/* Where the catalog's members are reached, by comma, in `a`: the leader first
 * if it is known; "" when none is known. */
struct str st_catalog_addrs(struct st_node *n, struct arena *a);

/* Whether the cluster has that feature level, by the node's catalog. */
bool st_catalog_has_level(const struct st_node *n, uint32_t level);

#endif
