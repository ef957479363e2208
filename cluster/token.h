/* Tokens, slots, the ring (DESIGN 4).  Pure functions. */
#ifndef CLUSTER_TOKEN_H
#define CLUSTER_TOKEN_H

#include "base/arena.h"
#include "base/str.h"

#define CL_SLOTS_MAX 4096
#define CL_VNODES    256

/* XXH3 (seed 0) of the encoded placement key: the primary key columns or their
 * distribute_by prefix, without table id, slot and type tags. */
uint64_t cl_token(struct str placement_key);
/* Top bits; slots is a power of two up to CL_SLOTS_MAX. */
uint16_t cl_slot(uint64_t token, uint32_t slots);

struct cl_ring_member {
	/* order_u32 compares the first field. */
	uint32_t id;
	struct str zone; /* empty: none */
	uint32_t vnodes;
};

/* The members that should hold `slot`, in order of preference to lead: the
 * first `copies` distinct ones clockwise, distinct zones preferred. At most
 * CL_COPIES_MAX; the result is min(copies, members). Order of `members` does
 * not matter. */
#define CL_COPIES_MAX 16
struct cl_ring;
struct cl_ring *cl_ring_new(
    struct arena *a, const struct cl_ring_member *members, size_t n);
size_t cl_ring_slot(struct cl_ring *r, uint16_t slot, uint32_t slots,
    size_t copies, uint32_t *out);
/* From now on members that were given so many slots get no more, unless there
 * is nobody else, or nobody else in their zone: then the order of slots
 * matters. */
void cl_ring_limit(struct cl_ring *r, uint32_t slots);

#endif
