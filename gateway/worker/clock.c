#include "gateway/worker/clock.h"

cl_stamp
gw_clock_now(const struct gw_clock *c, uint64_t mono_us)
{
	uint64_t since = mono_us > c->seen_us ? mono_us - c->seen_us : 0;

	if (!c->stamp)
		return 0;
	return c->stamp + CL_STAMP_OF_MS(since / 1000);
}

cl_stamp
gw_clock_aligned(const struct gw_clock *c, uint64_t mono_us, uint64_t wall_us)
{
	const uint64_t step_us = 10000, phase_us = wall_us % step_us;
	uint64_t now_us = cl_stamp_us(gw_clock_now(c, mono_us));

	if (now_us < step_us)
		return 0;
	return cl_stamp_of_us(
	    (now_us - phase_us + step_us / 2) / step_us * step_us + phase_us);
}

cl_stamp
gw_clock_deadline(const struct gw_clock *c, uint64_t mono_us, uint64_t after_us)
{
	if (after_us > GW_DEADLINE_MAX_US)
		after_us = GW_DEADLINE_MAX_US;
	return gw_clock_now(c, mono_us) + CL_STAMP_OF_MS(after_us / 1000);
}

void
gw_clock_observe(struct gw_clock_node *c, cl_stamp s, uint64_t mono_us)
{
	if (!c->since_us || mono_us - c->since_us >= GW_CLOCK_SPAN_US) {
		c->before = c->best;
		c->best = (struct gw_clock){0};
		c->since_us = mono_us;
	}
	if (s > gw_clock_now(&c->best, mono_us))
		c->best = (struct gw_clock){s, mono_us};
}

cl_stamp
gw_clock_said(const struct gw_clock_node *c, uint64_t mono_us)
{
	cl_stamp best = gw_clock_now(&c->best, mono_us);
	cl_stamp before = gw_clock_now(&c->before, mono_us);

	if (mono_us - c->since_us >= GW_CLOCK_SPAN_US)
		return best;
	return best > before ? best : before;
}

cl_stamp
gw_clock_middle(cl_stamp *said, size_t n)
{
	ASSERT(n > 0);
	for (size_t i = 1; i < n; i++) {
		cl_stamp s = said[i];
		size_t at = i;

		for (; at && said[at - 1] > s; at--)
			said[at] = said[at - 1];
		said[at] = s;
	}
	return said[(n - 1) / 2];
}

static bool
is_near(cl_stamp x, cl_stamp y)
{
	return (x > y ? x - y : y - x) <=
	       CL_STAMP_OF_MS(2 * CL_MAX_CLOCK_SKEW_MS);
}

cl_stamp
gw_clock_choose(cl_stamp *said, size_t n, cl_stamp expected)
{
	cl_stamp lower = gw_clock_middle(said, n), higher = said[n / 2];

	return !is_near(lower, expected) && is_near(higher, expected) ? higher
								      : lower;
}
