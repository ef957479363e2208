/* Nodes that talk to each other over sockets, in the real world: joining,
 * following the catalog, requests in frames, and what is refused. */
#include <stdio.h>

#include "base/metrics.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/catalog.h"
#include "storage/elect.h"
#include "storage/entry.h"
#include "storage/follow.h"
#include "storage/group.h"
#include "storage/join.h"
#include "storage/link.h"
#include "storage/move.h"
#include "storage/pass.h"
#include "storage/peer.h"
#include "storage/record.h"
#include "storage/replicate.h"
#include "storage/resync.h"
#include "storage/t/node_rig.h"

#define SLOTS 8

static struct node_rig nr;

/* A second node in the same world, with a directory of its own. */
struct second {
	struct st_conf conf;
	struct st_node *node;
	bool ready, stopped, failed;
	char why[256];
	uint8_t key[32];
};

static void
ready_ev(void *arg)
{
	((struct second *)arg)->ready = true;
}

static void
stopped_ev(void *arg)
{
	((struct second *)arg)->stopped = true;
}

static void
failed_ev(void *arg, const struct err *e)
{
	struct second *s = arg;

	s->failed = true;
	snprintf(s->why, sizeof s->why, "%s", e->message);
}

static void
spawn_second(struct second *s, const char *name, bool right_key)
{
	struct st_events ev = {ready_ev, failed_ev, stopped_ev, s};
	struct err *e;

	*s = (struct second){.conf = nr.conf};
	s->conf.dir = arena_printf(nr.r.arena, "%s/%s", nr.r.dir, name);
	s->conf.listen =
	    arena_printf(nr.r.arena, "unix:%s/%s.sock", nr.r.dir, name);
	s->conf.init_if_empty = false;
	s->conf.join = nr.conf.listen;
	s->conf.alias = name;
	if (!right_key)
		s->conf.key = str_of(s->key, sizeof s->key);
	e = st_node_start(nr.r.world, nr.r.arena, &s->conf, &ev, &s->node);
	MUST(e == NULL);
}

static void
start_second(struct second *s, const char *name, bool right_key)
{
	spawn_second(s, name, right_key);
	for (int i = 0; i < 5000 && !s->ready && !s->failed; i++)
		rig_sleep(&nr.r, 1000);
}

static void
stop_second(struct second *s)
{
	st_node_stop(s->node);
	for (int i = 0; i < 5000 && !s->stopped; i++)
		rig_sleep(&nr.r, 1000);
	CHECK(s->stopped);
}

static uint64_t
soon(void)
{
	return world_mono_us(nr.r.world) + 5000000;
}

static void
on_cluster(void (*fn)(struct rig *r))
{
	nr_start(&nr, RIG_WT, SLOTS);
	rig_run(&nr.r, fn);
	nr_stop(&nr);
}

static void
joining(struct rig *r)
{
	struct second a, b;
	const struct cl_object *o;

	nr_node(&nr);
	start_second(&a, "second", true);
	CHECK(a.ready);
	CHECK(st_node_member(a.node) == 2);
	o = cl_find(a.node->catalog.snap, CL_MEMBER, 2);
	MUST(o != NULL);
	CHECK(str_eq(o->u.member.alias, STR("second")));
	/* A change at the leader reaches the follower. */
	nr_table(&nr, "t");
	for (int i = 0; i < 2000 && st_node_catalog_version(a.node) <
					st_node_catalog_version(nr.node);
	     i++)
		rig_sleep(r, 1000);
	CHECK(st_node_catalog_version(a.node) ==
	      st_node_catalog_version(nr.node));
	/* The alias is taken, whatever the way to the leader. */
	start_second(&b, "second2", true);
	CHECK(b.ready && st_node_member(b.node) == 3);
	stop_second(&b);
	stop_second(&a);
	/* It comes back as who it was. */
	{
		struct second again;

		start_second(&again, "second", true);
		CHECK(again.ready && st_node_member(again.node) == 2);
		stop_second(&again);
	}
	nr_node_stop(&nr);
}

/* A group that is led here, with an entry that nobody is left to take. */
static struct st_group *
lead_alone(struct rig *r)
{
	const struct st_entry e = {
	    .kind = ST_ENTRY_EMPTY, .stamp = UINT64_MAX / 2};
	struct second a;
	struct st_group *g;

	nr_node(&nr);
	start_second(&a, "second", true);
	g = st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);
	for (int i = 0; i < 5000 && g->n_members < 2; i++)
		rig_sleep(r, 1000);
	CHECK(g->n_members == 2 && g->state == ST_GROUP_LEADING);
	stop_second(&a);
	st_pending_unref(st_group_append(g, &e));
	return g;
}

static void
left_alone(struct rig *r)
{
	uint64_t began;

	(void)lead_alone(r);
	began = world_mono_us(r->world);
	nr_node_stop(&nr);
	CHECK(world_mono_us(r->world) - began < nr.conf.drain_us / 2);
}

static void
a_node_without_the_others_stops_in_time(void)
{
	on_cluster(left_alone);
}

static void
a_node_joins_and_follows_the_catalog(void)
{
	on_cluster(joining);
}

static void
wrong_key(struct rig *r)
{
	struct second a;

	(void)r;
	nr_node(&nr);
	start_second(&a, "second", false);
	CHECK(!a.ready);
	stop_second(&a);
	nr_node_stop(&nr);
}

static void
a_node_without_the_key_does_not_join(void)
{
	on_cluster(wrong_key);
}

/* ---- requests in frames, from the other node ---- */

static void
remote(struct rig *r)
{
	struct second s;
	const struct cl_table *t;
	struct cl_propose p = {.placement = 1, .epoch = 1};
	struct cl_write w = {.kind = CL_WRITE_PUT};
	struct cl_point point = {.placement = 1, .epoch = 1};
	struct cl_read read = {.points = &point, .n_points = 1};
	struct cl_counts_get counts = {0};
	struct cl_status_get status = {0};
	struct cl_ping ping = {42};
	struct st_reply_msg reply;
	struct str addr = str_c(nr.conf.listen);
	struct arena *a = r->arena;
	struct cl_row_head h;

	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	/* All slots of this table went to both members; those of the first
	 * are asked for here. */
	t = nr_table(&nr, "t");
	for (int64_t id = 0;; id++) {
		const struct cl_placement *pl;

		w.key = nr_key(&nr, t, id, &p.slot);
		pl = cl_catalog_placement(nr.node->catalog.snap, 1);
		if (pl->slots[p.slot].members[0] != 1)
			continue;
		w.value = nr_row(&nr, t, id, "remote", id);
		break;
	}
	st_propose_own(s.node, a, &p);
	p.writes = &w;
	p.n_writes = 1;
	CHECK(
	    !st_peer_call(s.node, a, addr, CL_MSG_PROPOSE, &p, soon(), &reply));
	CHECK(reply.kind == CL_MSG_PROPOSED &&
	      ((struct cl_proposed *)reply.msg)->outcome == CL_APPLIED);
	point.slot = p.slot;
	point.key = w.key;
	CHECK(
	    !st_peer_call(s.node, a, addr, CL_MSG_READ, &read, soon(), &reply));
	MUST(reply.kind == CL_MSG_ROWS);
	MUST(((struct cl_rows *)reply.msg)->n_rows == 1);
	CHECK(cl_row_head(((struct cl_rows *)reply.msg)->rows[0].value, &h));
	CHECK(!st_peer_call(
	    s.node, a, addr, CL_MSG_COUNTS_GET, &counts, soon(), &reply));
	CHECK(reply.kind == CL_MSG_COUNTS);
	CHECK(!st_peer_call(
	    s.node, a, addr, CL_MSG_STATUS_GET, &status, soon(), &reply));
	CHECK(reply.kind == CL_MSG_STATUS);
	CHECK(
	    !st_peer_call(s.node, a, addr, CL_MSG_PING, &ping, soon(), &reply));
	CHECK(reply.kind == CL_MSG_PONG);
	/* The same group at the wrong node is refused. */
	{
		struct cl_proposed out;

		st_propose_own(s.node, a, &p);
		CHECK(!st_propose(s.node, a, &p, 0, &out));
		CHECK(out.outcome == CL_REFUSED);
	}
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
requests_in_frames_are_served(void)
{
	on_cluster(remote);
}

/* ---- what members tell of themselves ---- */

static const struct cl_member_info *
member_info(struct second *s)
{
	struct cl_member_get get = {0};
	struct st_reply_msg reply;

	MUST(!st_peer_call(s->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_MEMBER_GET, &get, soon(), &reply));
	MUST(reply.kind == CL_MSG_MEMBER_INFO);
	return reply.msg;
}

static const struct cl_groups *
led_groups(struct second *s, uint32_t placement, uint16_t slot)
{
	struct cl_groups_get get = {placement, slot};
	struct st_reply_msg reply;

	MUST(!st_peer_call(s->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_GROUPS_GET, &get, soon(), &reply));
	MUST(reply.kind == CL_MSG_GROUPS);
	return reply.msg;
}

/* Both hold the catalog, and nothing is under way: each can stop for itself. */
static void
settle(struct second *s)
{
	const struct cl_placement *p;

	for (int i = 0; i < 10000; i++) {
		p = cl_catalog_placement(nr.node->catalog.snap, 0);
		if (p->slots[0].n == 2 && st_groups_idle(nr.node) &&
		    !member_info(s)->others[0].lag)
			break;
		rig_sleep(&nr.r, 1000);
	}
	CHECK(p->slots[0].n == 2);
	CHECK(st_groups_idle(nr.node));
	CHECK(!member_info(s)->others[0].lag);
	CHECK(!member_info(s)->others[0].lag_us);
}

static bool
status_has(const char *piece)
{
	struct buf b;

	buf_init(&b, nr.r.arena);
	st_node_status(nr.node, &b);
	return strstr(buf_cstr(&b), piece) != NULL;
}

/* Rows whose groups the first node leads. */
static void
write_here(const struct cl_table *t, int n)
{
	for (int64_t id = 0; n > 0; id++) {
		const struct cl_placement *pl =
		    cl_catalog_placement(nr.node->catalog.snap, t->placement);
		uint16_t slot;

		nr_key(&nr, t, id, &slot);
		if (pl->slots[slot].members[0] != 1)
			continue;
		CHECK(NR_DO(&nr, .table = t, .id = id, .v = "x") == CL_APPLIED);
		n--;
	}
}

static void
facts(struct rig *r)
{
	struct second s;
	const struct cl_table *t;
	const struct cl_member_info *m;
	const struct cl_groups *g;

	nr.conf.replication = 2;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	t = nr_table(&nr, "t");
	write_here(t, 10);
	m = member_info(&s);
	MUST(m->n_others == 1);
	CHECK(m->serving && m->rows >= 10 && m->bytes > 0);
	/* Both have all slots; the catalog is the first one's. */
	CHECK(m->held == SLOTS + 1 && m->leading >= 2);
	CHECK(m->incomplete == 0 && m->others[0].member == 2);
	CHECK(m->others[0].follows >= 1 && m->others[0].heard_us < 5000000);
	settle(&s);
	g = led_groups(&s, 0, 0);
	CHECK(g->n_groups == member_info(&s)->leading && !g->more);
	/* From a slot on: all but the catalog's. */
	CHECK(led_groups(&s, t->placement, 0)->n_groups == g->n_groups - 1);
	for (uint32_t i = 0; i < g->n_groups; i++) {
		CHECK(g->groups[i].commit == g->groups[i].last);
		CHECK(g->groups[i].commit == g->groups[i].least);
		CHECK(!g->groups[i].incomplete && !g->groups[i].lag_us);
	}
	CHECK(status_has("\"alive\":true"));
	stop_second(&s);
	for (int i = 0; i < 5000 && !status_has("\"alive\":false"); i++)
		rig_sleep(r, 1000);
	CHECK(status_has("\"alive\":false"));
	nr_node_stop(&nr);
}

static void
members_tell_of_each_other_and_of_groups(void)
{
	on_cluster(facts);
}

/* The other copy is gone, and the leader still takes it for alive: others may
 * have elected another meanwhile, for all that it knows. */
static void
alone(struct rig *r)
{
	struct nr_op op = {.v = "y", .cond = CL_COND_ABSENT};
	const struct cl_placement *pl;
	struct cl_proposed out;
	struct second s;
	uint16_t slot;

	(void)r;
	nr.conf.replication = 2;
	nr.conf.leader_lease_us = 0;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	op.table = nr_table(&nr, "t");
	pl = cl_catalog_placement(nr.node->catalog.snap, op.table->placement);
	do
		nr_key(&nr, op.table, ++op.id, &slot);
	while (pl->slots[slot].members[0] != 1);
	CHECK(nr_do(&nr, &op, NULL) == CL_APPLIED);
	/* Both hold it: it is as true as can be. */
	CHECK(nr_do(&nr, &op, NULL) == CL_FALSE);
	stop_second(&s);
	op.deadline_ms = 300;
	nr_do(&nr, &op, &out);
	CHECK(out.outcome == CL_REFUSED && out.reason == CL_REFUSE_LEADER);
	nr_node_stop(&nr);
}

static void
a_leader_says_false_only_while_a_majority_follows(void)
{
	on_cluster(alone);
}

/* ---- moves, at a leader that cannot tell whether it is one ---- */

static enum cl_slot_state
asked_to_move(const struct st_group *g)
{
	struct cl_slot_ref slot = {g->gid.slot, g->gid.epoch};
	struct cl_move m = {.placement = g->gid.placement,
	    .wait_us = 200000,
	    .slots = &slot,
	    .n_slots = 1};
	struct cl_progress out;

	st_move_serve(nr.node, nr.r.arena, &m, 0, soon(), &out);
	return out.slots[0].state;
}

/* Of two copies the other is gone, and with it the catalog's majority. */
static struct st_group *
lead_slot_alone(void)
{
	struct st_gid gid = {.epoch = 1};
	struct st_refusal who;
	struct st_group *g;
	struct second s;

	nr.conf.replication = 2;
	nr.conf.leader_lease_us = 0;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	gid.placement = nr_table(&nr, "t")->placement;
	settle(&s);
	while (!(g = st_group_lead(nr.node, gid, 0, soon(), &who)))
		MUST(++gid.slot < SLOTS);
	CHECK(asked_to_move(g) == CL_SLOT_DONE);
	stop_second(&s);
	return g;
}

static void
done_alone(struct rig *r)
{
	(void)r;
	CHECK(asked_to_move(lead_slot_alone()) != CL_SLOT_DONE);
	nr_node_stop(&nr);
}

static void
a_leader_says_done_only_while_a_majority_follows(void)
{
	on_cluster(done_alone);
}

/* The last that this node has heard is that it is to have the only copy. */
static void
wish_for_one_copy(struct st_gid gid)
{
	const struct cl_catalog *c = nr.node->catalog.snap;
	struct cl_object o = *cl_find(c, CL_PLACEMENT, gid.placement);
	struct cl_slot_map *slots =
	    arena_dup(nr.r.arena, o.u.placement.slots, SLOTS * sizeof *slots);
	struct cl_object_change change;

	slots[gid.slot] = (struct cl_slot_map){
	    .epoch = gid.epoch, .n = 2, .members = {1, 2}, .from = 3, .to = 1};
	o.u.placement.slots = slots;
	o.version = cl_catalog_version(c) + 1;
	cl_change_of(nr.r.arena, &o, &change);
	MUST(!st_catalog_adopt(
	    nr.node, nr.r.arena, o.version, false, &change, 1));
}

static void
old_wish(struct rig *r)
{
	struct st_group *g = lead_slot_alone();

	(void)r;
	wish_for_one_copy(g->gid);
	CHECK(asked_to_move(g) != CL_SLOT_DONE);
	CHECK(g->n_members == 2);
	nr_node_stop(&nr);
}

static void
members_change_by_no_wish_that_may_be_taken_back(void)
{
	on_cluster(old_wish);
}

static void
learner_gone(struct rig *r)
{
	struct st_group *g;

	nr_node(&nr);
	g = st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);
	CHECK(!st_replicate_learner(g, 2) && st_replicate_peer(g, 2));
	for (int i = 0; i < 5000 && st_replicate_peer(g, 2); i++)
		rig_sleep(r, 1000);
	CHECK(!st_replicate_peer(g, 2));
	nr_node_stop(&nr);
}

static void
the_catalog_does_not_wait_for_a_learner_that_is_gone(void)
{
	on_cluster(learner_gone);
}

static bool
has_voters(const struct st_node *n, uint32_t count)
{
	return cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG)
		   ->slots[0]
		   .n == count;
}

/* Until both know that the catalog has so many. */
static void
await_voters(const struct st_node *other, uint32_t count)
{
	for (int i = 0; i < 30000; i++) {
		if (has_voters(nr.node, count) && has_voters(other, count))
			return;
		rig_sleep(&nr.r, 1000);
	}
	MUST(!"the catalog's voters change");
}

/* It loses its vote, and stays a member: its slots are not moved. */
static void
send_away(uint32_t member)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object o = *cl_find(c, CL_MEMBER, member);

	o.u.member.leaves = true;
	cl_ddl_replace(d, &o);
	nr_propose(&nr, d);
}

static void
check_leader_is_found(struct st_node *n, const struct second *leader)
{
	struct cl_join m = {.level = n->conf.level};
	struct cl_joined joined;
	struct err *e = st_join_serve(n, nr.r.arena, &m, &joined);

	CHECK(e && e->detail && !strcmp(e->detail, leader->conf.listen));
	CHECK(str_eq(
	    st_catalog_addrs(n, nr.r.arena), str_c(leader->conf.listen)));
	CHECK(!st_catalog_fresh(n, nr.r.arena, true));
}

/* A follower goes, and then the leader that it knew. */
static void
former_voters(struct rig *r)
{
	struct second a, b;

	(void)r;
	nr.conf.replication = 3;
	nr_node(&nr);
	start_second(&a, "second", true);
	start_second(&b, "third", true);
	MUST(a.ready && b.ready);
	nr_table(&nr, "t");
	await_voters(a.node, 3);
	send_away(2);
	await_voters(a.node, 2);
	send_away(1);
	await_voters(a.node, 1);
	check_leader_is_found(a.node, &b);
	check_leader_is_found(nr.node, &b);
	stop_second(&a);
	stop_second(&b);
	nr_node_stop(&nr);
}

static void
former_voters_of_the_catalog_find_its_leader(void)
{
	on_cluster(former_voters);
}

/* The quickest of some answers: a busy machine may delay one of them. */
static uint64_t
refusal_takes_us(struct st_gid gid)
{
	uint64_t least = UINT64_MAX;

	for (int i = 0; i < 10; i++) {
		uint64_t begin = world_mono_us(nr.r.world), took;
		struct st_refusal who;

		CHECK(!st_group_lead(nr.node, gid, 0, soon(), &who));
		CHECK(who.why == CL_REFUSE_LEADER && !who.leader);
		took = world_mono_us(nr.r.world) - begin;
		least = took < least ? took : least;
	}
	return least;
}

/* Groups that this node led, that it gave up, and that it never led. */
static void
cut_off(struct rig *r)
{
	const struct cl_placement *pl;
	const struct cl_table *t;
	struct second s;

	nr.conf.replication = 2;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	t = nr_table(&nr, "t");
	pl = cl_catalog_placement(nr.node->catalog.snap, t->placement);
	write_here(t, 10);
	stop_second(&s);
	for (uint16_t i = 0; i < pl->n_slots; i++) {
		struct st_gid gid = {t->placement, i, pl->slots[i].epoch};
		struct st_group *g = st_group_make(nr.node, gid);

		for (int k = 0; k < 5000 && st_group_heard(g); k++)
			rig_sleep(r, 1000);
		if (i % 2)
			st_group_step_down(g);
		CHECK(refusal_takes_us(gid) < 500000);
	}
	nr_node_stop(&nr);
}

static void
a_member_that_hears_no_majority_keeps_nobody_waiting(void)
{
	on_cluster(cut_off);
}

/* The founder dropped the beginning of the catalog's log while it was alone:
 * the newcomer says so to whatever it is sent. */
static void
newcomer(struct rig *r)
{
	uint64_t frames = metric_total(M_NODE_APPENDS);
	uint64_t beats = metric_total(M_NODE_BEATS);
	struct second s;

	nr_node(&nr);
	nr_table(&nr, "t");
	nr_table(&nr, "u");
	start_second(&s, "second", true);
	MUST(s.ready);
	/* Beats go both ways. */
	for (int i = 0; i < 5000 && metric_total(M_NODE_BEATS) < beats + 20;
	     i++)
		rig_sleep(r, 1000);
	CHECK(metric_total(M_NODE_APPENDS) - frames < 200);
	settle(&s);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_newcomer_is_not_sent_the_same_entry_over_and_over(void)
{
	on_cluster(newcomer);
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
	return st_group_find(nr.node, c->placement, c->slot)->committed;
}

static uint64_t
applied_soon(const struct cl_group_index *c)
{
	const struct st_group *g =
	    st_group_find(nr.node, c->placement, c->slot);

	for (int i = 0; i < 5000 && g->applied < g->committed; i++)
		rig_sleep(&nr.r, 1000);
	return g->applied;
}

/* Another member had applied the entry at that index of that round, which is
 * not the one here. */
static void
given_page(const struct cl_group_index *c, uint64_t round, uint32_t incarnation)
{
	struct st_group *g = st_group_find(nr.node, c->placement, c->slot);
	struct st_place at = {{round, 2, incarnation}, c->index};

	st_resync_given(g, &at);
	CHECK(g->committed == 0);
}

/* Both have all slots of a table, which nobody has led yet, and the second one
 * is gone. Returns the incarnation that it had. */
static uint32_t
second_is_gone(uint32_t *placement)
{
	struct second s;
	uint32_t incarnation;

	nr.conf.replication = 2;
	nr_node(&nr);
	start_second(&s, "second", true);
	MUST(s.ready);
	*placement = nr_table(&nr, "t")->placement;
	settle(&s);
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
leave_pass(struct st_gid gid, struct st_place last)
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
	for (int i = 0; i < 10000 && g->incomplete; i++)
		rig_sleep(r, 1000);
	CHECK(!g->incomplete && g->applied >= 2);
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
		struct st_place at = {g->promise, a->last};

		if (a->result == CL_APPEND_OK && a->round == g->promise.round)
			CHECK(st_group_is_pending(g, &at));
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
	st_replicate_learn(
	    g, &(struct cl_append_ack){.applied = index,
		   .applied_round = round,
		   .applied_member = g->ballot.member,
		   .applied_incarnation = g->ballot.incarnation});
}

/* A successor may have committed an entry of its own at that index, or one of a
 * predecessor. */
static void
told_by_a_copy(struct rig *r)
{
	struct st_group *g = lead_alone(r);
	uint64_t committed = g->committed, round = g->ballot.round;

	MUST(committed < g->last);
	told_applied(g, g->last, round + 1);
	told_applied(g, g->last, round - 1);
	told_applied(g, g->last + 1, round);
	CHECK(g->committed == committed);
	told_applied(g, g->last, round);
	CHECK(g->committed == g->last);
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
	MUST(s.ready);
	c.placement = nr_table(&nr, "t")->placement;
	m = entries_of(r->arena, &c, s.node->id.incarnation);
	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_OK);
	g = st_group_find(nr.node, c.placement, c.slot);
	CHECK(g->leader == 2);
	stand_as_third(&c);
	CHECK(g->leader == 0);
	/* Nor must it follow that one because of a frame that comes late. */
	MUST(!st_append_serve(
	    nr.node, r->arena, 2, &m, st_node_catalog_version(nr.node), &out));
	CHECK(out.acks[0].result == CL_APPEND_BALLOT && g->leader == 0);
	settle(&s);
	stop_second(&s);
	nr_node_stop(&nr);
}

static void
a_leader_that_voted_for_another_is_not_waited_for(void)
{
	on_cluster(deposed);
}

/* ---- directories ---- */

static void
second_start(struct rig *r)
{
	struct st_conf conf;
	struct st_node *node;
	struct err *e;

	nr_node(&nr);
	/* One directory, two nodes. */
	conf = nr.conf;
	conf.listen = arena_printf(r->arena, "unix:%s/other.sock", r->dir);
	e = st_node_start(r->world, r->arena, &conf, NULL, &node);
	CHECK(e && err_is(e, ERRCODE_OBJECT_IN_USE));
	nr_node_stop(&nr);
	/* Forming again what is formed. */
	nr.conf.init = true;
	nr.conf.init_if_empty = false;
	nr_node(&nr);
	CHECK(nr.failed && strstr(nr.why, "belongs to a cluster already"));
	/* A failed start is stopped like a good one. */
	nr_node_stop(&nr);
}

static void
a_directory_has_one_node_and_one_cluster(void)
{
	on_cluster(second_start);
}

CU_MAIN("cluster",
    {"a_node_joins_and_follows_the_catalog",
	a_node_joins_and_follows_the_catalog},
    {"a_node_without_the_others_stops_in_time",
	a_node_without_the_others_stops_in_time},
    {"a_node_without_the_key_does_not_join",
	a_node_without_the_key_does_not_join},
    {"requests_in_frames_are_served", requests_in_frames_are_served},
    {"members_tell_of_each_other_and_of_groups",
	members_tell_of_each_other_and_of_groups},
    {"a_leader_says_false_only_while_a_majority_follows",
	a_leader_says_false_only_while_a_majority_follows},
    {"a_leader_says_done_only_while_a_majority_follows",
	a_leader_says_done_only_while_a_majority_follows},
    {"members_change_by_no_wish_that_may_be_taken_back",
	members_change_by_no_wish_that_may_be_taken_back},
    {"the_catalog_does_not_wait_for_a_learner_that_is_gone",
	the_catalog_does_not_wait_for_a_learner_that_is_gone},
    {"former_voters_of_the_catalog_find_its_leader",
	former_voters_of_the_catalog_find_its_leader},
    {"a_member_that_hears_no_majority_keeps_nobody_waiting",
	a_member_that_hears_no_majority_keeps_nobody_waiting},
    {"a_newcomer_is_not_sent_the_same_entry_over_and_over",
	a_newcomer_is_not_sent_the_same_entry_over_and_over},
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
    {"a_directory_has_one_node_and_one_cluster",
	a_directory_has_one_node_and_one_cluster})
