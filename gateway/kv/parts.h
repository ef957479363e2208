/* Divides writes among Raft groups. Commits and batches learn only here which
 * group has a row. */
#ifndef GATEWAY_KV_PARTS_H
#define GATEWAY_KV_PARTS_H

#include "base/map.h"
#include "cluster/msg.h"
#include "gateway/worker/router.h"

/* The preconditions and writes of one group, preferably in key order. */
struct gw_part {
	uint32_t placement;
	uint16_t slot;
	struct cl_cond *conds;
	uint32_t n_conds;
	struct cl_write *writes;
	uint32_t n_writes;
};

struct cl_propose gw_part_proposal(const struct gw_part *p);
/* Copies the preconditions, and returns n further ones to fill in. */
struct cl_cond *gw_part_add_conds(
    struct arena *a, struct gw_part *p, uint32_t n);
/* Whether the catalog now gives one of the keys to another group. */
bool gw_part_moved(const struct cl_catalog *now, const struct gw_part *p);

/* The rows of one group, in the order in which they were added. */
struct gw_group {
	uint32_t placement;
	uint16_t slot;
	struct gw_routed {
		const void *row; /* the caller's */
		uint16_t key_slot;
	} * rows;
	uint32_t n, cap;
	size_t key_bytes; /* of all row keys */
};

#define GW_RECENT_GROUPS 32u

/* The caller sets the first two members, and adds all rows without yielding. */
struct gw_grouping {
	struct arena *arena;
	const struct cl_catalog *now;
	struct gw_group **groups;
	uint32_t n, cap;
	struct gw_router router; /* for the table of the last row */
	struct map *by_key;
	struct gw_group *recent[GW_RECENT_GROUPS]; /* a cache of by_key */
};

/* Returns false if the catalog has no group for the row. */
bool gw_grouping_add(struct gw_grouping *x, const struct cl_table *t,
    struct str pk, const void *row);

#endif
