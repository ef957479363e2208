#include "gateway/relay/outage.h"

#include <errno.h>

#include "base/conf.h"
#include "base/mutate.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/route.h"

/* How long a probe waits for silent nodes, and the pause after it. */
#define PROBE_US 1000000u
#define PAUSE_US 250000u
/* How long a probe's finding of no quorum holds. It outlasts the next probe. */
#define FROZEN_US (2 * (PROBE_US + PAUSE_US))
/* The limits of a worker without a configuration. */
#define DEFAULT_TIMEOUT_US  300000000u
#define DEFAULT_ISOLATED_US 15000000u

struct gw_outage {
	struct gw_worker *w;
	struct gw_renewal probes;
	bool ongoing, stop;
	uint64_t
	    verified_us; /* by the leader; at first, the time of creation */
	/* The last time at which the worker was not isolated, if `connected`.
	 */
	bool connected;
	uint64_t connected_us;
	uint64_t frozen_until_us;
};

static uint64_t
now_us(const struct gw_outage *o)
{
	return world_mono_us(o->w->world);
}

/* ---- the limits ---- */

static uint64_t
limit_us(const struct gw_outage *o, const char *option, uint64_t otherwise)
{
	return o->w->settings ? (uint64_t)conf_int(o->w->settings, option)
			      : otherwise;
}

enum gw_cache_state
gw_outage_cache_state(const struct gw_outage *o)
{
	uint64_t timeout =
	    limit_us(o, "privilege_cache_timeout", DEFAULT_TIMEOUT_US);
	uint64_t isolated =
	    limit_us(o, "isolated_cache_timeout", DEFAULT_ISOLATED_US);

	if (!timeout)
		return GW_CACHE_TRUSTED;
	if (isolated && !mutate("isolated_cache_trusted") &&
	    (!o->connected || now_us(o) - o->connected_us >= isolated))
		return GW_CACHE_ISOLATED;
	return now_us(o) - o->verified_us < timeout ? GW_CACHE_TRUSTED
						    : GW_CACHE_EXPIRED;
}

bool
gw_outage_is_frozen(const struct gw_outage *o)
{
	return now_us(o) < o->frozen_until_us &&
	       gw_outage_cache_state(o) != GW_CACHE_ISOLATED;
}

/* ---- probes ---- */

/* A PING to each voter, and one to the node that the cache follows. */
struct probe {
	struct cond wake;
	struct cl_ping ping;
	struct gw_call *calls;
	uint32_t n_voters;
};

static void
ping(struct gw_outage *o, struct arena *a, struct probe *p, uint32_t place,
    uint32_t member)
{
	struct gw_peer *peer =
	    gw_peers_member(o->w->peers, gw_catalog_now(o->w->catalog), member);

	p->calls[place] = (struct gw_call){.arena = a, .wake = &p->wake};
	if (peer)
		gw_call_begin(peer, &p->calls[place], CL_MSG_PING, &p->ping);
}

static bool
is_in_flight(const struct probe *p)
{
	for (uint32_t i = 0; i <= p->n_voters; i++)
		if (p->calls[i].state == GW_CALL_WAITING ||
		    p->calls[i].state == GW_CALL_SENT)
			return true;
	return false;
}

static bool
was_answered(const struct gw_call *c)
{
	return c->state == GW_CALL_DONE && c->result == GW_OK;
}

/* The transport reports a failed connect by the system's text. */
static bool
was_refused(const struct gw_call *c)
{
	return c->state == GW_CALL_DONE && c->result == GW_NOT_SENT &&
	       str_ieq(str_c(c->why), str_c(strerror(ECONNREFUSED)));
}

/* A firewall can refuse connections too. So refusals count only while some node
 * answers, which would pass on any change that reaches it. */
static void
conclude(struct gw_outage *o, const struct probe *p, uint64_t sent_us)
{
	const struct gw_catalog *c = o->w->catalog;
	uint32_t quorum = p->n_voters / 2 + 1, answered = 0, stopped = 0;
	bool current;

	for (uint32_t i = 0; i < p->n_voters; i++) {
		answered += was_answered(&p->calls[i]);
		stopped += was_refused(&p->calls[i]);
	}
	current = (answered || was_answered(&p->calls[p->n_voters])) &&
		  gw_catalog_version(c) >= gw_catalog_shown(c);
	o->frozen_until_us = 0;
	if (!current || p->n_voters - answered - stopped >= quorum ||
	    (o->connected && gw_outage_cache_state(o) == GW_CACHE_ISOLATED))
		return;
	o->connected = true;
	o->connected_us = sent_us;
	if (p->n_voters - stopped < quorum)
		o->frozen_until_us = sent_us + FROZEN_US;
}

static void
probe(struct gw_outage *o, struct arena *a, const struct gw_route *voters)
{
	const struct gw_peer *source = gw_catalog_source(o->w->catalog);
	struct probe p = {.calls = NEW_N(a, struct gw_call, voters->n + 1),
	    .n_voters = voters->n};
	uint64_t sent_us = now_us(o);

	cond_init(&p.wake, o->w->world);
	for (uint32_t i = 0; i < voters->n; i++)
		ping(o, a, &p, i, voters->members[i]);
	ping(o, a, &p, voters->n, source ? gw_peer_member(source) : 0);
	while (is_in_flight(&p) && !o->stop &&
	       cond_wait(&p.wake, sent_us + PROBE_US) == WAKE_EVENT)
		;
	for (uint32_t i = 0; i <= p.n_voters; i++)
		gw_call_abandon(&p.calls[i], "no answer to a probe");
	if (o->stop || !o->ongoing)
		return;
	conclude(o, &p, sent_us);
	gw_catalog_refresh(o->w->catalog);
}

static uint64_t
step(void *arg, struct arena *a)
{
	struct gw_outage *o = arg;
	struct gw_route voters;

	if (o->stop || !o->ongoing)
		return GW_RENEW_END;
	if (gw_route_slot(gw_catalog_now(o->w->catalog), CL_PLACEMENT_CATALOG,
		0, &voters))
		probe(o, a, &voters);
	return o->stop ? GW_RENEW_END : now_us(o) + PAUSE_US;
}

/* ---- events ---- */

struct gw_outage *
gw_outage_new(struct gw_worker *w)
{
	static const struct gw_renewal_ops ops = {
	    "catalog probe", FIBER_STACK_GATEWAY, step, NULL};
	struct gw_outage *o = NEW(w->world->arena, struct gw_outage);

	o->w = w;
	o->verified_us = now_us(o);
	gw_renewal_init(&o->probes, w->world,
	    arena_new(w->world->arena, "catalog probe"), &ops, o);
	return o;
}

void
gw_outage_stop(struct gw_outage *o)
{
	o->stop = true;
	if (o->probes.running)
		gw_renewal_wake(&o->probes);
}

void
gw_outage_begin(struct gw_outage *o)
{
	o->ongoing = true;
	if (!o->stop)
		gw_renewal_start(&o->probes, 0);
}

void
gw_outage_end(struct gw_outage *o, uint64_t sent_us)
{
	o->ongoing = false;
	o->frozen_until_us = 0;
	o->connected = true;
	if (sent_us > o->connected_us)
		o->connected_us = sent_us;
	if (sent_us > o->verified_us)
		o->verified_us = sent_us;
}
