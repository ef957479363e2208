#include "storage/placement/split.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/ddl.h"
#include "storage/placement/handover.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"
#include "storage/txn/settle.h"
#include "storage/txn/transfer_check.h"

/* The longest that new Prepares wait for the earlier ones to end. */
#define HOLD_US 100000u
#define LOOK_US 2000u
/* A part of this age is not expected to end within that time. */
#define OLD_PART_MS 1000u
/* After an attempt that came to nothing. */
#define RETRY_US 300000u
/* A scan needs a moment at which none of a node's slots is frozen. So a series
 * of splits is interrupted after this long, for that long. */
#define SERIES_US 600000u
#define REST_US   400000u

/* ---- at the leader of the parent ---- */

static const struct st_part *
oldest_part(const struct st_group *g)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	if (!parts || list_empty(parts) || mutate("split_with_parts"))
		return NULL;
	return LIST_ENTRY(parts->next, struct st_part, link);
}

/* A prepared part writes its rows when it is resolved, so none may cross the
 * fence. Returns whether there is none, without a wait after that look. */
static bool
drain_parts(struct st_group *g)
{
	struct world *w = g->node->world;
	const struct st_part *oldest = oldest_part(g);
	uint64_t until = world_mono_us(w) + HOLD_US;

	if (!oldest)
		return true;
	if (oldest->e.stamp + CL_STAMP_OF_MS(OLD_PART_MS) < st_now(g->node)) {
		st_settle_old(g);
		return false;
	}
	g->split_until_us = until;
	st_settle_hurry(g);
	while (g->state == ST_GROUP_LEADING && oldest_part(g) &&
	       world_mono_us(w) < until &&
	       fiber_sleep(w, world_mono_us(w) + LOOK_US) != WAKE_CANCEL)
		continue;
	g->split_until_us = 0;
	cond_broadcast(&g->changed);
	return g->state == ST_GROUP_LEADING && !oldest_part(g);
}

/* The slots are unavailable from the fence until a quorum has started their new
 * group. So the fence waits for a quorum that can do that at once. */
static bool
quorum_keeps_up(const struct st_group *g)
{
	uint32_t ready = 0;

	for (uint32_t i = 0; i < g->raft->n_members; i++)
		ready += st_replicate_keeps_up(g, g->raft->members[i]);
	return ready * 2 > g->raft->n_members;
}

/* st_propose_begin may wait for the clock, during which a part may come. */
static struct st_pending *
append_fence(struct st_group *g, const struct st_entry *fence)
{
	struct st_entry e = *fence;
	enum cl_clock_state why;

	st_transfer_check(g, &e);
	if (g->node->state != ST_NODE_SERVING || !st_group_allows(g, &e))
		return NULL;
	e.stamp = st_clock_next(g->node, g->last_stamp, &why);
	if (e.stamp)
		return st_group_append(g, &e);
	if (why != CL_CLOCK_SKEW)
		st_clock_wait(g->node);
	return NULL;
}

static void
fence(struct st_group *g, const struct st_entry *e)
{
	/* The first attempt may have to renew the clock's bound. */
	for (int attempt = 0; attempt < 2; attempt++) {
		struct st_pending *p;

		if (g->state != ST_GROUP_LEADING || !st_group_allows(g, e))
			return;
		if (!quorum_keeps_up(g) || !drain_parts(g)) {
			fiber_sleep(g->node->world,
			    world_mono_us(g->node->world) + RETRY_US);
			return;
		}
		p = append_fence(g, e);
		if (p)
			st_pending_wait(p);
	}
}

static const struct cl_progress *
ask_to_start(const struct st_handover_poll *p, uint32_t member,
    struct cl_slot_ref *slots, uint32_t n)
{
	struct cl_split m = *(const struct cl_split *)p->arg;

	ASSERT(n == 1 && slots[0].slot == p->handovers->from.slot);
	m.step = ST_SPLIT_START;
	return st_handover_ask(p, member, CL_MSG_SPLIT, &m);
}

/* Whether the catalog wants exactly this split next. */
static bool
is_next(const struct cl_placement *p, uint32_t group)
{
	return p && p->ranged && !p->waits && p->n_slots == group &&
	       p->splits_to > cl_hash_groups(p);
}

void
st_split_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_split *m = msg;
	struct st_entry e = {.kind = ST_ENTRY_SPLIT};
	struct cl_slot_ref parent = {0, 0};
	const struct cl_placement *p;
	struct st_handover h;
	struct st_refusal who;
	struct st_group *g;

	st_rounds_unknown(a, &parent, 1, out);
	if (!m->group || !st_catalog_wait(n, catalog, deadline_us))
		return;
	p = cl_catalog_placement(n->catalog.snap, m->placement);
	if (!is_next(p, m->group))
		return;
	e.version = cl_hash_groups(p) + 1;
	out->slots[0].slot = parent.slot = cl_next_split_parent(p);
	h = st_handover_of(n->catalog.snap,
	    (struct st_gid){p->id, parent.slot, p->slots[parent.slot].epoch},
	    &e);
	if (m->step == ST_SPLIT_START) {
		st_handover_start_late(n, &h, 1, out->slots);
		return;
	}
	g = st_group_lead(n, h.from, catalog, deadline_us, &who);
	out->slots[0].leader = g ? 0 : who.leader;
	if (!g)
		return;
	out->slots[0].state = CL_SLOT_UNDER_WAY;
	fence(g, &e);
	if (g->owned.groups == e.version)
		st_handover_poll(&(struct st_handover_poll){n, a, &g, &h, 1,
				     ask_to_start, m},
		    out->slots);
}

/* ---- at the leader of the catalog ---- */

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	const struct cl_split m = {.placement = r->placement->id,
	    .group = (uint16_t)r->placement->n_slots,
	    .step = ST_SPLIT_LEAD};

	return st_rounds_ask(r, a, q, CL_MSG_SPLIT, &m, st_split_serve);
}

/* After the last split the groups may move, which has waited for it. */
static bool
arrive(struct st_rounds *r)
{
	struct st_node *n = r->node;
	struct cl_catalog *c = st_catalog_pin(n, r->arena);
	struct cl_ddl *d = cl_ddl_new(r->arena, c);
	const struct cl_object *now =
	    cl_find(c, CL_PLACEMENT, r->placement->id);
	uint32_t group = r->placement->n_slots;
	struct cl_object o;

	ASSERT(st_rounds_are_done(r));
	if (!now || !is_next(&now->u.placement, group))
		return false;
	o = *now;
	cl_placement_split(r->arena, &o.u.placement);
	ASSERT(o.u.placement.n_slots == group + 1);
	cl_placement_go_on(r->arena, c, &o.u.placement);
	cl_ddl_require(d, CL_CLUSTER, 0); /* the nodes stay the same */
	cl_ddl_replace(d, &o);
	if (!st_propose_ddl(n, r->arena, d))
		return false;
	LOG(n->world, LOG_INFO, "group", "split", "placement=%u groups=%u",
	    o.id, group + 1);
	return true;
}

/* Returns whether the placement has one more group. */
static bool
split_once(struct st_node *n, uint32_t id)
{
	struct arena *a = arena_new(n->arena, "split");
	const struct cl_placement *p =
	    cl_catalog_placement(st_catalog_pin(n, a), id);
	struct st_rounds r = {
	    .node = n, .arena = a, .placement = p, .ask = ask};
	bool done = false;

	if (p && is_next(p, p->n_slots)) {
		r.only = st_rounds_only(a, p, cl_next_split_parent(p));
		done = st_rounds_run(&r) == ST_ROUNDS_DONE && arrive(&r);
	}
	arena_free(a);
	return done;
}

static void
split_placement(struct st_node *n, uint32_t id)
{
	uint64_t rested_us = world_mono_us(n->world);

	while (split_once(n, id)) {
		if (world_mono_us(n->world) < rested_us + SERIES_US)
			continue;
		rested_us = world_mono_us(n->world) + REST_US;
		st_rest_until(n, rested_us);
	}
}

static uint32_t
next_splitting(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->id > after &&
		    is_next(&o->u.placement, o->u.placement.n_slots))
			return o->id;
	return 0;
}

void
st_split_start(struct st_node *n)
{
	static const struct st_rounds_work work = {
	    next_splitting, split_placement};

	st_rounds_start(n, "split driver", &work);
}
