#include "storage/txn/transfer_check.h"

#include "cluster/transfer.h"
#include "storage/serving/adopted.h"
#include "storage/state/txns.h"
#include "storage/txn/drain.h"

static bool
no_part_crosses(const struct st_group *g, const struct st_entry *fence)
{
	if (!g->txns)
		return true;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (fence->kind == ST_ENTRY_SPLIT ||
		    st_locks_departing_key(g, &p->locks))
			return false;
	}
	return true;
}

static bool
sources_are_frozen(const struct st_group *g, const struct cl_placement *p)
{
	const struct cl_table *t =
	    cl_transfer_in_progress(p)
		? NULL
		: cl_adoption_table(g->node->catalog.snap, p);
	struct arena *a = arena_new(g->node->arena, "sources");
	struct st_gid *gids;
	uint32_t n = st_adopted_sources(g, a, &gids);
	bool frozen = true;

	for (uint32_t i = 0; i < n; i++) {
		const struct st_group *s = st_group_exactly(g->node, gids[i]);

		frozen &= s && st_group_complete(s) &&
			  (t ? st_group_left(s, t->id)
			     : s->owned.frozen == p->adoptions.begun);
	}
	arena_free(a);
	return frozen;
}

void
st_transfer_check(struct st_group *g, const struct st_entry *e)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	ASSERT(g->state == ST_GROUP_LEADING);
	ASSERT(e->kind == ST_ENTRY_SPLIT || e->version == p->adoptions.begun);
	if (e->kind == ST_ENTRY_ADOPT)
		ASSERT(sources_are_frozen(g, p));
	else
		ASSERT(no_part_crosses(g, e));
}
