/* Records large steps and leads of the cluster time in the catalog, from where
 * they reach backups and gateways (doc/internals/clocks.md).
 *
 *   cl_cluster.clock_steps    the catalog leader's steps, by cl_time_put
 *   cl_cluster.lead_until_us  the calendar time at which the last lead ends */
#ifndef STORAGE_PLACEMENT_CLOCK_HISTORY_H
#define STORAGE_PLACEMENT_CLOCK_HISTORY_H

#include "storage/runtime/node_int.h"

/* In the sweeper of each node. It may yield. */
void st_clock_history_sweep(struct st_node *n, struct arena *a);

#endif
