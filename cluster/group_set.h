/* A set of the Raft groups of one placement. All zero is the empty set. */
#ifndef CLUSTER_GROUP_SET_H
#define CLUSTER_GROUP_SET_H

#include "base/err.h"
#include "cluster/token.h"

struct cl_group_set {
	uint8_t bits[CL_SLOTS_MAX / 8];
};

/* Here and in the next function, NULL stands for the empty set. */
static inline bool
cl_group_set_has(const struct cl_group_set *s, uint32_t group)
{
	return s && group < CL_SLOTS_MAX && s->bits[group / 8] >> group % 8 & 1;
}

static inline void
cl_group_set_subtract(struct cl_group_set *s, const struct cl_group_set *other)
{
	for (size_t i = 0; other && i < sizeof s->bits; i++)
		s->bits[i] &= (uint8_t)~other->bits[i];
}

static inline void
cl_group_set_add(struct cl_group_set *s, uint32_t group)
{
	ASSERT(group < CL_SLOTS_MAX);
	s->bits[group / 8] |= (uint8_t)(1u << group % 8);
}

static inline void
cl_group_set_unite(struct cl_group_set *s, const struct cl_group_set *other)
{
	for (size_t i = 0; i < sizeof s->bits; i++)
		s->bits[i] |= other->bits[i];
}

static inline struct cl_group_set
cl_group_set_complement(const struct cl_group_set *s)
{
	struct cl_group_set others;

	memset(&others, 0xff, sizeof others);
	cl_group_set_subtract(&others, s);
	return others;
}

static inline bool
cl_group_set_any(const struct cl_group_set *s)
{
	static const struct cl_group_set none;

	return memcmp(s, &none, sizeof none) != 0;
}

#endif
