/* Takes shards to their `target` groups, one catalog change at a time
 * (doc/internals/shards.md, "The balancer"). Pure functions.
 *
 * A *home group* may own shards for good: it is group 0, or a slotless group
 * that follows no other. A *carrier* is a slotless group that keeps to the
 * nodes of a home group, and owns shards only while they travel. */
#ifndef CLUSTER_CARRIERS_H
#define CLUSTER_CARRIERS_H

#include "cluster/ddl.h"
#include "cluster/shards.h"

/* No carrier is created beyond this number. */
#define CL_CARRIERS_MAX 32u
/* A catalog change of this size takes no further shard list. */
#define CL_LISTS_BYTES (256u << 10)

static inline bool
cl_is_carrier(const struct cl_placement *p, uint32_t group)
{
	return group < p->n_slots && p->slots[group].follows;
}

static inline bool
cl_is_home(const struct cl_placement *p, uint32_t group)
{
	return !group ||
	       (group < p->n_slots && !p->slots[group].follows &&
		   cl_group_position(p, (uint16_t)group) == CL_NO_POSITION);
}

/* The nodes that the catalog leader cannot reach. */
struct cl_down {
	const uint32_t *members;
	uint32_t n;
};
bool cl_group_is_up(const struct cl_slot_map *g, struct cl_down down);

/* The number of slotless groups that can still be added. */
uint32_t cl_slotless_room(const struct cl_placement *p);
/* Adds `n` slotless groups without replicas. Returns p->slots, which is a new
 * array. */
struct cl_slot_map *cl_slotless_add(
    struct arena *a, struct cl_placement *p, uint32_t n);

/* Whether the placement moves, and only its carriers do. */
bool cl_only_carriers_move(const struct cl_placement *p);
/* Whether the placement moves, though no statement has sent it elsewhere, and
 * all groups except carriers at most change their leader. */
bool cl_only_balancing_moves(const struct cl_placement *p);
/* Whether a shard of the list has yet to reach its target. */
bool cl_shards_travel(const struct cl_shards *m);

/* Whether the placement's latest transfer was cancelled, or has not ended. */
bool cl_last_transfer_failed(const struct cl_placement *p);

/* Writes a placement whose groups have changed, and starts their moves. */
void cl_carriers_put(
    struct arena *a, struct cl_ddl *d, struct cl_object *placement);
/* Adds the placement's next step to the empty change `d`. Returns false if none
 * is possible now. */
bool cl_carriers_step(
    struct arena *a, struct cl_ddl *d, uint32_t placement, struct cl_down down);

#endif
