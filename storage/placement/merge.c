#include "storage/placement/merge.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/merge.h"
#include "storage/placement/adopt.h"
#include "storage/placement/grow.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/demand.h"
#include "storage/txn/propose.h"

#define LOOK_US 1000000u
#define LEAD_US 1000000u
/* The leaders are asked after storage.merge_after, but at least this often. */
#define ASK_US 60000000u
/* A placement is small below the size that would split it, divided by this. */
#define SMALL_DIVISOR 4u
/* Stands for that size if no size causes a split. */
#define FALLBACK_BYTES (512u << 20)

/* ---- at the leaders of groups ---- */

static uint64_t
small_bytes(const struct st_conf *conf)
{
	uint64_t bytes = conf->spread_bytes;

	if (!bytes || (conf->split_bytes && conf->split_bytes < bytes))
		bytes = conf->split_bytes;
	return (bytes ? bytes : FALLBACK_BYTES) / SMALL_DIVISOR;
}

static bool
is_idle(const struct st_group *g)
{
	uint64_t after_us = g->node->conf.merge_after_us;

	return after_us && (st_demand_idle_us(g) >= after_us ||
			       mutate("merged_while_busy"));
}

void
st_merge_serve(struct st_node *n, struct arena *a, const struct cl_adopt *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	struct st_refusal *who = NEW_N(a, struct st_refusal, m->n_slots + 1);
	const struct st_gid *gids =
	    st_rounds_gids(a, m->placement, m->slots, m->n_slots);
	const struct cl_placement *p;
	const struct cl_catalog *c;
	uint64_t small = small_bytes(&n->conf), bytes = 0, hashed = 0, led = 0;
	bool agrees = true;

	if (!st_catalog_wait(n, catalog, deadline_us))
		return;
	c = st_catalog_pin(n, a);
	p = cl_catalog_placement(c, m->placement);
	if (!p || !p->n_slots)
		return;
	/* A group that has had no request since a restart has no leader. */
	st_groups_lead(n, gids, m->n_slots, catalog,
	    world_mono_us(n->world) + LEAD_US, who);
	for (uint32_t i = 0; i < m->n_slots && agrees; i++) {
		const struct st_group *g = st_group_exactly(n, gids[i]);

		if (who[i].why)
			continue;
		agrees = g && is_idle(g);
		bytes += agrees ? st_replica_bytes(n, c, gids[i]) : 0;
		hashed += agrees ? st_replica_hashed_bytes(n, c, gids[i]) : 0;
		led++;
	}
	/* If each node's groups keep to their share, so does the sum. Ordered
	 * tables have no share, because one group has all of them. */
	agrees &= (hashed <= small * led / p->n_slots && bytes <= small) ||
		  mutate("merged_while_large");
	for (uint32_t i = 0; i < m->n_slots; i++) {
		out->slots[i].leader = who[i].leader;
		if (!who[i].why)
			out->slots[i].state =
			    agrees ? CL_SLOT_DONE : CL_SLOT_FAILED;
	}
}

/* ---- at the catalog leader ---- */

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	const struct cl_adopt m = {.placement = r->placement->id,
	    .step = CL_ADOPT_IDLE,
	    .slots = q->slots,
	    .n_slots = q->n};

	return st_rounds_ask(r, a, q, CL_MSG_ADOPT, &m, st_adopt_serve);
}

/* The moves of a merge could wait for a node that is down. */
static bool
may_begin(struct st_node *n, uint32_t id)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, id);

	return p && cl_merge_is_possible(n->catalog.snap, p) &&
	       st_links_all_alive(n);
}

static void
begin(struct st_node *n, struct arena *a, uint32_t id)
{
	struct cl_ddl *d = cl_ddl_new(a, st_catalog_pin(n, a));

	cl_merge_begin(a, d, id);
	if (st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "group", "merging", "placement=%u", id);
}

static void
consider(struct st_node *n, uint32_t id, bool asks)
{
	struct arena *a = arena_new(n->arena, "merge");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	struct st_rounds r = {.node = n,
	    .arena = a,
	    .placement = cl_catalog_placement(c, id),
	    .ask = ask};

	if (r.placement &&
	    (cl_merge_lacks_target(c, r.placement) ||
		(asks && may_begin(n, id) &&
		    st_rounds_run(&r) == ST_ROUNDS_DONE && may_begin(n, id))))
		begin(n, a, id);
	arena_free(a);
}

static void
look(struct st_node *n, bool asks)
{
	struct arena *a = arena_new(n->arena, "merges");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)) && st_leads_catalog(n))
		if (asks || o->u.placement.superseded)
			consider(n, o->id, asks);
	arena_free(a);
}

static void
merge_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t asked_us = world_mono_us(n->world);

	while (n->state <= ST_NODE_SERVING) {
		uint64_t after_us = n->conf.merge_after_us;
		uint64_t now = world_mono_us(n->world);
		bool asks =
		    after_us &&
		    now - asked_us >= (after_us < ASK_US ? after_us : ASK_US) +
					  st_walk_pause_us(n->catalog.snap);

		if (asks)
			asked_us = now;
		if (st_leads_catalog(n))
			look(n, asks);
		st_rest_until(n, world_mono_us(n->world) + LOOK_US);
	}
	st_background_end(n);
}

void
st_merge_start(struct st_node *n)
{
	st_background(n, "merge", merge_fiber, n);
}
