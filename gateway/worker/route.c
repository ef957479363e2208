#include "gateway/worker/route.h"

#include "cluster/shards.h"
#include "expr/table.h"
#include "gateway/worker/router.h"

bool
gw_route_slot(const struct cl_catalog *c, uint32_t placement, uint16_t slot,
    struct gw_route *out)
{
	const struct cl_placement *p = cl_catalog_placement(c, placement);

	if (!p || slot >= p->n_slots || !p->slots[slot].n)
		return false;
	*out = (struct gw_route){.placement = placement,
	    .slot = slot,
	    .key_slot = cl_group_span(p, slot).first,
	    .epoch = p->slots[slot].epoch,
	    .leader = cl_slot_leader(&p->slots[slot]),
	    .members = p->slots[slot].members,
	    .n = p->slots[slot].n,
	    .n_slots = p->n_slots};
	return true;
}

uint32_t
gw_route_placement(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_table *now = cl_catalog_table(c, t->id);

	return now ? now->placement : t->placement;
}

bool
gw_router_init(
    struct gw_router *r, const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_placement *p =
	    cl_catalog_placement(c, gw_route_placement(c, t));

	if (!cluster || !p || !p->n_slots)
		return false;
	*r = (struct gw_router){
	    t, p, cluster->slots, t->ordered ? cl_shards_of(c, t->id) : NULL};
	return true;
}

uint16_t
gw_router_slot(const struct gw_router *r, struct str pk, uint16_t *key_slot)
{
	*key_slot = ex_table_key_slot(r->table, r->placement, r->slots, pk);
	return r->shards ? cl_shards_group(r->shards, pk)
			 : cl_slot_group(r->placement, *key_slot);
}

bool
gw_route_row(const struct cl_catalog *c, const struct cl_table *t,
    struct str pk, struct gw_route *out)
{
	struct gw_router r;
	uint16_t key_slot;

	if (!gw_router_init(&r, c, t) ||
	    !gw_route_slot(
		c, r.placement->id, gw_router_slot(&r, pk, &key_slot), out))
		return false;
	out->key_slot = key_slot;
	return true;
}

bool
gw_route_elsewhere(const struct cl_catalog *c, struct str key,
    uint32_t placement, uint16_t slot)
{
	struct cur at = cur_of(key);
	const struct cl_table *t = cl_catalog_table(c, cur_be32(&at));
	const struct cl_placement *p;

	if (t && t->placement != placement)
		return true;
	/* Any group accepts the empty ordered key of an announcement. */
	if (!cl_key_is_interleaved(key) ||
	    (key.len == CL_KEY_PREFIX && cl_key_is_ordered(key)))
		return false;
	p = cl_catalog_placement(c, placement);
	return p && slot < p->n_slots && cl_key_group(c, p, key) != slot;
}
