#include "storage/raft/link.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/delay.h"
#include "storage/raft/driver.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/read_bound.h"
#include "storage/raft/replicate.h"
#include "storage/raft/sickness.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/generation.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/life.h"
#include "storage/runtime/peer.h"

#define BEAT_CALL_US 500000u
/* For so long after a request a member gets heartbeats at the full rate. */
#define USED_US 10000000u
/* A leader with work that hears from no majority for this long leaves those who
 * wait to ask elsewhere. */
#define QUIET_US 2000000u
/* And no member whose heartbeats no majority answers, for so long after that
 * was due, takes new work. */
#define SILENT_US 1000000u
/* A heartbeat or its reply is missed when it is overdue by this much. */
#define MISSED_US 1000000u
/* A node that stops waits so long for the others to know. */
#define LEAVE_US       200000u
#define LEAVE_CHECK_US 2000u
/* A sender of heartbeats whose answer is overdue for this long is not followed.
 */
#define DEAF_US 1500000u
/* Between two looks at what the gauges show. */
#define MEASURE_US 1000000u

bool
st_link_leads(const struct st_group *g, uint32_t member)
{
	return st_link_alive(g->node, member) &&
	       !st_link_get(g->node, member)->rests &&
	       !st_sickness_shuns(g, member);
}

/* For how long it has owed an answer to a heartbeat; 0 also for who was not
 * asked yet. */
static uint64_t
overdue_us(const struct st_link *l)
{
	uint64_t now = world_mono_us(l->node->world);
	uint64_t last = l->answered_us ? l->answered_us : l->since_us;

	return last && now > last + l->beat_us ? now - last - l->beat_us : 0;
}

static void
heard(struct st_link *l)
{
	if (!st_link_alive(l->node, l->member))
		l->up_us = world_mono_us(l->node->world);
	l->heard_us = world_mono_us(l->node->world);
	if (l->pause_until_us) {
		l->pause_until_us = 0;
		cond_signal(&l->work);
	}
}

/* ---- groups led here, one after the other ---- */

static struct st_group *
next_led(const struct st_node *n, size_t *at)
{
	void *v;

	while (map_next(n->groups, at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (st_group_is_leader(g))
			return g;
	}
	return NULL;
}

void
st_link_incarnation(struct st_link *l, uint32_t incarnation)
{
	struct st_group *g;
	size_t at = 0;

	if (incarnation <= l->incarnation)
		return;
	l->incarnation = incarnation;
	l->up_us = world_mono_us(l->node->world);
	l->grant_sent_us = l->grant_until_us = 0;
	l->lost_seen = 0;
	while ((g = next_led(l->node, &at)))
		raft_follower_restarted(g->core, l->member);
}

static void
take_commit(struct st_node *n, uint32_t from, uint32_t incarnation,
    const struct cl_group_index *c, struct cl_group_index *applied)
{
	struct st_group *g = st_group_exactly(
	    n, (struct st_gid){c->placement, c->slot, c->epoch});
	struct raft_term term = {c->round, from, incarnation};

	*applied = *c;
	applied->index = 0;
	if (!g || !raft_heartbeat(g->core, &term, c->index))
		return;
	st_group_drive(g);
	applied->index = g->raft->applied;
}

/* It stepped down everywhere and will lead nothing again: no lease binds to it,
 * and whoever is asked next may stand at once. */
static void
take_leave(struct st_link *l, uint32_t incarnation)
{
	if (l->given_incarnation == incarnation)
		l->given_until_us = 0;
	l->heard_us = 0;
	st_groups_succeed(l->node, l->member);
}

struct err *
st_beat_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_beat *m, struct cl_beaten *out)
{
	struct st_link *l = st_link_get(n, from);
	uint64_t until = world_mono_us(n->world) + n->conf.leader_lease_us;
	struct cl_condition own = st_sickness_report(n);
	bool alive;

	*out = (struct cl_beaten){.sent = m->sent,
	    .incarnation = n->id.incarnation,
	    .flags = own.flags,
	    .flush_us = own.flush_us,
	    .headroom = own.headroom,
	    .delay_us = own.delay_us};
	out->generation = st_generation(n);
	st_generation_seen(n, from, m->incarnation, m->generation);
	out->applied = NEW_N(a, struct cl_group_index, m->n_commits + 1);
	if (m->incarnation < l->given_incarnation)
		return NULL; /* of a process that is no more */
	alive = st_sickness_heard(l,
	    (struct cl_condition){
		m->flags, m->flush_us, m->headroom, m->delay_us},
	    true);
	if (m->deaf_us == CL_BEAT_LEAVES) {
		take_leave(l, m->incarnation);
		return NULL;
	}
	l->rests = m->deaf_us == CL_BEAT_RESTS;
	/* One that hears nothing of this node (a partition one way), or rests,
	 * gets no lease out of it, and cannot lead it. */
	if (m->deaf_us > DEAF_US || !alive) {
		st_lease_list_lost(l, a, m, out);
		return NULL;
	}
	heard(l);
	out->granted =
	    n->conf.leader_lease_us > 0 &&
	    (!(m->flags & CL_SICK_YIELDS) || mutate("sick_node_keeps_lease"));
	if (out->granted && until > l->given_until_us)
		l->given_until_us = until;
	if (m->incarnation > l->given_incarnation) {
		l->given_incarnation = m->incarnation;
		l->given_until_us = until;
	}
	st_lease_list_lost(l, a, m, out);
	st_read_bound_grant(l, m, out);
	for (uint32_t i = 0; i < m->n_commits; i++)
		take_commit(n, from, m->incarnation, &m->commits[i],
		    &out->applied[out->n_applied++]);
	return NULL;
}

/* ---- heartbeats ---- */

static void
take_lost(struct st_node *n, const struct cl_beaten *m)
{
	for (uint32_t i = 0; i < m->n_lost; i++) {
		const struct cl_group_ballot *x = &m->lost[i];
		struct st_group *g = st_group_exactly(
		    n, (struct st_gid){x->placement, x->slot, x->epoch});
		struct raft_term b = {x->round, x->member, x->incarnation};

		if (!g || mutate("lease_deaf"))
			continue;
		raft_term_seen(g->core, &b);
		st_group_drive(g);
	}
}

static void
take_applied(struct st_link *l, const struct cl_beaten *m)
{
	for (uint32_t i = 0; i < m->n_applied; i++) {
		const struct cl_group_index *x = &m->applied[i];
		struct st_group *g =
		    st_group_find(l->node, x->placement, x->slot);

		if (!g || g->gid.epoch != x->epoch || !st_group_is_leader(g) ||
		    g->raft->term.round != x->round)
			continue;
		raft_heartbeat_replied(g->core, l->member, x->index);
		st_group_drive(g);
	}
}

static void
take_beaten(struct st_link *l, const struct cl_beaten *m)
{
	struct st_node *n = l->node;
	uint64_t from = m->sent;

	if (m->incarnation < l->incarnation ||
	    !st_sickness_heard(l,
		(struct cl_condition){
		    m->flags, m->flush_us, m->headroom, m->delay_us},
		false))
		return;
	heard(l);
	l->answered_us = world_mono_us(n->world);
	st_link_incarnation(l, m->incarnation);
	st_generation_seen(n, l->member, m->incarnation, m->generation);
	take_lost(n, m);
	l->lost_seen = m->lost_number;
	take_applied(l, m);
	st_read_bound_take(l, m);
	if (mutate("lease_from_answer"))
		from = world_mono_us(n->world);
	if (m->granted && m->sent > l->grant_sent_us) {
		l->grant_sent_us = m->sent;
		l->grant_until_us =
		    from + raft_lease_span(n->conf.leader_lease_us);
	}
}

/* Commit indexes that the member has not been told. Those that are told stay
 * until it has applied them. */
static void
list_news(struct st_link *l, struct arena *a, struct cl_beat *m)
{
	uint32_t n = 0;
	struct list *at;

	LIST_FOREACH(x, &l->news)
	n++;
	m->commits = NEW_N(a, struct cl_group_index, n + 1);
	while (n-- > 0 && m->n_commits < CL_SLOTS_MAX &&
	       (at = list_pop(&l->news))) {
		struct st_progress *p =
		    LIST_ENTRY(at, struct st_progress, news);
		const struct st_group *g = p->group;

		if (p->raft->applied < g->raft->committed)
			list_push(&l->news, &p->news);
		m->commits[m->n_commits++] =
		    (struct cl_group_index){g->gid.placement, g->gid.slot,
			g->gid.epoch, g->raft->term.round, g->raft->committed};
	}
}

static void
beat_once(struct st_link *l)
{
	struct st_node *n = l->node;
	struct arena *a = arena_new(n->arena, "beat");
	struct cl_condition own = st_sickness_report(n);
	struct cl_beat m = {.incarnation = n->id.incarnation,
	    .sent = world_mono_us(n->world),
	    .lost_of = l->incarnation,
	    .lost_seen = l->lost_seen,
	    .flags = st_sickness_beat_flags(l),
	    .flush_us = own.flush_us,
	    .headroom = own.headroom,
	    .delay_us = own.delay_us};
	struct st_reply_msg reply;
	struct err *e;

	if (!l->since_us)
		l->since_us = m.sent;
	m.deaf_us = overdue_us(l);
	if (n->clock.wrong)
		m.deaf_us = CL_BEAT_RESTS;
	list_news(l, a, &m);
	m.read_bound = l->shares ? st_read_bound_ask(n) : 0;
	m.generation = st_generation(n);
	e = st_member_call(
	    n, a, l->member, CL_MSG_BEAT, &m, m.sent + BEAT_CALL_US, &reply);
	metric_inc(M_NODE_BEATS);
	l->beat_failed = e != NULL;
	st_delay_note_beat(l, m.sent, !e);
	if (e)
		l->connect_failed_us = 0; /* the node was down, not blocked */
	if (!e && reply.kind == CL_MSG_BEATEN) {
		st_clock_hear(l, (struct cl_clock_read){reply.stamp, m.sent,
				     world_mono_us(n->world)});
		n->hooks->clocks_heard(l, reply.msg);
		take_beaten(l, reply.msg);
	} else {
		metric_inc(M_NODE_BEATS_LOST);
	}
	/* Members whose copy is being mended are asked how far they are. */
	if (!e)
		st_replicate_nudge(l);
	arena_free(a);
}

static void
leave_fiber(void *arg)
{
	struct st_link *l = TAKE(struct st_link, arg, ST_LINK_MAGIC);
	struct st_node *n = l->node;
	struct arena *a = arena_new(n->arena, "leave");
	struct cl_beat m = {.incarnation = n->id.incarnation,
	    .sent = world_mono_us(n->world),
	    .generation = st_generation(n),
	    .deaf_us = CL_BEAT_LEAVES};
	struct st_reply_msg reply;

	/* Who does not hear it finds out by itself. */
	st_member_call(
	    n, a, l->member, CL_MSG_BEAT, &m, m.sent + LEAVE_US, &reply);
	arena_free(a);
	st_background_end(n);
}

void
st_links_leave(struct st_node *n)
{
	uint64_t until = world_mono_us(n->world) + LEAVE_US;
	size_t before = n->n_fibers;

	LIST_FOREACH(at, &n->links)
	{
		struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (!l->running || !st_link_alive(n, l->member))
			continue;
		st_background(n, "leave", leave_fiber, l);
	}
	while (n->n_fibers > before && world_mono_us(n->world) < until)
		fiber_sleep(n->world, world_mono_us(n->world) + LEAVE_CHECK_US);
}

/* ---- how often ---- */

static bool
is_far(const struct st_link *l)
{
	return !l->shares && (!l->used_us || world_mono_us(l->node->world) >=
						 l->used_us + USED_US);
}

void
st_link_use(struct st_node *n, uint32_t member)
{
	struct st_link *l = st_link_get(n, member);

	if (is_far(l))
		cond_signal(&l->turn);
	l->used_us = world_mono_us(n->world);
}

static void
share(struct st_node *n, const struct cl_slot_map *s)
{
	for (unsigned i = 0; i < s->n && cl_slot_has(s, n->id.member); i++)
		if (s->members[i] != n->id.member)
			st_link_get(n, s->members[i])->shares = true;
}

/* By the catalog, which also lists who comes to a group, and who goes. */
static void
look_who_shares(struct st_node *n)
{
	const struct cl_object *o;
	size_t at = 0;

	LIST_FOREACH(x, &n->links)
	LIST_ENTRY(x, struct st_link, link)->shares = false;
	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			share(n, &o->u.placement.slots[i]);
	/* Witnesses have a copy of all. */
	at = 0;
	while ((o = cl_each(n->catalog.snap, CL_MEMBER, &at)))
		if (o->id != n->id.member &&
		    (n->witness || o->u.member.witness))
			st_link_get(n, o->id)->shares = true;
	st_links_wake(n);
}

static uint64_t
pause_of(const struct st_link *l)
{
	return l->node->conf.beat_us * (is_far(l) ? ST_FAR_TIMES : 1);
}

/* When the pause changes, a heartbeat goes at once, and timeouts follow with
 * its answer: so nobody who is there seems gone for a moment. */
static void
beat_fiber(void *arg)
{
	struct st_link *l = TAKE(struct st_link, arg, ST_LINK_MAGIC);
	struct st_node *n = l->node;

	while (n->state < ST_NODE_DRAINING) {
		uint64_t began = world_mono_us(n->world);

		if (st_member_addr(n, l->member).len)
			beat_once(l);
		l->beat_us = pause_of(l);
		while (
		    n->state < ST_NODE_DRAINING && l->beat_us == pause_of(l) &&
		    cond_wait(&l->turn, st_tick_within(n, began, l->beat_us)) ==
			WAKE_EVENT)
			continue;
	}
	st_background_end(n);
}

static bool
answers(const struct st_link *l, uint64_t now)
{
	return l->answered_us &&
	       now < l->answered_us + ST_ALIVE_BEATS * l->beat_us;
}

bool
st_group_heard(const struct st_group *g)
{
	struct st_node *n = g->node;
	uint32_t hear = 0;

	for (uint32_t i = 0;
	     i < g->raft->n_members && hear * 2 <= g->raft->n_members; i++)
		hear +=
		    g->raft->members[i] == n->id.member ||
		    overdue_us(st_link_get(n, g->raft->members[i])) < SILENT_US;
	return hear * 2 > g->raft->n_members;
}

/* A leader with work under way that no majority answers. */
static void
check_quiet(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);
	struct st_group *g;
	size_t at = 0;

	while ((g = next_led(n, &at))) {
		uint32_t alive = 1;

		if (g->raft->applied == g->raft->last &&
		    raft_confirmed(g->core, g->raft->confirm)) {
			g->quiet_us = 0;
			continue;
		}
		for (uint32_t i = 0; i < g->n_peers; i++)
			alive += !g->peers[i].raft->learner &&
				 answers(g->peers[i].link, now);
		if (alive * 2 > g->raft->n_members)
			g->quiet_us = 0;
		else if (!g->quiet_us)
			g->quiet_us = now;
		else if (now - g->quiet_us > QUIET_US)
			st_group_step_down(g);
	}
}

/* Only an answer shows that the link works in both directions. */
static bool
in_contact(const struct st_link *l)
{
	return l->answered_us && overdue_us(l) < SILENT_US;
}

static bool
reaches_catalog(struct st_node *n)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	uint32_t reached = 0;

	for (unsigned i = 0; p && i < p->slots[0].n; i++)
		reached += p->slots[0].members[i] == n->id.member ||
			   in_contact(st_link_get(n, p->slots[0].members[i]));
	return p && reached * 2 > p->slots[0].n;
}

/* Silence says nothing about the other node while this one is paused or cut
 * off. If it counted, the last node to reconnect after a long outage would be
 * declared dead at once. */
static void
time_contacts(struct st_node *n, uint64_t elapsed_us)
{
	bool listens = reaches_catalog(n) || mutate("silence_while_isolated");

	if (elapsed_us > n->conf.beat_us + SILENT_US)
		elapsed_us = 0;
	LIST_FOREACH(at, &n->links)
	{
		struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (in_contact(l)) {
			l->silent_us = 0;
			l->steady_us += elapsed_us;
		} else {
			l->silent_us += listens ? elapsed_us : 0;
			l->steady_us = 0;
		}
	}
}

static void
start_link(struct st_link *l)
{
	struct st_node *n = l->node;

	if (l->running)
		return;
	l->running = true;
	st_background(n, "beat", beat_fiber, l);
	st_background(n, "sender", st_replicate_sender, l);
}

/* New members get a link; leaders that nobody hears are looked after. */
static void
links_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t measured = 0, looked = 0, timed = world_mono_us(n->world);
	uint64_t keys = 0;

	while (n->state < ST_NODE_DRAINING) {
		uint64_t now = world_mono_us(n->world);
		const struct cl_object *o;
		size_t at = 0;

		if (looked != cl_catalog_version(n->catalog.snap))
			look_who_shares(n);
		looked = cl_catalog_version(n->catalog.snap);
		while ((o = cl_each(n->catalog.snap, CL_MEMBER, &at)))
			if (o->id != n->id.member)
				start_link(st_link_get(n, o->id));
		n->hooks->sync_time(n);
		st_life_look(n);
		st_conns_close_revoked(n, &keys);
		st_peers_review(n);
		check_quiet(n);
		(void)st_clock_watch(n);
		st_delay_review(n);
		st_sickness_review(n);
		time_contacts(n, now - timed);
		timed = now;
		if (now - measured >= MEASURE_US) {
			n->hooks->measure(n);
			measured = now;
		}
		cond_wait(&n->catalog.changed,
		    st_tick_within(
			n, world_mono_us(n->world), n->conf.beat_us));
	}
	st_background_end(n);
}

void
st_links_start(struct st_node *n)
{
	st_background(n, "links", links_fiber, n);
}

void
st_links_wake(struct st_node *n)
{
	LIST_FOREACH(at, &n->links)
	{
		struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		cond_broadcast(&l->work);
		cond_signal(&l->turn);
	}
}

bool
st_link_is_recent(const struct st_node *n, uint64_t at_us)
{
	return at_us && world_watch_us(n->world) <
			    at_us + n->conf.beat_us * ST_FAR_TIMES + MISSED_US;
}
