#include "cluster/timekeeper.h"

#include <stdlib.h>

#include "cluster/t/vec.h"

#define SECOND INT64_C(1000000)
#define TICK   (SECOND / 10)
#define HOUR   (3600 * SECOND)
#define DAY    (24 * HOUR)
#define RIGHT  (20000 * DAY) /* the offset of a right clock */

/* A busy node with `peers` right clocks in reach, of `total` in all. */
struct node {
	struct cl_timekeeper k;
	struct cl_instant at;
	uint32_t peers, total;
};

static void
run(struct node *n, int64_t us)
{
	for (; us > 0; us -= TICK) {
		int64_t own = n->at.system_us - n->at.mono_us;
		const struct cl_time_range clocks[] = {
		    {own, own}, {RIGHT, RIGHT}, {RIGHT, RIGHT}};
		int64_t before = cl_time_cluster(&n->k, n->at);
		struct cl_time_range m;

		cl_time_steer(&n->k, n->at,
		    cl_time_majority(clocks, n->peers + 1, n->total, &m) ? &m
									 : NULL,
		    before);
		n->at.system_us += TICK;
		n->at.mono_us += TICK;
		MUST(cl_time_cluster(&n->k, n->at) >= before - CL_TIME_SKEW_US);
	}
}

static struct node
started(uint32_t peers, uint32_t total)
{
	struct node n = {
	    .at = {RIGHT + SECOND, SECOND}, .peers = peers, .total = total};

	CHECK(cl_time_expiry(&n.k, n.at, HOUR) == 0);
	cl_time_settle(&n.k, n.at, RIGHT, n.at.system_us);
	run(&n, SECOND);
	return n;
}

static int64_t
ahead(const struct node *n)
{
	return cl_time_cluster(&n->k, n->at) - RIGHT - n->at.mono_us;
}

static void
one_clock_of_three_is_never_followed(void)
{
	for (uint32_t i = 0; i < 6; i++) {
		struct node n = started(i / 2, 3);

		n.at.system_us += i % 2 ? DAY : -DAY;
		CHECK(ahead(&n) == 0);
		run(&n, HOUR);
		CHECK(ahead(&n) == 0);
	}
}

static void
small_jumps_do_not_add_up(void)
{
	for (uint32_t peers = 0; peers < 3; peers++) {
		struct node n = started(peers, 3);

		for (int i = 0; i < 1000; i++) {
			n.at.system_us += 3 * TICK;
			run(&n, TICK);
			MUST(llabs(ahead(&n)) < SECOND);
		}
	}
}

static void
a_majority_corrects_a_drifting_clock(void)
{
	struct node n = started(2, 3);

	for (int i = 0; i < 10000; i++) {
		n.at.system_us += TICK / 100;
		run(&n, TICK);
		MUST(llabs(ahead(&n)) < CL_TIME_SKEW_US + TICK);
	}
	CHECK(ahead(&n) == 0);
}

static void
a_single_node_follows_a_lasting_step_and_returns(void)
{
	struct node n = started(0, 1);

	n.at.system_us += HOUR;
	run(&n, CL_TIME_CONFIRM_US - SECOND);
	CHECK(ahead(&n) == 0);
	run(&n, 2 * SECOND);
	CHECK(ahead(&n) == HOUR);
	n.at.system_us -= HOUR;
	run(&n, CL_TIME_CONFIRM_US + SECOND);
	CHECK(cl_time_calendar(&n.k, n.at) == n.at.system_us);
	CHECK(ahead(&n) > HOUR - SECOND && ahead(&n) < HOUR);
	run(&n, CL_TIME_SLEW * HOUR);
	CHECK(ahead(&n) == 0);
}

static void
steps_do_not_count_as_age(void)
{
	struct node n = started(0, 1);

	for (uint32_t i = 0; i < 2 * CL_TIME_STEPS; i++) {
		n.at.system_us += DAY;
		run(&n, CL_TIME_CONFIRM_US + SECOND);
		CHECK(cl_time_expiry(&n.k, n.at, HOUR) == RIGHT + n.at.mono_us);
	}
	run(&n, HOUR);
	CHECK(cl_time_expiry(&n.k, n.at, HOUR) == n.at.system_us);
	CHECK(cl_time_expiry(&n.k, n.at, DAY) == RIGHT + n.at.mono_us);
}

static void
restart(struct node *n, int64_t down_us)
{
	struct buf b;
	int64_t stored_us;

	buf_init(&b, vec_arena());
	cl_time_put(&b, &n->k, n->at);
	n->k = (struct cl_timekeeper){0};
	n->at = (struct cl_instant){n->at.system_us + down_us, SECOND};
	stored_us = cl_time_get(buf_view(&b), &n->k, n->at);
	cl_time_settle(&n->k, n->at, n->at.system_us - SECOND, stored_us);
}

static void
steps_outlast_restarts_but_not_forever(void)
{
	struct node n = started(0, 1);

	for (int64_t i = 1; i <= 1000; i++) {
		int64_t omitted;

		restart(&n, DAY);
		omitted =
		    n.at.system_us - cl_time_expiry(&n.k, n.at, 20 * HOUR);
		MUST(omitted >= (i < 20 ? i : 20) * DAY);
		MUST(omitted <= 200 * DAY);
		n.at.system_us += HOUR;
		n.at.mono_us += HOUR;
	}
}

static void
read_record(struct str bytes)
{
	struct node n = started(0, 1);

	(void)cl_time_get(bytes, &n.k, n.at);
	CHECK(cl_time_expiry(&n.k, n.at, HOUR) <= n.at.system_us);
}

#define NO_STEP "0000000000000000 0000000000000000"

static void
the_record_keeps_its_format(void)
{
	const struct cl_timekeeper k = {.steps[CL_TIME_STEPS - 1] = {5, 1}};
	struct buf b;

	buf_init(&b, vec_arena());
	cl_time_put(&b, &k, (struct cl_instant){9, 3});
	GOLDEN(&b, "01 0900000000000000" NO_STEP NO_STEP NO_STEP NO_STEP NO_STEP
		       NO_STEP NO_STEP "0500000000000000 0200000000000000");
	vec_hostile(buf_view(&b), read_record);
}

CU_MAIN("timekeeper",
    {"steps_outlast_restarts_but_not_forever",
	steps_outlast_restarts_but_not_forever},
    {"the_record_keeps_its_format", the_record_keeps_its_format},
    {"one_clock_of_three_is_never_followed",
	one_clock_of_three_is_never_followed},
    {"small_jumps_do_not_add_up", small_jumps_do_not_add_up},
    {"a_majority_corrects_a_drifting_clock",
	a_majority_corrects_a_drifting_clock},
    {"a_single_node_follows_a_lasting_step_and_returns",
	a_single_node_follows_a_lasting_step_and_returns},
    {"steps_do_not_count_as_age", steps_do_not_count_as_age})
