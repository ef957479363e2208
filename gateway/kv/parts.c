#include "gateway/kv/parts.h"

#include "cluster/key.h"

struct cl_propose
gw_part_proposal(const struct gw_part *p)
{
	return (struct cl_propose){.placement = p->placement,
	    .slot = p->slot,
	    .conds = p->conds,
	    .n_conds = p->n_conds,
	    .writes = p->writes,
	    .n_writes = p->n_writes};
}

struct cl_cond *
gw_part_add_conds(struct arena *a, struct gw_part *p, uint32_t n)
{
	struct cl_cond *all = NEW_N(a, struct cl_cond, (size_t)p->n_conds + n);

	memcpy(all, p->conds, p->n_conds * sizeof *all);
	p->conds = all;
	p->n_conds += n;
	return &all[p->n_conds - n];
}

bool
gw_part_moved(const struct cl_catalog *now, const struct gw_part *p)
{
	for (uint32_t i = 0; i < p->n_conds + p->n_writes; i++)
		if (gw_route_elsewhere(now,
			i < p->n_conds ? p->conds[i].key
				       : p->writes[i - p->n_conds].key,
			p->placement, p->slot))
			return true;
	return false;
}

static struct gw_group *
group_of(struct gw_grouping *x, uint16_t slot)
{
	struct {
		uint32_t placement, slot;
	} key = {x->router.placement->id, slot};
	struct gw_group **recent = &x->recent[slot % GW_RECENT_GROUPS];
	struct gw_group *g = *recent;
	struct gw_route to;

	if (g && g->placement == key.placement && g->slot == slot)
		return g;
	if (!x->by_key)
		x->by_key = map_new(x->arena);
	g = *recent = map_get(x->by_key, MAP_KEY(&key));
	if (g || !gw_route_slot(x->now, key.placement, slot, &to))
		return g;
	g = NEW(x->arena, struct gw_group);
	g->placement = key.placement;
	g->slot = slot;
	map_put(x->by_key, MAP_KEY(&key), g);
	x->groups = arena_more(
	    x->arena, x->groups, x->n, &x->cap, sizeof(struct gw_group *));
	x->groups[x->n++] = g;
	return g;
}

bool
gw_grouping_add(struct gw_grouping *x, const struct cl_table *t, struct str pk,
    const void *row)
{
	struct gw_routed routed = {.row = row};
	struct gw_group *g;

	if (x->router.table != t && !gw_router_init(&x->router, x->now, t))
		return false;
	g = group_of(x, gw_router_slot(&x->router, pk, &routed.key_slot));
	if (!g)
		return false;
	if (g->n == g->cap)
		g->rows = arena_more(
		    x->arena, g->rows, g->n, &g->cap, sizeof *g->rows);
	g->rows[g->n++] = routed;
	g->key_bytes += CL_KEY_PREFIX + pk.len;
	return true;
}
