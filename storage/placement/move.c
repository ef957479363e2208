#include "storage/placement/move.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/zones.h"
#include "storage/member/join.h"
#include "storage/member/readiness.h"
#include "storage/placement/rounds.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/raft/sickness.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/propose.h"

#define WAIT_US    1000000u /* for groups to get there, per question */
#define LOOK_US    50000u /* between two looks at a member that is to keep up */
#define MOVES_MAX  16u    /* groups at a time; the others wait for their turn */
#define STEADY_US  10000000u /* who returned leads again after this long */
#define CONFIRM_US 10000000u /* for the next voters to answer */
#define OFFERS     2u        /* failed leadership transfers before it stops */

/* ---- one group, at its leader ---- */

/* Whom the catalog wants; false when the slot is not there, or stays. */
static bool
wanted(const struct st_group *g, struct st_members *out)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		return st_config_voters(g, out);
	memset(out, 0, sizeof *out);
	if (!p || g->gid.slot >= p->n_slots || !p->slots[g->gid.slot].to)
		return false;
	out->n = cl_slot_to(&p->slots[g->gid.slot], out->ids);
	return true;
}

static struct st_members
members_of(const struct st_group *g)
{
	struct st_members m = {.n = g->raft->n_members};

	memcpy(m.ids, g->raft->members, sizeof m.ids);
	return m;
}

/* The first of `m` that is not in `other`, this member last; 0: there is none.
 */
static uint32_t
first_without(const struct st_group *g, const struct st_members *m,
    const struct st_members *other)
{
	uint32_t self = 0;

	for (uint32_t i = 0; i < m->n; i++) {
		if (st_members_has(other, m->ids[i]))
			continue;
		if (m->ids[i] != g->node->id.member)
			return m->ids[i];
		self = m->ids[i];
	}
	return self;
}

static struct st_members
without(const struct st_members *m, uint32_t member)
{
	struct st_members rest = {.n = 0};

	for (uint32_t i = 0; i < m->n; i++)
		if (m->ids[i] != member)
			rest.ids[rest.n++] = m->ids[i];
	return rest;
}

static bool
overlap(const struct st_members *x, const struct st_members *y)
{
	for (uint32_t i = 0; i < x->n; i++)
		if (st_members_has(y, x->ids[i]))
			return true;
	return false;
}

static bool
is_reachable(const struct st_group *g, uint32_t member)
{
	return member == g->node->id.member || st_link_alive(g->node, member);
}

static struct st_members
reachable(const struct st_group *g, const struct st_members *m)
{
	struct st_members up = {.n = 0};

	for (uint32_t i = 0; i < m->n; i++)
		if (is_reachable(g, m->ids[i]))
			up.ids[up.n++] = m->ids[i];
	return up;
}

static uint32_t
zone_peers(
    const struct st_group *g, const struct st_members *m, uint32_t member)
{
	return mutate("steps_ignore_zones")
		   ? 0
		   : cl_zone_peers(g->node->catalog.snap, m->ids, m->n, member);
}

/* Would it go on at once with these? */
static bool
is_healthy(const struct st_group *g, const struct st_members *m)
{
	uint32_t fit = 0;

	for (uint32_t i = 0; i < m->n; i++)
		fit += st_replicate_keeps_up(g, m->ids[i]);
	return fit * 2 > m->n;
}

/* The voter to remove next, or 0. One that does not keep up goes first, since
 * the rest might otherwise be no quorum. But if it is reachable, a voter of a
 * fuller zone goes before it: that zone must not hold a majority while the
 * next replica is copied. */
static uint32_t
next_to_go(const struct st_group *g, const struct st_members *now,
    const struct st_members *want)
{
	struct st_members idle = {.n = 0};
	uint32_t m;

	for (uint32_t i = 0; i < now->n; i++)
		if (!st_replicate_keeps_up(g, now->ids[i]))
			idle.ids[idle.n++] = now->ids[i];
	m = first_without(g, &idle, want);
	if (!m)
		m = first_without(g, now, want);
	for (uint32_t i = 0; m && i < now->n; i++) {
		uint32_t other = now->ids[i];
		struct st_members rest = without(now, other);

		if (!st_members_has(want, other) &&
		    zone_peers(g, now, other) > zone_peers(g, now, m) &&
		    is_reachable(g, m) && is_healthy(g, &rest))
			m = other;
	}
	return m;
}

/* The target to add next, or 0: one of the zone with the fewest reachable
 * voters. */
static uint32_t
next_to_come(const struct st_group *g, const struct st_members *now,
    const struct st_members *targets)
{
	struct st_members up = reachable(g, now);
	uint32_t m = first_without(g, targets, now);

	for (uint32_t i = 0; m && i < targets->n; i++)
		if (!st_members_has(now, targets->ids[i]) &&
		    zone_peers(g, &up, targets->ids[i]) < zone_peers(g, &up, m))
			m = targets->ids[i];
	return m;
}

/* In the order of preference that the catalog has. */
static void
put_in_order(struct st_members *m, const struct st_members *want)
{
	struct st_members old = *m;

	m->n = 0;
	for (uint32_t i = 0; i < want->n; i++)
		if (st_members_has(&old, want->ids[i]))
			m->ids[m->n++] = want->ids[i];
	for (uint32_t i = 0; i < old.n; i++)
		if (!st_members_has(want, old.ids[i]))
			m->ids[m->n++] = old.ids[i];
}

static void
wait_a_little(struct st_group *g)
{
	cond_wait(&g->changed, world_mono_us(g->node->world) + LOOK_US);
}

/* Whether the two differ in exactly one node, so that their quorums intersect.
 */
static bool
is_single_change(const struct st_group *g, const struct st_members *next)
{
	const struct st_members now = members_of(g);
	const uint32_t added = first_without(g, next, &now);
	const uint32_t node = added ? added : first_without(g, &now, next);
	const struct st_members x = without(&now, node),
				y = without(next, node);

	return node && !first_without(g, &x, &y) && !first_without(g, &y, &x);
}

/* In a fiber of the catalog's leader: adds or removes one voter. */
static void
propose_voters(struct st_node *n, const struct st_members *next)
{
	struct arena *a = arena_new(n->arena, "voters");
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_object o = *cl_find(c, CL_PLACEMENT, CL_PLACEMENT_CATALOG);
	struct cl_slot_map slot = o.u.placement.slots[0];
	uint32_t *pins = arena_dup(a, next->ids, next->n * sizeof *pins);
	struct cl_ddl *d = cl_ddl_new(a, c);

	slot.n = (uint8_t)next->n;
	memcpy(slot.members, next->ids, next->n * sizeof *next->ids);
	cl_placement_pin(&o.u.placement, pins, next->n);
	o.u.placement.slots = &slot;
	cl_ddl_require(d, CL_CLUSTER, 0); /* who is chosen stays a member */
	cl_ddl_replace(d, &o);
	(void)st_propose_ddl(n, a, d);
	arena_free(a);
}

static bool
no_change_in_flight(const struct st_group *g)
{
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		if (st_group_pending(g, i)->entry.kind == ST_ENTRY_MEMBERS)
			return false;
	return true;
}

/* The first of those wanted that could lead at once: this member, perhaps; 0:
 * there is none. */
static uint32_t
next_leader(const struct st_group *g, const struct st_members *want)
{
	for (uint32_t i = 0; i < want->n; i++) {
		uint32_t m = want->ids[i];

		if (st_group_rank(g, m) < g->raft->n_members &&
		    st_replicate_keeps_up(g, m) &&
		    (m == g->node->id.member ||
			(st_link_leads(g, m) &&
			    !st_has_just_started(g->node, m) &&
			    st_link_get(g->node, m)->incarnation)))
			return m;
	}
	return 0;
}

/* Whether the group outlasts the loss of any zone now, but not with `next`. */
static bool
is_exposed_by(const struct st_group *g, const struct st_members *next)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	return cl_quorum_outlasts_zone(
		   c, g->raft->members, g->raft->n_members) &&
	       !cl_quorum_outlasts_zone(c, next->ids, next->n);
}

/* The leader, and those of `m` that have answered the round. */
static struct st_members
confirmed(const struct st_group *g, const struct st_members *m, uint64_t round)
{
	struct st_members up = {1, {g->node->id.member}};

	for (uint32_t i = 0; i < g->n_peers; i++)
		if (st_members_has(m, g->peers[i].member) &&
		    g->peers[i].raft->confirm >= round)
			up.ids[up.n++] = g->peers[i].member;
	return up;
}

/* Keeps the exposure to the time of two commits. A lost zone looks alive for a
 * while, so a quorum of `next` must answer now. A leader that is to leave hands
 * over before the exposure, and not during it. Yields. */
static bool
may_expose(struct st_group *g, const struct st_members *next,
    const struct st_members *want)
{
	uint64_t until_us = world_mono_us(g->node->world) + CONFIRM_US;
	uint64_t round = st_group_ask_quorum(g);
	struct raft_term term = g->raft->term;
	uint32_t self = g->node->id.member, heir;
	struct st_members up;

	while (confirmed(g, next, round).n * 2 <= next->n &&
	       !mutate("exposed_unconfirmed")) {
		wait_a_little(g);
		if (!st_group_leads(g, &term) || !is_healthy(g, next) ||
		    world_mono_us(g->node->world) >= until_us)
			return false;
	}
	if (!wanted(g, &up) || up.n != want->n || first_without(g, want, &up))
		return false;
	up = confirmed(g, want, round);
	up = without(&up, self);
	heir = st_members_has(want, self) ? 0 : next_leader(g, &up);
	if (!heir || g->offers >= OFFERS || mutate("exposed_during_transfer"))
		return true;
	st_group_hand_over(g, heir);
	return false;
}

/* Proposes the next members. They count from the entry's append. */
static void
change(
    struct st_group *g, struct st_members *next, const struct st_members *want)
{
	struct st_entry e = {.kind = ST_ENTRY_MEMBERS, .members = next};
	struct st_pending *p;

	ASSERT(st_group_is_leader(g) && is_single_change(g, next));
	ASSERT(
	    g->gid.placement == CL_PLACEMENT_CATALOG || no_change_in_flight(g));
	put_in_order(next, want);
	if (!is_healthy(g, next) ||
	    (is_exposed_by(g, next) && !may_expose(g, next, want))) {
		wait_a_little(g);
		return;
	}
	if (g->gid.placement == CL_PLACEMENT_CATALOG) {
		propose_voters(g->node, next);
		return;
	}
	p = st_propose_begin(g, &e);
	if (!p)
		wait_a_little(g);
	else if (mutate("two_members_at_once"))
		st_pending_unref(p);
	else if (st_pending_wait(p) == ST_APPLIED)
		metric_inc(M_NODE_MEMBER_CHANGES);
}

static bool
is_finalized(const struct st_group *g)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	return p && p->finalized;
}

/* One that is down gets its vote all the same when the move was finalized: to
 * the group it is a member that is behind. */
static bool
comes_unready(const struct st_group *g, uint32_t member)
{
	struct st_members next = members_of(g);

	next.ids[next.n++] = member;
	return is_finalized(g) && !st_link_alive(g->node, member) &&
	       is_healthy(g, &next);
}

/* Growing from three voters to five passes through four, of which one zone may
 * hold two. Such a step waits until the other reachable targets have caught up
 * as learners, so that the next step can follow at once. */
static bool
awaits_learners(struct st_group *g, const struct st_members *next,
    const struct st_members *want)
{
	bool waits = false;

	if (next->n >= want->n || is_finalized(g) || !is_exposed_by(g, next) ||
	    mutate("grows_before_learners"))
		return false;
	for (uint32_t i = 0; i < want->n; i++)
		if (!st_members_has(next, want->ids[i]) &&
		    want->ids[i] != g->node->id.member &&
		    st_link_alive(g->node, want->ids[i]))
			waits |= !st_replicate_learner(g, want->ids[i]);
	return waits;
}

/* Unlike st_replicate_keeps_up, this does not depend on the time. */
static bool
has_caught_up(struct st_group *g, uint32_t member)
{
	const struct st_progress *p = st_replicate_peer(g, member);

	return !p || (p->raft->match && !p->raft->resyncing);
}

static void
add(struct st_group *g, uint32_t member, const struct st_members *want)
{
	struct st_members next = members_of(g);

	next.ids[next.n++] = member;
	if ((!st_replicate_learner(g, member) && !comes_unready(g, member) &&
		!mutate("voter_before_catch_up")) ||
	    awaits_learners(g, &next, want)) {
		wait_a_little(g);
		return;
	}
	ASSERT(has_caught_up(g, member) || is_finalized(g));
	change(g, &next, want);
}

static void
take_out(struct st_group *g, uint32_t member, const struct st_members *want)
{
	struct st_members now = members_of(g), next = without(&now, member);

	/* A leader transfers its leadership first. */
	ASSERT(member != g->node->id.member);

	change(g, &next, want);
}

/* Has it a vote, and a copy? Who may have got the one without the other has to
 * show that. */
static bool
is_complete(const struct st_group *g, uint32_t member)
{
	return st_group_rank(g, member) < g->raft->n_members &&
	       (!(st_config_comes(g, member) || is_finalized(g)) ||
		   st_replicate_keeps_up(g, member) ||
		   mutate("settled_without_copy"));
}

static bool
all_complete(const struct st_group *g, const struct st_members *m)
{
	for (uint32_t i = 0; i < m->n; i++)
		if (!is_complete(g, m->ids[i]))
			return false;
	return true;
}

/* What comes next for a group on its way to `want`. As many copies as are
 * wanted, or as there were, are there at any moment. */
struct next {
	enum {
		NEXT_NOTHING, /* it is there */
		NEXT_ADD,
		NEXT_TAKE_OUT,
		NEXT_LEADER, /* another is to lead; 0: nobody can yet */
		NEXT_WAIT    /* for members that are not there */
	} what;
	uint32_t member;
};

static struct next
next_of(const struct st_group *g, const struct st_members *want)
{
	struct st_members now = members_of(g),
			  others = without(want, g->node->id.member);
	struct st_members there = reachable(g, &others);
	uint32_t extra = next_to_go(g, &now, want);
	uint32_t missing = first_without(g, want, &now), leader;

	/* The leader can leave only when a target is there to succeed it. */
	if (missing &&
	    (!extra || now.n <= want->n ||
		(extra == g->node->id.member && !overlap(&now, want)))) {
		uint32_t comes = next_to_come(g, &now, &there);

		if (!comes && comes_unready(g, missing))
			comes = missing;
		return (struct next){comes ? NEXT_ADD : NEXT_WAIT, comes};
	}
	if (extra && extra != g->node->id.member)
		return (struct next){NEXT_TAKE_OUT, extra};
	leader = next_leader(g, want);
	if (extra && !there.n)
		return (struct next){NEXT_WAIT, 0};
	/* Who should lead is offered that once. */
	if (extra || (leader && leader != g->node->id.member &&
			 g->offered != g->node->catalog.slots_version))
		return (struct next){NEXT_LEADER, leader};
	return (struct next){
	    all_complete(g, want) ? NEXT_NOTHING : NEXT_WAIT, 0};
}

/* False when none is left to do here now. */
static bool
step(struct st_group *g)
{
	struct st_members want;
	struct next next;

	if (!wanted(g, &want))
		return false;
	next = next_of(g, &want);
	switch (next.what) {
	case NEXT_ADD:
		add(g, next.member, &want);
		return true;
	case NEXT_TAKE_OUT:
		take_out(g, next.member, &want);
		return true;
	case NEXT_LEADER:
		g->offered = g->node->catalog.slots_version;
		if (next.member)
			st_group_hand_over(g, next.member);
		/* It may have come to nothing. */
		wait_a_little(g);
		return !next.member;
	case NEXT_NOTHING:
	case NEXT_WAIT:
		break;
	}
	return false;
}

/* A question may be old, and so may this node's catalog: an earlier leader may
 * have said "done" of a later wish, which nobody asks about again. */
static bool
knows_the_wish(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "wish");
	bool knows =
	    mutate("moved_by_old_wish") || !st_catalog_fresh(n, a, true);

	arena_free(a);
	return knows;
}

static void
mover(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);
	struct st_node *n = g->node;
	struct raft_term ballot = g->raft->term;
	bool more = st_group_leads(g, &ballot) && knows_the_wish(n);

	/* It is set going again as soon as it ends. */
	if (!more)
		wait_a_little(g);
	while (
	    more && n->state == ST_NODE_SERVING && st_group_leads(g, &ballot))
		more = step(g);
	ASSERT(n->n_moves > 0 && n->n_moves <= MOVES_MAX);
	g->moving = false;
	n->n_moves--;
	cond_broadcast(&n->moved);
	st_background_end(n);
}

void
st_move_voters(struct st_node *n)
{
	struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);
	struct st_members want;

	if (!g || g->state != ST_GROUP_LEADING || !wanted(g, &want))
		return;
	/* A learner that has died would keep the log from being cut. */
	st_replicate_keep(g, want.ids, want.n);
	(void)step(g);
}

/* ---- leaders ---- */

static bool
can_take_over(const struct st_group *g, uint32_t member)
{
	struct st_node *n = g->node;

	return next_leader(g, &(struct st_members){1, {member}}) &&
	       !(st_sickness_of(n, member) & CL_SICK_SHOWN) &&
	       world_mono_us(n->world) - st_link_get(n, member)->up_us >=
		   STEADY_US;
}

/* The node that should lead instead of this one and can, or 0: the first of the
 * shard map, or else another replica in the leader zone. */
static uint32_t
preferred(const struct st_group *g)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, g->gid.placement);
	uint32_t self = g->node->id.member;
	const struct cl_slot_map *s;

	if (!p || g->gid.placement == CL_PLACEMENT_CATALOG ||
	    g->gid.slot >= p->n_slots)
		return 0;
	s = &p->slots[g->gid.slot];
	if (s->to || s->members[0] == self)
		return 0;
	if (can_take_over(g, s->members[0]))
		return s->members[0];
	for (unsigned i = 1; i < s->n && !cl_in_leader_zone(c, p, self); i++)
		if (cl_in_leader_zone(c, p, s->members[i]) &&
		    can_take_over(g, s->members[i]))
			return s->members[i];
	return 0;
}

static struct st_group *
next_to_hand_over(struct st_node *n)
{
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (g->state == ST_GROUP_LEADING && !g->moving &&
		    g->offers < OFFERS && preferred(g))
			return g;
	}
	return NULL;
}

static void
leads_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_group *g;

	while (n->state == ST_NODE_SERVING && (g = next_to_hand_over(n))) {
		g->moving = true;
		st_group_hand_over(g, preferred(g));
		g->moving = false;
		cond_broadcast(&n->moved);
	}
	n->hands_over = false;
	st_background_end(n);
}

void
st_move_leads(struct st_node *n)
{
	if (n->hands_over || !next_to_hand_over(n))
		return;
	n->hands_over = true;
	st_background(n, "leads", leads_fiber, n);
}

/* ---- a question of the catalog's leader ---- */

static enum cl_slot_state
state_of(const struct st_group *g)
{
	struct st_members want;

	/* Without a wish another question is on its way, by a newer catalog. */
	return g->moving || (wanted(g, &want) &&
				next_of(g, &want).what != NEXT_NOTHING)
		   ? CL_SLOT_UNDER_WAY
		   : CL_SLOT_DONE;
}

void
st_move_progress(
    const struct st_group *g, struct arena *a, struct cl_group_info *out)
{
	struct st_members want;
	struct buf complete;

	buf_init(&complete, a);
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (is_complete(g, g->raft->members[i]))
			buf_le32(&complete, g->raft->members[i]);
	out->complete = buf_view(&complete);
	if (g->gid.placement == CL_PLACEMENT_CATALOG || !wanted(g, &want))
		return;
	for (uint32_t i = 0; i < want.n; i++)
		if (!is_complete(g, want.ids[i]) &&
		    !st_link_alive(g->node, want.ids[i]))
			out->waits_for = want.ids[i];
	out->moves = state_of(g) == CL_SLOT_UNDER_WAY;
}

static void
set_going(struct st_group *g)
{
	struct st_node *n = g->node;
	struct st_members want;

	if (g->moving || n->n_moves == MOVES_MAX || !wanted(g, &want) ||
	    next_of(g, &want).what == NEXT_NOTHING ||
	    next_of(g, &want).what == NEXT_WAIT)
		return;
	g->moving = true;
	n->n_moves++;
	st_background(n, "move", mover, g);
}

/* The groups that were found to be done, and in which ballots. */
struct arrived {
	struct st_group **groups;
	struct raft_term *ballots;
	size_t n;
};

/* During a transfer of leadership the successor has this node's vote already.
 * Without that hint the driver might ask a target that is slow to answer. */
static uint32_t
likely_leader(const struct st_group *g)
{
	if (g->raft->leader || g->raft->vote.member == g->node->id.member)
		return g->raft->leader;
	return g->raft->vote.member;
}

/* True when there is nothing to wait for. */
static bool
look(struct st_node *n, const struct cl_move *m, const struct st_refusal *who,
    struct arrived *there, struct cl_progress *out)
{
	bool done = true;

	there->n = 0;
	for (uint32_t i = 0; i < m->n_slots; i++) {
		struct cl_slot_progress *p = &out->slots[i];
		struct st_group *g = st_group_find(n, m->placement, p->slot);

		if (who[i].why || !g || g->state != ST_GROUP_LEADING) {
			p->state = CL_SLOT_ELSEWHERE;
			p->leader = who[i].leader ? who[i].leader
				    : g           ? likely_leader(g)
						  : 0;
			continue;
		}
		set_going(g);
		p->state = (uint8_t)state_of(g);
		if (p->state != CL_SLOT_DONE) {
			done = false;
			continue;
		}
		there->groups[there->n] = g;
		there->ballots[there->n++] = g->raft->term;
	}
	return done;
}

/* A leader that others have replaced does not know the members. */
static void
confirm_done(
    struct st_node *n, const struct arrived *there, struct cl_progress *out)
{
	if (mutate("done_by_deposed") ||
	    st_groups_confirm(there->groups, there->ballots, there->n,
		world_mono_us(n->world) + WAIT_US))
		return;
	for (uint32_t i = 0; i < out->n_slots; i++)
		if (out->slots[i].state == CL_SLOT_DONE)
			out->slots[i].state = CL_SLOT_UNDER_WAY;
}

void
st_move_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_move *m = msg;
	uint64_t until = world_mono_us(n->world) +
			 (m->wait_us < WAIT_US ? m->wait_us : WAIT_US);
	/* Who has little time is not kept by groups without a majority. */
	uint64_t lead_until =
	    m->wait_us && m->wait_us < WAIT_US ? until : deadline_us;
	struct st_refusal *who = NEW_N(a, struct st_refusal, m->n_slots + 1);
	struct st_gid *gids =
	    st_rounds_gids(a, m->placement, m->slots, m->n_slots);
	struct arrived there = {
	    .groups = NEW_N(a, struct st_group *, m->n_slots + 1),
	    .ballots = NEW_N(a, struct raft_term, m->n_slots + 1)};

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	/* By an older catalog nothing might seem to be wanted. */
	if (!st_catalog_wait(n, catalog, deadline_us))
		return;
	st_groups_lead(n, gids, m->n_slots, catalog, lead_until, who);
	/* Nobody tells when a member has caught up. */
	while (!look(n, m, who, &there, out) && n->state == ST_NODE_SERVING &&
	       world_mono_us(n->world) < until)
		if (cond_wait(&n->moved, world_mono_us(n->world) + LOOK_US) ==
		    WAKE_CANCEL)
			break;
	confirm_done(n, &there, out);
}

/* ---- at the leader of the catalog ---- */

static bool
moves_still(const struct st_rounds *r)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->node->catalog.snap, r->placement->id);

	return p && cl_placement_moves(p) && !p->splits_to;
}

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct cl_move m = {.placement = r->placement->id,
	    .wait_us = q->wait_us,
	    .slots = q->slots,
	    .n_slots = q->n};

	return st_rounds_ask(r, a, q, CL_MSG_MOVE, &m, st_move_serve);
}

/* If somebody changed it meanwhile the next round sees that. */
static void
settle(struct st_rounds *r)
{
	struct st_node *n = r->node;
	struct cl_catalog *c = st_catalog_pin(n, r->arena);
	struct cl_ddl *d = cl_ddl_new(r->arena, c);
	const struct cl_object *now =
	    cl_find(c, CL_PLACEMENT, r->placement->id);
	struct cl_object o;

	ASSERT(st_rounds_are_done(r));
	if (!now || n->catalog.slots_version != r->slots_version)
		return;
	o = *now;
	cl_placement_settle(r->arena, &o.u.placement);
	cl_ddl_replace(d, &o);
	if (!st_propose_ddl(n, r->arena, d))
		return;
	LOG(n->world, LOG_INFO, "move", "settled", "placement=%u",
	    r->placement->id);
}

/* Is somebody down who is to get copies, or to keep them? */
static bool
lacks_members(struct st_node *n, const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++) {
		uint32_t to[CL_COPIES_MAX], k = cl_slot_to(&p->slots[i], to);

		while (p->slots[i].to && k--)
			if (to[k] != n->id.member && !st_link_alive(n, to[k]))
				return true;
	}
	return false;
}

static const bool *
moving_groups(struct arena *a, const struct cl_placement *p)
{
	bool *moves = NEW_N(a, bool, p->n_slots);

	for (uint32_t i = 0; i < p->n_slots; i++)
		moves[i] = p->slots[i].to != 0;
	return moves;
}

static void
move_placement(struct st_node *n, uint32_t id)
{
	struct arena *a = arena_new(n->arena, "move");
	struct st_rounds r = {.node = n,
	    .arena = a,
	    .placement = cl_catalog_placement(st_catalog_pin(n, a), id),
	    .wanted = moves_still,
	    .ask = ask};

	r.waits = lacks_members(n, r.placement);
	/* The trip of a carrier must not depend on unrelated groups. */
	if (r.placement->n_slotless)
		r.only = moving_groups(a, r.placement);
	if (st_rounds_run(&r) == ST_ROUNDS_DONE)
		settle(&r);
	arena_free(a);
}

static uint32_t
next_moving(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->id > after && !o->u.placement.waits &&
		    !o->u.placement.splits_to &&
		    cl_placement_moves(&o->u.placement))
			return o->id;
	return 0;
}

void
st_move_start(struct st_node *n)
{
	static const struct st_rounds_work work = {next_moving, move_placement};

	st_rounds_start(n, "move driver", &work);
}
