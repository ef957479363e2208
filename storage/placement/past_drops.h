/* Learns from the history of the catalog which tables were dropped when, and in
 * which placement their rows are. A node that was down, or is new, has not seen
 * that happen. The result goes to runtime/dropped.h. */
#ifndef STORAGE_PLACEMENT_PAST_DROPS_H
#define STORAGE_PLACEMENT_PAST_DROPS_H

#include "cluster/msg.h"
#include "storage/runtime/node_int.h"

/* In a fiber: answers PAST_DROPS_GET from this node's catalog replica. */
void st_past_drops_serve(struct st_node *n, struct arena *a, cl_stamp since,
    struct cl_past_drops *out);
/* In a fiber: fetches what is missing, for at most a second. Returns
 * st_dropped_covers for that catalog version. */
bool st_past_drops_learn(struct st_node *n, uint64_t version);
/* The same for a resynchronization, which must not depend on the catalog's
 * nodes without need: if no hold keeps dropped tables, it gives them up. */
bool st_past_drops_settle(struct st_node *n, uint64_t version);

#endif
