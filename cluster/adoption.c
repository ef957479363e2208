#include "cluster/adoption.h"

#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "cluster/loss.h"
#include "cluster/shape.h"
#include "cluster/transfer.h"

/* A move that can still be cancelled would take the adopted table along. */
static bool
may_adopt(const struct cl_placement *p)
{
	return p->id != CL_PLACEMENT_CATALOG && p->n_slots && !p->retired &&
	       !p->waits && !p->former;
}

const struct cl_placement *
cl_adoption_target(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	size_t at = 0;

	if (!cl_has_level(c, CL_FEATURE_RANGED_PLACEMENTS) || p->retired)
		return NULL;
	while ((o = cl_each(c, CL_PLACEMENT, &at)) &&
	       (o->id < p->id || p->superseded)) {
		const struct cl_placement *other = &o->u.placement;

		if (o->id == p->id ||
		    (other->superseded && !mutate("superseded_adopts")))
			continue;
		if (may_adopt(other) && other->ranged == p->ranged &&
		    cl_placement_same_wish(other, p))
			return other;
	}
	return NULL;
}

uint16_t
cl_adopting_group(const struct cl_placement *target,
    const struct cl_placement *source, uint16_t group)
{
	ASSERT(cl_hash_groups(source) >= cl_hash_groups(target));
	if (cl_group_position(source, group) == CL_NO_POSITION)
		return CL_NO_POSITION;
	return cl_slot_group(target, cl_group_span(source, group).first);
}

bool
cl_adoption_is_quiet(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	size_t at = 0;

	if (!may_adopt(p) || cl_placement_moves(p) ||
	    cl_transfer_in_progress(p))
		return false;
	while ((o = cl_linked(c, CL_LINK_MOVING_TABLES, 0, &at)))
		if (o->u.table.goes_to && (o->u.table.goes_to == p->id ||
					      o->u.table.placement == p->id))
			return false;
	return true;
}

bool
cl_same_nodes(const struct cl_slot_map *x, const struct cl_slot_map *y)
{
	for (unsigned i = 0; i < x->n; i++)
		if (!cl_slot_has(y, x->members[i]))
			return false;
	return x->n == y->n;
}

bool
cl_adoption_is_aligned(
    const struct cl_placement *target, const struct cl_placement *source)
{
	for (uint32_t i = 0; i < source->n_slots; i++) {
		uint16_t to = cl_adopting_group(target, source, (uint16_t)i);

		if (to != CL_NO_POSITION &&
		    !cl_same_nodes(&source->slots[i], &target->slots[to]))
			return false;
	}
	return true;
}

/* A schema change in progress may have a second table in the placement, for a
 * rewrite, and expects both to stay there. */
static bool
has_schema_change(const struct cl_catalog *c, uint32_t placement)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_HOLD, &at))) {
		const struct cl_table *t = cl_catalog_table(c, o->id);

		if (t && t->placement == placement)
			return true;
	}
	return false;
}

bool
cl_builds_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *i;
	size_t at = 0;

	while ((i = cl_index_each(c, table, &at)))
		if (i->state == CL_INDEX_BUILDING)
			return true;
	return false;
}

const struct cl_table *
cl_adoption_next(const struct cl_catalog *c, const struct cl_placement *target,
    const struct cl_placement *source)
{
	const struct cl_object *o;
	size_t at = 0;

	if (cl_hash_groups(source) < cl_hash_groups(target) ||
	    !cl_adoption_is_quiet(c, source) ||
	    !cl_adoption_is_quiet(c, target) ||
	    !cl_adoption_is_aligned(target, source) ||
	    has_schema_change(c, source->id))
		return NULL;
	while ((o = cl_linked(c, CL_LINK_PLACED_TABLES, source->id, &at)))
		if (o->u.table.placement == source->id &&
		    !cl_builds_index(c, o->id) &&
		    !cl_builds_entry_table(c, o->id) &&
		    !cl_relation_has_loss(c, o->id) &&
		    cl_shards_are_gathered(c, o->id))
			return &o->u.table;
	return NULL;
}

const struct cl_table *
cl_adoption_table(const struct cl_catalog *c, const struct cl_placement *target)
{
	const struct cl_table *t =
	    target->adoptions.begun > target->adoptions.done
		? cl_catalog_table(c, target->adoptions.table)
		: NULL;

	return t && t->goes_to == target->id ? t : NULL;
}

bool
cl_adoption_is_open(const struct cl_catalog *c,
    const struct cl_placement *target, uint32_t number)
{
	return number == target->adoptions.begun &&
	       (cl_transfer_in_progress(target) ||
		   cl_adoption_table(c, target));
}

/* A group that split off after a table's adoption began with its rows. */
uint32_t
cl_adoption_last(const struct cl_placement *p, uint16_t group)
{
	uint32_t table = group < p->adoptions.groups ? p->adoptions.done : 0;
	uint32_t shards = group < p->n_slots ? p->slots[group].received : 0;

	return table > shards ? table : shards;
}

bool
cl_table_is_adopted(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_placement *p =
	    t->goes_to ? cl_catalog_placement(c, t->goes_to) : NULL;

	return p && !p->waits;
}

void
cl_adoption_begin(struct cl_ddl *d, uint32_t table, uint32_t target)
{
	struct cl_object t = *cl_ddl_find(d, CL_TABLE, table);
	struct cl_object p = *cl_ddl_find(d, CL_PLACEMENT, target);

	/* The checks of cl_adoption_next must still hold. */
	cl_ddl_in_turn(d);
	cl_ddl_require(d, CL_PLACEMENT, t.u.table.placement);
	t.u.table.goes_to = target;
	p.u.placement.adoptions.begun++;
	p.u.placement.adoptions.table = table;
	cl_ddl_replace(d, &t);
	cl_ddl_replace(d, &p);
}

void
cl_adoption_end(struct cl_ddl *d, uint32_t table)
{
	struct cl_object t = *cl_ddl_find(d, CL_TABLE, table);
	struct cl_object p = *cl_ddl_find(d, CL_PLACEMENT, t.u.table.goes_to);
	struct cl_adoptions *x = &p.u.placement.adoptions;

	ASSERT(x->table == table);
	cl_ddl_in_turn(d);
	t.u.table.placement = p.id;
	t.u.table.goes_to = 0;
	x->done = x->begun;
	x->groups = p.u.placement.n_slots;
	cl_ddl_replace(d, &t);
	cl_ddl_replace(d, &p);
}
