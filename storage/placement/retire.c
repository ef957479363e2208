#include "storage/placement/retire.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "storage/member/witness.h"
#include "storage/placement/past_drops.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

#define CALL_US 1000000u

/* ---- at the leaders of groups that stay ---- */

static bool
needs_retired(const struct st_group *g)
{
	if (!g->txns || mutate("retired_with_parts"))
		return false;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (cl_placement_retired(
			g->node->catalog.snap, p->e.txn.gid.placement))
			return true;
	}
	return false;
}

/* A leader that others have replaced does not know all parts. */
static enum cl_slot_state
state_of(struct st_group *g, uint64_t until_us)
{
	struct raft_term ballot = g->raft->term;

	if (needs_retired(g))
		return CL_SLOT_UNDER_WAY;
	return st_group_leads(g, &ballot) &&
		       st_group_confirm(g, &ballot, until_us)
		   ? CL_SLOT_DONE
		   : CL_SLOT_ELSEWHERE;
}

void
st_retire_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_retire *m = msg;
	uint64_t until = world_mono_us(n->world) + CALL_US;
	struct st_refusal *who = NEW_N(a, struct st_refusal, m->n_slots + 1);
	const struct st_gid *gids =
	    st_rounds_gids(a, m->placement, m->slots, m->n_slots);

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (!st_catalog_wait(n, catalog, deadline_us))
		return;
	st_groups_lead(n, gids, m->n_slots, catalog, until, who);
	for (uint32_t i = 0; i < m->n_slots; i++) {
		out->slots[i].leader = who[i].leader;
		if (!who[i].why)
			out->slots[i].state = (uint8_t)state_of(
			    st_group_exactly(n, gids[i]), until);
	}
}

/* ---- at the leader of the catalog ---- */

/* May its groups have parts that matter? One that waits has none yet, and is
 * opened by a newer catalog. */
static bool
is_in_use(const struct cl_placement *p)
{
	return p->id != CL_PLACEMENT_CATALOG && !p->retired && !p->waits;
}

static bool
may_prepare(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (is_in_use(&o->u.placement) &&
		    cl_placement_has(&o->u.placement, member))
			return true;
	return false;
}

/* From then on no new part names what is retired in `c`: a process never
 * forgets a catalog, and leads nothing before it has the newest. */
static bool
all_know(struct st_node *n, struct arena *a, const struct cl_catalog *c)
{
	const struct cl_ping ping = {0};
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		struct st_reply_msg reply;

		if (o->id == n->id.member || !may_prepare(c, o->id))
			continue;
		if (st_member_call(n, a, o->id, CL_MSG_PING, &ping,
			world_mono_us(n->world) + CALL_US, &reply) ||
		    reply.catalog < cl_catalog_version(c))
			return false;
	}
	return true;
}

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct cl_retire m = {
	    .placement = r->placement->id, .slots = q->slots, .n_slots = q->n};

	return st_rounds_ask(r, a, q, CL_MSG_RETIRE, &m, st_retire_serve);
}

static bool
nobody_needs(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		struct st_rounds r = {.node = n,
		    .arena = a,
		    .placement = &o->u.placement,
		    .ask = ask};

		if (is_in_use(r.placement) &&
		    st_rounds_run(&r) != ST_ROUNDS_DONE)
			return false;
	}
	return true;
}

static uint32_t
next_retired(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->id > after && o->u.placement.retired)
			return o->id;
	return 0;
}

static bool
may_be_read(struct st_node *n, const struct cl_object *placement)
{
	return st_dropped_keeps_placement(n, placement->id) ||
	       (st_dropped_forgot_held(n) &&
		   st_holds_keep_dropped(n) < placement->stamp);
}

/* All that are retired now, at once. Until the pause is over whoever has lost
 * an answer of theirs can ask again. Those stay whose dropped tables a backup
 * may still read. */
static void
remove_retired(struct st_node *n, uint32_t first)
{
	struct arena *a = arena_new(n->arena, "retire");
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_ddl *d = cl_ddl_new(a, c);
	bool any = false, known;

	st_rest_until(n, world_mono_us(n->world) + n->conf.sweep_interval_us);
	known = st_past_drops_learn(n, cl_catalog_version(c));
	for (uint32_t id = 0; known && (id = next_retired(c, id));) {
		if (may_be_read(n, cl_find(c, CL_PLACEMENT, id)))
			continue;
		cl_ddl_drop(d, CL_PLACEMENT, id);
		first = any ? first : id;
		any = true;
	}
	if (any && st_leads_catalog(n) && all_know(n, a, c) &&
	    nobody_needs(n, a) && st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "retire", "removed", "first=%u", first);
	arena_free(a);
}

void
st_retire_start(struct st_node *n)
{
	static const struct st_rounds_work work = {
	    next_retired, remove_retired};

	st_rounds_start(n, "retire driver", &work);
}

/* ---- at each member ---- */

bool
st_retire_groups(struct st_node *n)
{
	struct st_group *g;
	bool all = true;
	size_t at = 0;

	/* A cluster may be built of what its own disk says. */
	if (n->witness && !st_witness_has_catalog(n))
		return false;
	while ((g = st_group_next(n, &at)))
		if (cl_placement_gone(n->catalog.snap, g->gid.placement))
			all &= st_group_end(g);
	return all;
}
