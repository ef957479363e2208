#include "cluster/stamp.h"

#include <stdlib.h>

/* The candidate that cl_clock_next would issue. */
static cl_stamp
clock_candidate(const struct cl_clock *c, uint64_t wall_ms, cl_stamp floor)
{
	cl_stamp above = c->last > floor ? c->last : floor;
	cl_stamp wall = CL_STAMP_OF_MS(wall_ms);

	if (above > UINT64_MAX - 2 * CL_STAMP_STEP)
		return UINT64_MAX;
	/* At least 3 above, also if `above` is a snapshot and no multiple. */
	above = cl_stamp_ceil(above + 3);
	return wall > above ? wall : above;
}

void
cl_clock_init(struct cl_clock *c, cl_stamp bound_on_disk)
{
	c->last = c->bound = bound_on_disk;
}

enum cl_clock_state
cl_clock_why(const struct cl_clock *c, uint64_t wall_ms, cl_stamp floor)
{
	cl_stamp s = clock_candidate(c, wall_ms, floor);

	/* Skew first: no flush of a bound helps against it. */
	if (s == UINT64_MAX || CL_STAMP_MS(s) > wall_ms + CL_MAX_CLOCK_SKEW_MS)
		return CL_CLOCK_SKEW;
	return s > c->bound ? CL_CLOCK_BOUND : CL_CLOCK_OK;
}

cl_stamp
cl_clock_next(struct cl_clock *c, uint64_t wall_ms, cl_stamp floor)
{
	cl_stamp s = clock_candidate(c, wall_ms, floor);

	if (cl_clock_why(c, wall_ms, floor) != CL_CLOCK_OK)
		return 0;
	ASSERT(s > c->last && s > floor && s <= c->bound);
	c->last = s;
	return s;
}

bool
cl_clock_observe(struct cl_clock *c, cl_stamp other, uint64_t wall_ms)
{
	if (CL_STAMP_MS(other) > wall_ms + CL_MAX_CLOCK_SKEW_MS)
		return false;
	if (other > c->last)
		c->last = other;
	return true;
}

/* Measured from the wall clock alone: no stamp runs more than the skew ahead of
 * it, and a bound measured from the last stamp would climb by CL_STAMP_AHEAD_MS
 * with every restart (the last stamp then is the old bound). */
cl_stamp
cl_clock_want_bound(const struct cl_clock *c, uint64_t wall_ms)
{
	_Static_assert(CL_STAMP_AHEAD_MS / 2 > CL_MAX_CLOCK_SKEW_MS,
	    "a bound that is not due must not stop the clock");
	if (CL_STAMP_MS(c->bound) >= wall_ms + CL_STAMP_AHEAD_MS / 2)
		return 0;
	return CL_STAMP_OF_MS(wall_ms + CL_STAMP_AHEAD_MS);
}

void
cl_clock_flushed(struct cl_clock *c, cl_stamp bound)
{
	if (bound > c->bound)
		c->bound = bound;
}

void
cl_clock_vote(struct cl_clock_votes *v, const struct cl_clock_read *r,
    cl_stamp now, uint64_t mono_us)
{
	int64_t ahead_ms = (int64_t)(CL_STAMP_MS(r->stamp) - CL_STAMP_MS(now));
	int64_t least = ahead_ms + (int64_t)((mono_us - r->told_us) / 1000);
	int64_t most = ahead_ms + (int64_t)((mono_us - r->asked_us) / 1000);

	ASSERT(r->asked_us <= r->told_us && r->told_us <= mono_us);
	v->heard++;
	if (most < -CL_MAX_CLOCK_SKEW_MS) {
		v->behind++;
		ahead_ms = most;
	} else if (least > CL_MAX_CLOCK_SKEW_MS) {
		v->ahead++;
		ahead_ms = least;
	} else {
		return;
	}
	if (!v->nearest_ms || llabs(ahead_ms) < llabs(v->nearest_ms))
		v->nearest_ms = ahead_ms;
}

bool
cl_clock_outvoted(const struct cl_clock_votes *v)
{
	uint32_t clocks = v->heard + 1;

	return v->behind * 2 > clocks || v->ahead * 2 > clocks;
}
