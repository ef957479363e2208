/* What a member makes of the entries, commit indexes and states of leaders that
 * come and go, also while it stops. Frames of those who are gone are made by
 * hand. */
#include "storage/raft/driver.h"
#include "storage/raft/follow.h"

#include "regress/lib/cu.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/log.h"
#include "storage/raft/replicate.h"
#include "storage/repair/resync.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/record.h"
#include "storage/state/entry.h"
#include "storage/state/pass.h"
#include "storage/t/cluster_rig.h"

/* Both have all slots of a table, which nobody has led yet. */
static struct st_gid
both_members(struct second *s)
{
	struct st_gid gid = {.epoch = 1};

	nr.conf.replication = 2;
	nr_node(&nr);
	start_second(s, "second", true);
	MUST(s->told.ready);
	gid.placement = nr_table(&nr, "t")->placement;
	settle(s);
	return gid;
}

/* ---- what a leader says of its commit index ---- */

/* Both members' group, that nobody has led yet, as the second one, which is
 * gone, would lead it: two entries of its term. */
static struct cl_append
entries_of(
    struct arena *a, const struct cl_group_index *c, uint32_t incarnation)
{
	struct cl_append m = {.n_groups = 1, .n_entries = 2};

	m.groups = NEW(a, struct cl_append_head);
	*m.groups = (struct cl_append_head){.placement = c->placement,
	    .slot = c->slot,
	    .epoch = c->epoch,
	    .round = c->round,
	    .member = 2,
	    .incarnation = incarnation,
	    .count = 2};
	m.entries = NEW_N(a, struct cl_append_entry, 2);
	for (uint32_t i = 0; i < 2; i++) {
		struct st_entry e = {.kind = ST_ENTRY_EMPTY,
		    .ballot = {c->round, 2, incarnation},
		    .index = i + 1,
		    .stamp = i + 1};
		struct buf b;

		buf_init(&b, a);
		st_entry_encode(&b, &e);
		m.entries[i].bytes = buf_view(&b);
	}
	return m;
}

static uint64_t
committed_after_beat(struct cl_group_index *c, uint32_t incarnation)
{
	struct cl_beat m = {
	    .incarnation = incarnation, .commits = c, .n_commits = 1};
	struct cl_beaten out;

	MUST(!st_beat_serve(nr.node, nr.r.arena, 2, &m, &out));
	MUST(out.n_applied == 1);
	return st_group_find(nr.node, c->placement, c->slot)->raft->committed;
}

static uint64_t
applied_soon(const struct cl_group_index *c)
{
	const struct st_group *g =
	    st_group_find(nr.node, c->placement, c->slot);

	for (int i = 0;
	     i < RIG_WAIT_MS && g->raft->applied < g->raft->committed; i++)
		rig_sleep(&nr.r, 1000);
	return g->raft->applied;
}

/* Another member had applied the entry at that index of that round, which is
 * not the one here. */
static void
given_page(const struct cl_group_index *c, uint64_t round, uint32_t incarnation)
{
	struct st_group *g = st_group_find(nr.node, c->placement, c->slot);
	struct raft_position at = {{round, 2, incarnation}, c->index};

	st_group_learn_commit(g, &at);
	CHECK(g->raft->committed == 0);
}

/* As both_members, and then the second one is gone. Returns the incarnation
 * that it had. */
static uint32_t
second_is_gone(uint32_t *placement)
{
	struct second s;
	uint32_t incarnation;

	*placement = both_members(&s).placement;
	incarnation = s.node->id.incarnation;
	stop_second(&s);
	return incarnation;
}

/* The second member led in round 10, lost the lead, and is elected again in
 * round 12 with another entry at the same index: this member, which has the one
 * of round 10, hears of the commit before it is sent anything. */
static void
elected_again(struct rig *r)
{
	struct cl_group_index c = {.epoch = 1, .round = 10, .index = 2};
	uint32_t incarnation = second_is_gone(&c.placement);
	struct cl_append m = entries_of(r->arena, &c, incarnation);
	struct cl_appended out;

	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_OK && out.acks[0].last == 2);
	given_page(&c, 12, incarnation);
	c.round = 12;
	CHECK(committed_after_beat(&c, incarnation) == 0);
	c.round = 10;
	CHECK(committed_after_beat(&c, incarnation) == 2);
	CHECK(applied_soon(&c) == 2);
	/* And an append of a term before that, however late, changes
	 * nothing. */
	c.round = 9;
	m = entries_of(r->arena, &c, incarnation);
	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_BALLOT);
	CHECK(out.acks[0].round == 10 && out.acks[0].applied == 2);
	nr_node_stop(&nr);
}

static void
a_commit_index_counts_in_its_own_ballot_only(void)
{
	on_cluster(elected_again);
}

/* What a crash leaves of a copy that has all pages, as of its log's last entry,
 * and has not heard that this is committed. */
static void
leave_pass(struct st_gid gid, struct raft_position last)
{
	struct st_pass pass = {.n = 0};
	struct buf key, value;

	MUST(st_pass_add(&pass, ST_PASS_END, last, 0));
	buf_init(&key, nr.r.arena);
	buf_init(&value, nr.r.arena);
	st_key_pass(&key, gid);
	st_pass_put(&value, &pass);
	MUST(st_record_put(nr.node, buf_view(&key), buf_view(&value)) ==
	     ENGINE_OK);
}

/* Nobody leads the group, and nobody could commit without this copy. */
static void
restarted_with_pages(struct rig *r)
{
	struct cl_group_index c = {.epoch = 1, .round = 10};
	uint32_t incarnation = second_is_gone(&c.placement);
	struct cl_append m = entries_of(r->arena, &c, incarnation);
	struct st_gid gid = {c.placement, c.slot, c.epoch};
	struct cl_appended out;
	enum cl_refusal why;
	struct st_group *g;
	struct second s;

	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	leave_pass(gid, st_group_log(st_group_exactly(nr.node, gid)));
	nr_node_stop(&nr);
	spawn_second(&s, "second", true);
	nr_node(&nr);
	g = st_group_open(nr.node, gid, 0, soon(), &why);
	MUST(g != NULL);
	for (int i = 0; i < RIG_WAIT_MS && g->incomplete; i++)
		rig_sleep(r, 1000);
	CHECK(!g->incomplete && g->raft->applied >= 2);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_copy_knows_after_a_restart_what_its_pages_had_applied(void)
{
	on_cluster(restarted_with_pages);
}

/* ---- frames that are served side by side ---- */

#define RIVALS 3
#define KINDS  4 /* of frames: of two leaders, with one entry or both */

struct rival {
	struct cl_append m;
	struct cl_appended out;
	bool served;
};

static void
rival_fiber(void *arg)
{
	struct rival *x = arg;

	MUST(!st_append_serve(nr.node, nr.r.arena, 2, &x->m,
	    st_node_catalog_version(nr.node), &x->out));
	x->served = true;
}

/* The digits of `kinds` say which frames; all begin before any is flushed. */
static void
serve_rivals(struct cl_group_index c, uint32_t incarnation, unsigned kinds)
{
	const struct st_group *g = st_group_find(nr.node, c.placement, c.slot);
	struct rival all[RIVALS] = {{.served = false}};
	uint64_t first = c.round;

	for (int i = 0; i < RIVALS; i++, kinds /= KINDS) {
		c.round = first + kinds % 2;
		all[i].m = entries_of(nr.r.arena, &c, incarnation);
		all[i].m.n_entries = all[i].m.groups->count = 1 + kinds / 2 % 2;
		fiber_spawn(nr.r.world, "rival", FIBER_STACK_NODE, rival_fiber,
		    &all[i]);
	}
	for (int i = 0; i < RIVALS; i++) {
		for (int k = 0; k < 5000 && !all[i].served; k++)
			rig_sleep(&nr.r, 1000);
		MUST(all[i].served);
	}
	for (int i = 0; i < RIVALS; i++) {
		const struct cl_append_ack *a = all[i].out.acks;
		struct raft_position at = {g->raft->vote, a->last};

		if (a->result == CL_APPEND_OK &&
		    a->round == g->raft->vote.round)
			CHECK(raft_is_pending(g->core, &at));
	}
}

static void
rival_frames(struct rig *r)
{
	struct cl_group_index c = {.epoch = 1, .round = 10};
	uint32_t incarnation = second_is_gone(&c.placement);
	enum cl_refusal why;

	(void)r;
	MUST(st_group_open(
	    nr.node, (struct st_gid){c.placement, 0, 1}, 0, soon(), &why));
	for (unsigned i = 0; i < KINDS * KINDS * KINDS; i++, c.round += 2)
		serve_rivals(c, incarnation, i);
	nr_node_stop(&nr);
}

static void
what_a_leader_was_acknowledged_stays_whatever_frames_meet(void)
{
	on_cluster(rival_frames);
}

static void
told_applied(struct st_group *g, uint64_t index, uint64_t round)
{
	struct raft_position at = {g->raft->term, index};

	at.term.round = round;
	st_group_learn_commit(g, &at);
}

/* A successor may have committed an entry of its own at that index, or one of a
 * predecessor. */
static void
told_by_a_copy(struct rig *r)
{
	struct st_group *g = lead_alone(r);
	uint64_t committed = g->raft->committed, round = g->raft->term.round;

	MUST(committed < g->raft->last);
	told_applied(g, g->raft->last, round + 1);
	told_applied(g, g->raft->last, round - 1);
	told_applied(g, g->raft->last + 1, round);
	CHECK(g->raft->committed == committed);
	told_applied(g, g->raft->last, round);
	CHECK(g->raft->committed == g->raft->last);
	nr_node_stop(&nr);
}

static void
a_leader_believes_a_copy_only_of_the_same_entry(void)
{
	on_cluster(told_by_a_copy);
}

/* A third member stands with a log that is too short, and tells that the
 * second one has promised it its vote. */
static void
stand_as_third(const struct cl_group_index *c)
{
	struct cl_promise promise = {.by = 2, .round = 50, .member = 3};
	struct cl_vote m = {.placement = c->placement,
	    .slot = c->slot,
	    .epoch = c->epoch,
	    .round = 50,
	    .member = 3,
	    .promises = &promise,
	    .n_promises = 1};
	struct cl_voted out;

	MUST(!st_vote_serve(nr.node, nr.r.arena, 3, &m, false, &out));
	CHECK(!out.granted);
}

/* This member has the longest log, and is the only one who can lead: it must
 * not wait for the one that led before, alive as that is. */
static void
deposed(struct rig *r)
{
	struct second s;
	struct cl_group_index c = {.epoch = 1, .round = 10};
	struct cl_appended out;
	struct cl_append m;
	struct st_group *g;

	nr.conf.replication = 2;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.told.ready);
	c.placement = nr_table(&nr, "t")->placement;
	m = entries_of(r->arena, &c, s.node->id.incarnation);
	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_OK);
	g = st_group_find(nr.node, c.placement, c.slot);
	CHECK(g->raft->leader == 2);
	stand_as_third(&c);
	CHECK(g->raft->leader == 0);
	/* Nor must it follow that one because of a frame that comes late. */
	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_BALLOT && g->raft->leader == 0);
	settle(&s);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_leader_that_voted_for_another_is_not_waited_for(void)
{
	on_cluster(deposed);
}

/* No request reaches this node, so only the other's canvass can tell it that
 * the group needs a leader. */
static void
canvassed_by_shorter_log(struct rig *r)
{
	struct cl_group_index c = {.epoch = 1, .round = 10};
	struct cl_vote canvass = {.epoch = 1, .round = 50, .member = 3};
	struct cl_appended appended;
	struct cl_voted out;
	struct cl_append m;
	struct st_group *g;
	struct second s;

	/* The sweeper would elect a leader too. */
	nr.conf.sweep_interval_us = UINT64_C(3600000000);
	canvass.placement = c.placement = both_members(&s).placement;
	m = entries_of(r->arena, &c, s.node->id.incarnation);
	MUST(!st_append_serve(nr.node, r->arena, 2, &m,
	    st_node_catalog_version(nr.node), &appended));
	g = st_group_find(nr.node, c.placement, c.slot);
	stand_as_third(&c);
	for (int i = 0; i < RIG_WAIT_MS && !st_group_is_leader(g); i++) {
		MUST(
		    !st_vote_serve(nr.node, r->arena, 3, &canvass, true, &out));
		MUST(!out.granted);
		rig_sleep(r, 1000);
	}
	CHECK(st_group_is_leader(g));
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
the_longer_log_stands_in_for_a_candidate_that_cannot_win(void)
{
	on_cluster(canvassed_by_shorter_log);
}

static void
asked_for_a_vote(struct rig *r)
{
	struct cl_vote m = {
	    .epoch = 1, .round = 50, .member = 2, .last_round = 49, .last = 9};
	struct cl_voted out = {0};
	uint64_t asked_us = 0;

	m.incarnation = second_is_gone(&m.placement);
	for (int i = 0; i < RIG_WAIT_MS && !out.granted; i++) {
		rig_sleep(r, 1000);
		asked_us = world_mono_us(r->world);
		MUST(!st_vote_serve(nr.node, r->arena, 2, &m, false, &out));
	}
	CHECK(out.granted);
	CHECK(st_group_find(nr.node, m.placement, m.slot)->again_us >
	      asked_us + 100000);
	nr_node_stop(&nr);
}

static void
a_voter_postpones_its_own_campaign(void)
{
	on_cluster(asked_for_a_vote);
}

/* The second node has this one's vote, sends heartbeats, and does not lead. */
static void
bound_to_idle_node(struct rig *r)
{
	struct second s;
	struct st_gid gid = both_members(&s);
	struct st_group *g = group_at(nr.node, gid);
	struct cl_vote m = {.placement = gid.placement,
	    .epoch = gid.epoch,
	    .round = 50,
	    .member = 3,
	    .last = 1,
	    .last_round = 9};
	struct st_refusal who;
	struct cl_voted out;
	uint64_t begun = world_mono_us(r->world);

	st_group_promise(g, &(struct raft_term){10, 2, s.node->id.incarnation});
	CHECK(!st_group_lead(nr.node, gid, 0, soon(), &who) && who.leader == 2);
	CHECK(world_mono_us(r->world) - begun < 2 * nr.conf.leader_lease_us);
	MUST(!st_vote_serve(nr.node, r->arena, 3, &m, true, &out));
	CHECK(!out.granted);
	m.last_round = 11;
	MUST(!st_vote_serve(nr.node, r->arena, 3, &m, true, &out));
	CHECK(out.granted);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_bound_replica_redirects_until_it_sees_a_later_term(void)
{
	on_cluster(bound_to_idle_node);
}

/* A replica that is being rebuilt cannot lead. The former leader stays bound by
 * its promise until the replica takes that term, and releases it. */
static void
handed_over_to_damaged(struct rig *r)
{
	struct cl_lead m = {.epoch = 1, .round = 30};
	struct st_group *g;

	(void)r;
	(void)second_is_gone(&m.placement);
	m.incarnation = nr.node->id.incarnation;
	g = group_at(nr.node, (struct st_gid){m.placement, m.slot, m.epoch});
	g->resync.damaged = true;
	(void)st_lead_serve(nr.node, 2, &m);
	st_group_decline(g);
	CHECK(g->raft->vote.member == nr.node->id.member &&
	      g->raft->vote.round == m.round);
	g->resync.damaged = false;
	nr_node_stop(&nr);
}

static void
a_replica_under_repair_takes_a_term_to_release_it(void)
{
	on_cluster(handed_over_to_damaged);
}

/* The frame names a catalog that never comes. The wait for it takes a second,
 * and must not repeat for each group. */
static void
many_unknown_groups(struct rig *r)
{
	struct cl_append m = {.n_groups = 40};
	struct cl_appended out;
	uint32_t placement;
	uint64_t begun;

	(void)second_is_gone(&placement);
	m.groups = NEW_N(r->arena, struct cl_append_head, m.n_groups);
	for (uint32_t i = 0; i < m.n_groups; i++)
		m.groups[i] = (struct cl_append_head){
		    .placement = placement + 1 + i, .round = 1, .member = 2};
	begun = world_mono_us(nr.node->world);
	MUST(!st_append_serve(nr.node, r->arena, 2, &m,
	    st_node_catalog_version(nr.node) + 1000, &out));
	CHECK(out.n_acks == m.n_groups && out.acks[0].result != CL_APPEND_OK);
	CHECK(world_mono_us(nr.node->world) - begun < m.n_groups * 400000ull);
	nr_node_stop(&nr);
}

static void
a_frame_waits_for_the_catalog_once(void)
{
	on_cluster(many_unknown_groups);
}

/* The first st_lease_open() records a long lease. The second is that of the
 * next start, when the node has forgotten which leaders hold one. */
static void
asked_after_restart(struct rig *r)
{
	struct cl_vote m = {
	    .epoch = 1, .round = 50, .member = 2, .last_round = 49, .last = 9};
	struct cl_voted out = {0};

	m.incarnation = second_is_gone(&m.placement);
	nr.node->conf.leader_lease_us = UINT64_C(3600000000);
	st_lease_open(nr.node);
	for (int i = 0; i < RIG_WAIT_MS && !out.granted; i++) {
		rig_sleep(r, 1000);
		MUST(!st_vote_serve(nr.node, r->arena, 2, &m, true, &out));
	}
	CHECK(out.granted);
	st_lease_open(nr.node);
	MUST(!st_vote_serve(nr.node, r->arena, 2, &m, false, &out));
	CHECK(!out.granted);
	nr_node_stop(&nr);
}

static void
a_restarted_node_does_not_vote_for_one_lease(void)
{
	on_cluster(asked_after_restart);
}

/* ---- logs that differ below the oldest entry of the leader's ---- */

#define GONE      3 /* the member that led in all those rounds */
#define LOG_MAX   8
#define COMMITTED 3

/* Logs, by the rounds of their entries. What is committed in this one was so in
 * round 14, which is figure 8 of Raft. */
static const uint8_t leader_log[LOG_MAX + 1] = {8, 10, 10, 14, 14, 14};
static const uint8_t stale_logs[SLOTS][LOG_MAX + 1] = {
    {8},
    {8, 8, 8},
    {8, 8, 8, 8, 8},
    {8, 8, 8, 8, 8, 8, 8, 8},
    {8, 12},
    {8, 12, 12},
    {8, 10, 12, 12, 12},
    {8, 12, 12, 12, 12, 12, 12, 12},
};

/* The node is sent that log, and applies and cuts what is committed. */
static struct st_group *
given_log(struct st_node *n, struct st_gid gid, const uint8_t *rounds,
    uint64_t committed)
{
	struct cl_append_entry entries[LOG_MAX];
	struct cl_append_head h = {.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .member = GONE,
	    .commit = committed,
	    .keep = committed};
	struct cl_append m = {.groups = &h, .n_groups = 1, .entries = entries};
	struct cl_appended out;
	struct st_group *g;

	for (; rounds[h.count]; m.n_entries = ++h.count) {
		struct st_entry e = {.kind = ST_ENTRY_EMPTY,
		    .ballot = {rounds[h.count], GONE, 0},
		    .index = h.count + 1,
		    .stamp = h.count + 1};
		struct buf b;

		buf_init(&b, nr.r.arena);
		st_entry_encode(&b, &e);
		entries[h.count].bytes = buf_view(&b);
		h.round = e.ballot.round;
	}
	MUST(!st_append_serve(
	    n, nr.r.arena, GONE, &m, st_node_catalog_version(nr.node), &out));
	MUST(out.acks[0].result == CL_APPEND_OK);
	g = st_group_exactly(n, gid);
	for (int i = 0; i < 30000 && g->raft->compacted + 1 < committed; i++) {
		st_log_trim_all(n);
		rig_sleep(&nr.r, 1000);
	}
	MUST(g->raft->compacted + 1 >= committed);
	return g;
}

/* Who stands waits for the first entry of its term, however long that takes. */
static void
stand_fiber(void *arg)
{
	const struct st_group *g = arg;
	struct st_refusal why;

	while (nr.node->state == ST_NODE_SERVING &&
	       !st_group_lead(nr.node, g->gid, 0, soon(), &why))
		rig_sleep(&nr.r, 1000);
	st_background_end(nr.node);
}

/* The first node gets to lead, which it cannot without the other's copy. */
static bool
gets_to_lead(struct st_gid gid, const struct st_group *other)
{
	struct st_group *g = st_group_exactly(nr.node, gid);

	st_background(nr.node, "stand", stand_fiber, g);
	for (int i = 0; i < 15000; i++) {
		if (g->state == ST_GROUP_LEADING && st_group_complete(other))
			return true;
		rig_sleep(&nr.r, 1000);
	}
	return false;
}

static void
stale_tails(struct rig *r)
{
	struct second s;
	struct st_gid gid = both_members(&s);
	struct st_group *stale[SLOTS];

	(void)r;
	for (gid.slot = 0; gid.slot < SLOTS; gid.slot++) {
		given_log(nr.node, gid, leader_log, COMMITTED);
		stale[gid.slot] =
		    given_log(s.node, gid, stale_logs[gid.slot], 0);
	}
	for (gid.slot = 0; gid.slot < SLOTS; gid.slot++)
		if (!gets_to_lead(gid, stale[gid.slot]))
			break;
	CHECK(gid.slot == SLOTS);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_log_that_differs_gives_way_to_a_state(void)
{
	on_cluster(stale_tails);
}

/* Its rows are damaged, its log is not: the member that is gone may have told a
 * client of all that is in it. */
static void
sound_tail(struct rig *r)
{
	struct second s;
	struct st_gid gid = both_members(&s);
	struct st_group *g;
	uint64_t acknowledged;

	(void)r;
	given_log(nr.node, gid, leader_log, COMMITTED);
	g = given_log(s.node, gid, leader_log, 1);
	acknowledged = g->raft->last;
	st_resync_damaged(g);
	CHECK(gets_to_lead(gid, g));
	CHECK(g->resync.place.index >= acknowledged);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
no_state_takes_back_entries_that_follow_it(void)
{
	on_cluster(sound_tail);
}

/* ---- a stop ---- */

#define MOMENTS 20

static uint64_t moment_us; /* of the stop */

static uint64_t
slow_but_for_records(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	return step == ENGINE_MEM_FLUSH || lane == ST_LANE_META ? 100 : 50000;
}

/* As the fiber that follows the catalog, or one that installs a page. */
static void
release_fiber(void *arg)
{
	struct st_group *g = arg;

	while (nr.node->state == ST_NODE_SERVING)
		rig_sleep(&nr.r, 100);
	rig_sleep(&nr.r, moment_us);
	st_group_release(g);
	st_background_end(nr.node);
}

static void
applied_late(struct rig *r)
{
	struct st_gid gid = {.epoch = 1};
	struct st_group *g;

	r->hooks.delay_us = slow_but_for_records;
	nr_node(&nr);
	gid.placement = nr_table(&nr, "t")->placement;
	g = given_log(nr.node, gid, leader_log, 0);
	st_group_hold(g);
	st_group_learn_commit(
	    g, &(struct raft_position){g->raft->last_term, g->raft->last});
	MUST(g->raft->applied < g->raft->committed);
	st_background(nr.node, "release", release_fiber, g);
	nr_node_stop(&nr);
	CHECK(!g->applying);
}

static void
the_engine_stays_open_for_what_is_applied_at_any_moment_of_a_stop(void)
{
	for (int i = 0; i < MOMENTS; i++) {
		moment_us = (uint64_t)1 << i;
		nr_run(&nr, SLOTS, applied_late);
	}
}

/* ---- probes of a new index ---- */

/* Counts the index's entry rows at one replica; -1 if the replica refuses. */
static int64_t
entries_at(struct st_node *n, uint32_t index)
{
	struct node_rig there = nr;
	struct nr_scan s = {
	    .table = cl_catalog_table(st_catalog_pin(n, nr.r.arena), index),
	    .flags = CL_SCAN_COUNT,
	    .consistency = CL_ONE};

	there.node = n;
	(void)nr_scan(&there, &s);
	CHECK(!s.sqlstate[0] && (!s.reason || s.reason == CL_REFUSE_INDEX));
	return s.reason ? -1 : (int64_t)s.count;
}

static int64_t
entries_soon(struct st_node *n, uint32_t index)
{
	for (int i = 0; i < RIG_WAIT_MS && entries_at(n, index) < 0; i++)
		rig_sleep(&nr.r, 1000);
	return entries_at(n, index);
}

static void
probed_while_behind(struct rig *r)
{
	static const struct cl_index_column n = {.column = 3, .type = EX_INT8};
	struct cl_index x = {
	    .name = STR("u_n"), .n_columns = 1, .columns = &n, .unique = true};
	const struct cl_table *t;
	struct st_group *behind;
	struct st_gid gid;
	struct second s;

	(void)r;
	nr.groups = 1;
	gid = both_members(&s);
	t = nr_table(&nr, "u");
	MUST(first_leads(gid));
	MUST(NR_DO(&nr, .table = t, .id = 1, .v = "v") == CL_APPLIED);
	behind = group_at(s.node, gid);
	st_group_hold(behind);
	x.table = t->id;
	MUST(nr_index_built(&nr, nr_index(&nr, &x)) == CL_INDEX_PUBLIC);
	MUST(st_catalog_wait(s.node, st_node_catalog_version(nr.node), soon()));
	CHECK(entries_soon(nr.node, x.id) == 1);
	CHECK(entries_at(s.node, x.id) == -1);
	st_group_release(behind);
	CHECK(entries_soon(s.node, x.id) == 1);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_follower_refuses_probes_until_it_has_applied_the_build(void)
{
	on_cluster(probed_while_behind);
}

CU_MAIN("follow",
    {"a_follower_refuses_probes_until_it_has_applied_the_build",
	a_follower_refuses_probes_until_it_has_applied_the_build},
    {"the_engine_stays_open_for_what_is_applied_at_any_moment_of_a_stop",
	the_engine_stays_open_for_what_is_applied_at_any_moment_of_a_stop},
    {"a_commit_index_counts_in_its_own_ballot_only",
	a_commit_index_counts_in_its_own_ballot_only},
    {"a_copy_knows_after_a_restart_what_its_pages_had_applied",
	a_copy_knows_after_a_restart_what_its_pages_had_applied},
    {"what_a_leader_was_acknowledged_stays_whatever_frames_meet",
	what_a_leader_was_acknowledged_stays_whatever_frames_meet},
    {"a_leader_believes_a_copy_only_of_the_same_entry",
	a_leader_believes_a_copy_only_of_the_same_entry},
    {"a_leader_that_voted_for_another_is_not_waited_for",
	a_leader_that_voted_for_another_is_not_waited_for},
    {"the_longer_log_stands_in_for_a_candidate_that_cannot_win",
	the_longer_log_stands_in_for_a_candidate_that_cannot_win},
    {"a_voter_postpones_its_own_campaign", a_voter_postpones_its_own_campaign},
    {"a_bound_replica_redirects_until_it_sees_a_later_term",
	a_bound_replica_redirects_until_it_sees_a_later_term},
    {"a_replica_under_repair_takes_a_term_to_release_it",
	a_replica_under_repair_takes_a_term_to_release_it},
    {"a_frame_waits_for_the_catalog_once", a_frame_waits_for_the_catalog_once},
    {"a_restarted_node_does_not_vote_for_one_lease",
	a_restarted_node_does_not_vote_for_one_lease},
    {"a_log_that_differs_gives_way_to_a_state",
	a_log_that_differs_gives_way_to_a_state},
    {"no_state_takes_back_entries_that_follow_it",
	no_state_takes_back_entries_that_follow_it})
