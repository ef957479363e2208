#include "cluster/move_phase.h"

#include "cluster/carriers.h"
#include "cluster/catalog_link.h"

bool
cl_placement_moves_tables(const struct cl_placement *p)
{
	return cl_placement_moves(p) && !cl_only_carriers_move(p);
}

const char *
cl_table_move_phase(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_placement *p;

	if (t->placement == CL_PLACEMENT_NOWHERE)
		return NULL;
	if (t->goes_to)
		return "leaves its groups";
	p = cl_catalog_placement(c, t->placement);
	if (!p || !cl_placement_moves_tables(p))
		return NULL;
	return p->finalized ? "finalized" : "moves";
}

bool
cl_catalog_moves_tables(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (cl_placement_moves_tables(&o->u.placement) &&
		    cl_placement_tables(c, o->id))
			return true;
	return cl_linked_count(c, CL_LINK_MOVING_TABLES, 0) > 0;
}
