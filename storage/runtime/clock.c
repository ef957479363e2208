#include "storage/runtime/clock.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/runtime/liveness.h"
#include "storage/runtime/record.h"

#define START_PAUSE_US 20000u
/* Between two complaints about the stamps of others. */
#define WARN_EVERY_US 60000000u
#define STEPS_KEY     STR("t")
/* After a crash, up to this much of an idle node's uptime counts as a step. */
#define STORE_EVERY_US 600000000u
/* A clock that has moved by less than this keeps the peers' last verdict. */
#define DRIFT_US 2000

struct bound_job {
	cl_stamp bound;   /* 0: none */
	struct str steps; /* empty: none */
};

static void
read_bound(struct kv *kv, void *arg)
{
	struct bound_job *j = arg;
	struct str v;

	j->bound = 0;
	if (kv_get(kv, KV_META, STR("B"), &v)) {
		struct cur c = cur_of(v);

		j->bound = cur_le64(&c);
	}
}

static void
write_bound(struct kv *kv, void *arg)
{
	const struct bound_job *j = arg;
	uint8_t b[8];

	for (int i = 0; i < 8; i++)
		b[i] = (uint8_t)(j->bound >> (8 * i));
	if (j->bound)
		kv_put(kv, KV_META, STR("B"), str_of(b, sizeof b));
	if (j->steps.len)
		kv_put(kv, KV_META, STEPS_KEY, j->steps);
}

void
st_clock_restore_steps(
    struct kv *kv, struct arena *a, const struct cl_cluster *c, cl_stamp stamp)
{
	struct buf steps;

	if (c->level < CL_FEATURE_TIME_SYNC)
		return;
	buf_init(&steps, a);
	cl_time_put_later(&steps, c->clock_steps, (int64_t)cl_stamp_us(stamp));
	kv_put(kv, KV_META, STEPS_KEY, buf_view(&steps));
}

/* A starting node may issue timestamps before it knows the feature level. */
static bool
stores_steps(const struct st_node *n)
{
	return n->clock.time.settled &&
	       (n->clock.stored_us ||
		   cl_has_level(n->catalog.snap, CL_FEATURE_TIME_SYNC));
}

static bool
are_steps_due(const struct st_node *n)
{
	return world_mono_us(n->world) >= n->clock.store_due_us &&
	       stores_steps(n);
}

/* The steps go with every bound. The next start takes the time above the stored
 * one for a step, so a crash loses none. */
static enum engine_result
store(struct st_node *n, cl_stamp bound)
{
	struct st_scratch *s = st_scratch_new(n, "clock");
	enum engine_result r = ENGINE_OK;
	struct buf steps;

	buf_init(&steps, s->arena);
	if (stores_steps(n)) {
		cl_time_put(&steps, &n->clock.time, st_instant(n));
		n->clock.store_due_us =
		    world_mono_us(n->world) + STORE_EVERY_US;
	}
	if (bound || steps.len)
		r = engine_run(n->engine, ST_LANE_META, ENGINE_WRITE,
		    write_bound, &(struct bound_job){bound, buf_view(&steps)});
	st_scratch_free(s);
	return r;
}

static void
flush_bound(struct st_node *n, cl_stamp bound)
{
	bool with_steps = stores_steps(n);

	/* A full disk must not stop the clock for ever: the guard lets go when
	 * there is space again. */
	while (store(n, bound) == ENGINE_FULL)
		fiber_sleep(n->world, world_mono_us(n->world) + 100000);
	if (!mutate("clock_bound_unflushed"))
		engine_sync(n->engine);
	cl_clock_flushed(&n->clock.c, bound);
	n->bound_has_steps |= with_steps;
	cond_broadcast(&n->clock.flushed);
}

/* Not before a stamp is wanted: by then the others were heard, if there are
 * any, and a clock that is wrong at the start has left no bound behind. */
static void
keep_ahead(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	for (;;) {
		cl_stamp bound;

		cond_wait_hard(&n->clock.want);
		if (n->state >= ST_NODE_STOPPED)
			break;
		bound = cl_clock_want_bound(&n->clock.c, st_wall_ms(n));
		if (bound && n->clock.time.settled)
			flush_bound(n, bound);
	}
	st_background_end(n);
}

void
st_clock_reach_bound(struct st_node *n)
{
	cl_time_raise(&n->clock.time, st_instant(n),
	    (int64_t)cl_stamp_us(n->clock.c.bound) -
		CL_STAMP_AHEAD_MS * INT64_C(1000));
}

/* After a crash the bound lies ahead of the clock: stamps below it may have
 * been issued, and those above it would run too far ahead, so time must pass.
 */
static void
wait_for_bound(struct st_node *n)
{
	while (n->state == ST_NODE_STARTING) {
		st_clock_reach_bound(n);
		if (cl_clock_why(&n->clock.c, st_wall_ms(n), 0) !=
		    CL_CLOCK_SKEW)
			return;
		fiber_sleep(n->world, world_mono_us(n->world) + START_PAUSE_US);
	}
}

void
st_clock_start(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "clock");
	struct bound_job j = {0};

	if (st_record_get(n, STEPS_KEY, a, &j.steps))
		n->clock.stored_us =
		    cl_time_get(j.steps, &n->clock.time, st_instant(n));
	arena_free(a);
	engine_run(n->engine, ST_LANE_META, ENGINE_READ, read_bound, &j);
	cl_clock_init(&n->clock.c, j.bound);
	wait_for_bound(n);
	st_background(n, "clock", keep_ahead, n);
}

void
st_clock_stop(struct st_node *n)
{
	cl_stamp granted = cl_stamp_max(
	    n->read_bound_given, n->read_bound_until_us ? n->served : 0);

	(void)store(n, cl_stamp_max(n->clock.c.last,
			   cl_stamp_min(granted, n->clock.c.bound)));
}

void
st_clock_sweep(struct st_node *n)
{
	if (are_steps_due(n))
		(void)store(n, 0);
}

cl_stamp
st_clock_next(struct st_node *n, cl_stamp floor, enum cl_clock_state *why)
{
	uint64_t wall_us = st_wall_us(n), wall_ms = wall_us / 1000;
	cl_stamp s = cl_stamp_of_us(wall_us);

	if (!n->clock.time.settled) {
		*why = CL_CLOCK_BOUND;
		return 0;
	}
	if (floor < n->served && !mutate("stamped_below_served"))
		floor = n->served;
	if (floor + 1 < s)
		floor = s - 1;
	if (mutate("stamp_below_group"))
		floor = 0;
	if (st_clock_is_wrong(n)) {
		/* Nor is a bound set by such a clock: the next start would wait
		 * for it. */
		*why = CL_CLOCK_SKEW;
		return 0;
	}
	*why = cl_clock_why(&n->clock.c, wall_ms, floor);
	s = *why == CL_CLOCK_OK ? cl_clock_next(&n->clock.c, wall_ms, floor)
				: 0;
	if (*why == CL_CLOCK_BOUND || cl_clock_want_bound(&n->clock.c, wall_ms))
		cond_signal(&n->clock.want);
	return s;
}

bool
st_clock_serve(struct st_node *n, cl_stamp snapshot)
{
	if (snapshot <= n->served)
		return true;
	if (snapshot > n->clock.c.last &&
	    CL_STAMP_MS(snapshot) > st_wall_ms(n) + CL_MAX_CLOCK_SKEW_MS &&
	    !st_clock_is_wrong(n))
		return false;
	n->served = snapshot;
	return true;
}

cl_stamp
st_clock_keep_bound(struct st_node *n)
{
	if (n->state != ST_NODE_SERVING || n->clock.wrong)
		return 0;
	if (cl_clock_want_bound(&n->clock.c, st_wall_ms(n)) &&
	    !st_clock_is_wrong(n))
		cond_signal(&n->clock.want);
	return st_clock_may_have_granted(n) ? n->clock.c.bound : 0;
}

/* A restarted node may not know the feature level yet. Stored steps show it. */
bool
st_clock_may_have_granted(const struct st_node *n)
{
	_Static_assert(CL_FEATURE_TIME_SYNC == CL_FEATURE_LOCAL_SNAPSHOTS,
	    "steps are stored from the level of read bounds on");
	return n->bound_has_steps || n->clock.stored_us;
}

bool
st_has_snapshots(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_SNAPSHOTS);
}

bool
st_has_local_snapshots(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_LOCAL_SNAPSHOTS);
}

void
st_clock_wait(struct st_node *n)
{
	if (!n->clock.wanted_us)
		n->clock.wanted_us = world_mono_us(n->world);
	cond_signal(&n->clock.want);
	cond_wait(&n->clock.flushed, world_mono_us(n->world) + 100000);
}

static struct cl_clock_votes
votes(const struct st_node *n)
{
	struct cl_clock_votes v = {0};
	uint64_t now = world_mono_us(n->world);
	cl_stamp own = st_now(n);

	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (l->clock.told_us &&
		    now - l->clock.told_us < ST_CLOCK_HEARD_US)
			cl_clock_vote(&v, &l->clock, own, now);
	}
	return v;
}

static int64_t
offset_us(const struct st_node *n, struct cl_instant at)
{
	return cl_time_cluster(&n->clock.time, at) - at.mono_us;
}

static uint64_t
wall_ms_at(const struct st_node *n, struct cl_instant at)
{
	return (uint64_t)cl_time_cluster(&n->clock.time, at) / 1000;
}

void
st_clock_hear(struct st_link *l, struct cl_clock_read read)
{
	struct st_node *n = l->node;
	struct cl_clock_votes v = {0};

	l->clock = read;
	cl_clock_vote(&v, &read, st_now(n), world_mono_us(n->world));
	n->clock.undisputed &= !v.behind && !v.ahead;
}

/* Most requests ask this, so its usual cost must not grow with the nodes. */
static bool
is_wrong_at(const struct st_node *n, struct cl_instant at)
{
	struct cl_clock_votes v;

	if (n->clock.undisputed &&
	    llabs(offset_us(n, at) - n->clock.undisputed_offset_us) < DRIFT_US)
		return false;
	v = votes(n);
	return cl_clock_outvoted(&v) && !mutate("clock_unwatched");
}

bool
st_clock_is_wrong(const struct st_node *n)
{
	return is_wrong_at(n, st_instant(n));
}

bool
st_clock_may_stamp(const struct st_node *n, cl_stamp floor)
{
	if (floor < n->served)
		floor = n->served;
	return !st_clock_is_wrong(n) &&
	       cl_clock_why(&n->clock.c, st_wall_ms(n), floor) != CL_CLOCK_SKEW;
}

int64_t
st_clock_error_ms(const struct st_node *n)
{
	struct cl_instant at = st_instant(n);

	return (at.system_us - cl_time_calendar(&n->clock.time, at)) / 1000;
}

/* How far the cluster time is ahead of the calendar time. */
static int64_t
lead_us(const struct st_node *n, struct cl_instant at)
{
	return cl_time_cluster(&n->clock.time, at) -
	       cl_time_calendar(&n->clock.time, at);
}

/* A gateway advances this timestamp at the full rate, and nodes adopt the
 * result. If that returned to the gateway, it would outrun a slewing node.
 * It would also preserve any jump, such as a new leader's, for as long as
 * requests arrive. So a lead is reported only as far as a clock explains it. */
cl_stamp
st_clock_for_gateways(const struct st_node *n)
{
	uint64_t now = st_wall_us(n);

	if (n->clock.time.floor_us && lead_us(n, st_instant(n)))
		return CL_STAMP_OF_MS(now / 1000);
	return cl_stamp_min(cl_stamp_max(cl_stamp_of_us(now), n->clock.c.last),
	    cl_stamp_of_us(now + n->clock.fastest_lead_us + 1));
}

cl_stamp
st_expiry_now(const struct st_node *n, uint64_t age_us)
{
	if (st_clock_is_wrong(n))
		return 0;
	return cl_stamp_of_us(
	    (uint64_t)cl_time_expiry(&n->clock.time, st_instant(n), age_us));
}

cl_stamp
st_calendar_of(const struct st_node *n, cl_stamp s)
{
	struct cl_instant at = st_instant(n);
	cl_stamp calendar =
	    cl_stamp_of_us((uint64_t)cl_time_calendar(&n->clock.time, at));

	return s > calendar && lead_us(n, at) > CL_TIME_SKEW_US &&
		       !mutate("series_by_cluster_time")
		   ? calendar
		   : s;
}

static void
report_time(struct st_node *n, bool wrong)
{
	struct st_clock *c = &n->clock;
	int64_t error_ms = st_clock_error_ms(n);
	int64_t lead_s = lead_us(n, st_instant(n)) / 1000000;

	metric_set(M_NODE_CLOCK_WRONG, wrong || error_ms);
	metric_set(M_NODE_CLOCK_LEAD, lead_s);
	if (error_ms && !c->ignored)
		LOG(n->world, LOG_WARN, "clock", "ignored",
		    "ahead_ms=%" PRId64
		    " why=\"the system clock has jumped, or "
		    "differs from those of other nodes\"",
		    error_ms);
	if (!error_ms && c->ignored)
		LOG(n->world, LOG_INFO, "clock", "followed", "member=%u",
		    n->id.member);
	if (lead_s && !c->slewing)
		LOG(n->world, LOG_WARN, "clock", "slewing",
		    "ahead_s=%" PRId64 " why=\"stored timestamps are ahead of "
		    "the clock\"",
		    lead_s);
	c->ignored = error_ms != 0;
	c->slewing = lead_s != 0;
}

bool
st_clock_watch(struct st_node *n)
{
	struct cl_clock_votes v = votes(n);
	bool wrong;

	n->clock.undisputed = !v.behind && !v.ahead;
	n->clock.undisputed_offset_us = offset_us(n, st_instant(n));
	wrong = st_clock_is_wrong(n);
	report_time(n, wrong);
	if (wrong == n->clock.wrong)
		return wrong;
	n->clock.wrong = wrong;
	if (wrong)
		LOG(n->world, LOG_WARN, "clock", "wrong",
		    "ahead_ms=%" PRId64
		    " why=\"most other members' clocks differ from this "
		    "node's: it leads no shard until the clocks agree\"",
		    -v.nearest_ms);
	else
		LOG(n->world, LOG_INFO, "clock", "contradicted_no_more",
		    "heard=%u", v.heard);
	return wrong;
}

uint64_t
st_tick_within(const struct st_node *n, uint64_t from_us, uint64_t pause_us)
{
	struct cl_instant at = st_instant(n);
	uint64_t period = n->conf.beat_us, latest = from_us + pause_us;
	uint64_t early =
	    (latest + (uint64_t)(at.system_us - at.mono_us)) % period;

	ASSERT(pause_us >= period);
	/* A system clock that is set back must not cause a burst. */
	return latest - (early < period * 3 / 4 ? early : period * 3 / 4);
}

void
st_clock_observe(struct st_node *n, cl_stamp s)
{
	struct cl_instant at;

	if (s <= n->clock.c.last || !n->clock.time.settled)
		return;
	at = st_instant(n);
	/* A timestamp that only a wrong clock accepts would outlast its
	 * correction. */
	if (is_wrong_at(n, at) ||
	    cl_clock_observe(&n->clock.c, s, wall_ms_at(n, at)) ||
	    (uint64_t)at.mono_us < n->clock.warn_after_us)
		return;
	n->clock.warn_after_us = (uint64_t)at.mono_us + WARN_EVERY_US;
	LOG(n->world, LOG_WARN, "clock", "stamp_ahead",
	    "stamp_ms=%" PRIu64 " wall_ms=%" PRIu64, CL_STAMP_MS(s),
	    st_wall_ms(n));
}
