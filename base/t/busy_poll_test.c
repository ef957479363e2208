#include "base/busy_poll.h"

#include "regress/lib/cu.h"

#define WINDOW_US 100u
#define SHORT_US  30u
#define LONG_US   900u

struct loop {
	struct busy_poll poll;
	uint64_t now_us;
};

static struct loop
loop_with(uint64_t window_us)
{
	return (struct loop){{.window_us = window_us}, 1};
}

/* Returns in how many of n waits the loop polls. */
static unsigned
wait_for(struct loop *l, unsigned n, uint64_t us)
{
	unsigned polls = 0;

	while (n--) {
		polls += busy_poll_begin(&l->poll, l->now_us);
		l->now_us += us;
		busy_poll_end(&l->poll, l->now_us);
	}
	return polls;
}

static void
short_waits_are_polled_despite_a_rare_long_one(void)
{
	struct loop l = loop_with(WINDOW_US);

	CHECK(wait_for(&l, 100, SHORT_US) > 80);
	wait_for(&l, 1, LONG_US);
	CHECK(wait_for(&l, 100, SHORT_US) == 100);
}

static void
a_poll_ends_with_its_window_or_event(void)
{
	struct loop l = loop_with(WINDOW_US);

	busy_poll_begin(&l.poll, 1000);
	CHECK(busy_poll_lasts(&l.poll, 1000 + WINDOW_US - 1));
	CHECK(!busy_poll_lasts(&l.poll, 1000 + WINDOW_US));
	busy_poll_end(&l.poll, 1001);
	CHECK(!busy_poll_lasts(&l.poll, 1002));
}

static void
a_loop_that_falls_idle_stops_polling(void)
{
	struct loop l = loop_with(WINDOW_US);

	wait_for(&l, 100, SHORT_US);
	CHECK(wait_for(&l, 1000, LONG_US) == 2);
}

static void
commits_among_the_waits_prevent_polls(void)
{
	struct loop l = loop_with(WINDOW_US);

	for (unsigned i = 0; i < 100; i++)
		CHECK(!wait_for(&l, 10, SHORT_US) && !wait_for(&l, 1, LONG_US));
}

/* On a shared processor, the poll itself delays the event. */
static void
polls_that_always_fail_are_rare(void)
{
	struct loop l = loop_with(WINDOW_US);
	unsigned polls = 0;

	for (unsigned i = 0; i < 10000; i++) {
		bool polled = busy_poll_begin(&l.poll, l.now_us);

		polls += polled;
		l.now_us += SHORT_US + polled * WINDOW_US;
		busy_poll_end(&l.poll, l.now_us);
	}
	CHECK(polls > 0 && polls < 25);
}

static void
no_window_means_no_polls(void)
{
	struct loop l = loop_with(0);

	CHECK(!wait_for(&l, 1000, 0));
}

CU_MAIN("busy_poll",
    {"short_waits_are_polled_despite_a_rare_long_one",
	short_waits_are_polled_despite_a_rare_long_one},
    {"a_poll_ends_with_its_window_or_event",
	a_poll_ends_with_its_window_or_event},
    {"a_loop_that_falls_idle_stops_polling",
	a_loop_that_falls_idle_stops_polling},
    {"commits_among_the_waits_prevent_polls",
	commits_among_the_waits_prevent_polls},
    {"polls_that_always_fail_are_rare", polls_that_always_fail_are_rare},
    {"no_window_means_no_polls", no_window_means_no_polls})
