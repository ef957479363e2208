#include "storage/read/snapshot.h"

#include "base/mutate.h"
#include "storage/raft/read_bound.h"
#include "storage/raft/replicate.h"
#include "storage/rows/unapplied.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

/* How long a round waits for groups that are being loaded. */
#define OPEN_US 500000u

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

/* Whether every successor stamps its entries above `stamp`, once an entry with
 * the stamp `logged` is committed. */
static bool
is_bounded(const struct st_group *g, cl_stamp logged, cl_stamp stamp)
{
	return logged + CL_READ_BOUND >= stamp || st_read_bound_of(g) >= stamp;
}

/* An entry takes the place of a read bound that has not been granted yet. A
 * leader that has neither has to rely on the clocks. */
static void
secure_bound(struct st_group *g, cl_stamp stamp)
{
	if (g->last_stamp + CL_READ_BOUND < stamp)
		st_read_bound_want(g->node);
	if (!is_bounded(g, g->last_stamp, stamp) &&
	    !mutate("read_bound_unlogged"))
		append_empty(g);
}

/* Whether the entry only prepares or resolves pushable parts. Until it is
 * applied a snapshot read meets those parts, and so need not wait for it. */
static bool
is_of_pushable(const struct st_group *g, const struct st_entry *e)
{
	const struct st_tx *x = st_txns_find(g->txns, &e->txn);

	if (e->n_riders || !x || list_empty(&x->parts))
		return false;
	if (e->kind == ST_ENTRY_PREPARE)
		return e->part & CL_PART_PUSHABLE;
	return st_entry_resolves(e->kind) &&
	       st_part_is_pushable(
		   LIST_ENTRY(x->parts.next, struct st_part, mate));
}

static bool
is_fenced(const struct st_group *g, cl_stamp stamp, bool passes_parts)
{
	cl_stamp committed = g->applied_stamp;

	if (g->raft->applied == g->raft->last || mutate("read_past_appended"))
		return true;
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		if (e->stamp > stamp)
			break;
		if (!passes_parts || !is_of_pushable(g, e))
			return false;
		if (i <= g->raft->committed)
			committed = e->stamp;
	}
	return is_bounded(g, committed, stamp);
}

static bool
await_fence(struct st_serving *on, size_t i, cl_stamp stamp)
{
	struct st_group *g = on->groups[i];

	while (st_group_leads(g, &on->ballots[i])) {
		if (is_fenced(g, stamp, on->snapshot && !on->as))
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
		if (i && on->groups[i] == on->groups[i - 1])
			continue;
		if (stamp > on->groups[i]->last_stamp &&
		    !st_clock_serve(on->node, stamp))
			return refuse(on, CL_REFUSE_CLOCK);
		secure_bound(on->groups[i], stamp);
		if (on->node->state > ST_NODE_SERVING &&
		    on->groups[i]->last_stamp + CL_READ_BOUND < stamp)
			return refuse(on, CL_REFUSE_STOPPING);
	}
	for (size_t i = 0; i < on->n; i++)
		if (!await_fence(on, i, stamp))
			return refuse(on, CL_REFUSE_LEADER);
	return true;
}

/* ---- strict reads ---- */

/* The request's delay and the margin for drift only make the result later. An
 * operator who has turned leases off does not trust the rate of clocks. */
static uint64_t
latest_begin_us(const struct st_node *n, uint64_t strict)
{
	uint64_t now = world_mono_us(n->world), age;

	if (strict < CL_STRICT_AGE || !n->conf.leader_lease_us)
		return now;
	age = raft_lease_span(strict - CL_STRICT_AGE);
	if (mutate("snapshot_age_without_margin"))
		age = strict - CL_STRICT_AGE;
	return age < now ? now - age : 0;
}

/* Bounds what the groups may have acknowledged before the snapshot began. */
static struct st_moment
state_at_begin(const struct st_serving *on)
{
	struct st_moment all = {0, 0}, m;

	for (size_t i = 0; i < on->n; i++) {
		const struct st_group *g = on->groups[i];

		if (i && g == on->groups[i - 1])
			continue;
		if (!st_timeline_at(&g->timeline, on->begun_us, &m))
			m = (struct st_moment){g->last_stamp, UINT64_MAX};
		all.applied = cl_stamp_max(all.applied, m.applied);
		all.committed = cl_stamp_max(all.committed, m.committed);
	}
	if (on->ceiling) {
		all.applied = cl_stamp_min(all.applied, on->ceiling);
		all.committed = cl_stamp_min(all.committed, on->ceiling);
	}
	return all;
}

/* ---- any replica ---- */

static bool
has_applied(const struct st_group *g, cl_stamp stamp)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	return g->applied_stamp >= stamp &&
	       (!parts || list_empty(parts) ||
		   LIST_ENTRY(parts->next, struct st_part, link)->e.stamp >
		       stamp);
}

static bool
leads_all(const struct st_serving *on)
{
	for (size_t i = 0; i < on->n; i++)
		if (on->groups[i]->state != ST_GROUP_LEADING)
			return false;
	return true;
}

/* A follower serves a snapshot that its log has passed. Otherwise the read
 * becomes one for the leader, which returns false elsewhere. */
static bool
choose_replica(struct st_serving *on, cl_stamp snapshot)
{
	on->for_leader = (st_snapshot_reached(on, snapshot) ||
			     mutate("follower_behind_snapshot")) &&
			 !leads_all(on);
	if (on->for_leader)
		return true;
	on->consistency = CL_QUORUM;
	return st_serving_begin(on, 0);
}

bool
st_snapshot_fence(struct st_serving *on, uint64_t snapshot, uint64_t strict)
{
	if (!snapshot && (!on->as || !on->as->fence))
		return true;
	if (on->consistency == CL_ONE) {
		if (snapshot <= CL_SNAPSHOT_NEW || strict || on->node->witness)
			return refuse(on, CL_REFUSE_LEADER);
		if (!choose_replica(on, snapshot))
			return false;
		if (on->for_leader)
			return true;
	}
	if (!snapshot)
		return mutate("key_leases_unfenced") ||
		       fence(on, on->as->fence);
	on->snapshot = snapshot;
	on->strict = strict != 0;
	if (snapshot == CL_SNAPSHOT_NEW)
		return is_one_group(on) || refuse(on, CL_REFUSE_UNCERTAIN);
	on->prepared_upto = snapshot;
	if (strict)
		on->begun_us = latest_begin_us(on->node, strict);
	if (strict && !mutate("strict_past_prepared"))
		on->prepared_upto =
		    cl_stamp_max(snapshot, state_at_begin(on).applied);
	return fence(on, snapshot);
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

/* Returns the latest stamp up to the present at which the applied rows can be
 * served without a wait. Other groups then have few versions above it. */
static cl_stamp
choose_stamp(struct st_group *g)
{
	struct st_node *n = g->node;
	cl_stamp logged = g->applied_stamp + CL_READ_BOUND, stamp;

	if (!st_has_local_snapshots(n) || n->clock.wrong)
		return g->applied_stamp;
	stamp = cl_stamp_of_us(st_wall_us(n));
	if (g->raft->applied < g->raft->last && !mutate("anchor_past_appended"))
		stamp = cl_stamp_min(stamp,
		    st_group_pending(g, g->raft->applied + 1)->entry.stamp - 1);
	if (stamp > logged && st_read_bound_is_wanted(n))
		st_read_bound_want(n);
	if (stamp > logged)
		stamp = cl_stamp_min(
		    stamp, cl_stamp_max(logged, st_read_bound_of(g)));
	return stamp > g->applied_stamp && st_clock_serve(n, stamp)
		   ? stamp
		   : g->applied_stamp;
}

struct st_as_of
st_snapshot_begin(const struct st_serving *on, uint64_t snapshot, bool strict,
    uint64_t *unsettled)
{
	struct st_as_of at = {.history = on->node->history,
	    .stamp = snapshot,
	    .unapplied = on->unapplied};

	if (snapshot == CL_SNAPSHOT_NEW) {
		at.stamp =
		    cl_stamp_max(choose_stamp(on->groups[0]), on->anchor_floor);
		*unsettled = has_unsettled_part(on->groups[0]);
	} else if (strict) {
		at.uncertain = state_at_begin(on).committed;
	}
	if (!on->unapplied)
		return at;
	st_unapplied_finish(on->unapplied);
	/* An uncertain part may be applied before the read comes to it. */
	for (uint32_t i = 0; i < on->unapplied->n_parts; i++)
		at.uncertain = cl_stamp_max(
		    at.uncertain, on->unapplied->parts[i].committed);
	return at;
}

enum cl_refusal
st_snapshot_end(const struct st_serving *on, const struct st_as_of *at)
{
	enum cl_refusal why = at->why;

	/* A dropped tombstone takes the way to its row's history along. */
	for (size_t i = 0; at->stamp && i < on->n; i++)
		if (on->groups[i]->floor > at->stamp &&
		    !mutate("floor_ignored"))
			why = CL_REFUSE_TOO_OLD;
	return why && on->for_leader ? CL_REFUSE_LEADER : why;
}

/* ---- rounds ---- */

static bool
is_decided_outside(const struct st_entry *e, cl_scope scope)
{
	return e->kind == ST_ENTRY_PREPARE &&
	       !(cl_scope_of(e->txn.gid.placement) & scope);
}

static bool
has_part_from_outside(const struct st_group *g, cl_scope scope)
{
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		if (is_decided_outside(&st_group_pending(g, i)->entry, scope))
			return true;
	if (!g->txns)
		return false;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	if (is_decided_outside(&LIST_ENTRY(at, struct st_part, link)->e, scope))
		return true;
	return false;
}

static bool
placement_exceeds(struct st_node *n, const struct cl_object *o, cl_scope scope,
    uint64_t deadline_us)
{
	const struct cl_placement *p = &o->u.placement;

	for (uint32_t i = 0; i < p->n_slots && !p->retired; i++) {
		struct st_gid gid = {o->id, (uint16_t)i, p->slots[i].epoch};
		const struct st_group *g;
		enum cl_refusal why;

		if (!cl_slot_has(&p->slots[i], n->id.member))
			continue;
		g = st_group_open(n, gid, 0, deadline_us, &why);
		if (!g || !st_group_complete(g) ||
		    has_part_from_outside(g, scope))
			return true;
	}
	return false;
}

bool
st_snapshot_exceeds(
    struct st_node *n, struct arena *a, cl_scope scope, uint64_t catalog)
{
	uint64_t deadline_us = world_mono_us(n->world) + OPEN_US;
	const struct cl_catalog *c;
	const struct cl_object *o;

	if (n->state != ST_NODE_SERVING ||
	    cl_catalog_version(n->catalog.snap) < catalog)
		return true;
	c = st_catalog_pin(n, a);
	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		if (cl_scope_of(o->id) & scope &&
		    placement_exceeds(n, o, scope, deadline_us))
			return !mutate("scope_without_coordinator");
	return false;
}

/* ---- deferred rounds ---- */

void
st_snapshot_start(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	st_timeline_add(&n->writes, n->arena, now, n->newest_write);
	st_audience_note(&n->audience, NULL, now);
}

void
st_snapshot_look_back(const struct st_node *n, struct arena *a,
    const struct cl_newest_get *m, uint64_t alone_us, struct cl_newest *out)
{
	struct cl_past_write *earlier =
	    NEW_N(a, struct cl_past_write, m->n_ages);

	for (uint32_t i = 0; i < m->n_ages; i++) {
		uint64_t us = latest_begin_us(n, CL_STRICT_AGE + m->ages[i].us);
		struct st_moment then;

		earlier[i].stamp = st_timeline_at(&n->writes, us, &then)
				       ? then.applied
				       : n->newest_write;
	}
	earlier[0].stamp =
	    cl_stamp_max(earlier[0].stamp, n->audience.understated);
	out->earlier = earlier;
	out->n_earlier = m->n_ages;
	if (n->writes.n && n->conf.leader_lease_us)
		out->alone_us = raft_lease_span(alone_us);
}
