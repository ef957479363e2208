#include "cluster/catalog_stamp.h"

#include <stdatomic.h>

#include "cluster/catalog_int.h"

/* More than a partition tree can have. It ends the walk if a snapshot that is
 * half made has a cycle. */
#define LEVELS_MAX 64u

static uint64_t
next_stamp(void)
{
	static _Atomic uint64_t last;

	return atomic_fetch_add_explicit(&last, 1, memory_order_relaxed) + 1;
}

uint64_t
cl_kind_stamp(const struct cl_catalog *c, enum cl_kind kind)
{
	return c->stamps[kind];
}

/* The stamp takes the place of the id in the table's only link. */
uint32_t
cl_partitions_stamp(const struct cl_catalog *c, uint32_t table)
{
	size_t at = 0;

	return cl_linked(c, CL_LINK_PARTITIONS_STAMP, table, &at)
		   ? (uint32_t)(at - 1)
		   : 0;
}

static void
stamp_table(struct cl_catalog *c, uint32_t id, bool stays)
{
	struct tree **t = &c->links[CL_LINK_PARTITIONS_STAMP];

	tree_remove(t, cl_pair_key(id, cl_partitions_stamp(c, id)));
	if (stays)
		tree_put(t, cl_pair_key(id, (uint32_t)next_stamp()),
		    tree_get(c->live[CL_TABLE], id));
}

/* Stamps the tables with this OID, of which a rewrite has two. Returns the OID
 * of their parent, or 0. */
static uint32_t
stamp_by_oid(struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, oid);
	uint32_t parent = 0;
	size_t at = 0;

	do {
		if (!o || o->kind != CL_TABLE)
			continue;
		if (o->u.table.partitioning.strategy)
			stamp_table(c, o->id, true);
		if (!o->unnamed && o->u.table.partitioning.parent)
			parent = o->u.table.partitioning.parent;
	} while ((o = cl_linked(c, CL_LINK_OID, oid, &at)));
	return parent;
}

/* Returns the OID of the lowest table whose stamp covers the object, or 0. */
static uint32_t
table_above(const struct cl_catalog *c, const struct cl_object *o)
{
	if (o->kind == CL_TRIGGER)
		return o->u.trigger.relation;
	if (o->kind == CL_FOREIGN)
		o = cl_find(c, CL_TABLE, o->u.foreign.parent);
	return o && o->kind == CL_TABLE ? o->u.table.partitioning.parent : 0;
}

/* A table may be missing on the way up, or have another parent by now. But then
 * it has changed too, and has stamped its former ancestors itself. */
void
cl_stamps_update(struct cl_catalog *c, const struct cl_object *o, bool add)
{
	uint32_t oid = table_above(c, o);

	c->stamps[o->kind] = next_stamp();
	if (o->kind == CL_TABLE && o->u.table.partitioning.strategy)
		stamp_table(c, o->id, add);
	for (uint32_t i = 0; oid && i < LEVELS_MAX; i++)
		oid = stamp_by_oid(c, oid);
}
