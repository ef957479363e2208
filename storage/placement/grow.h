/* Decides when a ranged placement needs more Raft groups (split.h): to spread
 * its rows over the nodes, because its groups are large, or because one leader
 * serves a load that several could share. */
#ifndef STORAGE_PLACEMENT_GROW_H
#define STORAGE_PLACEMENT_GROW_H

#include "cluster/ddl.h"
#include "storage/raft/group.h"

void st_grow_start(struct st_node *n);

/* At the catalog leader: adds to `d` the splits that placements need for the
 * nodes that `d` leaves. While a node is down it adds none, because a node that
 * joins then is probably a replacement, and groups do not merge. Returns
 * whether it added any. */
bool st_grow_spread(struct st_node *n, struct cl_ddl *d);

/* SPLIT_WANTED. Only the catalog leader acts on it. */
void st_grow_serve(
    struct st_node *n, struct arena *a, const struct cl_split_wanted *m);

/* Counts a request that `g` serves: one within the slot of `key`, or, with an
 * empty key, one that spans slots. */
void st_grow_note(struct st_group *g, struct str key);
void st_grow_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n);

#endif
