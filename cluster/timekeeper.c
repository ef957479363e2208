#include "cluster/timekeeper.h"

#include <stdlib.h>

#include "base/mutate.h"

#define RECORD_FORMAT 1u

static int64_t
clamp(int64_t x, int64_t least, int64_t most)
{
	return x < least ? least : x > most ? most : x;
}

/* How far the machine's two clocks may have drifted apart unobserved. */
static int64_t
drift(const struct cl_timekeeper *k, struct cl_instant at)
{
	return (at.mono_us - k->steered_at) / CL_TIME_SLEW;
}

/* Every reading checks for a jump, so not even one timestamp is affected. */
int64_t
cl_time_calendar(const struct cl_timekeeper *k, struct cl_instant at)
{
	int64_t expected = at.mono_us + k->offset;

	if (!k->settled ||
	    llabs(at.system_us - expected) <= CL_TIME_SKEW_US + drift(k, at) ||
	    mutate("clock_jump_followed"))
		return at.system_us;
	return expected;
}

int64_t
cl_time_cluster(const struct cl_timekeeper *k, struct cl_instant at)
{
	int64_t calendar = cl_time_calendar(k, at);
	int64_t elapsed = at.mono_us - k->floor_at;
	int64_t slewed = k->floor_us + elapsed - elapsed / CL_TIME_SLEW;

	return k->floor_us && slewed > calendar ? slewed : calendar;
}

int64_t
cl_time_expiry(
    const struct cl_timekeeper *k, struct cl_instant at, uint64_t age_us)
{
	int64_t now = k->settled ? cl_time_cluster(k, at) : 0;

	for (uint32_t i = 0; i < CL_TIME_STEPS; i++)
		if (k->steps[i].size_us &&
		    (uint64_t)(at.mono_us - k->steps[i].at) < age_us &&
		    !mutate("clock_step_expires"))
			now -= k->steps[i].size_us;
	return now > 0 ? now : 0;
}

/* How much a step delays expiry by joining its successor, and for how long,
 * both relative to the shortest retention that is affected. */
static double
merge_cost(const struct cl_time_step *s, struct cl_instant at)
{
	double age = (double)(at.mono_us - s[1].at + 1);

	return (double)s->size_us * (double)(s[1].at - s->at) / (age * age);
}

/* One step joins its successor, which only delays expiry. If that were always
 * the oldest, regular restarts would keep it young forever. */
static void
note_step(struct cl_timekeeper *k, struct cl_instant at, int64_t size_us)
{
	struct cl_time_step *s = k->steps, *last = s + CL_TIME_STEPS - 1;

	if (size_us <= CL_TIME_SKEW_US)
		return;
	for (struct cl_time_step *x = s + 1; x < last; x++)
		if (merge_cost(x, at) < merge_cost(s, at))
			s = x;
	s[1].size_us = clamp(s[0].size_us + s[1].size_us, 0, CL_TIME_MAX_US);
	memmove(s, s + 1, (size_t)(last - s) * sizeof *s);
	*last = (struct cl_time_step){size_us, at.mono_us};
}

/* Each bound is one that a majority vouches for, and so a right clock. */
bool
cl_time_majority(const struct cl_time_range *clocks, uint32_t n, uint32_t total,
    struct cl_time_range *out)
{
	ASSERT(n <= total);
	if (mutate("clock_minority_followed"))
		total = 1;
	*out = (struct cl_time_range){INT64_MIN, INT64_MAX};
	for (uint32_t i = 0; i < n; i++) {
		uint32_t later = 0, earlier = 0;

		for (uint32_t j = 0; j < n; j++) {
			later += clocks[j].least >= clocks[i].least;
			earlier += clocks[j].most <= clocks[i].most;
		}
		if (later * 2 > total && clocks[i].least > out->least)
			out->least = clocks[i].least;
		if (earlier * 2 > total && clocks[i].most < out->most)
			out->most = clocks[i].most;
	}
	return n * 2 > total;
}

void
cl_time_settle(struct cl_timekeeper *k, struct cl_instant at, int64_t offset,
    int64_t proven_us)
{
	ASSERT(!k->settled);
	k->settled = true;
	k->offset = offset;
	k->steered_at = at.mono_us;
	note_step(k, at, cl_time_cluster(k, at) - proven_us);
}

static bool
is_confirmed(int64_t offset, const struct cl_time_range *majority)
{
	return offset >= majority->most - CL_TIME_SKEW_US &&
	       offset <= majority->least + CL_TIME_SKEW_US;
}

/* A time server's error reaches all machines together, and a single node is its
 * own majority. So even a majority's step must last for a while. */
static bool
may_step(struct cl_timekeeper *k, struct cl_instant at, int64_t size_us)
{
	if (size_us <= CL_TIME_SKEW_US || !k->confirmed ||
	    mutate("clock_step_at_once"))
		return true;
	if (!k->disputed_at)
		k->disputed_at = at.mono_us;
	return at.mono_us - k->disputed_at >=
	       clamp(size_us, 0, CL_TIME_CONFIRM_US);
}

static void
follow(struct cl_timekeeper *k, struct cl_instant at,
    const struct cl_time_range *majority)
{
	int64_t own = at.system_us - at.mono_us;
	int64_t target =
	    is_confirmed(own, majority)
		? own
		: clamp(k->offset, majority->least, majority->most);

	if (!may_step(k, at, llabs(target - k->offset)))
		return;
	k->offset = target;
	k->disputed_at = 0;
	k->confirmed |= is_confirmed(target, majority);
}

static void
slew_from(struct cl_timekeeper *k, struct cl_instant at, int64_t us)
{
	if (us <= cl_time_cluster(k, at) || mutate("clock_never_slews"))
		return;
	k->floor_us = us;
	k->floor_at = at.mono_us;
}

int64_t
cl_time_steer(struct cl_timekeeper *k, struct cl_instant at,
    const struct cl_time_range *majority, int64_t issued_us)
{
	int64_t calendar = cl_time_calendar(k, at);
	int64_t cluster = cl_time_cluster(k, at);

	ASSERT(k->settled);
	/* The limit keeps many small jumps from adding up unnoticed. */
	k->offset = clamp(calendar - at.mono_us, k->offset - drift(k, at),
	    k->offset + drift(k, at));
	k->steered_at = at.mono_us;
	if (majority)
		follow(k, at, majority);
	else
		k->disputed_at = 0;
	slew_from(k, at, issued_us < cluster ? issued_us : cluster);
	note_step(k, at, cl_time_cluster(k, at) - cluster);
	return cl_time_calendar(k, at) - calendar;
}

void
cl_time_raise(struct cl_timekeeper *k, struct cl_instant at, int64_t to_us)
{
	if (k->settled)
		note_step(k, at, to_us - cl_time_cluster(k, at));
	slew_from(k, at, to_us);
}

void
cl_time_put(struct buf *b, const struct cl_timekeeper *k, struct cl_instant at)
{
	buf_u8(b, RECORD_FORMAT);
	buf_le64(b, (uint64_t)cl_time_cluster(k, at));
	for (uint32_t i = 0; i < CL_TIME_STEPS; i++) {
		const struct cl_time_step *s = &k->steps[i];

		buf_le64(b, (uint64_t)s->size_us);
		buf_le64(b, s->size_us ? (uint64_t)(at.mono_us - s->at) : 0);
	}
}

static int64_t
get_time(struct cur *c)
{
	return clamp((int64_t)cur_le64(c), 0, CL_TIME_MAX_US);
}

int64_t
cl_time_get(struct str record, struct cl_timekeeper *k, struct cl_instant at)
{
	struct cl_time_step steps[CL_TIME_STEPS];
	struct cur c = cur_of(record);
	uint8_t format = cur_u8(&c);
	int64_t stored_us = get_time(&c);

	for (uint32_t i = 0; i < CL_TIME_STEPS; i++) {
		steps[i].size_us = get_time(&c);
		steps[i].at = at.mono_us - get_time(&c);
	}
	if (format != RECORD_FORMAT || !cur_done(&c))
		return 0;
	memcpy(k->steps, steps, sizeof steps);
	return stored_us;
}

/* The middle of a step is far from any record, which tolerates slewing. */
int64_t
cl_time_stepped_since(
    const struct cl_timekeeper *k, struct cl_instant at, struct str record)
{
	struct cl_timekeeper unused;
	int64_t since = cl_time_get(record, &unused, at), sum = 0;

	for (uint32_t i = CL_TIME_STEPS; i-- > 0;) {
		const struct cl_time_step *s = &k->steps[i];
		int64_t end =
		    cl_time_cluster(k, at) - sum - (at.mono_us - s->at);

		if (end - s->size_us / 2 > since)
			sum += s->size_us;
		else
			break;
	}
	return sum;
}

void
cl_time_put_later(struct buf *b, struct str record, int64_t cluster_us)
{
	struct cl_timekeeper k = {.settled = false};
	int64_t stored_us = cl_time_get(record, &k, (struct cl_instant){0, 0});

	cl_time_put(b, &k,
	    (struct cl_instant){
		cluster_us, clamp(cluster_us - stored_us, 0, CL_TIME_MAX_US)});
}

void
cl_time_forget_steps(struct cl_timekeeper *k, struct cl_instant at)
{
	note_step(k, at, CL_TIME_MAX_US);
}

bool
cl_time_lacks_steps(const struct cl_timekeeper *k)
{
	for (uint32_t i = 0; i < CL_TIME_STEPS; i++)
		if (k->steps[i].size_us == CL_TIME_MAX_US)
			return true;
	return false;
}

void
cl_time_inherit(
    struct cl_timekeeper *k, struct cl_instant at, struct str record)
{
	struct cl_timekeeper heir = *k;
	int64_t peer_us = cl_time_get(record, &heir, at);

	if (!peer_us || cl_time_lacks_steps(&heir))
		return;
	note_step(&heir, at, cl_time_cluster(k, at) - peer_us);
	*k = heir;
}
