/* Chooses the replicas of a ranged placement's groups. A ring spreads a few
 * groups unevenly, so this starts from the present replicas and changes as few
 * as balance requires. */
#ifndef CLUSTER_SPREAD_H
#define CLUSTER_SPREAD_H

#include "base/map.h"
#include "cluster/catalog.h"

/* A node's part in the groups of some placements. */
struct cl_share {
	uint32_t replicas, leads;
};

/* A placement with too few groups to use all its nodes is balanced together
 * with the older placements that have as few. Returns their struct cl_share by
 * member id; the map is empty for any other placement. No placement yields to a
 * newer one, so the choices converge. */
struct map *cl_spread_older(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p);

/* `groups` lists the present replicas (possibly none) of the placement's groups
 * and gets the wanted ones, in no order of leadership: `copies` each, or all
 * nodes that the placement may use if those are fewer. In order of priority:
 *
 * 1. A dead node has a replica only if no other node is free.
 * 2. A group's replicas are spread over the zones as evenly as possible, and
 *    one of them is in the leader zone.
 * 3. No node has two replicas more than another that could take one,
 *    counting those of cl_spread_older. A plain placement leaves this to its
 *    ring.
 *
 * If p->n_slotless is set, `p` lists only home groups (carriers.h), and the
 * first of them keeps its replicas.
 *
 * A result is returned unchanged when it is given again. */
void cl_spread(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t copies, struct cl_slot_map *groups);

#endif
