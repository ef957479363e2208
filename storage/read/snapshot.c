#include "storage/read/snapshot.h"

#include "base/mutate.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

static bool
refuse(struct st_serving *on, enum cl_refusal why)
{
	on->why = why;
	return false;
}

static void
append_empty(struct st_group *g)
{
	const struct st_entry empty = {.kind = ST_ENTRY_EMPTY};
	struct st_pending *p = engine_writable(g->node->engine)
				   ? st_propose_begin(g, &empty)
				   : NULL;

	if (p)
		st_pending_unref(p);
}

/* A successor stamps its entries more than CL_READ_BOUND above the last one in
 * its log. A leader that cannot append one has to rely on the clocks. */
static void
log_bound(struct st_group *g, cl_stamp stamp)
{
	if (g->last_stamp + CL_READ_BOUND < stamp &&
	    !mutate("read_bound_unlogged"))
		append_empty(g);
}

static bool
is_fenced(const struct st_group *g, cl_stamp stamp)
{
	if (g->applied == g->last || mutate("read_past_appended"))
		return true;
	return st_group_pending(g, g->applied + 1)->entry.stamp > stamp &&
	       g->applied_stamp + CL_READ_BOUND >= stamp;
}

static bool
await_fence(struct st_serving *on, size_t i, cl_stamp stamp)
{
	struct st_group *g = on->groups[i];

	while (st_group_leads(g, &on->ballots[i])) {
		if (is_fenced(g, stamp))
			return true;
		st_replicate_hurry(g);
		if (cond_wait(&g->changed, on->deadline_us) != WAKE_EVENT)
			break;
	}
	return false;
}

/* Only one group can choose the stamp. */
static bool
is_one_group(const struct st_serving *on)
{
	for (size_t i = 1; i < on->n; i++)
		if (on->groups[i] != on->groups[0])
			return false;
	return on->n > 0;
}

static bool
fence(struct st_serving *on, cl_stamp stamp)
{
	for (size_t i = 0; i < on->n; i++) {
		if (stamp > on->groups[i]->last_stamp &&
		    !st_clock_serve(on->node, stamp))
			return refuse(on, CL_REFUSE_CLOCK);
		log_bound(on->groups[i], stamp);
		if (on->node->state > ST_NODE_SERVING &&
		    on->groups[i]->last_stamp + CL_READ_BOUND < stamp)
			return refuse(on, CL_REFUSE_STOPPING);
	}
	for (size_t i = 0; i < on->n; i++)
		if (!await_fence(on, i, stamp))
			return refuse(on, CL_REFUSE_LEADER);
	return true;
}

bool
st_snapshot_fence(struct st_serving *on, uint64_t snapshot, bool strict)
{
	if (!snapshot && (!on->as || !on->as->fence))
		return true;
	if (on->consistency == CL_ONE)
		return refuse(on, CL_REFUSE_LEADER);
	if (!snapshot)
		return mutate("key_leases_unfenced") ||
		       fence(on, on->as->fence);
	if (snapshot == CL_SNAPSHOT_NEW)
		return is_one_group(on) || refuse(on, CL_REFUSE_UNCERTAIN);
	if (!strict || mutate("strict_past_prepared"))
		on->prepared_upto = snapshot;
	return fence(on, snapshot);
}

static bool
has_applied(const struct st_group *g, cl_stamp stamp)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	return g->applied_stamp >= stamp &&
	       (!parts || list_empty(parts) ||
		   LIST_ENTRY(parts->next, struct st_part, link)->e.stamp >
		       stamp);
}

bool
st_snapshot_reached(const struct st_serving *on, cl_stamp stamp)
{
	bool all = true;

	for (size_t i = 0; i < on->n; i++) {
		struct st_group *g = on->groups[i];

		all = all && st_group_loaded(g) && has_applied(g, stamp);
		if (g->state == ST_GROUP_LEADING && g->last_stamp < stamp &&
		    st_clock_serve(on->node, stamp))
			append_empty(g);
	}
	return all;
}

/* Its commit may have been acknowledged, with a stamp above this group's. */
static bool
has_unsettled_part(const struct st_group *g)
{
	if (!g->txns || mutate("anchor_always_settled"))
		return false;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_entry *e =
		    &LIST_ENTRY(at, struct st_part, link)->e;

		if (!st_gid_eq(e->txn.gid, g->gid) ||
		    (e->parallel && !mutate("anchor_ignores_record")))
			return true;
	}
	return false;
}

struct st_as_of
st_snapshot_begin(const struct st_serving *on, uint64_t snapshot, bool strict,
    uint64_t *unsettled)
{
	struct st_as_of at = {on->node->history, snapshot, strict, 0};

	if (snapshot != CL_SNAPSHOT_NEW)
		return at;
	at.stamp = on->groups[0]->applied_stamp;
	at.strict = false;
	*unsettled = has_unsettled_part(on->groups[0]);
	return at;
}

enum cl_refusal
st_snapshot_end(const struct st_serving *on, const struct st_as_of *at)
{
	/* A dropped tombstone takes the way to its row's history along. */
	for (size_t i = 0; at->stamp && i < on->n; i++)
		if (on->groups[i]->floor > at->stamp &&
		    !mutate("floor_ignored"))
			return CL_REFUSE_TOO_OLD;
	return at->why;
}
