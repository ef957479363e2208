/* Which Raft group of a placement owns which hash slots
 * (doc/internals/groups.md). Pure functions.
 *
 * A plain placement has one group for each slot, and the slot field of a key is
 * the group's number. In a ranged placement the field is a *key slot*: the bit
 * CL_SLOT_INTERLEAVED, and the slot scaled to 15 bits. The number of groups
 * alone determines their ranges. Group 0 begins with all slots, and group n
 * takes the upper half of group cl_split_parent(n).
 *
 * That numbering skips the *slotless* groups, which own only shards of ordered
 * tables. A group's number among the others is its *position*. */
#ifndef CLUSTER_SHAPE_H
#define CLUSTER_SHAPE_H

#include "cluster/catalog.h"
#include "cluster/key.h"

/* Slot fields from first to last; empty if first > last. */
struct cl_span {
	uint16_t first, last;
};

#define CL_SPAN_NONE ((struct cl_span){1, 0})
/* All slots of a ranged placement, and the id of that range. */
#define CL_SPAN_ALL  ((struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX})
#define CL_RANGE_ALL (CL_SLOT_INTERLEAVED | 1u)

static inline bool
cl_span_has(struct cl_span s, uint16_t key_slot)
{
	return s.first <= key_slot && key_slot <= s.last;
}

static inline bool
cl_span_covers(struct cl_span s, struct cl_span part)
{
	return s.first <= part.first && part.last <= s.last;
}

/* The slot field for the keys of a slot, in a cluster with `slots` of them. */
uint16_t cl_key_slot(
    const struct cl_placement *p, uint16_t slot, uint32_t slots);
/* The inverse of cl_key_slot. */
uint16_t cl_slot_number(uint16_t key_slot, uint32_t slots);

#define CL_SLOTLESS_MAX 1024u
#define CL_NO_POSITION  UINT16_MAX

/* The number of groups that own slots. */
static inline uint32_t
cl_hash_groups(const struct cl_placement *p)
{
	return p->n_slots - p->n_slotless;
}

/* Returns CL_NO_POSITION for a slotless group. */
uint16_t cl_group_position(const struct cl_placement *p, uint16_t group);
/* The inverse. Positions beyond the last get the numbers that are next. */
uint16_t cl_group_at(const struct cl_placement *p, uint16_t position);
/* Whether all group numbers in a decoded placement exist. */
bool cl_groups_are_valid(const struct cl_placement *p);

/* The group that owns a slot field of a hashed table. */
uint16_t cl_slot_group(const struct cl_placement *p, uint16_t key_slot);
/* Its position when that many groups own slots. */
uint16_t cl_group_of(uint16_t key_slot, uint32_t groups);
/* The slots of a group. With cl_group_span_at, when the placement has (or had)
 * that many groups with slots. A slotless group has CL_SPAN_NONE. */
struct cl_span cl_group_span(const struct cl_placement *p, uint16_t group);
struct cl_span cl_group_span_at(
    const struct cl_placement *p, uint16_t group, uint32_t groups);
/* The position from which position n (at least 1) splits off. */
uint16_t cl_split_parent(uint32_t n);
/* The group that the placement's next split divides. */
uint16_t cl_next_split_parent(const struct cl_placement *p);
/* Whether the split into that many groups with slots is over or is the next
 * one. Only then is the number of its new group certain. */
bool cl_split_is_known(const struct cl_placement *p, uint32_t groups);

/* A scan names ranges instead of groups, so that it keeps its meaning across a
 * split. The id of a plain group's range is the group's number. */
uint16_t cl_range_id(const struct cl_placement *p, uint16_t group);
/* Returns CL_SPAN_NONE for a number that is no range's id. */
struct cl_span cl_range_span(uint16_t id);
/* The id of a half of a range that has more than one slot. */
uint16_t cl_range_half(uint16_t id, bool upper);

#endif
