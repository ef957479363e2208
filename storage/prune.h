/* The node's upkeep of its history (rows/history.h). */
#ifndef STORAGE_PRUNE_H
#define STORAGE_PRUNE_H

#include "storage/runtime/node_int.h"

/* In the start fiber, before any group is loaded: finds the newest stamp on
 * disk, and opens the history. */
struct err *st_prune_start(struct st_node *n, struct arena *a);
/* At the start of a sweep: records what the node keeps, and learns the holds.
 */
void st_prune_prepare(struct st_node *n, struct arena *a);
/* In the sweeper: removes the history that nothing needs any more. */
void st_prune(struct st_node *n);

#endif
