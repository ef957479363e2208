/* Cuts the ordered tables of a backup into shards and deals them to the home
 * groups, before a restore loads any row (doc/internals/backup.md). Pure
 * functions. */
#ifndef CLUSTER_BACKUP_LAYOUT_H
#define CLUSTER_BACKUP_LAYOUT_H

#include "cluster/backup/reader.h"
#include "cluster/carriers.h"

/* The nodes' settings. A limit of 0 turns its rule off. */
struct cl_layout_limits {
	uint64_t shard_bytes;  /* storage.shard_size */
	uint64_t spread_bytes; /* storage.spread_size */
};

struct cl_layout;

/* About the bytes that the rows of a piece take on a node. */
uint64_t cl_layout_weight(const struct cl_piece *p);

/* Takes the sizes from the cut's pieces, and shard bounds from those and from
 * `old`, the cut's catalog. The layout and its results live in `a`. */
struct cl_layout *cl_layout_new(struct arena *a, struct cl_layout_limits limits,
    const struct cl_cut *cut, const struct cl_catalog *old);
/* The same for pieces in key order that no backup has. The old bounds then stay
 * even in a placement with one home group. */
struct cl_layout *cl_layout_of_pieces(struct arena *a,
    struct cl_layout_limits limits, const struct cl_piece *pieces, uint32_t n,
    const struct cl_catalog *old);
/* Adds the rows that have the id `old` in the backup, and `id` in `now`. */
void cl_layout_add(struct cl_layout *l, uint32_t old,
    const struct cl_catalog *now, uint32_t id);

/* Whether the placement's hashed rows are too large for one group. */
bool cl_layout_needs_slots(struct cl_layout *l, uint32_t placement);
/* Gives the placement a home group for each node, if its ordered rows are large
 * or were cut before. Returns whether it has added a group. */
bool cl_layout_add_homes(
    struct cl_layout *l, const struct cl_catalog *c, struct cl_placement *p);
/* Passes the shard lists of the placement's tables to `emit`. Of the other
 * groups than group 0, it uses only those without a node that is down. */
void cl_layout_shards(struct cl_layout *l, const struct cl_placement *p,
    struct cl_down down, void (*emit)(void *arg, struct cl_object o),
    void *arg);

/* For other tables that are about to be filled. The first gives a ranged
 * placement those groups whatever its size. The second lists the home groups
 * that cl_layout_shards would use. */
bool cl_layout_home_for_each_node(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
const uint16_t *cl_layout_homes(struct arena *a, const struct cl_placement *p,
    struct cl_down down, uint32_t *n);

#endif
