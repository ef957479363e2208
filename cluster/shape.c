#include "cluster/shape.h"

#include "base/order.h"
#include "cluster/loss.h"

#define SLOT_BITS 15u
#define SLOT_MASK ((1u << SLOT_BITS) - 1)
#define DEPTH_MAX 12u

_Static_assert(1u << DEPTH_MAX == CL_SLOTS_MAX, "a group has a slot at least");

static unsigned
floor_log2(uint32_t n)
{
	ASSERT(n);
	return 31u - (unsigned)__builtin_clz(n);
}

/* A group's number is the leading bits of its slots, in reverse order. */
static uint32_t
reversed(uint32_t v)
{
	v = (v & 0x5555u) << 1 | (v >> 1 & 0x5555u);
	v = (v & 0x3333u) << 2 | (v >> 2 & 0x3333u);
	v = (v & 0x0f0fu) << 4 | (v >> 4 & 0x0f0fu);
	v = (v & 0x00ffu) << 8 | (v >> 8 & 0x00ffu);
	return v >> 1;
}

/* How many leading bits all slots of the group share. */
static unsigned
depth_of(uint16_t group, uint32_t groups)
{
	unsigned round = floor_log2(groups);

	ASSERT(group < groups && groups <= CL_SLOTS_MAX);
	return group >= 1u << round || group + (1u << round) < groups
		   ? round + 1
		   : round;
}

static struct cl_span
span_of(uint32_t group, unsigned depth)
{
	uint32_t first = CL_SLOT_INTERLEAVED | reversed(group);

	return (struct cl_span){
	    (uint16_t)first, (uint16_t)(first | SLOT_MASK >> depth)};
}

uint16_t
cl_key_slot(const struct cl_placement *p, uint16_t slot, uint32_t slots)
{
	ASSERT(slot < slots);
	if (!p->ranged)
		return slot;
	return (uint16_t)(CL_SLOT_INTERLEAVED |
			  (uint32_t)slot << (SLOT_BITS - floor_log2(slots)));
}

uint16_t
cl_slot_number(uint16_t key_slot, uint32_t slots)
{
	if (!(key_slot & CL_SLOT_INTERLEAVED))
		return key_slot;
	return (uint16_t)((key_slot & SLOT_MASK) >>
			  (SLOT_BITS - floor_log2(slots)));
}

uint16_t
cl_group_of(uint16_t key_slot, uint32_t groups)
{
	uint32_t half, group;

	if (!(key_slot & CL_SLOT_INTERLEAVED))
		return key_slot;
	half = 1u << floor_log2(groups);
	group = reversed(key_slot & SLOT_MASK) & (2 * half - 1);
	return (uint16_t)(group < groups ? group : group - half);
}

uint16_t
cl_group_position(const struct cl_placement *p, uint16_t group)
{
	uint32_t at;

	BISECT(at, p->n_slotless, p->slotless[at] < group);
	if (at < p->n_slotless && p->slotless[at] == group)
		return CL_NO_POSITION;
	return (uint16_t)(group - at);
}

uint16_t
cl_group_at(const struct cl_placement *p, uint16_t position)
{
	uint16_t group = position;

	for (uint32_t i = 0; i < p->n_slotless && p->slotless[i] <= group; i++)
		group++;
	return group;
}

bool
cl_groups_are_valid(const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slotless; i++)
		if (!p->ranged || p->slotless[i] >= p->n_slots ||
		    p->slotless[i] <= (i ? p->slotless[i - 1] : 0))
			return false;
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].follows > p->n_slots)
			return false;
	return p->adoptions.source <= p->n_slots &&
	       cl_losses_are_valid(p->lost);
}

uint16_t
cl_next_split_parent(const struct cl_placement *p)
{
	return cl_group_at(p, cl_split_parent(cl_hash_groups(p)));
}

bool
cl_split_is_known(const struct cl_placement *p, uint32_t groups)
{
	return cl_hash_groups(p) + (p->splits_to != 0) >= groups;
}

uint16_t
cl_slot_group(const struct cl_placement *p, uint16_t key_slot)
{
	return cl_group_at(p, cl_group_of(key_slot, cl_hash_groups(p)));
}

struct cl_span
cl_group_span_at(const struct cl_placement *p, uint16_t group, uint32_t groups)
{
	if (!p->ranged)
		return (struct cl_span){group, group};
	group = cl_group_position(p, group);
	return group == CL_NO_POSITION
		   ? CL_SPAN_NONE
		   : span_of(group, depth_of(group, groups));
}

struct cl_span
cl_group_span(const struct cl_placement *p, uint16_t group)
{
	return cl_group_span_at(p, group, cl_hash_groups(p));
}

uint16_t
cl_split_parent(uint32_t n)
{
	return (uint16_t)(n - (1u << floor_log2(n)));
}

/* A range's id has the bit CL_SLOT_INTERLEAVED, the bit 1 << depth, and below
 * that the number of the group which begins with its first slot. */
uint16_t
cl_range_id(const struct cl_placement *p, uint16_t group)
{
	if (!p->ranged)
		return group;
	group = cl_group_position(p, group);
	return (uint16_t)(CL_SLOT_INTERLEAVED |
			  1u << depth_of(group, cl_hash_groups(p)) | group);
}

struct cl_span
cl_range_span(uint16_t id)
{
	uint32_t bits = id & SLOT_MASK;
	unsigned depth;

	if (!(id & CL_SLOT_INTERLEAVED))
		return id < CL_SLOTS_MAX ? (struct cl_span){id, id}
					 : CL_SPAN_NONE;
	if (!bits || (depth = floor_log2(bits)) > DEPTH_MAX)
		return CL_SPAN_NONE;
	return span_of(bits - (1u << depth), depth);
}

uint16_t
cl_range_half(uint16_t id, bool upper)
{
	unsigned depth = floor_log2(id & SLOT_MASK);

	ASSERT(id & CL_SLOT_INTERLEAVED && depth < DEPTH_MAX);
	return (uint16_t)(id + (1u << depth) + (upper ? 1u << depth : 0));
}
