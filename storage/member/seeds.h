/* Keeps a node out of the wrong cluster.  A node that was initialized again
 * forms a cluster of its own, with the old cluster's key and at a member's
 * address, so an address alone does not say which cluster is meant. */
#ifndef STORAGE_MEMBER_SEEDS_H
#define STORAGE_MEMBER_SEEDS_H

#include "storage/runtime/node_int.h"

/* In the start fiber, once the identity is loaded: refuses a data directory
 * that contradicts cluster.id, and refuses --init where the other settings show
 * that a cluster exists already. */
struct err *st_seeds_check(struct st_node *n, struct arena *a);

/* In a fiber: the addresses of `join` that lead to the right cluster, separated
 * by commas. That is the cluster of cluster.id, else that of the inviting node,
 * else that of most addresses. A tie is a configuration error; 57P03 means that
 * no address leads there now. */
struct err *st_seeds_to_join(
    struct st_node *n, struct arena *a, struct str *out);

#endif
