/* The messages and waits of campaigns, votes and transfers of leadership. The
 * rules are in raft/election.c, and elect.c decides when to campaign. */
#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/object_ids.h"
#include "storage/raft/config.h"
#include "storage/raft/driver.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/read_bound.h"
#include "storage/raft/replicate.h"
#include "storage/raft/riders.h"
#include "storage/raft/torn.h"
#include "storage/runtime/catalog.h"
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

/* ---- a campaign ---- */

struct campaign {
	struct st_group *group;
	struct st_node *node;
	struct arena *arena;
	uint64_t number; /* raft_status.campaigns */
	struct raft_vote_request request;
	struct cl_vote msg;
	struct cl_canvass canvass; /* empty: it is for votes */
	uint32_t refs;             /* its own and the askers' */
	uint32_t asked, answered;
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

void
st_group_decline(struct st_group *g)
{
	if (st_group_complete(g))
		return;
	raft_decline(g->core);
	st_group_drive(g);
}

static struct cl_vote
encode_request(
    struct arena *a, struct st_gid gid, const struct raft_vote_request *r)
{
	struct cl_vote m = {.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .round = r->term.round,
	    .member = r->term.member,
	    .incarnation = r->term.incarnation,
	    .last = r->last.index,
	    .last_round = r->last.term.round,
	    .last_member = r->last.term.member,
	    .last_incarnation = r->last.term.incarnation,
	    .promises = NEW_N(a, struct cl_promise, RAFT_VOTERS_MAX),
	    .n_promises = r->n_known};

	for (uint32_t i = 0; i < r->n_known; i++) {
		const struct raft_known_vote *k = &r->known[i];

		m.promises[i] = (struct cl_promise){k->member, k->vote.round,
		    k->vote.member, k->vote.incarnation};
	}
	return m;
}

static struct raft_vote_request
decode_request(const struct cl_vote *m, bool pre)
{
	struct raft_vote_request r = {.pre = pre,
	    .term = {m->round, m->member, m->incarnation},
	    .last = {{m->last_round, m->last_member, m->last_incarnation},
		m->last},
	    .n_known = m->n_promises};

	for (uint32_t i = 0; i < m->n_promises; i++) {
		const struct cl_promise *x = &m->promises[i];

		r.known[i] = (struct raft_known_vote){
		    x->by, {x->round, x->member, x->incarnation}};
	}
	return r;
}

static void
note_vote(struct campaign *c, uint32_t member, const struct cl_voted *v)
{
	struct raft_vote_reply reply = {
	    v->granted, {v->round, v->member, v->incarnation}, v->leader};

	raft_vote_replied(c->group->core, member, &c->request, &reply,
	    world_mono_us(c->node->world));
	if (v->granted)
		c->read_bound = cl_stamp_max(c->read_bound, v->read_bound);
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
ask_all(struct st_group *g)
{
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "campaign");
	struct campaign *c = NEW(a, struct campaign);
	bool flushed = raft_vote_request(g->core, &c->request);
	struct buf vote;

	c->group = g;
	c->node = n;
	c->arena = a;
	c->refs = 1;
	cond_init(&c->news, n->world);
	c->number = g->raft->campaigns;
	ASSERT(flushed);
	c->msg = encode_request(a, g->gid, &c->request);
	buf_init(&vote, a);
	if (c->request.pre)
		cl_msg_encode(&vote, CL_MSG_VOTE, &c->msg);
	c->canvass.vote = buf_view(&vote);
	for (uint32_t i = 0; i < g->raft->n_members; i++) {
		struct asker *k;

		if (g->raft->members[i] == n->id.member)
			continue;
		k = NEW(a, struct asker);
		*k = (struct asker){c, g->raft->members[i]};
		c->asked++;
		c->refs++;
		st_background(n, "vote", ask_fiber, k);
	}
	return c;
}

static bool
still_candidate(const struct st_group *g, uint64_t campaign)
{
	return g->state == ST_GROUP_CAMPAIGNING &&
	       g->raft->campaigns == campaign;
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
				.round = g->raft->term.round,
				.ballot_member = g->raft->term.member,
				.incarnation = g->raft->term.incarnation,
				.index = g->raft->last});
}

/* The term's first entry: it is empty, and once it is applied so is everything
 * before it (CONSENSUS 1). */
static bool
start_term(struct st_group *g, cl_stamp read_bound)
{
	struct st_node *n = g->node;
	struct raft_term ballot = g->raft->term;
	struct st_entry e = {.kind = ST_ENTRY_EMPTY};
	uint64_t until = world_mono_us(n->world) + BOUND_WAIT_US;
	enum cl_clock_state why;

	read_bound = cl_stamp_max(
	    read_bound, st_read_bound_given(n, g->raft->last_term.member));
	for (;;) {
		if (g->state != ST_GROUP_ELECTED ||
		    raft_term_cmp(&g->raft->term, &ballot) != 0)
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
	ASSERT(g->raft->term_start == g->raft->last + 1);
	/* A corrupt leader must not wait: the commit may need replicas that
	 * only a sound leader can rebuild. */
	if ((g->resync.damaged && !mutate("relay_awaits_commit")) ||
	    mutate("serve_before_own_entry")) {
		st_pending_unref(st_group_append(g, &e));
		return true;
	}
	return st_pending_wait(st_group_append(g, &e)) == ST_APPLIED &&
	       g->state == ST_GROUP_ELECTED &&
	       raft_term_cmp(&g->raft->term, &ballot) == 0;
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
	struct raft_term ballot = g->raft->term;
	uint64_t until = world_mono_us(n->world) + CATALOG_WAIT_US;

	while (!knows_tables(g) && !mutate("leader_lacks_tables"))
		if (n->state > ST_NODE_SERVING ||
		    cond_wait(&n->catalog.changed, until) != WAKE_EVENT)
			return false;
	return g->state == ST_GROUP_ELECTED &&
	       raft_term_cmp(&g->raft->term, &ballot) == 0;
}

/* After a wait: still the leader of that ballot, be it serving or not? */
static bool
is_in_office(const struct st_group *g, const struct raft_term *b)
{
	return st_group_is_leader(g) && raft_term_cmp(&g->raft->term, b) == 0;
}

static void
hand_back(struct st_group *g)
{
	struct raft_term ballot = g->raft->term;

	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (st_replicate_keeps_up(g, g->raft->members[i])) {
			st_group_hand_over(g, g->raft->members[i]);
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
	struct raft_term ballot = g->raft->term;
	uint64_t until = world_mono_us(w) + RELAY_US;
	uint32_t i = 0;

	while (is_in_office(g, &ballot) && i < g->raft->n_members &&
	       world_mono_us(w) < until) {
		const struct st_progress *p =
		    st_replicate_peer(g, g->raft->members[i]);

		if (!p || p->raft->resyncing || p->raft->match == g->raft->last)
			i++;
		else
			fiber_sleep(w, world_mono_us(w) + CLOSED_LOOK_US);
	}
	if (is_in_office(g, &ballot))
		st_group_step_down(g);
}

/* Prepares a new leader to serve. */
static void
take_office(struct st_group *g, const struct campaign *c)
{
	struct raft_term ballot = g->raft->term;

	st_replicate_witnesses(g);
	metric_inc(M_NODE_ELECTIONS);
	observe_elected(g);
	LOG(g->node->world, LOG_TRACE, "group", "elected",
	    "placement=%u slot=%u round=%" PRIu64 " last=%" PRIu64,
	    g->gid.placement, g->gid.slot, g->raft->term.round, g->raft->last);
	if (!g->node->hooks->inherit_locks(g)) {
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

/* Waits until the round is won, or no more replies can come. */
static void
await_replies(struct campaign *c)
{
	struct st_group *g = c->group;
	uint64_t until = world_mono_us(c->node->world) + VOTE_CALL_US;

	while (still_candidate(g, c->number) && !raft_round_won(g->core) &&
	       c->answered < c->asked)
		if (cond_wait(&c->news, until) == WAKE_DEADLINE)
			break;
}

static void
end_round(struct st_group *g, uint64_t campaign)
{
	if (!still_candidate(g, campaign))
		return;
	raft_end_round(g->core);
	st_group_drive(g);
}

static void
pre_vote(struct st_group *g)
{
	struct campaign *c = ask_all(g);

	await_replies(c);
	/* The waits of a torn candidate and its torn voters must not add up, so
	 * this is asked even after a lost round. */
	if (!st_torn_may_vote(g, st_group_log(g)) &&
	    still_candidate(g, c->number))
		st_group_step_down(g);
	campaign_unref(c);
}

void
st_group_campaign(struct st_group *g)
{
	uint64_t number;
	struct campaign *c;

	raft_campaign(g->core);
	number = g->raft->campaigns;
	st_group_move(g, ST_GROUP_CAMPAIGNING);
	metric_inc(M_NODE_CAMPAIGNS);
	if (!st_config_alone(g))
		pre_vote(g);
	end_round(g, number);
	if (still_candidate(g, number))
		st_log_promised(g);
	if (!still_candidate(g, number))
		return;
	c = ask_all(g);
	await_replies(c);
	if (still_candidate(g, number)) {
		end_round(g, number);
		if (st_group_is_leader(g))
			take_office(g, c);
	}
	campaign_unref(c);
}

/* ---- votes ---- */

static bool
may_vote(struct st_group *g, const struct raft_vote_request *ask)
{
	struct st_node *n = g->node;
	struct raft_voter voter = {
	    .lease_given = st_lease_given(n, &g->raft->vote) != 0,
	    .lease_held = st_lease_ok(g),
	    .pausing = !st_config_alone(g) &&
		       world_mono_us(n->world) < n->vote_after_us,
	    .installing = g->incomplete ? &g->resync.place : NULL};
	bool allowed = raft_vote_asked(g->core, ask, &voter);

	st_group_drive(g);
	return allowed && (raft_term_cmp(&g->raft->vote, &ask->term) == 0 ||
			      st_torn_may_vote(g, ask->last));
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

static bool
vote(struct st_group *g, const struct raft_term *term)
{
	st_group_promise(g, term);
	leave_time_to_candidate(g);
	st_log_promised(g);
	leave_time_to_candidate(g);
	return raft_has_voted(g->core, term);
}

struct err *
st_vote_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_vote *m, bool canvass, struct cl_voted *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct raft_vote_request ask = decode_request(m, canvass);
	enum cl_refusal why;
	struct st_group *g;

	memset(out, 0, sizeof *out);
	if (from != m->member)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "a vote asked for by another");
	g = st_group_open(
	    n, gid, 0, world_mono_us(n->world) + VOTE_CALL_US, &why);
	if (!g || n->state > ST_NODE_SERVING)
		return NULL;
	out->granted = may_vote(g, &ask) && (canvass || vote(g, &ask.term));
	if (canvass && !raft_log_covers(ask.last, st_group_acknowledged(g)))
		st_group_stand_in(g);
	if (!out->granted && mutate("lease_hearsay"))
		st_link_get(n, g->raft->vote.member)->given_until_us = 0;
	out->round = g->raft->vote.round;
	out->member = g->raft->vote.member;
	out->incarnation = g->raft->vote.incarnation;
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
	struct raft_term ballot = g->raft->term;
	const struct st_progress *p;

	st_riders_flush(g);
	g->closed_until_us =
	    world_mono_us(w) + (CLOSED_US << (g->offers < 4 ? g->offers : 4));
	st_replicate_wake(g);
	while (st_group_is_leader(g) &&
	       raft_term_cmp(&g->raft->term, &ballot) == 0 &&
	       world_mono_us(w) < g->closed_until_us) {
		p = st_replicate_peer(g, member);
		if (!p || p->raft->match == g->raft->last ||
		    mutate("handed_over_behind"))
			break;
		cond_wait(&g->changed, world_mono_us(w) + CLOSED_LOOK_US);
	}
	g->closed_until_us = 0;
	cond_broadcast(&g->changed);
	/* Another follower may have taken its slot during the last wait. */
	p = st_replicate_peer(g, member);
	return is_in_office(g, &ballot) && p &&
	       (p->raft->match == g->raft->last ||
		   mutate("handed_over_behind"));
}

/* Until it has heard: it takes this member for the leader, which may not stand
 * again, having voted for it. If it dies meanwhile, others do. A group that has
 * left the catalog needs no leader, and its successor refuses the message for
 * ever; the node's other transfers of leadership wait behind this one. */
static void
tell_to_lead(
    struct st_group *g, const struct raft_term *b, const struct cl_lead *m)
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
		 raft_term_cmp(&g->raft->vote, b) == 0 &&
		 st_catalog_is_member(n, gid));
}

void
st_group_hand_over(struct st_group *g, uint32_t member)
{
	struct st_node *n = g->node;
	struct raft_term b;
	struct cl_lead m = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .incarnation = st_link_get(n, member)->incarnation};

	/* Each time it is given more time. */
	if (!has_all(g, member)) {
		g->offers++;
		return;
	}
	g->offers = 0;
	if (st_has_snapshots(n)) {
		m.led_round = g->raft->term.round;
		m.served = mutate("served_not_handed_over") ? 0 : n->served;
	}
	b = raft_transfer(g->core, member, m.incarnation);
	m.round = b.round;
	st_group_drive(g);
	st_log_promised(g);
	tell_to_lead(g, &b, &m);
}

bool
st_lead_serve(struct st_node *n, uint32_t from, const struct cl_lead *m)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	enum cl_refusal why;
	struct st_group *g;

	if (m->incarnation != n->id.incarnation)
		return true; /* said to a process that is no more */
	g = st_group_open(
	    n, gid, 0, world_mono_us(n->world) + VOTE_CALL_US, &why);
	if (!g)
		return false;
	g->handed_by = (struct raft_term){m->led_round, from, 0};
	g->served = m->served;
	raft_transferred(g->core, from, m->round);
	st_group_drive(g);
	if (n->state == ST_NODE_SERVING && st_group_may_stand(g))
		st_group_campaign(g);
	return true;
}
