/* Chooses the replicas of a ranged placement's groups. A ring spreads a few
 * groups unevenly, so this starts from the present replicas and changes as few
 * as balance requires. */
#ifndef CLUSTER_SPREAD_H
#define CLUSTER_SPREAD_H

#include "cluster/catalog.h"

/* `groups` lists the present replicas (possibly none) and gets the wanted ones,
 * without regard to leaders: `copies` each, or all nodes that stay if those are
 * fewer. A group's replicas are spread over the zones as evenly as possible;
 * within that, no node has two replicas more than another that could take one.
 * A result is returned unchanged when it is given again. */
void cl_spread(struct arena *a, const struct cl_catalog *c, uint32_t copies,
    struct cl_slot_map *groups, uint32_t n);

#endif
