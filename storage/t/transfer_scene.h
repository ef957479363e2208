/* Three nodes with two groups, and an ordered table with two shards. */
#ifndef STORAGE_T_TRANSFER_SCENE_H
#define STORAGE_T_TRANSFER_SCENE_H

#include "cluster/locks.h"
#include "cluster/transfer.h"
#include "regress/lib/cu.h"
#include "storage/runtime/catalog.h"
#include "storage/t/cluster_rig.h"

#define AWAIT(cond)                                                            \
	do {                                                                   \
		for (int i_ = 0; i_ < RIG_WAIT_MS && !(cond); i_++)            \
			rig_sleep(&nr.r, 1000);                                \
		MUST(cond);                                                    \
	} while (0)

enum { HOME, AWAY, GROUPS };
enum { STAYS = 1, MOVES = 2 }; /* a row of each shard */

static struct scene {
	struct second second, third;
	const struct cl_table *table;
	struct st_group *leader[GROUPS], *follower[GROUPS];
} x;

static inline struct cl_catalog *
catalog(void)
{
	return st_catalog_pin(nr.node, nr.r.arena);
}

static inline const struct cl_placement *
placement(void)
{
	return cl_catalog_placement(catalog(), CL_PLACEMENT_DEFAULT);
}

static inline struct str
key_of(int64_t id)
{
	uint16_t group;
	struct buf key;

	buf_init(&key, nr.r.arena);
	cl_key_prefix(&key, x.table->id, CL_SLOT_ORDERED);
	buf_str(
	    &key, str_skip(nr_key(&nr, x.table, id, &group), CL_KEY_PREFIX));
	return buf_view(&key);
}

static inline uint16_t
owner(void)
{
	return cl_key_group(catalog(), placement(), key_of(MOVES));
}

/* Both groups have slots, so no carrier is needed. */
static inline void
begin_scene(void)
{
	struct cl_object table, list = {.kind = CL_SHARDS};
	struct cl_shard shards[2] = {{.kept = true}, {.kept = true}};
	struct cl_ddl *d;

	x = (struct scene){.table = NULL};
	nr.conf.replication = 3;
	nr.conf.shard_bytes = 1u << 30; /* for the longest time between plans */
	nr.groups = GROUPS;
	nr_node(&nr);
	start_second(&x.second, "second", true);
	start_second(&x.third, "third", true);
	MUST(x.second.told.ready && x.third.told.ready);
	AWAIT(
	    cl_catalog_placement(catalog(), CL_PLACEMENT_CATALOG)->slots[0].n ==
	    3);
	x.table = nr_table(&nr, "t");
	d = cl_ddl_new(nr.r.arena, catalog());
	table = *cl_ddl_find(d, CL_TABLE, x.table->id);
	table.u.table.ordered = true;
	shards[1].start = str_skip(key_of(MOVES), CL_KEY_PREFIX);
	list.id = table.id;
	list.u.shards = (struct cl_shards){
	    .placement = CL_PLACEMENT_DEFAULT, .n = 2, .list = shards};
	cl_ddl_replace(d, &table);
	cl_ddl_create(d, &list);
	nr_propose(&nr, d);
	for (uint16_t i = 0; i < (uint16_t)GROUPS; i++) {
		struct st_gid gid = {CL_PLACEMENT_DEFAULT, i, 1};

		AWAIT(first_leads(gid));
		x.leader[i] = group_at(nr.node, gid);
		x.follower[i] = group_at(x.third.node, gid);
	}
}

static inline void
end_scene(void)
{
	stop_second(&x.third);
	stop_second(&x.second);
	nr_node_stop(&nr);
}

#endif
