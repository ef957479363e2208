/* A node's time, which does not follow a wrong system clock
 * (doc/internals/clocks.md). A timekeeper derives three values:
 *
 *   calendar time  the best estimate of the real time. It is the system clock,
 *                  unless that has jumped or a majority contradicts it. Then it
 *                  advances with the monotonic clock (holdover).
 *   cluster time   the base of timestamps. It is the calendar time, unless
 *                  timestamps have run ahead. Then it continues from them at a
 *                  reduced rate (slewing), until the calendar time catches up.
 *   expiry time    the cluster time without its recent forward steps.
 *
 * These are pure functions. Times are microseconds since 1970, and an offset is
 * such a time minus this node's monotonic time. */
#ifndef CLUSTER_TIMEKEEPER_H
#define CLUSTER_TIMEKEEPER_H

#include "base/buf.h"
#include "cluster/stamp.h"

#define CL_TIME_SKEW_US (CL_MAX_CLOCK_SKEW_MS * INT64_C(1000))
/* The longest time for which a majority's step must last to be followed. */
#define CL_TIME_CONFIRM_US INT64_C(60000000)
/* Slewing loses one part in so many. It exceeds the drift that leases allow. */
#define CL_TIME_SLEW 16
/* Callers reject later times, so that no sum overflows. */
#define CL_TIME_MAX_US (INT64_C(1) << 57)
#define CL_TIME_STEPS  8u

/* Both clocks of this machine, read together. */
struct cl_instant {
	int64_t system_us, mono_us;
};

/* Bounds on the offset of a clock. */
struct cl_time_range {
	int64_t least, most;
};

/* All zero is a timekeeper that has not settled. */
struct cl_timekeeper {
	bool settled;   /* before that, the calendar time is the system clock */
	bool confirmed; /* by a majority; otherwise it is corrected at once */
	int64_t offset, steered_at; /* of the calendar time in holdover */
	int64_t disputed_at;        /* by a majority; 0: it is not */
	int64_t floor_us, floor_at; /* where slewing began */
	struct cl_time_step {
		int64_t size_us, at;
	} steps[CL_TIME_STEPS]; /* of the cluster time, oldest first */
};

int64_t cl_time_calendar(const struct cl_timekeeper *k, struct cl_instant at);
int64_t cl_time_cluster(const struct cl_timekeeper *k, struct cl_instant at);
/* The time by which to judge whether data is `age_us` old. It omits each step
 * for that long: afterwards, all that preceded the step is old enough anyway.
 * Returns 0 before the timekeeper has settled. */
int64_t cl_time_expiry(
    const struct cl_timekeeper *k, struct cl_instant at, uint64_t age_us);

/* Finds the range that contains the real time if a majority of `total` clocks
 * is right, from n of them. Returns false if n is no majority. */
bool cl_time_majority(const struct cl_time_range *clocks, uint32_t n,
    uint32_t total, struct cl_time_range *out);

/* Sets the calendar time after a start. The cluster time above `proven_us`
 * counts as a step. */
void cl_time_settle(struct cl_timekeeper *k, struct cl_instant at,
    int64_t offset, int64_t proven_us);
/* To be called several times a second once settled. `majority` is NULL if there
 * is none. The cluster time does not go back below `issued_us`. Returns by how
 * much the calendar time has changed. */
int64_t cl_time_steer(struct cl_timekeeper *k, struct cl_instant at,
    const struct cl_time_range *majority, int64_t issued_us);
/* Raises the cluster time to a timestamp that exists. */
void cl_time_raise(
    struct cl_timekeeper *k, struct cl_instant at, int64_t to_us);

/* What outlasts a restart: format (1), cluster time (8), and the size (8) and
 * age (8) of each step. A step ages only while the node runs. */
void cl_time_put(
    struct buf *b, const struct cl_timekeeper *k, struct cl_instant at);
/* Restores the steps, and returns the cluster time at which they were stored.
 * Returns 0 and changes nothing if the record is malformed. */
int64_t cl_time_get(
    struct str record, struct cl_timekeeper *k, struct cl_instant at);

/* Returns the size of the steps that are later than the record, or of all if it
 * is empty. */
int64_t cl_time_stepped_since(
    const struct cl_timekeeper *k, struct cl_instant at, struct str record);
/* Appends the record as it would be at a later cluster time, without further
 * steps. An empty record has no steps. */
void cl_time_put_later(struct buf *b, struct str record, int64_t cluster_us);

/* A new node does not know the cluster's earlier steps. It notes one that is
 * longer than any time, and so expires nothing that preceded its start. */
void cl_time_forget_steps(struct cl_timekeeper *k, struct cl_instant at);
bool cl_time_lacks_steps(const struct cl_timekeeper *k);
/* Replaces the steps by those in a peer's record, unless that is malformed or
 * lacks them too. The expiry time is then at most the peer's. */
void cl_time_inherit(
    struct cl_timekeeper *k, struct cl_instant at, struct str record);

#endif
