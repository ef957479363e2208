/* Decides when the removed entries of indexes are merged
 * (rows/history_merge.h). Only old snapshots profit, so a node merges nothing
 * unless a session holds one, or a reader has met too many runs. */
#ifndef STORAGE_INDEX_ENTRY_RUNS_H
#define STORAGE_INDEX_ENTRY_RUNS_H

#include "storage/runtime/node_int.h"

/* In the sweeper. It returns after a bounded time. */
void st_entry_runs_sweep(struct st_node *n);

#endif
