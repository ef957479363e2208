#include "storage/member/time_sync.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/raft/group.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/peer.h"

/* A larger cluster takes the time from its first nodes. */
#define CLOCKS_MAX 64u
/* A node that could serve waits so long for a second clock. */
#define LONELY_US 3000000u
#define ANSWER_US 1000000u
/* Right clocks leave timestamps up to twice the skew ahead of another node. */
#define RAN_AHEAD_US (4 * CL_TIME_SKEW_US)

/* The system clocks that count, beginning with this node's. */
struct poll {
	struct cl_time_range clocks[CLOCKS_MAX];
	uint32_t n, total;
	int64_t earliest_settled; /* offset of a calendar time, or INT64_MAX */
};

static int64_t
earlier(int64_t x, int64_t y)
{
	return x < y ? x : y;
}

static bool
shares_clocks(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_TIME_SYNC);
}

static bool
shares_steps(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_INHERITED_STEPS);
}

static int64_t
issued_us(const struct st_node *n)
{
	return (int64_t)cl_stamp_us(n->clock.c.last);
}

void
st_time_report(const struct st_node *n, struct cl_beaten *out)
{
	const struct cl_timekeeper *k = &n->clock.time;
	struct cl_instant at = st_instant(n);
	int64_t calendar = cl_time_calendar(k, at);
	int64_t cluster = cl_time_cluster(k, at);

	if (!shares_clocks(n))
		return;
	out->system_us = (uint64_t)at.system_us;
	if (!k->settled)
		return;
	out->calendar_us = (uint64_t)calendar;
	/* Only timestamps oblige other nodes to follow; a clock does not. */
	out->reached_us =
	    (uint64_t)(cluster > calendar ? cluster
					  : earlier(cluster, issued_us(n)));
}

/* The peer read its clock between the request and the reply. */
static struct cl_time_range
range_of(const struct st_link *l, uint64_t us)
{
	return (struct cl_time_range){(int64_t)us - (int64_t)l->clock.told_us,
	    (int64_t)us - (int64_t)l->clock.asked_us};
}

static void
take_poll(struct st_node *n, struct cl_instant at, struct poll *p)
{
	int64_t own = at.system_us - at.mono_us;
	const struct cl_object *o;
	size_t next = 0;

	*p = (struct poll){{{own, own}}, 1, 1, INT64_MAX};
	while (shares_clocks(n) && p->total < CLOCKS_MAX &&
	       (o = cl_each(n->catalog.snap, CL_MEMBER, &next))) {
		const struct st_link *l;

		if (o->id == n->id.member || o->u.member.witness ||
		    o->u.member.dead)
			continue;
		p->total++;
		l = st_link_get(n, o->id);
		if (!l->system_us || (uint64_t)at.mono_us - l->clock.told_us >=
					 ST_CLOCK_HEARD_US)
			continue;
		p->clocks[p->n++] = range_of(l, l->system_us);
		if (l->calendar_us)
			p->earliest_settled = earlier(p->earliest_settled,
			    range_of(l, l->calendar_us).least);
	}
}

/* Finds the earliest clock from the offset `from` on, and counts those clocks.
 */
static uint32_t
earliest_from(const struct poll *p, int64_t from, int64_t *offset)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < p->n; i++)
		if (p->clocks[i].most >= from &&
		    (!count++ || p->clocks[i].most < *offset))
			*offset = p->clocks[i].most;
	return count;
}

static bool
may_settle(const struct st_node *n, struct cl_instant at, const struct poll *p)
{
	uint64_t wanted_us = n->clock.wanted_us;

	if (p->total == 1)
		return wanted_us || cl_catalog_version(n->catalog.snap);
	return p->n > 1 ||
	       (wanted_us && (uint64_t)at.mono_us >= wanted_us + LONELY_US);
}

/* A starting node cannot tell whether its clock has jumped. It takes the time
 * of a running node, or else the earliest clock that its stored bound does not
 * refute: a time that is too early expires nothing, and leaves no trace. */
static void
settle(struct st_node *n, struct cl_instant at, const struct poll *p)
{
	struct st_clock *c = &n->clock;
	int64_t offset = p->earliest_settled, proven = 0;

	/* A running node may still follow clocks that have been corrected. */
	for (uint32_t i = 0; i < p->n; i++)
		if (proven < at.mono_us + p->clocks[i].most)
			proven = at.mono_us + p->clocks[i].most;
	if (offset == INT64_MAX) {
		uint32_t plausible = earliest_from(
		    p, issued_us(n) - RAN_AHEAD_US - at.mono_us, &offset);

		if (!plausible)
			(void)earliest_from(p, INT64_MIN, &offset);
		/* No second clock confirms how long the node was down. */
		if (plausible == 1 && c->c.last && !c->stored_us)
			proven = issued_us(n);
	}
	/* All clocks may have stepped while the node was down. */
	if (c->stored_us)
		proven = earlier(proven, c->stored_us);
	if (mutate("clock_trusted_at_start"))
		offset = p->clocks[0].least;
	cl_time_settle(
	    &c->time, at, offset, earlier(proven, at.mono_us + offset));
	/* The first node to settle has no peer that could know more. */
	if (!c->stored_us && p->earliest_settled != INT64_MAX &&
	    shares_steps(n) && !mutate("clock_steps_not_inherited"))
		cl_time_forget_steps(&c->time, at);
	/* The system clock may have hidden how far ahead the bound is. */
	st_clock_reach_bound(n);
	cond_broadcast(&c->flushed);
}

/* Timestamps in a log are permanent, even if the node that issued them is gone.
 */
static void
reach_logs(struct st_node *n, struct cl_instant at)
{
	int64_t now = cl_time_cluster(&n->clock.time, at);
	size_t next = 0;
	void *v;

	while (map_next(n->groups, &next, NULL, &v)) {
		const struct st_group *g =
		    TAKE(struct st_group, v, ST_GROUP_MAGIC);
		int64_t us = (int64_t)cl_stamp_us(g->last_stamp);

		if (us > now + RAN_AHEAD_US && us < CL_TIME_MAX_US)
			cl_time_raise(&n->clock.time, at, us);
	}
}

/* Without the peers' clocks, any tolerated lead may be that of a clock. */
static uint64_t
fastest_lead_us(const struct st_node *n, struct cl_instant at)
{
	int64_t own = cl_time_cluster(&n->clock.time, at) - at.mono_us,
		most = 0;

	if (!shares_clocks(n))
		return RAN_AHEAD_US;
	LIST_FOREACH(next, &n->links)
	{
		const struct st_link *l =
		    LIST_ENTRY(next, struct st_link, link);
		int64_t lead;

		if (!l->system_us || !l->calendar_us ||
		    (uint64_t)at.mono_us - l->clock.told_us >=
			ST_CLOCK_HEARD_US)
			continue;
		lead = range_of(l, l->calendar_us).least - own;
		if (lead > most && lead <= CL_TIME_SKEW_US)
			most = lead;
	}
	return (uint64_t)most;
}

void
st_time_sync(struct st_node *n)
{
	struct cl_timekeeper *k = &n->clock.time;
	struct cl_instant at = st_instant(n);
	struct cl_time_range majority;
	struct poll p;
	int64_t step;

	take_poll(n, at, &p);
	if (!k->settled && may_settle(n, at, &p))
		settle(n, at, &p);
	if (!k->settled)
		return;
	/* An outvoted node serves nothing, so waiting would protect nothing. */
	if (n->clock.wrong)
		k->confirmed = false;
	at = st_instant(n);
	step = cl_time_steer(k, at,
	    cl_time_majority(p.clocks, p.n, p.total, &majority) ? &majority
								: NULL,
	    issued_us(n));
	if (llabs(step) > 2 * CL_TIME_SKEW_US)
		LOG(n->world, LOG_WARN, "clock", "stepped",
		    "by_ms=%" PRId64 " clocks=%u", step / 1000, p.n);
	reach_logs(n, at);
	n->clock.fastest_lead_us = fastest_lead_us(n, at);
}

void
st_time_heard(struct st_link *l, const struct cl_beaten *m)
{
	struct st_node *n = l->node;
	struct cl_timekeeper *k = &n->clock.time;
	struct cl_instant at;
	int64_t tolerated;

	l->system_us = 0;
	if ((m->system_us | m->calendar_us | m->reached_us) >= CL_TIME_MAX_US)
		return;
	l->system_us = m->system_us;
	l->calendar_us = m->calendar_us;
	if (!k->settled)
		st_time_sync(n);
	/* While nodes slew, no system clock keeps them together. */
	at = st_instant(n);
	tolerated = cl_time_calendar(k, at) + CL_TIME_SKEW_US;
	if (k->settled && (int64_t)m->reached_us > tolerated)
		cl_time_raise(k, at, (int64_t)m->reached_us);
}

void
st_time_await(struct st_node *n)
{
	st_time_sync(n);
	while (n->state == ST_NODE_STARTING && !n->witness && !n->outdated &&
	       !n->clock.time.settled)
		st_clock_wait(n);
}

/* ---- the steps before a node's first start ---- */

struct err *
st_time_serve_steps(struct st_request *r, void *msg)
{
	const struct st_node *n = r->node;
	struct buf b;

	(void)msg;
	buf_init(&b, r->arena);
	if (n->clock.time.settled)
		cl_time_put(&b, &n->clock.time, st_instant(n));
	st_reply(r, CL_MSG_STEPS, &(struct cl_steps){buf_view(&b)});
	return NULL;
}

void
st_time_inherit(struct st_node *n, struct arena *a)
{
	struct cl_timekeeper *k = &n->clock.time;
	const struct cl_object *o;

	for (size_t at = 0; cl_time_lacks_steps(k) && shares_steps(n) &&
			    (o = cl_each(n->catalog.snap, CL_MEMBER, &at));) {
		struct st_reply_msg reply;

		if (o->id == n->id.member || o->u.member.witness ||
		    !st_link_alive(n, o->id) ||
		    st_member_call(n, a, o->id, CL_MSG_STEPS_GET,
			&(struct cl_steps_get){0},
			world_mono_us(n->world) + ANSWER_US, &reply) ||
		    reply.kind != CL_MSG_STEPS)
			continue;
		cl_time_inherit(k, st_instant(n),
		    ((const struct cl_steps *)reply.msg)->record);
		n->clock.store_due_us = 0;
	}
}
