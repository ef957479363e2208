/* Keeps the node's snapshot of the catalog current. A replica of the catalog's
 * group builds it from applied rows, and other nodes fetch it. */
#ifndef STORAGE_MEMBER_CATALOG_H
#define STORAGE_MEMBER_CATALOG_H

#include "storage/raft/group.h"
#include "storage/runtime/catalog.h"

void st_catalog_init(struct st_node *n);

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

#endif
