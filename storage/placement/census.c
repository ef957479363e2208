#include "storage/placement/census.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/holders.h"
#include "cluster/remnants.h"
#include "storage/placement/rounds.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/epoch.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

#define OPEN_US  1000000u
#define CALL_US  3000000u
#define AGAIN_US 2000000u

static bool
is_silent(struct st_node *n, uint32_t member)
{
	return member != n->id.member &&
	       st_link_get(n, member)->silent_us >= CL_ABSENT_US;
}

/* ---- at each node ---- */

struct report {
	struct st_node *node;
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_placement *placement;
	struct cl_remnant *groups;
	uint64_t until_us;
};

static void
note_need(
    const struct report *r, const struct st_group *by, struct st_gid needed)
{
	if (needed.placement == r->placement->id &&
	    needed.slot < r->placement->n_slots && !st_gid_eq(needed, by->gid))
		r->groups[needed.slot].in_doubt++;
}

/* A part needs its coordinator, and a commit record its participants. */
static void
note_part(
    const struct report *r, const struct st_group *g, const struct st_entry *e)
{
	if (e->kind != ST_ENTRY_PREPARE)
		return;
	note_need(r, g, e->txn.gid);
	for (uint32_t i = 0; i < e->n_participants; i++)
		note_need(r, g, e->participants[i]);
}

static void
note_parts(const struct report *r, const struct st_group *g)
{
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		note_part(r, g, &st_group_pending(g, i)->entry);
	if (!g->txns)
		return;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		note_part(r, g, &LIST_ENTRY(at, struct st_part, link)->e);
	}
}

/* The target of a move may be empty without being incomplete. */
static void
note_replica(const struct report *r, const struct st_group *g)
{
	struct cl_remnant *out = &r->groups[g->gid.slot];
	struct buf voters;

	if (!st_epoch_can_continue(g) ||
	    (!g->raft->last && !st_config_votes(g)))
		return;
	buf_init(&voters, r->arena);
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		buf_le32(&voters, g->raft->members[i]);
	out->voters = buf_view(&voters);
	out->stamp = g->last_stamp;
	/* Without a log position, it ranks below the sound replicas. */
	if (g->resync.damaged)
		return;
	out->round = g->raft->last_term.round;
	out->last = g->raft->last;
}

/* Returns false if a replica cannot be opened. */
static bool
note_replicas(const struct report *r, const struct cl_placement *p)
{
	const bool *held = cl_holders_in(r->arena, r->catalog, p);

	for (uint32_t i = 0; i < p->n_slots && !p->waits; i++) {
		struct st_gid gid = {p->id, (uint16_t)i, p->slots[i].epoch};
		const struct st_group *g;
		enum cl_refusal why;

		if (!cl_slot_has(&p->slots[i], r->node->id.member))
			continue;
		g = st_group_open(r->node, gid, 0, r->until_us, &why);
		if (!g)
			return false;
		if (held[i])
			note_parts(r, g);
		if (p == r->placement)
			note_replica(r, g);
	}
	return true;
}

static void
note_silent(const struct report *r, uint16_t group)
{
	const struct cl_slot_map *s = &r->placement->slots[group];
	struct buf silent;

	buf_init(&silent, r->arena);
	for (unsigned i = 0; i < s->n; i++)
		if (is_silent(r->node, s->members[i]))
			buf_le32(&silent, s->members[i]);
	r->groups[group].slot = group;
	r->groups[group].epoch = s->epoch;
	r->groups[group].silent = buf_view(&silent);
}

struct cl_remnants *
st_remnants(struct st_node *n, struct arena *a, const struct cl_remnants_get *m,
    uint64_t catalog)
{
	struct report r = {n, a, .until_us = world_mono_us(n->world) + OPEN_US};
	struct cl_remnants *out = NEW(a, struct cl_remnants);
	const struct cl_object *o;

	if (n->state != ST_NODE_SERVING ||
	    !st_catalog_wait(n, catalog, r.until_us))
		return out;
	r.catalog = st_catalog_pin(n, a);
	r.placement = cl_catalog_placement(r.catalog, m->placement);
	if (!r.placement)
		return out;
	r.groups = NEW_N(a, struct cl_remnant, r.placement->n_slots + 1);
	for (size_t at = 0; (o = cl_each(r.catalog, CL_PLACEMENT, &at));)
		if (o->id != CL_PLACEMENT_CATALOG &&
		    !note_replicas(&r, &o->u.placement))
			return out;
	for (uint32_t i = 0; i < r.placement->n_slots; i++)
		note_silent(&r, (uint16_t)i);
	out->groups = r.groups;
	out->n_groups = r.placement->n_slots;
	return out;
}

/* ---- at the catalog leader ---- */

static struct cl_census *
take_census(struct st_node *n, struct arena *a, const struct cl_catalog *c,
    uint32_t placement)
{
	struct cl_census *s = cl_census_new(a, c, placement);
	const struct cl_remnants_get m = {placement};
	const struct cl_object *o;
	struct st_reply_msg reply;

	for (size_t at = 0;
	     st_leads_catalog(n) && (o = cl_each(c, CL_MEMBER, &at));)
		if (o->id == n->id.member)
			cl_census_add(s, o->id, st_remnants(n, a, &m, 0));
		else if (st_link_alive(n, o->id) &&
			 !st_member_call(n, a, o->id, CL_MSG_REMNANTS_GET, &m,
			     world_mono_us(n->world) + CALL_US, &reply) &&
			 reply.kind == CL_MSG_REMNANTS)
			cl_census_add(s, o->id, reply.msg);
	return s;
}

/* Spares the nodes a census while no group that holds nothing can be lost. */
static bool
needs_census(struct st_node *n, const struct cl_placement *p, const bool *held)
{
	for (uint32_t i = 0; i < p->n_slots; i++) {
		unsigned silent = 0;

		for (unsigned k = 0; k < p->slots[i].n; k++)
			silent += is_silent(n, p->slots[i].members[k]);
		if (!held[i] && silent * 2 >= cl_placement_fewest_voters(p, i))
			return true;
	}
	return false;
}

static bool
replace_in(struct st_node *n, struct arena *a, struct cl_catalog *c,
    const struct cl_placement *p)
{
	bool *groups = cl_holders_in(a, c, p);
	const struct cl_census *s;
	uint32_t count = 0;
	struct cl_ddl *d;

	if (mutate("holder_replaced_unasked"))
		memset(groups, 0, p->n_slots * sizeof *groups);
	/* Only the operator may take a pin away. */
	if (p->n_pins || !needs_census(n, p, groups))
		return false;
	s = take_census(n, a, c, p->id);
	if (!cl_census_is_exhaustive(s) && !mutate("holder_replaced_unasked"))
		return false;
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct cl_group_fate f = cl_census_fate(s, i);

		groups[i] = !groups[i] && f.state == CL_GROUP_LOST &&
			    f.abandoned &&
			    (!f.in_doubt || mutate("replaced_in_doubt"));
		count += groups[i];
	}
	d = cl_ddl_new(a, c);
	if (!count || cl_census_replace(s, d, groups) || cl_census_finish(a, d))
		return false;
	if (st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "census", "empty_groups_replaced",
		    "placement=%u groups=%u", p->id, count);
	return true;
}

/* There is one piece of work, while any node is dead or being removed. */
static uint32_t
next_work(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;

	if (after || !cl_has_level(c, CL_FEATURE_LOST_GROUPS))
		return 0;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.dead || o->u.member.leaves)
			return 1;
	return 0;
}

static void
replace_empty(struct st_node *n, uint32_t work)
{
	struct arena *a = arena_new(n->arena, "census");
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	bool changed = false;

	(void)work;
	for (size_t at = 0; !changed && (o = cl_each(c, CL_PLACEMENT, &at));)
		changed = o->id != CL_PLACEMENT_CATALOG &&
			  replace_in(n, a, c, &o->u.placement);
	arena_free(a);
	if (!changed)
		st_rest_until(n, world_mono_us(n->world) + AGAIN_US);
}

void
st_census_start(struct st_node *n)
{
	static const struct st_rounds_work work = {next_work, replace_empty};

	st_rounds_start(n, "census", &work);
}
