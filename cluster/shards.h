/* The shards of ordered tables (doc/internals/shards.md). Pure functions.
 *
 * A *shard* is a range of primary keys, with the chunks of those rows. One Raft
 * group of the table's placement owns it. "Table" includes the entry rows of an
 * index, under the index's id. Keys here are primary-key bytes unless a comment
 * says "row key", and the empty end of a range means that it has none. */
#ifndef CLUSTER_SHARDS_H
#define CLUSTER_SHARDS_H

#include "cluster/msg.h"
#include "cluster/shape.h"

#define CL_SHARDS_MAX      65536u       /* of one table */
#define CL_SHARD_BOUND_MAX 1024u        /* bytes of a start key */
#define CL_SHARD_MAP_MAX   (768u << 10) /* bytes, by cl_shards_size */

/* Never NULL: a table without a stored map has one shard, in group 0. */
const struct cl_shards *cl_shards_of(
    const struct cl_catalog *c, uint32_t table);
/* An upper bound for the size of the stored map. */
size_t cl_shards_size(const struct cl_shards *m);

/* The position of the shard that has a key. A chunk goes with its row. */
uint32_t cl_shard_at(const struct cl_shards *m, struct str pk);
struct cl_key_range cl_shard_keys(const struct cl_shards *m, uint32_t at);
/* The keys of the chunks that belong to the rows of a shard or a run. */
struct cl_key_range cl_shard_chunks(struct arena *a, struct cl_key_range rows);
/* The shortest start key that separates two rows, as a view into `above`. It is
 * empty if it would exceed CL_SHARD_BOUND_MAX. */
struct str cl_shard_bound(struct str below, struct str above);

static inline uint16_t
cl_shards_group(const struct cl_shards *m, struct str pk)
{
	return m->list[m->n > 1 ? cl_shard_at(m, pk) : 0].group;
}

/* Iterates over a group's *runs* of adjacent shards, from the shard *at on. */
bool cl_shards_next_run(const struct cl_shards *m, uint16_t group, uint32_t *at,
    struct cl_key_range *run);
/* Whether the group owns all rows of the range. */
bool cl_shards_cover(
    const struct cl_shards *m, uint16_t group, struct cl_key_range rows);

/* The rows of one table that a group owns, whichever way the table is cut. */
struct cl_extent {
	struct cl_span slots;           /* if it is hashed */
	const struct cl_shards *shards; /* if it is ordered */
	uint16_t group;
};

static inline bool
cl_extent_has(const struct cl_extent *e, uint16_t key_slot, struct str pk)
{
	return key_slot == CL_SLOT_ORDERED
		   ? cl_shards_group(e->shards, pk) == e->group
		   : cl_span_has(e->slots, key_slot);
}

/* The groups that own a table's `n` shards or ranges of slots. */
struct cl_owners {
	const struct cl_placement *placement;
	const struct cl_shards *shards; /* NULL if the table is hashed */
	uint32_t n;
};

/* Without `p` there are none. Without `t` they are those of a hashed table. */
struct cl_owners cl_owners_of(const struct cl_catalog *c,
    const struct cl_placement *p, const struct cl_table *t);
/* Returns how often each group of the placement is among the owners. */
const uint32_t *cl_owners_by_group(struct arena *a, struct cl_owners o);

/* A group that a damaged catalog lacks counts as group 0. */
static inline uint16_t
cl_owner_at(struct cl_owners o, uint32_t i)
{
	if (!o.shards)
		return cl_group_at(o.placement, (uint16_t)i);
	return o.shards->list[i].group < o.placement->n_slots
		   ? o.shards->list[i].group
		   : 0;
}

/* The group that owns a row key of a hashed or an ordered table of `p`. */
uint16_t cl_key_group(
    const struct cl_catalog *c, const struct cl_placement *p, struct str key);

#endif
