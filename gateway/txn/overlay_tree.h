/* The ordered map inside a write buffer: a copy-on-write B+tree from table and
 * key to change. Keys are never removed. A tree is its root; NULL is empty. */
#ifndef GATEWAY_TXN_OVERLAY_TREE_H
#define GATEWAY_TXN_OVERLAY_TREE_H

#include "gateway/txn/overlay.h"

/* The sets of changes that a search can be limited to. */
enum gw_tree_set {
	GW_TREE_ALL,
	GW_TREE_WRITES, /* not idle */
	GW_TREE_ROWS,   /* those that leave a row */
	GW_TREE_SETS
};

/* Returns the root of a tree in which c is the change of its key. Nodes of this
 * `turn` are changed in place, and older ones are copied into `pool`. */
struct gw_overlay_node *gw_tree_put(struct arena *pool, uint64_t turn,
    struct gw_overlay_node *root, const struct gw_row_change *c);
/* As gw_tree_put, for a key above all others. */
struct gw_overlay_node *gw_tree_append(struct arena *pool, uint64_t turn,
    struct gw_overlay_node *root, const struct gw_row_change *c);

const struct gw_row_change *gw_tree_find(
    const struct gw_overlay_node *root, uint32_t table, struct str key);
/* The first change of the set at or above the key, or above it; and the last
 * one below the key. Both may belong to another table. */
const struct gw_row_change *gw_tree_from(const struct gw_overlay_node *root,
    enum gw_tree_set set, uint32_t table, struct str key, bool above);
const struct gw_row_change *gw_tree_below(const struct gw_overlay_node *root,
    enum gw_tree_set set, uint32_t table, struct str key);
/* Returns the number of changes below the key. */
size_t gw_tree_rank(
    const struct gw_overlay_node *root, uint32_t table, struct str key);
size_t gw_tree_count(const struct gw_overlay_node *root, enum gw_tree_set set);
/* Returns the sum of gw_change_bytes over all changes. */
size_t gw_tree_bytes(const struct gw_overlay_node *root);

/* Calls fn for the changes of the set whose ranks are in [first, end), in
 * order, until it returns false. Returns false if it did. */
bool gw_tree_walk(const struct gw_overlay_node *root, enum gw_tree_set set,
    size_t first, size_t end,
    bool (*fn)(void *arg, const struct gw_row_change *c), void *arg);

#endif
