#include "cluster/merge.h"

#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/shards.h"

/* Another placement with the same options is adopting, or is being adopted. */
static bool
has_twin(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *other = &o->u.placement;

		if (o->id != p->id && other->ranged &&
		    cl_placement_same_wish(other, p) &&
		    (cl_placement_tables(c, o->id) ||
			(!other->superseded && !other->retired)))
			return true;
	}
	return false;
}

/* The balancer gathers small and idle shards, unless a user has spread them. */
static bool
has_spread_shards(const struct cl_catalog *c, const struct cl_placement *p)
{
	static const struct cl_key_range all;
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_SHARDS, &at)))
		if (o->u.shards.placement == p->id &&
		    cl_catalog_table(c, o->id) &&
		    !cl_shards_cover(&o->u.shards, 0, all))
			return true;
	return false;
}

bool
cl_merge_is_possible(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	if (cluster->level < CL_FEATURE_SHARD_MERGES || !p->ranged ||
	    p->superseded || cl_hash_groups(p) < 2)
		return false;
	return (cl_hash_groups(p) > cluster->min_groups ||
		   mutate("merged_at_minimum")) &&
	       cl_placement_tables(c, p->id) && cl_adoption_is_quiet(c, p) &&
	       !has_spread_shards(c, p) &&
	       (!has_twin(c, p) || mutate("merged_beside_twin"));
}

bool
cl_merge_lacks_target(const struct cl_catalog *c, const struct cl_placement *p)
{
	return p->superseded && cl_placement_tables(c, p->id) &&
	       !cl_adoption_target(c, p) && !mutate("merge_target_lost");
}

bool
cl_merge_is_target(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *target =
		    o->u.placement.superseded && cl_placement_tables(c, o->id)
			? cl_adoption_target(c, &o->u.placement)
			: NULL;

		if (target && target->id == p->id)
			return !mutate("merge_target_retired");
	}
	return false;
}

void
cl_merge_begin(struct arena *a, struct cl_ddl *d, uint32_t placement)
{
	struct cl_object source = *cl_ddl_find(d, CL_PLACEMENT, placement);
	struct cl_placement *p = &source.u.placement;
	/* Taking an id also orders this change with those that move tables. */
	struct cl_object target = {
	    .kind = CL_PLACEMENT, .id = cl_ddl_placement_ids(d, 1)};

	ASSERT(p->ranged && !p->retired);
	cl_ddl_require(d, CL_CLUSTER, 0); /* the nodes stay the same */
	p->superseded = true;
	cl_ddl_replace(d, &source);
	target.u.placement = cl_placement_options(p);
	target.u.placement.id = target.id;
	cl_placement_create(a, cl_ddl_outcome(d), &target.u.placement);
	cl_ddl_create(d, &target);
}
