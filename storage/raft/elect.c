#include "storage/raft/elect.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "storage/raft/config.h"
#include "storage/raft/driver.h"
#include "storage/raft/epoch.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/load.h"
#include "storage/raft/sickness.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"

/* How long a request waits for a catalog that its sender has seen. */
#define CATALOG_WAIT_US 1000000u
/* Who is not first in the order gives those before it this long each. */
#define RANK_US 150000u
/* A request waits no longer than this for a leader: its sender has others to
 * ask. */
#define LEAD_WAIT_US 2000000u
/* How often to look whether a majority is there again. */
#define ALIVE_CHECK_US 50000u
/* Between two campaigns; half of it is random. */
#define AGAIN_US 60000u
/* A corrupt replica leaves the elections to the sound ones for this long. */
#define RELAY_AFTER_US 3000000u

/* ---- opening ---- */

/* Waits for a newer catalog; false when it did not come in time. */
static bool
newer_catalog(struct st_node *n, uint64_t catalog, uint64_t deadline_us)
{
	uint64_t until = world_mono_us(n->world) + CATALOG_WAIT_US;

	if (cl_catalog_version(n->catalog.snap) >= catalog)
		return false;
	return st_catalog_wait(
	    n, catalog, until < deadline_us ? until : deadline_us);
}

static bool
may_serve(const struct st_node *n, struct st_gid gid, enum cl_refusal *why)
{
	if (n->state == ST_NODE_SERVING)
		return true;
	if (n->state == ST_NODE_STARTING) {
		*why = CL_REFUSE_LEADER;
		return gid.placement == CL_PLACEMENT_CATALOG;
	}
	*why = CL_REFUSE_STOPPING;
	return false;
}

struct st_group *
st_group_open(struct st_node *n, struct st_gid gid, uint64_t catalog,
    uint64_t deadline_us, enum cl_refusal *why)
{
	struct st_group *g;

	*why = CL_REFUSE_EPOCH;
	while (!st_catalog_is_member(n, gid))
		if (!newer_catalog(n, catalog, deadline_us))
			return NULL;
	if (gid.epoch >= CL_EPOCH_FOUNDED && !st_epoch_has_begun(n, gid))
		return NULL;
	g = st_group_make(n, gid);
	while (g->state == ST_GROUP_LOADING)
		if (cond_wait(&g->changed, deadline_us) != WAKE_EVENT)
			break;
	if (g->state == ST_GROUP_CLOSED)
		st_group_load(g);
	*why = CL_REFUSE_LEADER;
	return st_group_loaded(g) ? g : NULL;
}

/* ---- who asks for it ---- */

/* Members before this one that would lead. */
static uint32_t
alive_before(struct st_group *g)
{
	uint32_t alive = 0;

	for (uint32_t i = 0; i < g->raft->n_members; i++) {
		if (g->raft->members[i] == g->node->id.member)
			break;
		alive += st_link_leads(g, g->raft->members[i]);
	}
	return alive;
}

/* The first of them, to name. */
static uint32_t
first_alive(struct st_group *g)
{
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (g->raft->members[i] == g->node->id.member ||
		    st_link_leads(g, g->raft->members[i]))
			return g->raft->members[i];
	return 0;
}

bool
st_group_turn(struct st_group *g)
{
	if (!st_group_complete(g))
		return false;
	if (g->raft->leader)
		return g->raft->leader == g->node->id.member ||
		       !st_link_leads(g, g->raft->leader);
	return alive_before(g) == 0;
}

/* One that was restarted leads in no ballot of before. */
static bool
known_leader(struct st_group *g)
{
	struct st_node *n = g->node;

	return g->raft->leader && g->raft->leader != n->id.member &&
	       st_link_leads(g, g->raft->leader) &&
	       st_link_get(n, g->raft->leader)->incarnation <=
		   g->raft->vote.incarnation;
}

uint32_t
st_group_follows(struct st_group *g)
{
	if (st_group_is_leader(g))
		return g->node->id.member;
	return known_leader(g) ? g->raft->leader : 0;
}

static uint32_t
others_alive(const struct st_group *g)
{
	uint32_t alive = 0;

	for (uint32_t i = 0; i < g->raft->n_members; i++)
		alive += g->raft->members[i] != g->node->id.member &&
			 st_link_alive(g->node, g->raft->members[i]);
	return alive;
}

/* Votes of those that are not heard of are not waited for: a campaign without a
 * chance would only raise the ballot, and end the office of who leads the
 * others once they are back. */
static bool
majority_alive(struct st_group *g)
{
	return (others_alive(g) + st_config_votes(g)) * 2 > g->raft->n_members;
}

bool
st_group_headless(struct st_group *g)
{
	return g->state == ST_GROUP_FOLLOWING && g->born &&
	       st_group_complete(g) && !known_leader(g) &&
	       st_config_may_lead(g) && majority_alive(g);
}

/* Until when this member is bound: by a lease, or by its own restart. */
static uint64_t
bound_until(struct st_group *g)
{
	struct st_node *n = g->node;
	uint64_t at = 0;

	if (!mutate("lease_self_vote") && !g->raft->released)
		at = st_lease_given(n, &g->raft->vote);
	if (!st_config_alone(g) && n->vote_after_us > at)
		at = n->vote_after_us;
	return at;
}

/* Until when it may not stand: that, and its rank. */
static uint64_t
not_before(struct st_group *g, uint64_t asked_us)
{
	uint64_t at = bound_until(g);
	uint64_t rank = asked_us + alive_before(g) * RANK_US;

	if (alive_before(g) && rank > at)
		at = rank;
	return at;
}

cl_stamp
st_group_term_floor(const struct st_group *g, cl_stamp read_bound)
{
	const struct raft_term *last = &g->raft->last_term;
	const struct st_node *n = g->node;

	/* This process remembers what it has served (st_clock_serve). */
	if ((!st_has_snapshots(n) && !read_bound) || !last->member ||
	    (last->member == n->id.member &&
		last->incarnation == n->id.incarnation) ||
	    mutate("successor_below_bound"))
		return g->last_stamp;
	if (last->member == g->handed_by.member &&
	    last->round == g->handed_by.round)
		return g->served > g->last_stamp ? g->served : g->last_stamp;
	return cl_stamp_max(g->last_stamp + CL_READ_BOUND, read_bound);
}

static bool
may_append(struct st_group *g)
{
	return st_clock_may_stamp(g->node, st_group_term_floor(g, 0)) &&
	       !g->resync.deaf && st_config_may_lead(g) &&
	       st_sickness_may_stand(g);
}

/* Its copy, its place in the group, its clock and its health let it lead. */
static bool
is_eligible(struct st_group *g)
{
	return st_group_complete(g) && may_append(g);
}

bool
st_group_may_stand(struct st_group *g)
{
	return g->state == ST_GROUP_FOLLOWING && is_eligible(g) &&
	       bound_until(g) <= world_mono_us(g->node->world);
}

/* A vote for another candidate may have set a longer pause in the meantime. */
static void
campaign_and_pause(struct st_group *g)
{
	struct world *w = g->node->world;
	uint64_t until;

	st_group_campaign(g);
	until =
	    world_mono_us(w) + AGAIN_US / 2 + world_random_below(w, AGAIN_US);
	if (g->again_us < until)
		g->again_us = until;
}

/* Whether the process that this replica last voted for or followed has fallen
 * silent, or has been replaced by a restart. */
static bool
has_lost_leader(const struct st_group *g)
{
	const struct raft_term *b = &g->raft->vote;
	struct st_node *n = g->node;

	if (!b->member || st_config_alone(g))
		return false;
	if (b->member == n->id.member)
		return b->incarnation < n->id.incarnation;
	return !st_link_alive(n, b->member) ||
	       b->incarnation < st_link_get(n, b->member)->incarnation;
}

static void replace_lost_leaders(struct st_node *n);

/* Waits, or campaigns; true when it is worth another look. */
static bool
stand(struct st_group *g, uint64_t asked_us, uint64_t until)
{
	struct st_node *n = g->node;
	uint64_t now = world_mono_us(n->world), at = not_before(g, asked_us);

	if (g->again_us > at)
		at = g->again_us;
	if (at <= now && !majority_alive(g))
		at = now + ALIVE_CHECK_US;
	if (at <= now) {
		/* The request may need that leader's other groups next. */
		if (has_lost_leader(g) && !n->n_successions &&
		    !mutate("lost_leaders_replaced_in_turn")) {
			CODE_PROBE("lost_leaders_replaced", true);
			replace_lost_leaders(n);
		}
		campaign_and_pause(g);
		return true;
	}
	if (at > until)
		return false;
	cond_wait(&g->changed, at < now + RANK_US ? at : now + RANK_US);
	return !fiber_cancelled(fiber_self());
}

/* The node that has this replica's vote has renewed its lease during the wait.
 * So the lease will not expire, and only that node can start an election. */
static bool
stays_bound(struct st_group *g, uint64_t asked_us)
{
	struct st_node *n = g->node;

	return !g->raft->released &&
	       st_lease_given(n, &g->raft->vote) >
		   asked_us + n->conf.leader_lease_us &&
	       !mutate("waits_for_renewed_lease");
}

/* A move does not tell the replicas that it removes, and their voters may all
 * have gone too. So one that cannot win now leaves the request to the others.
 */
static bool
may_be_removed(struct st_group *g, uint64_t asked_us)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	return p && g->gid.slot < p->n_slots && p->slots[g->gid.slot].to &&
	       (g->again_us > asked_us || !majority_alive(g));
}

static struct st_group *
refuse(struct st_refusal *out, enum cl_refusal why, uint32_t leader)
{
	*out = (struct st_refusal){why, leader};
	return NULL;
}

static struct st_group *
await_leadership(struct st_node *n, struct st_gid gid, uint64_t catalog,
    uint64_t deadline_us, bool serving, struct st_refusal *out)
{
	uint64_t asked = world_mono_us(n->world);
	uint64_t until = asked + LEAD_WAIT_US;

	*out = (struct st_refusal){CL_REFUSE_NONE, 0};
	if (deadline_us < until)
		until = deadline_us;
	for (;;) {
		enum cl_refusal why;
		struct st_group *g;

		if (!may_serve(n, gid, &why))
			return refuse(out, why, 0);
		g = st_group_open(n, gid, catalog, until, &why);
		if (!g)
			return refuse(out, why, 0);
		if (!may_serve(n, gid, &why))
			return refuse(out, why, 0);
		if (!serving && st_group_is_leader(g))
			return g;
		if (g->state == ST_GROUP_LEADING &&
		    g->closed_until_us > world_mono_us(n->world)) {
			cond_wait(&g->changed, g->closed_until_us);
			if (fiber_cancelled(fiber_self()))
				return refuse(out, CL_REFUSE_LEADER, 0);
			continue;
		}
		if (g->state == ST_GROUP_LEADING && st_group_heard(g))
			return g;
		if (known_leader(g))
			return refuse(out, CL_REFUSE_LEADER, g->raft->leader);
		/* It could only wait: the others are asked. */
		if (!st_group_heard(g))
			return refuse(out, CL_REFUSE_LEADER, 0);
		if (!is_eligible(g))
			return refuse(out, CL_REFUSE_LEADER, 0);
		if (world_mono_us(n->world) >= until)
			return refuse(out, CL_REFUSE_LEADER, 0);
		if (g->state != ST_GROUP_FOLLOWING) {
			if (cond_wait(&g->changed, until) == WAKE_CANCEL)
				return refuse(out, CL_REFUSE_LEADER, 0);
			continue;
		}
		if (stays_bound(g, asked))
			return refuse(
			    out, CL_REFUSE_LEADER, g->raft->vote.member);
		if (may_be_removed(g, asked)) {
			CODE_PROBE("moving_replica_gives_up", true);
			return refuse(out, CL_REFUSE_LEADER, 0);
		}
		if (!stand(g, asked, until))
			return refuse(out, CL_REFUSE_LEADER, first_alive(g));
		/* This member was out of the group for long, perhaps, and is
		 * not told by itself. It counts once: who says it may be wrong.
		 */
		if (g->state == ST_GROUP_FOLLOWING && g->raft->hint)
			return refuse(
			    out, CL_REFUSE_LEADER, raft_take_hint(g->core));
	}
}

struct st_group *
st_group_lead(struct st_node *n, struct st_gid gid, uint64_t catalog,
    uint64_t deadline_us, struct st_refusal *out)
{
	return await_leadership(n, gid, catalog, deadline_us, true, out);
}

void
st_group_elect(struct st_node *n, struct st_gid gid, uint64_t catalog,
    uint64_t deadline_us, struct st_refusal *out)
{
	(void)await_leadership(n, gid, catalog, deadline_us, false, out);
}

static bool
should_stand_in(struct st_group *g)
{
	return g->node->state <= ST_NODE_SERVING && !known_leader(g) &&
	       g->again_us <= world_mono_us(g->node->world) &&
	       st_group_may_stand(g) && majority_alive(g);
}

static void
stand_in_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);

	if (should_stand_in(g)) {
		CODE_PROBE("longer_log_stands", true);
		campaign_and_pause(g);
	}
	st_background_end(g->node);
}

void
st_group_stand_in(struct st_group *g)
{
	enum cl_refusal why;

	if (may_serve(g->node, g->gid, &why) && should_stand_in(g) &&
	    !mutate("longer_log_waits"))
		st_background(g->node, "stand in", stand_in_fiber, g);
}

static bool
should_relay(struct st_group *g)
{
	struct st_node *n = g->node;
	uint64_t now = world_mono_us(n->world);

	if (!g->resync.damaged || g->incomplete ||
	    g->state != ST_GROUP_FOLLOWING || n->state > ST_NODE_SERVING ||
	    now < g->again_us + RELAY_AFTER_US || known_leader(g))
		return false;
	return majority_alive(g) && !n->witness && !st_config_alone(g) &&
	       may_append(g) && bound_until(g) <= now;
}

static void
relay_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);

	if (should_relay(g)) {
		campaign_and_pause(g);
	}
	st_background_end(g->node);
}

void
st_group_relay_log(struct st_group *g)
{
	if (should_relay(g) && !mutate("log_not_relayed"))
		st_background(g->node, "relay log", relay_fiber, g);
}

/* Fibers that open groups side by side, and what they need. */
#define OPENERS_MAX 64u

struct openers {
	struct st_node *node;
	const struct st_gid *gids;
	struct st_refusal *who;
	size_t count, next;
	uint64_t catalog, deadline_us;
	uint32_t running;
	struct cond ended;
};

static bool
leads_now(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	return g && g->state == ST_GROUP_LEADING && g->gid.epoch == gid.epoch &&
	       st_group_heard(g) && n->state <= ST_NODE_SERVING;
}

static void
opener(void *arg)
{
	struct openers *o = arg;

	while (o->next < o->count) {
		size_t i = o->next++;

		if (!leads_now(o->node, o->gids[i]))
			st_group_lead(o->node, o->gids[i], o->catalog,
			    o->deadline_us, &o->who[i]);
	}
	o->running--;
	cond_signal(&o->ended);
}

bool
st_groups_lead(struct st_node *n, const struct st_gid *gids, size_t count,
    uint64_t catalog, uint64_t deadline_us, struct st_refusal *who)
{
	struct openers o = {.node = n,
	    .gids = gids,
	    .who = who,
	    .count = count,
	    .catalog = catalog,
	    .deadline_us = deadline_us};
	size_t closed = 0;
	bool all = true;

	cond_init(&o.ended, n->world);
	for (size_t i = 0; i < count; i++) {
		who[i] = (struct st_refusal){CL_REFUSE_NONE, 0};
		if (!i || !st_gid_eq(gids[i], gids[i - 1]))
			closed += !leads_now(n, gids[i]);
	}
	if (!closed)
		return true;
	for (size_t i = 0; closed > 1 && i < closed && i < OPENERS_MAX; i++) {
		o.running++;
		fiber_spawn(
		    n->world, "open group", FIBER_STACK_NODE, opener, &o);
	}
	if (closed == 1) {
		o.running = 1;
		opener(&o);
	}
	while (o.running)
		cond_wait_hard(&o.ended);
	/* One may have been lost while another was opened. */
	for (size_t i = 0; i < count; i++) {
		if (leads_now(n, gids[i]))
			continue;
		all = false;
		if (!who[i].why)
			who[i].why = CL_REFUSE_LEADER;
	}
	return all;
}

/* ---- after a leader's shutdown or crash ---- */

struct orphans {
	struct st_node *node;
	struct arena *arena;
	struct st_gid *gids;
	size_t count;
};

static void
succeed_fiber(void *arg)
{
	const struct orphans *o = arg;
	struct st_node *n = o->node;

	st_groups_lead(n, o->gids, o->count, 0,
	    world_mono_us(n->world) + LEAD_WAIT_US,
	    NEW_N(o->arena, struct st_refusal, o->count + 1));
	arena_free(o->arena);
	n->n_successions--;
	st_background_end(n);
}

/* Starts the elections of all such groups together, in the background. */
static void
replace_lost_leaders(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "orphans");
	struct orphans *o = NEW(a, struct orphans);
	struct st_group *g;

	*o = (struct orphans){
	    n, a, NEW_N(a, struct st_gid, map_count(n->groups) + 1), 0};
	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (st_group_headless(g) && has_lost_leader(g))
			o->gids[o->count++] = g->gid;
	n->n_successions++;
	st_background(n, "succeed", succeed_fiber, o);
}

void
st_groups_succeed(struct st_node *n, uint32_t leader)
{
	struct st_group *g;

	for (size_t at = 0; (g = st_group_next(n, &at));) {
		if ((g->raft->leader ? g->raft->leader
				     : g->raft->vote.member) != leader)
			continue;
		st_group_leader_gone(g, leader, NULL);
		cond_broadcast(&g->changed);
	}
	replace_lost_leaders(n);
}

bool
st_groups_have_successors(struct st_node *n)
{
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (st_group_is_leader(g) &&
		    others_alive(g) * 2 <= g->raft->n_members)
			return false;
	return !list_empty(&n->links) && !n->witness;
}
