/* Stamps: hybrid logical time, 48 bits of milliseconds since 1970 and a 16-bit
 * counter (CONSENSUS 2).  Stamps of one node never repeat, across restarts
 * too: none is issued above a bound that is on disk. */
#ifndef CLUSTER_STAMP_H
#define CLUSTER_STAMP_H

#include "base/err.h"

typedef uint64_t cl_stamp;

#define CL_STAMP_MS(s)       ((s) >> 16)
#define CL_STAMP_OF_MS(ms)   ((uint64_t)(ms) << 16)
#define CL_MAX_CLOCK_SKEW_MS 500
/* How far ahead of the clock the flushed bound is set. */
#define CL_STAMP_AHEAD_MS 1200

/* A leader serves snapshots up to so far above its applied stamp. */
#define CL_READ_BOUND CL_STAMP_OF_MS(200)

/* The counter of a stamp starts from the microseconds within its millisecond.
 * These convert from and to Unix microseconds. */
#define CL_STAMPS_PER_US 65u
static inline cl_stamp
cl_stamp_of_us(uint64_t us)
{
	return CL_STAMP_OF_MS(us / 1000) + us % 1000 * CL_STAMPS_PER_US;
}

static inline uint64_t
cl_stamp_us(cl_stamp s)
{
	uint64_t us = (s & 0xffff) / CL_STAMPS_PER_US;

	return CL_STAMP_MS(s) * 1000 + (us < 1000 ? us : 999);
}

static inline cl_stamp
cl_stamp_max(cl_stamp x, cl_stamp y)
{
	return x > y ? x : y;
}

static inline cl_stamp
cl_stamp_min(cl_stamp x, cl_stamp y)
{
	return x < y ? x : y;
}

/* Nodes issue only the multiples of this, which is about a microsecond. Logical
 * replication numbers the commits that share a stamp in the gap below it. Nodes
 * that lack CL_FEATURE_JOURNAL take smaller steps. */
#define CL_STAMP_STEP UINT64_C(64)

static inline cl_stamp
cl_stamp_floor(cl_stamp s)
{
	return s / CL_STAMP_STEP * CL_STAMP_STEP;
}

static inline cl_stamp
cl_stamp_ceil(cl_stamp s)
{
	return cl_stamp_floor(s + CL_STAMP_STEP - 1);
}

struct cl_clock {
	cl_stamp last;  /* highest issued or observed */
	cl_stamp bound; /* on disk: nothing above it may be issued */
};

/* After a start: nothing at or below the bound read from disk is issued again.
 */
void cl_clock_init(struct cl_clock *c, cl_stamp bound_on_disk);
/* The next stamp, above `floor` (the group's highest) and everything issued or
 * observed. 0 = would pass the bound (flush a new one first) or run more than
 * the allowed skew ahead of wall_ms: see cl_clock_why. */
cl_stamp cl_clock_next(struct cl_clock *c, uint64_t wall_ms, cl_stamp floor);
enum cl_clock_state { CL_CLOCK_OK, CL_CLOCK_BOUND, CL_CLOCK_SKEW };
enum cl_clock_state cl_clock_why(
    const struct cl_clock *c, uint64_t wall_ms, cl_stamp floor);
/* Takes note of another's stamp; false (and no note) when it is more than the
 * allowed skew ahead of wall_ms. */
bool cl_clock_observe(struct cl_clock *c, cl_stamp other, uint64_t wall_ms);
/* The bound to flush now, or 0 when the present one is far enough ahead. */
cl_stamp cl_clock_want_bound(const struct cl_clock *c, uint64_t wall_ms);
void cl_clock_flushed(struct cl_clock *c, cl_stamp bound);

/* What another's clock showed at some moment between two of the reader's
 * monotonic one: what follows from it is certain, however long the answer was
 * under way. */
struct cl_clock_read {
	cl_stamp stamp;
	uint64_t asked_us, told_us;
};

/* How others' clocks stand to one's own, each with what it has observed. */
struct cl_clock_votes {
	uint32_t heard;
	uint32_t behind, ahead; /* of it, by more than may be */
	int64_t nearest_ms;     /* of those: how far it is ahead */
};
void cl_clock_vote(struct cl_clock_votes *v, const struct cl_clock_read *r,
    cl_stamp now, uint64_t mono_us);
/* Do most clocks, one's own included, contradict it? Never the middle one of
 * them, so never all; and nobody's where there are fewer than three. */
bool cl_clock_outvoted(const struct cl_clock_votes *v);

#endif
