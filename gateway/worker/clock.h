/* Cluster time as a gateway knows it: what the middle one of the nodes says
 * (CONSENSUS 3), so that one whose clock is wrong is outvoted.  A gateway
 * issues no stamps; it only states deadlines.  Pure functions of values. */
#ifndef GATEWAY_WORKER_CLOCK_H
#define GATEWAY_WORKER_CLOCK_H

#include "cluster/stamp.h"

/* A clock that was read once and goes on by this gateway's monotonic one. */
struct gw_clock {
	cl_stamp stamp;   /* 0 = not read yet */
	uint64_t seen_us; /* monotonic time when it was */
};

/* Now, by that clock; 0 before it was read. */
cl_stamp gw_clock_now(const struct gw_clock *c, uint64_t mono_us);
/* The same within 5 ms, but in the microseconds of the system clock. Each
 * worker has its own estimate of cluster time, and only that clock orders the
 * events of different workers. */
cl_stamp gw_clock_aligned(
    const struct gw_clock *c, uint64_t mono_us, uint64_t wall_us);
/* The stamp `after_us` from now, never more than GW_DEADLINE_MAX_US away: what
 * groups accept as a deadline (half the retry window less the skew). */
#define GW_DEADLINE_MAX_US (299u * 1000000u)
cl_stamp gw_clock_deadline(
    const struct gw_clock *c, uint64_t mono_us, uint64_t after_us);

/* One node's clock, by the stamps on its frames. A frame that was under way for
 * long makes it look slow, so the highest counts: of the last seconds, since a
 * clock that was ahead may have been set right. */
#define GW_CLOCK_SPAN_US 2000000u
struct gw_clock_node {
	struct gw_clock best;   /* since since_us */
	struct gw_clock before; /* in the span before, if that one is young */
	uint64_t since_us;
};

/* A frame brought stamp s. */
void gw_clock_observe(struct gw_clock_node *c, cl_stamp s, uint64_t mono_us);
/* Now, by that node; 0 before it said anything. */
cl_stamp gw_clock_said(const struct gw_clock_node *c, uint64_t mono_us);

/* The middle one of n > 0, which it sorts; of two the lower: clocks that run
 * ahead are the ones to fear. */
cl_stamp gw_clock_middle(cl_stamp *said, size_t n);
/* Like gw_clock_middle, but takes the higher of the two in the middle if only
 * that one is near `expected`. A starting node reports its unchecked clock. */
cl_stamp gw_clock_choose(cl_stamp *said, size_t n, cl_stamp expected);

#endif
