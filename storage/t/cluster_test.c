/* Nodes that talk to each other over sockets, in the real world: joining,
 * following the catalog, requests in frames, and what is refused. */
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/metrics.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/member/catalog.h"
#include "storage/member/join.h"
#include "storage/placement/move.h"
#include "storage/raft/elect.h"
#include "storage/raft/group.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"
#include "storage/t/cluster_rig.h"

static void
joining(struct rig *r)
{
	struct second a, b;
	const struct cl_object *o;

	nr_node(&nr);
	start_second(&a, "second", true);
	CHECK(a.told.ready);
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
	CHECK(b.told.ready && st_node_member(b.node) == 3);
	stop_second(&b);
	stop_second(&a);
	/* It comes back as who it was. */
	{
		struct second again;

		start_second(&again, "second", true);
		CHECK(again.told.ready && st_node_member(again.node) == 2);
		stop_second(&again);
	}
	nr_node_stop(&nr);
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

/* The others stopped before they took its first entry. */
static void
elected_alone(struct rig *r)
{
	struct st_group *g = lead_alone(r);

	g->state = ST_GROUP_ELECTED;
	nr_node_stop(&nr);
	CHECK(st_node_closed(nr.node));
}

static void
a_node_without_the_others_stops_in_time(void)
{
	on_cluster(left_alone);
	on_cluster(elected_alone);
}

static off_t
size_of_meta_file(struct rig *r)
{
	struct stat st;

	MUST(stat(arena_printf(r->arena, "%s/meta.wt", nr.conf.dir), &st) == 0);
	return st.st_size;
}

/* The record reaches its file only with a checkpoint. */
static void
left_with_a_fiber(struct rig *r)
{
	static uint8_t record[64 << 10];
	uint64_t until = soon();
	off_t before;

	nr.conf.drain_us = 200000;
	nr_node(&nr);
	world_random(r->world, record, sizeof record);
	before = size_of_meta_file(r);
	MUST(st_record_put(nr.node, STR("~"), str_of(record, sizeof record)) ==
	     ENGINE_OK);
	nr.node->n_fibers++;
	st_node_stop(nr.node);
	while (!nr.told.stopped && world_mono_us(r->world) < until)
		rig_sleep(r, 1000);
	MUST(nr.told.stopped && !st_node_closed(nr.node));
	CHECK(size_of_meta_file(r) >= before + (off_t)sizeof record);
	while (nr.node->n_fibers > 1 && world_mono_us(r->world) < until)
		rig_sleep(r, 1000);
	engine_close(nr.node->engine);
}

static void
a_stop_that_is_not_drained_takes_a_checkpoint(void)
{
	on_cluster(left_with_a_fiber);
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
	CHECK(!a.told.ready);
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
	MUST(s.told.ready);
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
	MUST(s.told.ready);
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
	for (int i = 0; i < RIG_WAIT_MS && !status_has("\"alive\":false"); i++)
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
	MUST(s.told.ready);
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
	MUST(s.told.ready);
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
	CHECK(g->raft->n_members == 2);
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
	for (int i = 0; i < RIG_WAIT_MS && st_replicate_peer(g, 2); i++)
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
	MUST(a.told.ready && b.told.ready);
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

/* As a process that is stopped by a signal: it is called, and never answers. */
static int
listen_in_silence(const char *addr)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	snprintf(at.sun_path, sizeof at.sun_path, "%s", strchr(addr, ':') + 1);
	(void)unlink(at.sun_path);
	MUST(!bind(fd, (struct sockaddr *)&at, sizeof at) && !listen(fd, 128));
	return fd;
}

static bool
leads_catalog(const struct second *s)
{
	return !st_catalog_fresh(s->node, nr.r.arena, false);
}

/* The first of three voters, whom a node without a vote asks first. A node
 * that `restarts` has never heard that voter, so its links report no silence.
 */
static void
pass_silent_voter(struct rig *r, bool restarts)
{
	struct second a, b, c;
	int fd, failed = 0;

	nr.conf.replication = 3;
	nr_node(&nr);
	start_second(&a, "second", true);
	start_second(&b, "third", true);
	start_second(&c, "fourth", true);
	MUST(a.told.ready && b.told.ready && c.told.ready);
	nr_table(&nr, "t");
	await_voters(c.node, 4);
	send_away(4);
	await_voters(c.node, 3);
	if (restarts)
		stop_second(&c);
	nr_node_stop(&nr);
	fd = listen_in_silence(nr.conf.listen);
	for (int i = 0; i < 30000 && !leads_catalog(&a) && !leads_catalog(&b);
	     i++)
		rig_sleep(r, 1000);
	if (restarts)
		start_second(&c, "fourth", true);
	MUST(c.told.ready);
	/* One try finds out; another may meet an election. */
	for (int i = 0; i < 20 && failed <= 2; i++)
		failed += st_catalog_fresh(c.node, r->arena, true) != NULL;
	CHECK(failed <= 2);
	close(fd);
	stop_second(&c);
	stop_second(&b);
	stop_second(&a);
}

static void
silent_voter(struct rig *r)
{
	pass_silent_voter(r, false);
}

static void
unheard_voter(struct rig *r)
{
	pass_silent_voter(r, true);
}

static void
a_silent_voter_does_not_hide_the_catalog(void)
{
	on_cluster(silent_voter);
	on_cluster(unheard_voter);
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
	MUST(s.told.ready);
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
	MUST(s.told.ready);
	/* Beats go both ways. */
	for (int i = 0;
	     i < RIG_WAIT_MS && metric_total(M_NODE_BEATS) < beats + 20; i++)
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
	CHECK(nr.told.failed &&
	      strstr(nr.told.why, "belongs to a cluster already"));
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
    {"a_stop_that_is_not_drained_takes_a_checkpoint",
	a_stop_that_is_not_drained_takes_a_checkpoint},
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
    {"a_silent_voter_does_not_hide_the_catalog",
	a_silent_voter_does_not_hide_the_catalog},
    {"a_member_that_hears_no_majority_keeps_nobody_waiting",
	a_member_that_hears_no_majority_keeps_nobody_waiting},
    {"a_newcomer_is_not_sent_the_same_entry_over_and_over",
	a_newcomer_is_not_sent_the_same_entry_over_and_over},
    {"a_directory_has_one_node_and_one_cluster",
	a_directory_has_one_node_and_one_cluster})
