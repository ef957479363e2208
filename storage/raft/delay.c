#include "storage/raft/delay.h"

#include <inttypes.h>

#include "base/memory.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/feature.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"

/* A series has the mean of each of its last periods, and their median counts. A
 * pause of any length is one sample, and so spoils only one period. */
#define PERIODS   7u
#define PERIOD_US 900000u
/* A steady round trip up to this time is distance, and no fault. */
#define DISTANCE_MAX_US 400000u
/* The links that a node measures, however large the cluster is. */
#define LINKS_MAX 6u
/* A link stays among them for so long after the peer's last report. */
#define LINK_KEPT_US 3000000u
/* A probe may take this time, and the round trips to open a detour. */
#define PROBE_US          1500000u
#define PROBE_ROUND_TRIPS 8u
#define PROBES_LOST_MAX   2u
/* The mean time between two local probes. It varies by the golden section,
 * or every probe might fall into the same phase of a CPU quota's period. */
#define LOCAL_PAUSE_US 137000u
#define LOCAL_STEP_US  84671u
/* With fewer requests in progress, none waits long behind the others. */
#define FEW_REQUESTS 16u
/* Committed entries that an overloaded node has yet to apply. */
#define BACKLOG_ENTRIES 1024u

struct series {
	uint64_t means_us[PERIODS];
	unsigned next;
	uint64_t begun_us, sum_us, count; /* of the current period */
};

struct st_link_delay {
	bool measured, probing;
	uint64_t probed_us;
	struct link_samples {
		struct series beats, probes; /* beyond the distance */
		uint64_t distance_us;
		uint64_t
		    least_us; /* of the current period's heartbeats, or 0 */
		uint64_t before_us; /* the same of the previous period */
		unsigned lost;      /* probes in a row */
	} s;
};

struct st_delay {
	struct series local;
	uint32_t phase_us;
	uint32_t n_links; /* that are measured */
};

/* ---- statistics ---- */

static uint64_t
beyond(uint64_t value, uint64_t base)
{
	return u64_max(value, base) - base;
}

/* Of an even number of values, the lower middle one. */
static uint64_t
median_of(const uint64_t *values, unsigned n)
{
	uint64_t median = 0;

	for (unsigned i = 0; i < n; i++) {
		unsigned as_high = 0;

		for (unsigned k = 0; k < n; k++)
			as_high += values[k] >= values[i];
		if (as_high * 2 > n)
			median = u64_max(median, values[i]);
	}
	return median;
}

/* Returns whether the sample has ended a period. A long sample also stands for
 * those that it has kept from being taken. */
static bool
series_add(struct series *s, uint64_t now_us, uint64_t us)
{
	uint64_t weight;

	if (us > ST_DELAY_ENDLESS_US / 2)
		us = ST_DELAY_ENDLESS_US / 2;
	weight = 1 + us / LOCAL_PAUSE_US;
	s->sum_us += us * weight;
	s->count += weight;
	if (now_us < s->begun_us + PERIOD_US)
		return false;
	s->means_us[s->next] = s->sum_us / s->count;
	s->next = (s->next + 1) % PERIODS;
	s->begun_us = now_us;
	s->sum_us = s->count = 0;
	return true;
}

static uint64_t
series_us(const struct series *s)
{
	return median_of(s->means_us, PERIODS);
}

/* ---- the network ---- */

bool
st_delay_is_measured(const struct st_link *l)
{
	return l->delay && l->delay->measured;
}

void
st_delay_note_beat(struct st_link *l, uint64_t sent_us, bool answered)
{
	uint64_t now = world_mono_us(l->node->world), us = now - sent_us;
	struct link_samples *s;

	if (!st_delay_is_measured(l))
		return;
	s = &l->delay->s;
	if (answered && us <= DISTANCE_MAX_US &&
	    (!s->least_us || us < s->least_us) && !mutate("distance_is_delay"))
		s->least_us = us;
	if (series_add(&s->beats, now, beyond(us, s->distance_us)) &&
	    s->least_us) {
		/* On a lossy link, all heartbeats of one period may be late. */
		s->distance_us = s->before_us && s->before_us < s->least_us
				     ? s->before_us
				     : s->least_us;
		s->before_us = s->least_us;
		s->least_us = 0;
	}
}

struct err *
st_delay_serve_probe(struct st_request *r, void *msg)
{
	st_reply(r, CL_MSG_PROBE, msg);
	return NULL;
}

static void
probe_link_fiber(void *arg)
{
	static const char zeros[CL_PROBE_BYTES];
	struct st_link *l = TAKE(struct st_link, arg, ST_LINK_MAGIC);
	struct st_node *n = l->node;
	struct link_samples *s = &l->delay->s;
	struct arena *a = arena_new(n->arena, "probe");
	struct cl_probe m = {
	    str_of(zeros, mutate("small_probes") ? 1 : sizeof zeros)};
	uint64_t sent = world_mono_us(n->world);
	uint64_t until = sent + PROBE_US + PROBE_ROUND_TRIPS * s->distance_us;
	struct st_reply_msg reply;
	struct err *e =
	    st_member_call(n, a, l->member, CL_MSG_PROBE, &m, until, &reply);
	uint64_t now = world_mono_us(n->world);

	/* A refusal says nothing about the link, and neither does a loss while
	 * the heartbeats are lost too. */
	if (!e) {
		s->lost = 0;
		series_add(&s->probes, now, beyond(now - sent, s->distance_us));
	} else if (now >= until && !l->beat_failed) {
		s->lost++;
	}
	l->delay->probing = false;
	arena_free(a);
	st_background_end(n);
}

/* One slow link is the fault of its other end. */
static uint64_t
network_us(const struct st_node *n)
{
	uint64_t us[LINKS_MAX] = {0};
	unsigned count = 0;

	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);
		const struct link_samples *s;

		if (!st_delay_is_measured(l) ||
		    mutate("network_delay_unnoticed"))
			continue;
		ASSERT(count < LINKS_MAX);
		s = &l->delay->s;
		us[count++] =
		    s->lost >= PROBES_LOST_MAX
			? ST_DELAY_ENDLESS_US
			: u64_max(series_us(&s->beats), series_us(&s->probes));
	}
	return median_of(us, count);
}

/* Only a voter that measures its own delay can be compared with. */
static void
review_link(struct st_node *n, struct st_link *l)
{
	uint64_t now = world_mono_us(n->world);
	struct st_link_delay *d = l->delay;

	if (!d)
		d = l->delay = NEW(n->arena, struct st_link_delay);
	d->measured = n->delay->n_links < LINKS_MAX && l->shares &&
		      !n->witness && l->condition.delay_us &&
		      world_watch_us(n->world) < l->reported_us + LINK_KEPT_US;
	if (!d->measured) {
		d->s = (struct link_samples){.lost = 0};
		return;
	}
	n->delay->n_links++;
	if (d->probing || now < d->probed_us + PERIOD_US + n->conf.beat_us / 2)
		return;
	d->probing = true;
	d->probed_us = now;
	st_background(n, "probe", probe_link_fiber, l);
}

/* ---- the node itself ---- */

static void
read_job(struct kv *kv, void *arg)
{
	struct str value;

	(void)arg;
	(void)kv_get(kv, KV_META, STR("?"), &value);
}

/* Pauses, and returns how long a read that arrived at the end of the pause has
 * taken. A node without peers or load saves the wake-up and the read. */
static uint64_t
probe_locally(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);
	uint64_t due = n->delay->n_links
			   ? now + LOCAL_PAUSE_US / 2 + n->delay->phase_us
			   : st_tick_within(n, now, n->conf.beat_us);

	n->delay->phase_us =
	    (n->delay->phase_us + LOCAL_STEP_US) % LOCAL_PAUSE_US;
	st_rest_until(n, due);
	if (n->state == ST_NODE_SERVING &&
	    (n->delay->n_links || n->n_requests >= FEW_REQUESTS))
		engine_run(
		    n->engine, ENGINE_LANE_ANY, ENGINE_READ, read_job, NULL);
	return beyond(world_mono_us(n->world), due);
}

static bool
has_backlog(const struct st_node *n)
{
	const struct st_group *g;
	uint64_t entries = 0;

	if (n->n_requests < FEW_REQUESTS)
		return false;
	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (g->state == ST_GROUP_LEADING)
			entries += g->raft->committed - g->raft->applied;
	return entries >= BACKLOG_ENTRIES || memory_is_short();
}

/* A queue that two probes in a row have met is no burst. */
static void
probe_node_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	bool queued_before = false;

	while (n->state == ST_NODE_SERVING) {
		uint64_t us = probe_locally(n);
		bool queued = us > n->conf.delay_limit_us / 2 || has_backlog(n);

		n->overloaded = queued && queued_before;
		queued_before = queued;
		metric_set(M_NODE_OVERLOADED, n->overloaded);
		/* The probe's own page is always in the cache. */
		if (!mutate("local_delay_unnoticed"))
			series_add(&n->delay->local, world_mono_us(n->world),
			    u64_max(us, n->engine->page_read_us));
	}
	st_background_end(n);
}

/* Each node prefers the peers that follow it by number, which spreads the
 * probes evenly. */
void
st_delay_review(struct st_node *n)
{
	const struct cl_cluster *c = cl_catalog_cluster(n->catalog.snap);

	if (n->state != ST_NODE_SERVING || !n->conf.delay_limit_us || !c ||
	    c->level < CL_FEATURE_PROGRESS)
		return;
	if (!n->delay) {
		n->delay = NEW(n->arena, struct st_delay);
		st_background(n, "delay", probe_node_fiber, n);
	}
	n->delay->n_links = 0;
	for (int wrapped = 0; wrapped < 2; wrapped++) {
		LIST_FOREACH(at, &n->links)
		{
			struct st_link *l =
			    LIST_ENTRY(at, struct st_link, link);

			if ((l->member < n->id.member) == wrapped)
				review_link(n, l);
		}
	}
}

uint64_t
st_delay_us(const struct st_node *n)
{
	if (!n->delay || n->witness)
		return 0;
	return u64_max(network_us(n), series_us(&n->delay->local) + 1);
}

const char *
st_delay_describe(const struct st_node *n, struct arena *a)
{
	return arena_printf(a,
	    "network_ms=%" PRIu64 " local_ms=%" PRIu64 " page_read_ms=%" PRIu64,
	    network_us(n) / 1000,
	    n->delay ? series_us(&n->delay->local) / 1000 : 0,
	    n->engine->page_read_us / 1000);
}

void
st_delay_forget(struct st_node *n)
{
	if (n->delay)
		n->delay->local = (struct series){.count = 0};
	LIST_FOREACH(at, &n->links)
	{
		struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (l->delay)
			l->delay->s = (struct link_samples){.lost = 0};
	}
}
