#include "gateway/worker/peer.h"

#include "base/metrics.h"
#include "gateway/kv/snapshot.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/t/bench_world.h"
#include "gateway/worker/clock.h"
#include "gateway/worker/peer_int.h"
#include "regress/lib/cu.h"
#include "regress/sim/world_sim.h"

#define SECOND 1000000u

static struct gw_peer *
peer_of(struct bench *b, uint32_t member)
{
	return gw_peers_member(
	    b->worker->peers, gw_catalog_now(b->worker->catalog), member);
}

static enum gw_link_state
state_of(const struct gw_peer *p)
{
	return p->links[GW_LANE_SHORT].state;
}

/* A read of nothing: the shortest question. */
static enum gw_result
ask_peer(struct bench *b, struct gw_peer *p, uint64_t wait_us, const char **why)
{
	struct cl_read m = {.n_points = 0};
	struct gw_call_opts o = {.kind = CL_MSG_READ,
	    .msg = &m,
	    .expect = CL_MSG_ROWS,
	    .deadline_us = world_mono_us(b->world) + wait_us,
	    .arena = b->arena};
	void *reply;

	return gw_call(p, &o, &reply, why);
}

static enum gw_result
ask(struct bench *b, uint32_t member, uint64_t wait_us, const char **why)
{
	return ask_peer(b, peer_of(b, member), wait_us, why);
}

static void
impatient(struct bench *b)
{
	b->conf.peer.greet_us = 100000;
	b->conf.peer.ping_us = 30000;
	b->conf.peer.silence_us = 100000;
	b->conf.peer.backoff_min_us = 40000;
	b->conf.peer.backoff_max_us = 80000;
}

static void
sleep_us(struct bench *b, uint64_t us)
{
	(void)fiber_sleep(b->world, world_mono_us(b->world) + us);
}

/* ---- pure ---- */

static void
back_off_doubles_up_to_its_maximum_with_jitter(void)
{
	struct gw_peer_conf c;
	uint64_t last = 0;

	gw_peer_conf_defaults(&c);
	for (unsigned f = 1; f < 40; f++) {
		uint64_t lo = gw_backoff_us(&c, f, 0);
		uint64_t hi = gw_backoff_us(&c, f, 999);

		CHECK(lo >= last / 2 && lo < hi);
		CHECK(hi <= c.backoff_max_us);
		CHECK(lo >= c.backoff_min_us / 2);
		last = hi;
	}
	CHECK(last > c.backoff_max_us * 9 / 10);
}

static void
a_link_comes_up_only_through_the_handshake(void)
{
	for (int from = 0; from < GW_LINK_STATES; from++)
		CHECK(gw_link_may(from, GW_LINK_UP) ==
		      (from == GW_LINK_PROVING || from == GW_LINK_PROBING));
	for (int to = 0; to < GW_LINK_STATES; to++)
		CHECK(gw_link_may(GW_LINK_BACKOFF, to) == (to == GW_LINK_IDLE));
}

#define MS_US    1000u
#define START_MS 1000000000u

static void
a_clock_goes_on_by_the_monotonic_one(void)
{
	struct gw_clock c = {0};
	cl_stamp s = CL_STAMP_OF_MS(START_MS);

	CHECK(gw_clock_now(&c, 5) == 0);
	c = (struct gw_clock){s, 1000};
	CHECK(gw_clock_now(&c, 1000) == s);
	CHECK(gw_clock_now(&c, 0) == s);
	CHECK(gw_clock_now(&c, 2001000) == s + CL_STAMP_OF_MS(2000));
	/* Neither a wrong system clock nor the estimate's error shows. */
	for (uint64_t error_us = 0; error_us <= 4000; error_us += 1000)
		CHECK(gw_clock_aligned(&c, 1000 + error_us,
			  cl_stamp_us(s) + 3600000000u + 7) ==
		      cl_stamp_of_us(cl_stamp_us(s) + 7));
	CHECK(gw_clock_deadline(&c, 1000, 7 * SECOND) ==
	      s + CL_STAMP_OF_MS(7000));
	CHECK(gw_clock_deadline(&c, 1000, UINT64_MAX) ==
	      s + CL_STAMP_OF_MS(GW_DEADLINE_MAX_US / 1000));
}

/* What a node says whose clock is `ahead_ms` ahead, in a frame that was under
 * way for late_ms; returns what is made of it, as ms ahead. */
static int64_t
say(struct gw_clock_node *c, uint64_t at_ms, int64_t ahead_ms, uint64_t late_ms)
{
	uint64_t says = START_MS + at_ms - late_ms + (uint64_t)ahead_ms;

	gw_clock_observe(c, CL_STAMP_OF_MS(says), at_ms * MS_US);
	return (int64_t)(CL_STAMP_MS(gw_clock_said(c, at_ms * MS_US)) -
			 START_MS - at_ms);
}

static void
late_frames_do_not_make_a_clock_slow(void)
{
	struct gw_clock_node c = {0};

	CHECK(gw_clock_said(&c, 5) == 0);
	for (uint64_t ms = 1000; ms < 60000; ms += 100)
		CHECK(say(&c, ms, 0, ms % 1000 ? 900 : 0) == 0);
	/* The first one after a long silence, too. */
	CHECK(say(&c, 600000, 0, 90000) == 0);
	CHECK(say(&c, 600100, 0, 0) == 0);
}

static void
a_clock_that_was_set_right_is_believed_within_seconds(void)
{
	struct gw_clock_node c = {0};

	CHECK(say(&c, 1000, 3600000, 0) == 3600000);
	CHECK(say(&c, 1100, 0, 0) == 3600000);
	for (uint64_t ms = 1200; ms <= 5000; ms += 100)
		say(&c, ms, 0, 0);
	CHECK(say(&c, 5100, 0, 0) == 0);
	/* One that was behind at once. */
	CHECK(say(&c, 9000, -3600000, 0) == 0);
	for (uint64_t ms = 9100; ms <= 13000; ms += 100)
		say(&c, ms, -3600000, 0);
	CHECK(say(&c, 13100, -3600000, 0) == -3600000);
	CHECK(say(&c, 13200, 0, 0) == 0);
}

static void
the_middle_clock_counts(void)
{
	CHECK(gw_clock_middle((cl_stamp[]){7}, 1) == 7);
	CHECK(gw_clock_middle((cl_stamp[]){9, 7}, 2) == 7);
	CHECK(gw_clock_middle((cl_stamp[]){9, 7, 8}, 3) == 8);
	CHECK(gw_clock_middle((cl_stamp[]){1, 9, 7}, 3) == 7);
	CHECK(gw_clock_middle((cl_stamp[]){4, 3, 2, 1}, 4) == 2);
	CHECK(gw_clock_middle((cl_stamp[]){5, 1, 4, 2, 3}, 5) == 3);
	CHECK(gw_clock_choose((cl_stamp[]){7, 1ull << 40}, 2, 1ull << 40) ==
	      1ull << 40);
	CHECK(gw_clock_choose((cl_stamp[]){7, 1ull << 40}, 2, 1ull << 50) == 7);
	CHECK(gw_clock_choose((cl_stamp[]){7, 9}, 2, 9) == 7);
}

/* ---- with nodes ---- */

static void
answers_body(struct bench *b)
{
	const char *why;

	CHECK(ask(b, 1, SECOND, &why) == GW_OK);
	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	CHECK(gw_peer_member(peer_of(b, 2)) == 2);
	CHECK(state_of(peer_of(b, 2)) == GW_LINK_UP);
}

static void
members_are_reached_by_their_catalog_address(void)
{
	bench_run(2, NULL, answers_body);
}

static void
wrong_key_body(struct bench *b)
{
	const char *why = NULL;

	b->store.nodes[1]->wrong_key = true;
	CHECK(ask(b, 2, SECOND, &why) == GW_NOT_SENT);
	CHECK(why && strstr(why, "cluster key"));
	CHECK(b->store.nodes[1]->n_greeted == 0);
	CHECK(gw_peer_why(peer_of(b, 2)) != NULL);
}

/* The catalog without it. */
static void
removed_body(struct bench *b)
{
	struct cl_catalog *now = gw_catalog_now(b->worker->catalog), *then;
	struct cl_object gone = {.kind = CL_MEMBER, .id = 2, .deleted = true};
	const struct cl_object *v = &gone;
	struct gw_peer *first = peer_of(b, 1), *second = peer_of(b, 2);
	const char *why;

	MUST(ask_peer(b, first, SECOND, &why) == GW_OK);
	MUST(ask_peer(b, second, SECOND, &why) == GW_OK);
	then = cl_catalog_apply(now, cl_catalog_version(now) + 1, &v, 1);
	gw_peers_set_catalog(b->worker->peers, then);
	CHECK(state_of(first) == GW_LINK_UP);
	CHECK(state_of(second) == GW_LINK_IDLE);
	/* Its clock is not asked for, either. */
	sleep_us(b, 3 * SECOND);
	CHECK(state_of(second) == GW_LINK_IDLE);
	cl_catalog_unref(then);
}

static void
a_member_that_was_removed_is_left_alone(void)
{
	bench_run(2, NULL, removed_body);
}

static void
a_node_without_the_cluster_key_gets_no_request(void)
{
	bench_run(2, NULL, wrong_key_body);
}

static void
wrong_member_body(struct bench *b)
{
	const char *why = NULL;

	b->store.nodes[1]->member = 7;
	CHECK(ask(b, 2, SECOND, &why) == GW_NOT_SENT);
	CHECK(why && strstr(why, "not the node that the catalog lists"));
}

static void
another_member_at_the_address_gets_no_request(void)
{
	bench_run(2, NULL, wrong_member_body);
}

/* One that lost its disk is still in the catalog, with the address of the one
 * that came after it: asking for it disturbs nobody. */
static void
same_address_body(struct bench *b)
{
	struct gw_peers *ps = b->worker->peers;
	const char *why = NULL;
	struct str addr;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	addr = str_c(gw_peer_addr(peer_of(b, 2)));
	for (int i = 0; i < 3; i++) {
		struct gw_peer *lost = gw_peers_at(ps, addr, 1);

		CHECK(ask_peer(b, lost, SECOND, &why) == GW_NOT_SENT);
		CHECK(
		    why && strstr(why, "not the node that the catalog lists"));
		CHECK(state_of(peer_of(b, 2)) == GW_LINK_UP);
		CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	}
	CHECK(gw_peers_at(ps, addr, 0) == peer_of(b, 2));
}

static void
of_two_members_at_an_address_the_other_is_not_disturbed(void)
{
	bench_run(2, NULL, same_address_body);
}

static void
silent_body(struct bench *b)
{
	struct fake_node *n = b->store.nodes[1];
	const char *why = NULL;
	uint64_t t0;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	n->deaf = true;
	/* The first one learns it the slow way: it was sent. */
	t0 = world_mono_us(b->world);
	CHECK(ask(b, 2, 5 * SECOND, &why) == GW_UNKNOWN);
	CHECK(why && strstr(why, "does not answer"));
	CHECK(world_mono_us(b->world) - t0 < SECOND);
	/* Open: at once, and surely not sent. */
	t0 = world_mono_us(b->world);
	CHECK(ask(b, 2, 5 * SECOND, &why) == GW_NOT_SENT);
	CHECK(world_mono_us(b->world) - t0 < 20000);
	CHECK(state_of(peer_of(b, 2)) == GW_LINK_BACKOFF);
	/* Half open: it greets, but nothing is sent to it. */
	sleep_us(b, 100000);
	CHECK(ask(b, 2, 5 * SECOND, &why) == GW_NOT_SENT);
	n->deaf = false;
	sleep_us(b, 100000);
	CHECK(ask(b, 2, 5 * SECOND, &why) == GW_OK);
	CHECK(state_of(peer_of(b, 2)) == GW_LINK_UP);
}

static void
a_silent_node_opens_the_breaker_until_it_answers_a_ping(void)
{
	bench_run(2, impatient, silent_body);
}

/* Each request is abandoned before the link's limit of silence. */
static void
abandoning_body(struct bench *b)
{
	struct gw_peer *p = peer_of(b, 2);
	const char *why = NULL;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	b->store.nodes[1]->deaf = true;
	CHECK(ask(b, 2, 70000, &why) == GW_UNKNOWN);
	CHECK(!gw_peer_lost(p, CL_MSG_READ));
	CHECK(ask(b, 2, 70000, &why) == GW_UNKNOWN);
	CHECK(gw_peer_lost(p, CL_MSG_READ) && gw_peer_timed_out(p));
	b->store.nodes[1]->deaf = false;
	sleep_us(b, 100000);
	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	gw_link_break(&p->links[GW_LANE_SHORT], "reset");
	CHECK(!gw_peer_timed_out(p));
}

static void
silence_counts_across_abandoned_requests(void)
{
	bench_run(2, impatient, abandoning_body);
}

/* It has something to do, and does not get to it. */
static void
compute_fiber(void *arg)
{
	struct bench *b = arg;
	struct sim_host *host = sim_host_of(b->world);

	sim_pause(host, sim_now(sim_host_sim(host)) + 400000);
	sleep_us(b, 1);
}

/* The request, or its answer, was under way while nobody looked. */
static void
away_body(struct bench *b)
{
	uint64_t broken = metric_total(M_GW_LINKS_BROKEN);
	const char *why = NULL;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	fiber_spawn(b->world, "compute", FIBER_STACK_GATEWAY, compute_fiber, b);
	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	/* The same while it connects. */
	fiber_spawn(b->world, "compute", FIBER_STACK_GATEWAY, compute_fiber, b);
	CHECK(ask(b, 3, SECOND, &why) == GW_OK);
	CHECK(metric_total(M_GW_LINKS_BROKEN) == broken);
}

static void
who_did_not_listen_calls_nobody_silent(void)
{
	bench_run(3, impatient, away_body);
}

static void
broken_body(struct bench *b)
{
	struct fake_node *n = b->store.nodes[1];
	struct cl_read m = {.n_points = 0};
	struct cond wake;
	struct gw_call calls[3] = {{.arena = NULL}};
	const char *why;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	n->deaf = true;
	cond_init(&wake, b->world);
	for (int i = 0; i < 3; i++) {
		calls[i].arena = b->arena;
		calls[i].wake = &wake;
		gw_call_begin(peer_of(b, 2), &calls[i], CL_MSG_READ, &m);
	}
	fake_node_break(n);
	for (int i = 0; i < 3; i++)
		CHECK(gw_call_wait(&calls[i],
			  world_mono_us(b->world) + SECOND) == GW_UNKNOWN);
	n->deaf = false;
	n->n_read = 0;
	sleep_us(b, 100000);
	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	/* Nothing was replayed. */
	CHECK(n->n_read == 1);
}

static void
a_broken_link_replays_nothing(void)
{
	bench_run(2, impatient, broken_body);
}

static void
few_in_flight(struct bench *b)
{
	b->conf.peer.inflight_max = 2;
	b->conf.peer.waiting_max = 3;
}

static void
limit_body(struct bench *b)
{
	struct fake_node *n = b->store.nodes[1];
	struct cl_read m = {.n_points = 0};
	struct cond wake;
	struct gw_call calls[6] = {{.arena = NULL}};
	const char *why;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	n->deaf = true;
	cond_init(&wake, b->world);
	for (int i = 0; i < 6; i++) {
		calls[i].arena = b->arena;
		calls[i].wake = &wake;
		gw_call_begin(peer_of(b, 2), &calls[i], CL_MSG_READ, &m);
	}
	CHECK(calls[1].state == GW_CALL_SENT);
	CHECK(calls[2].state == GW_CALL_WAITING);
	CHECK(calls[4].state == GW_CALL_WAITING);
	CHECK(calls[5].state == GW_CALL_DONE);
	CHECK(calls[5].result == GW_NOT_SENT);
	/* Giving one up that was not sent is no doubt; one that was, is. */
	gw_call_abandon(&calls[2], "over");
	CHECK(calls[2].result == GW_NOT_SENT);
	gw_call_abandon(&calls[0], "over");
	CHECK(calls[0].result == GW_UNKNOWN);
	for (int i = 0; i < 6; i++)
		gw_call_abandon(&calls[i], NULL);
}

static void
requests_beyond_the_limit_wait_unsent(void)
{
	bench_run(2, few_in_flight, limit_body);
}

static enum gw_call_state
state_at_begin(struct bench *b, uint16_t kind, const void *msg)
{
	struct cond wake;
	struct gw_call call = {.arena = b->arena, .wake = &wake};
	enum gw_call_state state;

	cond_init(&wake, b->world);
	gw_call_begin(peer_of(b, 2), &call, kind, msg);
	state = call.state;
	gw_call_abandon(&call, NULL);
	return state;
}

static void
full_window_body(struct bench *b)
{
	struct cl_point point = {.placement = CL_PLACEMENT_DEFAULT};
	struct cl_read read = {.points = &point, .n_points = 1};
	struct cl_propose write = {.placement = CL_PLACEMENT_DEFAULT};
	struct cl_commit commit = {.send = 1};
	struct gw_window *window = &peer_of(b, 2)->links->window;
	const char *why;

	CHECK(ask(b, 2, SECOND, &why) == GW_OK);
	b->store.nodes[1]->deaf = true;
	window->size = window->inflight[1] = GW_WINDOW_MIN;
	CHECK(state_at_begin(b, CL_MSG_READ, &read) == GW_CALL_WAITING);
	CHECK(state_at_begin(b, CL_MSG_PROPOSE, &write) == GW_CALL_WAITING);
	CHECK(state_at_begin(b, CL_MSG_COMMIT, &commit) == GW_CALL_SENT);
	point.placement = write.placement = CL_PLACEMENT_CATALOG;
	CHECK(state_at_begin(b, CL_MSG_READ, &read) == GW_CALL_SENT);
	CHECK(state_at_begin(b, CL_MSG_PROPOSE, &write) == GW_CALL_SENT);
}

static void
commits_and_the_catalog_pass_a_full_window(void)
{
	bench_run(2, few_in_flight, full_window_body);
}

static void
late_body(struct bench *b)
{
	struct fake_node *n = b->store.nodes[0];
	uint64_t before = metric_total(M_GW_CALLS_LATE);
	struct cl_status_get get = {0};
	struct gw_call_opts o = {.kind = CL_MSG_STATUS_GET,
	    .msg = &get,
	    .expect = CL_MSG_ROWS,
	    .deadline_us = world_mono_us(b->world),
	    .arena = b->arena};
	struct gw_member_fact *facts;
	const char *why;
	uint32_t count;
	void *reply;

	CHECK(ask(b, 1, SECOND, &why) == GW_OK);
	/* Given up before the answer comes. */
	CHECK(gw_call(peer_of(b, 1), &o, &reply, &why) == GW_UNKNOWN);
	CHECK(!reply);
	sleep_us(b, 20000);
	CHECK(metric_total(M_GW_CALLS_LATE) == before + 1);
	/* An answer of another kind tells nothing. */
	o.deadline_us = world_mono_us(b->world) + SECOND;
	CHECK(gw_call(peer_of(b, 1), &o, &reply, &why) == GW_UNKNOWN);
	n->deaf = true;
	gw_facts_members(b->worker, b->arena, world_mono_us(b->world) + 50000,
	    &facts, &count);
	CHECK(count == 2 && facts[0].member == 1 && facts[1].member == 2);
	CHECK(!facts[0].up && facts[0].why && facts[1].up);
	CHECK(str_has_prefix(facts[1].json, STR("{")));
	n->deaf = false;
}

static void
late_answers_are_counted_and_dropped(void)
{
	bench_run(2, NULL, late_body);
}

static void
catalog_body(struct bench *b)
{
	uint64_t version = gw_catalog_version(b->worker->catalog);
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	struct cl_object o = {.kind = CL_SCHEMA};
	struct cl_propose p = {.placement = 0};

	CHECK(gw_catalog_leader(b->worker->catalog) == 1);
	o.id = cl_ddl_ids(d, 1);
	o.u.schema =
	    (struct cl_schema){o.id, CL_DB_POSTGRES, .name = STR("news")};
	cl_ddl_create(d, &o);
	CHECK(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
	CHECK(gw_catalog_wait(
	    b->worker->catalog, version + 1, world_mono_us(b->world) + SECOND));
	CHECK(cl_find_name(gw_catalog_now(b->worker->catalog), CL_SCHEMA,
		  CL_DB_POSTGRES, STR("news")) != NULL);
	CHECK(gw_worker_ready(b->worker));
	/* Its source falls silent: another member is asked. */
	b->store.nodes[0]->deaf = true;
	fake_node_break(b->store.nodes[0]);
	d = cl_ddl_new(b->arena, b->store.catalog);
	cl_ddl_drop(d, CL_SCHEMA, o.id);
	CHECK(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
	CHECK(gw_catalog_wait(b->worker->catalog, version + 2,
	    world_mono_us(b->world) + 5 * SECOND));
	CHECK(cl_find(gw_catalog_now(b->worker->catalog), CL_SCHEMA, o.id) ==
	      NULL);
}

static void
the_catalog_is_followed_from_whoever_answers(void)
{
	bench_run(3, impatient, catalog_body);
}

/* ---- cluster time ---- */

#define HOUR_MS 3600000

/* How far cluster time is ahead, once so many nodes were heard of. */
static int64_t
ahead_ms(struct bench *b, uint32_t nodes)
{
	cl_stamp now;
	const char *why;

	for (uint32_t m = 1; m <= nodes; m++)
		CHECK(ask(b, m, SECOND, &why) == GW_OK);
	now = gw_clock_now(
	    gw_peers_clock(b->worker->peers), world_mono_us(b->world));
	return (int64_t)(CL_STAMP_MS(now) - world_wall_us(b->world) / 1000);
}

/* The fake nodes' clocks go on with writes only. */
#define IS_ABOUT(ms, right) ((ms) > (right)-30000 && (ms) < (right) + 30000)

static void
first_is_ahead(struct bench *b)
{
	b->store.nodes[0]->ahead_ms = HOUR_MS;
}

static void
first_is_behind(struct bench *b)
{
	b->store.nodes[0]->ahead_ms = -HOUR_MS;
}

static void
outvoted_body(struct bench *b)
{
	CHECK(IS_ABOUT(ahead_ms(b, 3), 0));
	/* It is right again, and another one is wrong. */
	b->store.nodes[0]->ahead_ms = 0;
	sleep_us(b, GW_CLOCK_SPAN_US + SECOND / 10);
	CHECK(IS_ABOUT(ahead_ms(b, 3), 0));
	sleep_us(b, GW_CLOCK_SPAN_US + SECOND / 10);
	b->store.nodes[1]->ahead_ms = HOUR_MS;
	CHECK(IS_ABOUT(ahead_ms(b, 3), 0));
}

static void
one_wrong_clock_of_three_is_outvoted(void)
{
	bench_run(3, first_is_ahead, outvoted_body);
	bench_run(3, first_is_behind, outvoted_body);
}

static void
alone_body(struct bench *b)
{
	CHECK(IS_ABOUT(ahead_ms(b, 1), HOUR_MS));
}

static void
one_node_alone_is_believed(void)
{
	bench_run(1, first_is_ahead, alone_body);
}

static void
latency_ignores_load_and_follows_the_network(void)
{
	const uint64_t step = GW_LATENCY_PERIOD_US / 100;
	struct gw_latency l = {0};
	uint64_t now = step;

	gw_latency_note(&l, now - 9000, now);
	CHECK(gw_latency_us(&l) == 0);
	for (int i = 0; i < 500; i++) {
		now += step;
		gw_latency_note(&l, now - (i % 10 ? 9000 : 100), now);
		CHECK(i < 16 || gw_latency_us(&l) == 100);
	}
	for (int i = 0; i < 201; i++) {
		now += step;
		gw_latency_note(&l, now - 2000, now);
	}
	CHECK(gw_latency_us(&l) == 2000);
}

static bool
is_round_complete(struct bench *b)
{
	struct gw_snapshot *snap = gw_snapshot_new(b->arena, b->worker);
	bool complete;

	bench_stmt(b, 5 * SECOND);
	CHECK(!gw_snapshot_take(snap, &b->stmt, b->arena, 0));
	complete = !gw_snapshot_in_doubt(snap);
	gw_snapshot_unref(snap);
	return complete;
}

static void
returned_node_body(struct bench *b)
{
	struct fake_node *n = b->store.nodes[1];

	(void)bench_split_table(b);
	CHECK(is_round_complete(b));
	fake_node_stop(n);
	/* Enough failures for the longest backoff. */
	for (int i = 0; i < 20; i++) {
		uint64_t begun = world_mono_us(b->world);

		CHECK(!is_round_complete(b));
		CHECK(world_mono_us(b->world) - begun < SECOND / 20);
		(void)fiber_sleep(b->world, begun + SECOND / 5);
	}
	fake_node_start(n);
	CHECK(is_round_complete(b));
}

static void
a_round_includes_a_node_that_has_returned(void)
{
	bench_run(3, NULL, returned_node_body);
}

CU_MAIN("peer",
    {"a_round_includes_a_node_that_has_returned",
	a_round_includes_a_node_that_has_returned},
    {"back_off_doubles_up_to_its_maximum_with_jitter",
	back_off_doubles_up_to_its_maximum_with_jitter},
    {"a_link_comes_up_only_through_the_handshake",
	a_link_comes_up_only_through_the_handshake},
    {"a_clock_goes_on_by_the_monotonic_one",
	a_clock_goes_on_by_the_monotonic_one},
    {"late_frames_do_not_make_a_clock_slow",
	late_frames_do_not_make_a_clock_slow},
    {"a_clock_that_was_set_right_is_believed_within_seconds",
	a_clock_that_was_set_right_is_believed_within_seconds},
    {"latency_ignores_load_and_follows_the_network",
	latency_ignores_load_and_follows_the_network},
    {"the_middle_clock_counts", the_middle_clock_counts},
    {"one_wrong_clock_of_three_is_outvoted",
	one_wrong_clock_of_three_is_outvoted},
    {"one_node_alone_is_believed", one_node_alone_is_believed},
    {"members_are_reached_by_their_catalog_address",
	members_are_reached_by_their_catalog_address},
    {"a_member_that_was_removed_is_left_alone",
	a_member_that_was_removed_is_left_alone},
    {"a_node_without_the_cluster_key_gets_no_request",
	a_node_without_the_cluster_key_gets_no_request},
    {"another_member_at_the_address_gets_no_request",
	another_member_at_the_address_gets_no_request},
    {"of_two_members_at_an_address_the_other_is_not_disturbed",
	of_two_members_at_an_address_the_other_is_not_disturbed},
    {"who_did_not_listen_calls_nobody_silent",
	who_did_not_listen_calls_nobody_silent},
    {"a_silent_node_opens_the_breaker_until_it_answers_a_ping",
	a_silent_node_opens_the_breaker_until_it_answers_a_ping},
    {"silence_counts_across_abandoned_requests",
	silence_counts_across_abandoned_requests},
    {"a_broken_link_replays_nothing", a_broken_link_replays_nothing},
    {"requests_beyond_the_limit_wait_unsent",
	requests_beyond_the_limit_wait_unsent},
    {"commits_and_the_catalog_pass_a_full_window",
	commits_and_the_catalog_pass_a_full_window},
    {"late_answers_are_counted_and_dropped",
	late_answers_are_counted_and_dropped},
    {"the_catalog_is_followed_from_whoever_answers",
	the_catalog_is_followed_from_whoever_answers})
