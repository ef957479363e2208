#include "base/sched_int.h"

#include "base/buf.h"
#include "base/priority.h"
#include "base/t/fake_world.h"
#include "regress/lib/cu.h"

static struct fake_world fw;
static struct world *const w = &fw.w;

struct tick {
	struct timer timer;
	uint64_t asked_us;
	uint64_t *last_us;
	int *fired;
	bool late;
};

static void
tick_ev(void *arg)
{
	struct tick *t = arg;

	/* Never early, and never before one that was due earlier. */
	t->late = fw.now_us >= t->asked_us && t->asked_us >= *t->last_us;
	*t->last_us = t->asked_us;
	++*t->fired;
}

#define TICKS 500

static void
timers_fire_in_order_of_time(void)
{
	static struct tick t[TICKS];
	uint64_t last_us = 0;
	int fired = 0, kept = 0, ok = 0;

	fake_start(&fw);
	fw.random = cu_seed();
	memset(t, 0, sizeof t);
	for (int i = 0; i < TICKS; i++) {
		t[i].last_us = &last_us;
		t[i].fired = &fired;
		/* Twice: setting again moves it. */
		for (int again = 0; again < 2; again++) {
			t[i].asked_us = 2000 + world_random_below(w, 5000);
			timer_set(
			    w, &t[i].timer, t[i].asked_us, tick_ev, &t[i]);
		}
	}
	for (int i = 0; i < TICKS; i += 3)
		timer_clear(w, &t[i].timer);
	fake_run_until(&fw, 10000);
	for (int i = 0; i < TICKS; i++) {
		kept += i % 3 != 0;
		ok += i % 3 != 0 && t[i].late;
		CHECK(t[i].timer.heap_at == 0);
	}
	CHECK(fired == kept);
	CHECK(ok == kept);
	fake_stop(&fw);
}

static void
the_world_is_asked_for_the_earliest(void)
{
	struct tick a = {.asked_us = 5000}, b = {.asked_us = 3000};
	uint64_t last_us = 0;
	int fired = 0;

	fake_start(&fw);
	a.last_us = b.last_us = &last_us;
	a.fired = b.fired = &fired;
	timer_set(w, &a.timer, 5000, tick_ev, &a);
	CHECK(fw.armed_us == 5000);
	timer_set(w, &b.timer, 3000, tick_ev, &b);
	CHECK(fw.armed_us == 3000);
	fake_run_until(&fw, 3000);
	CHECK(fired == 1);
	CHECK(fw.armed_us == 5000);
	timer_clear(w, &a.timer);
	timer_clear(w, &a.timer);
	fake_run_until(&fw, 6000);
	CHECK(fired == 1);
	fake_stop(&fw);
}

static struct buf trace;
static char one[] = "1", two[] = "2", three[] = "3", posted[] = "posted";

static void
say(void *arg)
{
	buf_printf(&trace, "%s ", (const char *)arg);
}

static void
say_and_post(void *arg)
{
	say(arg);
	world_post(w, say, posted);
}

static void
posts_keep_their_order(void)
{
	fake_start(&fw);
	buf_init(&trace, w->arena);
	world_post(w, say_and_post, one);
	world_post(w, say, two);
	world_post(w, say, three);
	CHECK_STR(buf_cstr(&trace), "");
	fake_run(&fw);
	CHECK_STR(buf_cstr(&trace), "1 2 3 posted ");
	fake_stop(&fw);
}

static int counter;

static void
in_order(void *arg)
{
	if (counter == (int)(intptr_t)arg)
		counter++;
}

static void
many_posts_grow_the_ring(void)
{
	fake_start(&fw);
	counter = 0;
	/* An offset, so that growing has to unwrap. */
	for (int i = 0; i < 10; i++)
		world_post(w, in_order, (void *)(intptr_t)i);
	fake_run(&fw);
	for (int i = 10; i < 3000; i++)
		world_post(w, in_order, (void *)(intptr_t)i);
	fake_run(&fw);
	CHECK(counter == 3000);
	fake_stop(&fw);
}

static void
take_ev(void *arg)
{
	fw.now_us += *(uint64_t *)arg;
}

static void
time_away_from_the_sockets_is_not_watched(void)
{
	struct timer t = {0};
	uint64_t none = 0, long_us = 3000000, from;

	fake_start(&fw);
	from = world_watch_us(w);
	timer_set(w, &t, fw.now_us + 5000000, take_ev, &long_us);
	fw.now_us += 5000000;
	CHECK(world_watch_us(w) == from + 5000000);
	/* A turn that takes long is a moment. */
	fake_run(&fw);
	CHECK(world_watch_us(w) > from + 5000000);
	CHECK(world_watch_us(w) < from + 5100000);
	/* So is what a process sleeps that was stopped. */
	from = world_watch_us(w);
	timer_set(w, &t, fw.now_us + 1000000, take_ev, &none);
	fw.now_us += 9000000;
	fake_run(&fw);
	CHECK(world_watch_us(w) >= from + 1000000);
	CHECK(world_watch_us(w) < from + 1100000);
	/* Waiting for the sockets counts, also when one of them ends it. */
	from = world_watch_us(w);
	fw.now_us += 700000;
	world_post(w, take_ev, &none);
	fake_run(&fw);
	CHECK(world_watch_us(w) == from + 700000);
	/* A reading between a stop and the next turn is not taken back. */
	timer_set(w, &t, fw.now_us + 1000000, take_ev, &none);
	fw.now_us += 9000000;
	from = world_watch_us(w);
	fake_run(&fw);
	CHECK(world_watch_us(w) >= from);
	fake_stop(&fw);
}

static void
random_below_stays_below(void)
{
	bool seen[7] = {false};

	fake_start(&fw);
	for (int i = 0; i < 1000; i++) {
		uint64_t v = world_random_below(w, 7);

		MUST(v < 7);
		seen[v] = true;
	}
	for (int i = 0; i < 7; i++)
		CHECK(seen[i]);
	CHECK(world_random_below(w, 1) == 0);
	fake_stop(&fw);
}

#define LONG_FIBERS 10
#define STEP_US     100u

struct computation {
	uint64_t wanted_us, done_us;
};

static void
compute_fiber(void *arg)
{
	struct computation *c = arg;

	while (c->done_us < c->wanted_us) {
		fw.now_us += STEP_US;
		c->done_us += STEP_US;
		(void)priority_poll(fw.now_us);
	}
}

static void
start_computing(struct computation *c, uint64_t us)
{
	*c = (struct computation){.wanted_us = us};
	fiber_spawn(w, "compute", FIBER_STACK_NODE, compute_fiber, c);
}

/* Returns the time that the turn took. */
static uint64_t
run_turn(void)
{
	uint64_t begun_us = fw.now_us;

	fw.armed_us = WORLD_FOREVER;
	sched_run(w->sched);
	return fw.now_us - begun_us;
}

static void
long_computations_give_way(void)
{
	struct computation longs[LONG_FIBERS], brief;
	uint64_t before_us[LONG_FIBERS];

	fake_start(&fw);
	for (int i = 0; i < LONG_FIBERS; i++)
		start_computing(&longs[i], 100000);
	run_turn();

	/* A short computation waits for one slice, and not for one of each. */
	start_computing(&brief, 300);
	CHECK(run_turn() <= 1000);
	CHECK(brief.done_us == brief.wanted_us);

	/* Under a full foreground, all of them share a quarter of the time. */
	for (int i = 0; i < LONG_FIBERS; i++)
		before_us[i] = longs[i].done_us;
	for (int i = 0; i < 50; i++) {
		start_computing(&brief, 3000);
		CHECK(run_turn() == 4000);
	}
	for (int i = 0; i < LONG_FIBERS; i++)
		CHECK(longs[i].done_us - before_us[i] == 5000);

	/* The scheduler keeps asking for turns until they have ended. */
	fake_run(&fw);
	CHECK(fiber_count(w->sched) == 0);
	fake_stop(&fw);
}

static void
priority_fiber(void *arg)
{
	(void)arg;
	CHECK(!priority_poll(fw.now_us));
	/* Neither waits nor one stall of the thread make a computation long. */
	for (int i = 0; i < 10; i++) {
		fiber_sleep(w, fw.now_us + 10000);
		CHECK(!priority_poll(fw.now_us));
	}
	CHECK(!priority_poll(fw.now_us += 1000000));
	CHECK(!priority_poll(fw.now_us += 2000));
	CHECK(priority_poll(fw.now_us += 2000));
	CHECK(priority_poll(fw.now_us += 1000));
	priority_reset();
	CHECK(!priority_poll(fw.now_us += 1000));
	CHECK(!priority_poll(fw.now_us += 1000));
}

static void
only_computing_lowers_the_priority(void)
{
	fake_start(&fw);
	fiber_spawn(w, "priority", FIBER_STACK_NODE, priority_fiber, NULL);
	fake_run_until(&fw, 10000000);
	CHECK(fiber_count(w->sched) == 0);
	fake_stop(&fw);
}

#define WRITERS 200

static int n_started;

static void
writer_fiber(void *number)
{
	priority_admit();
	CHECK(n_started++ == *(int *)number);
	fw.now_us += STEP_US / 2;
}

static void
an_overrun_turn_queues_new_work(void)
{
	static int numbers[WRITERS];
	struct computation brief;

	fake_start(&fw);
	n_started = 0;
	for (int i = 0; i < WRITERS; i++) {
		numbers[i] = i;
		fiber_spawn(
		    w, "writer", FIBER_STACK_NODE, writer_fiber, &numbers[i]);
	}
	CHECK(run_turn() == RUN_TIME_US);

	/* Work that needs no admission overtakes the queue. */
	start_computing(&brief, 300);
	CHECK(run_turn() < RUN_TIME_US);
	CHECK(brief.done_us == brief.wanted_us && n_started < WRITERS / 2);

	fake_run_until(&fw, fw.now_us + 1000000);
	CHECK(n_started == WRITERS);
	fake_stop(&fw);
}

static struct cond commit;
static int n_running;

static void
transaction_fiber(void *arg)
{
	(void)arg;
	priority_admit();
	fw.now_us += STEP_US / 2;
	n_running++;
	cond_wait_hard(&commit);
	n_running--;
	priority_release();
}

static void
ended_work_and_time_admit_new_work(void)
{
	int before;

	fake_start(&fw);
	cond_init(&commit, w);
	for (int i = 0; i < WRITERS; i++)
		fiber_spawn(
		    w, "writer", FIBER_STACK_NODE, transaction_fiber, NULL);
	/* Calm turns let in no wave, and the loop sleeps between them. */
	for (int i = 0; i < 10; i++)
		run_turn();
	before = n_running;
	CHECK(before < WRITERS / 3);
	CHECK(run_turn() == 0 && fw.armed_us > fw.now_us);

	for (int i = 0; i < 8; i++)
		cond_signal(&commit);
	CHECK(run_turn() == 0 && n_running == before - 8);
	run_turn();
	CHECK(n_running == before);

	/* Work that never ends keeps no other from starting. */
	fake_run_until(&fw, fw.now_us + 1000000);
	CHECK(n_running == WRITERS - 8);
	cond_broadcast(&commit);
	fake_run(&fw);
	CHECK(fiber_count(w->sched) == 0);
	fake_stop(&fw);
}

#define CHAINED 50

static void
chain_fiber(void *arg)
{
	(void)arg;
	for (int i = 0; i < CHAINED; i++) {
		priority_admit();
		fw.now_us += STEP_US / 10;
		n_started++;
	}
}

/* A client may end one transaction and begin the next in a single message. */
static void
chained_work_keeps_its_permit(void)
{
	uint64_t begun_us;

	fake_start(&fw);
	n_started = 0;
	begun_us = fw.now_us;
	for (int i = 0; i < WRITERS; i++)
		fiber_spawn(w, "chain", FIBER_STACK_NODE, chain_fiber, NULL);
	fake_run_until(&fw, begun_us + 2ull * WRITERS * CHAINED * STEP_US / 10);
	CHECK(n_started == WRITERS * CHAINED);
	fake_stop(&fw);
}

CU_MAIN("sched", {"timers_fire_in_order_of_time", timers_fire_in_order_of_time},
    {"the_world_is_asked_for_the_earliest",
	the_world_is_asked_for_the_earliest},
    {"posts_keep_their_order", posts_keep_their_order},
    {"many_posts_grow_the_ring", many_posts_grow_the_ring},
    {"time_away_from_the_sockets_is_not_watched",
	time_away_from_the_sockets_is_not_watched},
    {"long_computations_give_way", long_computations_give_way},
    {"only_computing_lowers_the_priority", only_computing_lowers_the_priority},
    {"an_overrun_turn_queues_new_work", an_overrun_turn_queues_new_work},
    {"ended_work_and_time_admit_new_work", ended_work_and_time_admit_new_work},
    {"chained_work_keeps_its_permit", chained_work_keeps_its_permit},
    {"random_below_stays_below", random_below_stays_below})
