#include "storage/raft/epoch.h"

#include "base/mutate.h"

static const struct cl_slot_map *
listing_of(const struct st_node *n, struct st_gid gid)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, gid.placement);

	return p && gid.slot < p->n_slots ? &p->slots[gid.slot] : NULL;
}

struct st_gid
st_epoch_current(const struct st_node *n, struct st_gid gid)
{
	const struct cl_slot_map *s = listing_of(n, gid);

	if (s && s->epoch >= CL_EPOCH_FOUNDED && s->epoch > gid.epoch)
		gid.epoch = s->epoch;
	return gid;
}

bool
st_epoch_has_begun(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_find(n, gid.placement, gid.slot);
	const struct cl_slot_map *s = g ? NULL : listing_of(n, gid);

	return g ? g->gid.epoch == gid.epoch : s && s->founder != n->id.member;
}

bool
st_epoch_can_continue(const struct st_group *g)
{
	return st_group_complete(g) || (g->resync.damaged && !g->incomplete &&
					   !mutate("corrupt_survivor_cleared"));
}
