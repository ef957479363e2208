#include "storage/index/announce.h"

#include <xxhash.h>

#include "base/priority.h"
#include "cluster/catalog_link.h"
#include "storage/rows/extent.h"
#include "storage/runtime/clock.h"

bool
st_group_owns_nothing(const struct st_group *g, uint32_t table)
{
	struct cl_extent e = st_extent_of(g->node->catalog.snap, g->gid, table);

	return st_extent_is_empty(&e);
}

bool
st_index_announce(struct st_group *g, const struct cl_index *def)
{
	struct st_entry e = {.kind = ST_ENTRY_SCHEMA,
	    .table = def->table,
	    .version = def->version};
	enum cl_clock_state why;

	ASSERT(def->state == CL_INDEX_PUBLIC);
	if (g->node->state != ST_NODE_SERVING || g->state != ST_GROUP_LEADING ||
	    st_group_schema(g, e.table) >= e.version)
		return true;
	e.stamp = st_clock_next(g->node, g->last_stamp, &why);
	if (e.stamp)
		st_pending_unref(st_group_append(g, &e));
	else if (why != CL_CLOCK_SKEW)
		st_clock_wait(g->node);
	return e.stamp != 0;
}

/* Whether the group's log may lack the schema versions of its tables. */
static bool
has_inherited(const struct st_group *g, const struct cl_placement *p)
{
	return g && p && p->ranged && g->gid.slot && g->gid.slot < p->n_slots &&
	       (g->gid.epoch >= CL_EPOCH_CONTINUED ||
		   p->slots[g->gid.slot].received);
}

/* Returns false if it has to be tried again. */
static bool
announce_index(
    struct st_node *n, const struct cl_catalog *c, const struct cl_index *def)
{
	const struct cl_table *t = cl_catalog_table(c, def->table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;
	bool done = true;

	for (uint32_t i = 1; p && i < p->n_slots; i++) {
		struct st_group *g = st_group_find(n, p->id, (uint16_t)i);

		if (has_inherited(g, p) &&
		    !st_group_owns_nothing(g, def->table))
			done &= st_index_announce(g, def);
	}
	return done;
}

/* A hash of the terms in which this node leads such groups, and of their
 * placements' versions. It is 0 without any. */
static uint64_t
hash_leads(const struct st_node *n, const struct cl_catalog *c)
{
	const struct st_group *g;
	uint64_t sum = 0;

	for (size_t at = 0; (g = st_group_next(n, &at));) {
		const struct cl_object *o =
		    cl_find(c, CL_PLACEMENT, g->gid.placement);
		const uint64_t lead[] = {g->gid.placement, g->gid.slot,
		    g->raft->term.round, o ? o->version : 0};

		if (o && g->state == ST_GROUP_LEADING &&
		    has_inherited(g, &o->u.placement))
			sum += XXH3_64bits(lead, sizeof lead);
	}
	return sum;
}

void
st_indexes_announce(struct st_node *n, const struct cl_catalog *c)
{
	uint64_t leads = hash_leads(n, c);
	uint64_t since =
	    leads == n->fill.announced_leads ? n->fill.announced_version : 0;
	const struct cl_object *o;
	bool done = true;
	size_t at = 0;

	while (leads && n->state == ST_NODE_SERVING &&
	       (o = cl_catalog_next_change(c, CL_INDEX, since, &at))) {
		if (!o->deleted && o->u.index.version &&
		    o->u.index.state == CL_INDEX_PUBLIC)
			done &= announce_index(n, c, &o->u.index);
		(void)priority_poll(world_mono_us(n->world));
	}
	n->fill.announced_leads = leads;
	n->fill.announced_version = done ? cl_catalog_version(c) : since;
}
