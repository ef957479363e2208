#include "cluster/holders.h"

#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "cluster/key.h"
#include "cluster/shards.h"

/* A sequence is one row, whose primary key is its id (expr/seq_row.h). */
static uint16_t
group_of_sequence(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t id)
{
	struct arena *a = arena_new(NULL, "sequence key");
	uint32_t slots = cl_catalog_cluster(c)->slots;
	struct buf pk;
	uint16_t slot;

	buf_init(&pk, a);
	cl_key_int(&pk, CL_TAG_NONE, CL_KEY_ASC, id);
	slot = cl_slot(cl_token(buf_view(&pk)), slots);
	arena_free(a);
	return cl_slot_group(p, cl_key_slot(p, slot, slots));
}

void
cl_holders_of_rows(const struct cl_catalog *c, const struct cl_placement *p,
    uint32_t id, bool *held)
{
	struct cl_owners o = cl_owners_of(c, p, cl_catalog_table(c, id));
	const struct cl_object *list = cl_find(c, CL_SHARDS, id);

	if (o.n > 1 && cl_catalog_sequence(c, id)) {
		held[group_of_sequence(c, p, id)] = true;
		return;
	}
	/* The list outlives a dropped table. */
	if (list && o.n)
		o = (struct cl_owners){p, &list->u.shards, list->u.shards.n};
	for (uint32_t i = 0; i < o.n; i++) {
		held[cl_owner_at(o, i)] = true;
		if (o.shards && o.shards->list[i].goes_to < p->n_slots)
			held[o.shards->list[i].goes_to] = true;
	}
}

void
cl_holders_of_table(const struct cl_catalog *c, const struct cl_placement *p,
    uint32_t table, bool *held)
{
	const struct cl_table *entries;

	cl_holders_of_rows(c, p, table, held);
	for (size_t at = 0; (entries = cl_entries_each(c, table, &at));)
		cl_holders_of_rows(c, p, entries->id, held);
}

/* A transfer may have arrived while the change was on its way. */
void
cl_holders_of_dropped(const struct cl_catalog *before,
    const struct cl_catalog *now, const struct cl_placement *p, uint32_t table,
    bool *held)
{
	const struct cl_table *t = cl_catalog_table(before, table);

	if (!t || t->placement != p->id)
		return;
	cl_holders_of_table(before, p, table, held);
	if (cl_find(now, CL_SHARDS, table))
		cl_holders_of_rows(now, p, table, held);
}

static bool
has_all_hash_groups(const struct cl_placement *p, const bool *held)
{
	for (uint32_t i = 0; i < cl_hash_groups(p); i++)
		if (!held[cl_group_at(p, (uint16_t)i)])
			return false;
	return held[0];
}

/* Rows without a shard list are in groups with hash slots, so the walk over the
 * tables can end early. In the default placement it need not begin, because the
 * outcomes of transactions are in all of those groups. */
bool *
cl_holders_in(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p)
{
	bool *held = NEW_N(a, bool, p->n_slots + 1);
	const struct cl_object *o;
	uint32_t placement;

	for (size_t at = 0; (o = cl_each(c, CL_SHARDS, &at));)
		if (cl_catalog_rows_of(c, o->id, &placement) &&
		    placement == p->id)
			cl_holders_of_rows(c, p, o->id, held);
	if (p->id == CL_PLACEMENT_DEFAULT)
		cl_holders_of_rows(c, p, CL_TABLE_OUTCOMES, held);
	for (size_t at = 0;
	     !has_all_hash_groups(p, held) &&
	     (o = cl_linked(c, CL_LINK_PLACED_TABLES, p->id, &at));)
		if (o->u.table.placement == p->id)
			cl_holders_of_table(c, p, o->id, held);
	return held;
}

bool
cl_group_is_spare(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t group)
{
	const struct cl_object *o;

	if (p->waits || cl_group_position(p, (uint16_t)group) != CL_NO_POSITION)
		return false;
	for (size_t at = 0; (o = cl_each(c, CL_SHARDS, &at));) {
		const struct cl_shards *m = &o->u.shards;

		if (m->placement != p->id || !cl_catalog_table(c, o->id))
			continue;
		for (uint32_t i = 0; i < m->n; i++)
			if (m->list[i].group == group ||
			    m->list[i].goes_to == group)
				return false;
	}
	return true;
}
