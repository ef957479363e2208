/* Ballots, campaigns, votes, and leadership that is handed over (CONSENSUS 1,
 * 4; Raft 5.2, 5.4).  Who stands, and when, is elect.c's. */
#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/object_ids.h"
#include "storage/member/witness.h"
#include "storage/raft/catalog.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/read_bound.h"
#include "storage/raft/replicate.h"
#include "storage/raft/riders.h"
#include "storage/raft/torn.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"

/* How long a candidate waits for tables that its group's log names. */
#define CATALOG_WAIT_US 1000000u
#define VOTE_CALL_US    500000u
#define AGAIN_US        50000u /* between two messages that must arrive */
/* How long a new leader waits for its clock to near a voter's read bound. */
#define BOUND_WAIT_US 1500000u
/* Writers wait so long at most for a leader that is about to hand over, which
 * looks this often whether it can. */
#define CLOSED_US      100000u
#define CLOSED_LOOK_US 2000u
/* How long a corrupt leader waits for its followers to store its log. */
#define RELAY_US 1000000u
/* For the vote to reach the candidate, and its first entry the voter. */
#define AFTER_VOTE_US 150000u

/* ---- ballots ---- */

void
st_group_promise(struct st_group *g, const struct st_ballot *b)
{
	struct st_ballot was = g->promise;

	ASSERT(st_ballot_cmp(b, &g->promise) > 0);
	g->promise = *b;
	g->released = false;
	g->leader = 0;
	g->matched = g->committed;
	if (b->round > g->rounds_seen)
		g->rounds_seen = b->round;
	st_lease_lost(g, &was, b);
	if (b->member != g->node->id.member)
		st_group_step_down(g);
	st_log_promise(g);
	cond_broadcast(&g->changed);
}

void
st_higher_ballot(struct st_group *g, const struct st_ballot *b)
{
	if (b->round > g->rounds_seen)
		g->rounds_seen = b->round;
	if (g->state >= ST_GROUP_CAMPAIGNING &&
	    st_ballot_cmp(b, &g->promise) > 0)
		st_group_step_down(g);
}

void
st_group_released(struct st_group *g)
{
	g->released = true;
	if (g->leader != g->promise.member)
		return;
	g->leader = 0;
	cond_broadcast(&g->changed);
}

/* ---- a campaign ---- */

struct campaign {
	struct st_group *group;
	struct st_node *node;
	struct arena *arena;
	struct cl_vote msg;
	struct cl_canvass canvass; /* empty: it is for votes */
	uint32_t refs;             /* its own and the askers' */
	uint32_t votes, asked, answered;
	uint32_t voters[CL_COPIES_MAX];
	uint64_t voted_us[CL_COPIES_MAX];
	struct cond news;
	cl_stamp read_bound; /* the highest that a voter has reported */
};

struct asker {
	struct campaign *campaign;
	uint32_t member;
};

static void
campaign_unref(struct campaign *c)
{
	if (--c->refs == 0)
		arena_free(c->arena);
}

/* What a member promised only rises: one that promised a higher ballot than one
 * of its own leads in that one no more. A group that moves can meet more nodes
 * than the list holds, so a new one replaces the oldest promise. */
static void
note_promise(struct st_group *g, uint32_t member, const struct st_ballot *b)
{
	struct st_heard *oldest = g->heard;

	for (uint32_t i = 0; i < CL_COPIES_MAX; i++) {
		struct st_heard *h = &g->heard[i];

		if (st_ballot_cmp(&h->promise, &oldest->promise) < 0)
			oldest = h;
		if (h->member && h->member != member)
			continue;
		if (!h->member || st_ballot_cmp(b, &h->promise) > 0)
			h->promise = *b;
		h->member = member;
		return;
	}
	if (!mutate("new_promises_dropped"))
		*oldest = (struct st_heard){member, *b};
}

void
st_group_decline(struct st_group *g)
{
	const struct st_node *n = g->node;

	if (g->state != ST_GROUP_FOLLOWING || st_group_complete(g) ||
	    mutate("handover_not_declined"))
		return;
	for (uint32_t i = 0; i < CL_COPIES_MAX; i++) {
		struct st_ballot b = g->heard[i].promise;

		if (b.member == n->id.member &&
		    b.incarnation == n->id.incarnation &&
		    st_ballot_cmp(&b, &g->promise) > 0)
			st_group_promise(g, &b);
	}
}

static void
list_promises(struct campaign *c)
{
	const struct st_group *g = c->group;

	c->msg.promises = NEW_N(c->arena, struct cl_promise, CL_COPIES_MAX);
	for (uint32_t i = 0; i < CL_COPIES_MAX && g->heard[i].member; i++)
		c->msg.promises[c->msg.n_promises++] =
		    (struct cl_promise){g->heard[i].member,
			g->heard[i].promise.round, g->heard[i].promise.member,
			g->heard[i].promise.incarnation};
}

/* The lease binds to the owner of the ballot that was promised, but not if the
 * owner has promised a higher one since: it leads in that one no more, and who
 * waits for it may stand. */
static void
hear_promises(struct st_group *g, const struct cl_vote *m)
{
	for (uint32_t i = 0; i < m->n_promises; i++) {
		const struct cl_promise *x = &m->promises[i];
		struct st_ballot b = {x->round, x->member, x->incarnation};

		if (x->by == g->promise.member &&
		    st_ballot_cmp(&b, &g->promise) > 0)
			st_group_released(g);
	}
}

static void
note_vote(struct campaign *c, uint32_t member, const struct cl_voted *v)
{
	struct st_ballot its = {v->round, v->member, v->incarnation};

	note_promise(c->group, member, &its);
	if (v->leader && v->leader != c->node->id.member)
		c->group->elsewhere = v->leader;
	if (v->granted) {
		c->voted_us[c->votes] = world_mono_us(c->node->world);
		c->voters[c->votes++] = member;
		c->read_bound = cl_stamp_max(c->read_bound, v->read_bound);
	} else if (its.round > c->group->rounds_seen) {
		c->group->rounds_seen = its.round;
	}
}

static void
ask_fiber(void *arg)
{
	struct asker *k = arg;
	struct campaign *c = k->campaign;
	struct st_node *n = c->node;
	struct arena *a = arena_new(c->arena, "vote");
	struct st_reply_msg reply;
	struct err *e = st_member_call(n, a, k->member,
	    c->canvass.vote.len ? CL_MSG_CANVASS : CL_MSG_VOTE,
	    c->canvass.vote.len ? (void *)&c->canvass : &c->msg,
	    world_mono_us(n->world) + VOTE_CALL_US, &reply);

	if (!e && reply.kind == CL_MSG_VOTED) {
		st_link_incarnation(
		    st_link_get(n, k->member), reply.incarnation);
		note_vote(c, k->member, reply.msg);
	}
	c->answered++;
	cond_broadcast(&c->news);
	arena_free(a);
	campaign_unref(c);
	st_background_end(n);
}

static struct campaign *
ask_all(struct st_group *g, const struct st_ballot *b, bool canvass)
{
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "campaign");
	struct campaign *c = NEW(a, struct campaign);
	struct buf vote;

	c->group = g;
	c->node = n;
	c->arena = a;
	c->refs = 1;
	cond_init(&c->news, n->world);
	c->msg = (struct cl_vote){.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .round = b->round,
	    .member = b->member,
	    .incarnation = b->incarnation,
	    .last = g->last,
	    .last_round = g->last_ballot.round,
	    .last_member = g->last_ballot.member,
	    .last_incarnation = g->last_ballot.incarnation};
	list_promises(c);
	buf_init(&vote, a);
	if (canvass)
		cl_msg_encode(&vote, CL_MSG_VOTE, &c->msg);
	c->canvass.vote = buf_view(&vote);
	for (uint32_t i = 0; i < g->n_members; i++) {
		struct asker *k;

		if (g->members[i] == n->id.member)
			continue;
		k = NEW(a, struct asker);
		*k = (struct asker){c, g->members[i]};
		c->asked++;
		c->refs++;
		st_background(n, "vote", ask_fiber, k);
	}
	return c;
}

static bool
still_candidate(const struct st_group *g, const struct st_ballot *b)
{
	return g->state == ST_GROUP_CAMPAIGNING &&
	       st_ballot_cmp(&g->promise, b) == 0;
}

static void
observe_elected(const struct st_group *g)
{
	const struct st_observer *o = g->node->conf.observer;

	if (o && o->elected)
		o->elected(
		    o->arg, &(struct st_observed){.member = g->node->id.member,
				.placement = g->gid.placement,
				.slot = g->gid.slot,
				.epoch = g->gid.epoch,
				.round = g->ballot.round,
				.ballot_member = g->ballot.member,
				.incarnation = g->ballot.incarnation,
				.index = g->last});
}

/* The term's first entry: it is empty, and once it is applied so is everything
 * before it (CONSENSUS 1). */
static bool
start_term(struct st_group *g, cl_stamp read_bound)
{
	struct st_node *n = g->node;
	struct st_ballot ballot = g->ballot;
	struct st_entry e = {.kind = ST_ENTRY_EMPTY};
	uint64_t until = world_mono_us(n->world) + BOUND_WAIT_US;
	enum cl_clock_state why;

	read_bound = cl_stamp_max(
	    read_bound, st_read_bound_given(n, g->last_ballot.member));
	for (;;) {
		if (g->state != ST_GROUP_ELECTED ||
		    st_ballot_cmp(&g->ballot, &ballot) != 0)
			return false;
		e.stamp =
		    st_clock_next(n, st_group_term_floor(g, read_bound), &why);
		if (e.stamp)
			break;
		if (why == CL_CLOCK_SKEW &&
		    (world_mono_us(n->world) >= until ||
			!st_clock_may_stamp(n, st_group_term_floor(g, 0)))) {
			LOG(n->world, LOG_WARN, "group", "clock_behind",
			    "slot=%u last_stamp_ms=%" PRIu64, g->gid.slot,
			    CL_STAMP_MS(g->last_stamp));
			return false;
		}
		st_clock_wait(n);
		if (n->state > ST_NODE_SERVING)
			return false;
	}
	ASSERT(g->term_start == g->last + 1);
	/* A corrupt leader must not wait: the commit may need replicas that
	 * only a sound leader can rebuild. */
	if ((g->resync.damaged && !mutate("relay_awaits_commit")) ||
	    mutate("serve_before_own_entry")) {
		st_pending_unref(st_group_append(g, &e));
		return true;
	}
	return st_pending_wait(st_group_append(g, &e)) == ST_APPLIED &&
	       g->state == ST_GROUP_ELECTED &&
	       st_ballot_cmp(&g->ballot, &ballot) == 0;
}

/* Does the group's log name a table that this node has yet to hear of? Then it
 * would take the rows of one that is gone, too: TRUNCATE gives a table a new
 * id, and ends once all groups have it in their logs. */
static bool
knows_tables(const struct st_group *g)
{
	for (uint32_t i = 0; i < g->n_schemas; i++)
		if (!cl_id_is_assigned(
			g->node->catalog.snap, g->schemas[i].table))
			return false;
	return true;
}

/* False: others may know them, and lead. */
static bool
learn_tables(struct st_group *g)
{
	struct st_node *n = g->node;
	struct st_ballot ballot = g->ballot;
	uint64_t until = world_mono_us(n->world) + CATALOG_WAIT_US;

	while (!knows_tables(g) && !mutate("leader_lacks_tables"))
		if (n->state > ST_NODE_SERVING ||
		    cond_wait(&n->catalog.changed, until) != WAKE_EVENT)
			return false;
	return g->state == ST_GROUP_ELECTED &&
	       st_ballot_cmp(&g->ballot, &ballot) == 0;
}

/* After a wait: still the leader of that ballot, be it serving or not? */
static bool
is_in_office(const struct st_group *g, const struct st_ballot *b)
{
	return st_group_is_leader(g) && st_ballot_cmp(&g->ballot, b) == 0;
}

static void
hand_back(struct st_group *g)
{
	struct st_ballot ballot = g->ballot;

	for (uint32_t i = 0; i < g->n_members; i++)
		if (st_replicate_keeps_up(g, g->members[i])) {
			st_group_hand_over(g, g->members[i]);
			break;
		}
	if (is_in_office(g, &ballot))
		st_group_step_down(g);
}

/* Ends the term of a corrupt leader (st_group_relay_log). */
static void
relay_log(struct st_group *g)
{
	struct world *w = g->node->world;
	struct st_ballot ballot = g->ballot;
	uint64_t until = world_mono_us(w) + RELAY_US;
	uint32_t i = 0;

	while (is_in_office(g, &ballot) && i < g->n_members &&
	       world_mono_us(w) < until) {
		const struct st_progress *p =
		    st_replicate_peer(g, g->members[i]);

		if (!p || p->resyncing || p->match == g->last)
			i++;
		else
			fiber_sleep(w, world_mono_us(w) + CLOSED_LOOK_US);
	}
	if (is_in_office(g, &ballot))
		st_group_step_down(g);
}

/* With a majority's votes. */
static void
take_office(struct st_group *g, const struct campaign *c)
{
	struct st_ballot ballot = g->promise;

	g->ballot = ballot;
	g->leader = g->node->id.member;
	/* From now on, not only once that entry has its stamp: members may
	 * acknowledge older ones before. */
	g->term_start = g->last + 1;
	st_group_inherit(g);
	st_group_move(g, ST_GROUP_ELECTED);
	st_replicate_start(g);
	st_witness_feed(g);
	for (uint32_t i = 0; i < c->votes; i++)
		st_replicate_voted(g, c->voters[i], c->voted_us[i]);
	metric_inc(M_NODE_ELECTIONS);
	observe_elected(g);
	LOG(g->node->world, LOG_TRACE, "group", "elected",
	    "placement=%u slot=%u round=%" PRIu64 " last=%" PRIu64,
	    g->gid.placement, g->gid.slot, g->ballot.round, g->last);
	if (!g->node->inherit_locks(g)) {
		if (is_in_office(g, &ballot))
			st_group_step_down(g);
		return;
	}
	if (!start_term(g, c->read_bound) ||
	    (!g->resync.damaged && !learn_tables(g))) {
		st_group_step_down(g);
		return;
	}
	if (g->resync.damaged) {
		relay_log(g);
		return;
	}
	/* It was only needed for that entry to be committed. */
	if (!st_config_votes(g)) {
		hand_back(g);
		return;
	}
	/* Locks belong to the log, not to who led before. */
	if (g->txns && !mutate("txn_locks_not_rebuilt"))
		st_txns_lock(g->txns);
	g->led_us = world_mono_us(g->node->world);
	st_group_move(g, ST_GROUP_LEADING);
	/* Old answers must not be due to us for ever. */
	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		cond_broadcast(&g->node->catalog.changed);
}

static bool
has_majority(const struct campaign *c)
{
	const struct st_group *g = c->group;

	return (c->votes + st_config_votes(g)) * 2 > g->n_members;
}

/* Until a majority said yes, or cannot any more; in the ballot that was
 * promised here when it began. */
static bool
is_elected(struct campaign *c, const struct st_ballot *promise)
{
	struct st_group *g = c->group;
	uint64_t until = world_mono_us(c->node->world) + VOTE_CALL_US;

	while (still_candidate(g, promise) && !has_majority(c) &&
	       c->answered < c->asked)
		if (cond_wait(&c->news, until) == WAKE_DEADLINE)
			break;
	return still_candidate(g, promise) && has_majority(c);
}

/* Asked before anything is promised: a ballot that is raised in vain ends the
 * office of who leads the others, and who was a member once, and does not know
 * that it is none any more, would raise it for ever (Ongaro 9.6). */
static bool
has_a_chance(struct st_group *g, const struct st_ballot *b)
{
	struct st_ballot promise = g->promise;
	struct campaign *c;
	bool chance;

	if (st_config_alone(g))
		return true;
	c = ask_all(g, b, true);
	chance = is_elected(c, &promise);
	campaign_unref(c);
	/* The waits of a torn candidate and its torn voters must not add up. */
	return st_torn_may_vote(g, st_group_log(g)) && chance;
}

void
st_group_campaign(struct st_group *g)
{
	struct st_node *n = g->node;
	struct st_ballot b = {
	    g->rounds_seen + 1, n->id.member, n->id.incarnation};
	struct st_ballot before = g->promise;
	struct campaign *c;

	if (g->promise.round > g->rounds_seen)
		b.round = g->promise.round + 1;
	st_group_move(g, ST_GROUP_CAMPAIGNING);
	g->elsewhere = 0;
	metric_inc(M_NODE_CAMPAIGNS);
	if (!has_a_chance(g, &b)) {
		/* Or another campaign is under way by now, or won. */
		if (still_candidate(g, &before))
			st_group_step_down(g);
		return;
	}
	st_group_promise(g, &b);
	st_log_promised(g);
	if (!still_candidate(g, &b))
		return;
	c = ask_all(g, &b, false);
	if (is_elected(c, &b))
		take_office(g, c);
	else if (still_candidate(g, &b))
		st_group_step_down(g);
	campaign_unref(c);
}

/* ---- votes ---- */

/* Is this member bound to vote for others than who asks? By a lease that it
 * gave to another, or by one that it holds itself. */
static bool
is_bound(struct st_group *g, const struct st_ballot *ask)
{
	bool owner = ask->member == g->promise.member &&
		     ask->incarnation == g->promise.incarnation;

	if (!owner && !g->released && st_lease_given(g->node, &g->promise))
		return true;
	return st_group_is_leader(g) && st_lease_ok(g) &&
	       !mutate("lease_self_vote");
}

static bool
is_pausing(const struct st_group *g)
{
	return !st_config_alone(g) &&
	       world_mono_us(g->node->world) < g->node->vote_after_us;
}

/* What this member would say to it now. */
static struct st_voter
voter_of(struct st_group *g, const struct st_ballot *ask)
{
	return (struct st_voter){.promise = g->promise,
	    .log = st_group_acknowledged(g),
	    .pausing = is_pausing(g),
	    .granting = is_bound(g, ask)};
}

/* A voter that began its own campaign at once would depose the candidate, and
 * with slow flushes the replicas could go on deposing each other. */
static void
leave_time_to_candidate(struct st_group *g)
{
	const uint64_t until = world_mono_us(g->node->world) + AFTER_VOTE_US;

	if (g->again_us < until && !mutate("voter_campaigns_at_once"))
		g->again_us = until;
}

static void
vote(struct st_group *g, const struct st_vote_asked *ask, struct cl_voted *out)
{
	struct st_voter v;

	if (ask->ballot.round > g->rounds_seen)
		g->rounds_seen = ask->ballot.round;
	v = voter_of(g, &ask->ballot);
	if (st_ballot_cmp(&g->promise, &ask->ballot) == 0) {
		/* The same question again. */
		out->granted = g->state == ST_GROUP_FOLLOWING;
	} else if (st_vote_ok(&v, ask) && st_torn_may_vote(g, ask->log)) {
		out->granted = 1;
		st_group_promise(g, &ask->ballot);
	}
	if (out->granted) {
		leave_time_to_candidate(g);
		st_log_promised(g);
		leave_time_to_candidate(g);
	}
	/* A yes stands only while nothing higher was promised meanwhile. */
	if (st_ballot_cmp(&g->promise, &ask->ballot) != 0)
		out->granted = 0;
}

struct err *
st_vote_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_vote *m, bool canvass, struct cl_voted *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_vote_asked ask = {
	    .ballot = {m->round, m->member, m->incarnation},
	    .log = {
		{m->last_round, m->last_member, m->last_incarnation}, m->last}};
	enum cl_refusal why;
	struct st_group *g;
	struct st_voter v;

	memset(out, 0, sizeof *out);
	if (from != m->member)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "a vote asked for by another");
	g = st_group_open(
	    n, gid, 0, world_mono_us(n->world) + VOTE_CALL_US, &why);
	if (!g || n->state > ST_NODE_SERVING)
		return NULL;
	hear_promises(g, m);
	/* An entry of a later term proves that the promised one is over. Its
	 * leader may have left the group, and would then never say so. */
	if (st_ballot_cmp(&ask.log.ballot, &g->promise) > 0 &&
	    !st_group_is_leader(g) && !mutate("bound_to_former_leader"))
		st_group_released(g);
	/* Who stands for a higher ballot leads in none any more. */
	if (g->leader == from && st_ballot_cmp(&ask.ballot, &g->promise) > 0) {
		g->leader = 0;
		cond_broadcast(&g->changed);
	}
	if (canvass) {
		v = voter_of(g, &ask.ballot);
		out->granted =
		    (st_vote_ok(&v, &ask) && st_torn_may_vote(g, ask.log)) ||
		    st_ballot_cmp(&g->promise, &ask.ballot) == 0;
		if (!st_log_covers(ask.log, v.log))
			st_group_stand_in(g);
	} else {
		vote(g, &ask, out);
	}
	if (!out->granted && mutate("lease_hearsay"))
		st_link_get(n, g->promise.member)->given_until_us = 0;
	out->round = g->promise.round;
	out->member = g->promise.member;
	out->incarnation = g->promise.incarnation;
	if (out->granted && !canvass)
		out->read_bound = st_read_bound_given(n, m->last_member);
	out->leader = out->granted ? 0 : st_group_follows(g);
	return NULL;
}

/* ---- handing over ---- */

/* Its log is this one, to the end. For that nothing new is begun for a moment.
 */
static bool
has_all(struct st_group *g, uint32_t member)
{
	struct world *w = g->node->world;
	struct st_ballot ballot = g->ballot;
	const struct st_progress *p = NULL;

	st_riders_flush(g);
	g->closed_until_us =
	    world_mono_us(w) + (CLOSED_US << (g->offers < 4 ? g->offers : 4));
	st_replicate_wake(g);
	while (st_group_is_leader(g) &&
	       st_ballot_cmp(&g->ballot, &ballot) == 0 &&
	       world_mono_us(w) < g->closed_until_us) {
		p = st_replicate_peer(g, member);
		if (!p || p->match == g->last || mutate("handed_over_behind"))
			break;
		cond_wait(&g->changed, world_mono_us(w) + CLOSED_LOOK_US);
	}
	g->closed_until_us = 0;
	cond_broadcast(&g->changed);
	return is_in_office(g, &ballot) && p &&
	       (p->match == g->last || mutate("handed_over_behind"));
}

/* Until it has heard: it takes this member for the leader, which may not stand
 * again, having voted for it. If it dies meanwhile, others do. A group that has
 * left the catalog needs no leader, and its successor refuses the message for
 * ever; the node's other transfers of leadership wait behind this one. */
static void
tell_to_lead(
    struct st_group *g, const struct st_ballot *b, const struct cl_lead *m)
{
	const struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_node *n = g->node;
	struct err *e = NULL;

	do {
		struct arena *a = arena_new(n->arena, "hand over");
		struct st_reply_msg reply;
		uint64_t until = world_mono_us(n->world) + VOTE_CALL_US;

		e = st_member_call(
		    n, a, b->member, CL_MSG_LEAD, m, until, &reply);
		arena_free(a);
		if (e)
			fiber_sleep(
			    n->world, world_mono_us(n->world) + AGAIN_US);
	} while (e && n->state == ST_NODE_SERVING &&
		 st_ballot_cmp(&g->promise, b) == 0 &&
		 st_catalog_is_member(n, gid));
}

void
st_group_hand_over(struct st_group *g, uint32_t member)
{
	struct st_node *n = g->node;
	struct st_ballot b = {0, member, st_link_get(n, member)->incarnation};
	struct cl_lead m = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .incarnation = b.incarnation};

	/* Each time it is given more time. */
	if (!has_all(g, member)) {
		g->offers++;
		return;
	}
	g->offers = 0;
	b.round = g->promise.round > g->rounds_seen ? g->promise.round
						    : g->rounds_seen;
	m.round = ++b.round;
	if (st_has_snapshots(n)) {
		m.led_round = g->ballot.round;
		m.served = mutate("served_not_handed_over") ? 0 : n->served;
	}
	/* A vote before it is asked for. This member leads no more by the time
	 * that anybody else is told to. */
	st_group_promise(g, &b);
	st_log_promised(g);
	tell_to_lead(g, &b, &m);
}

bool
st_lead_serve(struct st_node *n, uint32_t from, const struct cl_lead *m)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_ballot b = {m->round, n->id.member, m->incarnation};
	enum cl_refusal why;
	struct st_group *g;

	if (m->incarnation != n->id.incarnation)
		return true; /* said to a process that is no more */
	g = st_group_open(
	    n, gid, 0, world_mono_us(n->world) + VOTE_CALL_US, &why);
	if (!g)
		return false;
	/* Others hear of it with the request for their votes, which their lease
	 * to the former leader does not bind any more. */
	note_promise(g, from, &b);
	g->handed_by = (struct st_ballot){m->led_round, from, 0};
	g->served = m->served;
	if (g->promise.member == from && st_ballot_cmp(&b, &g->promise) > 0)
		st_group_released(g);
	/* It stands for just the ballot that it was promised. */
	if (b.round > g->rounds_seen + 1)
		g->rounds_seen = b.round - 1;
	if (n->state == ST_NODE_SERVING && st_group_may_stand(g))
		st_group_campaign(g);
	return true;
}
