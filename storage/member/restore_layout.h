/* Spreads a restored cluster's rows over its nodes, before any are loaded
 * (doc/internals/backup.md). Every node computes the same layout. */
#ifndef STORAGE_MEMBER_RESTORE_LAYOUT_H
#define STORAGE_MEMBER_RESTORE_LAYOUT_H

#include "cluster/backup/reader.h"
#include "cluster/catalog.h"
#include "storage/member/restore_catalog.h"

struct st_layout;

/* Takes the sizes from the cut's pieces, and shard bounds from those and from
 * `old`, the cut's catalog. `now` has each table in its final placement. */
struct st_layout *st_layout_new(const struct st_restored_catalog *r,
    const struct cl_catalog *old, const struct cl_catalog *now);
/* Passes the placement with its groups and their replicas to `emit`, and also
 * the shard lists of its tables. `c` has the nodes and the earlier placements.
 */
void st_layout_place(struct st_layout *l, const struct cl_catalog *c,
    struct cl_placement p, void (*emit)(void *arg, struct cl_object o),
    void *arg);

/* Whether a replica on that node may own a row of the piece. */
bool st_layout_needs(
    const struct cl_catalog *c, uint32_t member, const struct cl_piece *piece);

#endif
