#include "cluster/detour.h"

#include "base/log.h"
#include "base/map.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/route_race.h"

#define ROUTE_MAGIC 0x524f5554u
/* For each step of a probe. */
#define STEP_US 700000u
/* Forwarding nodes that one search tries. */
#define TRIES_MAX 3u
/* Between two searches. It doubles while they find nothing, as they do for a
 * node that is down. */
#define PAUSE_MIN_US 250000u
#define PAUSE_MAX_US 2000000u
/* A detour ends after so many direct probes in a row have succeeded. */
#define DIRECT_PROBES 5u
/* Load makes replies late too, so a router limits its races. */
#define RACES_MAX     2u
#define RACE_PAUSE_US 1500000u

/* ---- one connection ---- */

void
cl_dial_send(const struct cl_dial *d, struct net_conn *c, enum cl_msg_kind kind,
    const void *msg)
{
	struct arena *a = arena_new(d->router->arena, "dial");
	struct buf b;

	buf_init(&b, a);
	cl_frame_begin(&b, &(struct cl_frame){.kind = (uint16_t)kind});
	cl_msg_encode(&b, kind, msg);
	cl_frame_end(&b);
	net_send(d->router->world, c, buf_view(&b));
	arena_free(a);
}

/* The role of a joiner claims no identity. */
static void
send_hello(struct cl_dial *d, struct net_conn *c)
{
	struct cl_hello h = {.role = CL_PEER_JOINER,
	    .cluster = str_of(d->router->cluster, 16),
	    .format_min = CL_FORMAT,
	    .format_max = CL_FORMAT,
	    .level = CL_FEATURE_LEVEL,
	    .nonce = str_of(d->nonce, CL_NONCE)};

	cl_keyring_nonce(d->router->keyring, d->router->world, d->nonce);
	cl_dial_send(d, c, CL_MSG_HELLO, &h);
}

const char *
cl_dial_via(struct cl_dial *d, const struct cl_router *r, struct arena *a,
    const char *target, uint32_t via)
{
	const struct cl_object *o =
	    via ? cl_find(r->catalog(r->owner), CL_MEMBER, via) : NULL;

	*d = (struct cl_dial){.state = o ? CL_DIAL_CONNECTING : CL_DIAL_THROUGH,
	    .router = r,
	    .target = target};
	return o ? arena_cstr(a, o->u.member.addr) : target;
}

const char *
cl_dial_begin(struct cl_dial *d, const struct cl_router *r, struct arena *a,
    const char *target)
{
	return cl_dial_via(d, r, a, target, cl_route_via(r, str_c(target)));
}

void
cl_dial_ask(struct cl_dial *d, const struct cl_router *r, enum cl_msg_kind kind,
    const void *request)
{
	*d = (struct cl_dial){.state = CL_DIAL_CONNECTING,
	    .router = r,
	    .kind = kind,
	    .request = request};
}

void
cl_dial_opened(struct cl_dial *d, struct net_conn *c)
{
	ASSERT(d->state == CL_DIAL_CONNECTING);
	d->state = CL_DIAL_GREETING;
	send_hello(d, c);
}

static struct err *
take_welcome(struct cl_dial *d, struct arena *a, struct net_conn *c,
    const struct cl_welcome *w)
{
	const uint8_t *nonce = (const uint8_t *)w->nonce.p;
	uint8_t proof[CL_PROOF];

	if (w->nonce.len == CL_NONCE)
		d->key = cl_keyring_recognize(
		    d->router->keyring, d->nonce, nonce, w->proof);
	if (!d->key)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "the forwarding node does not know the cluster key");
	cl_proof(d->key->bytes, 'c', d->nonce, nonce, proof);
	d->state = CL_DIAL_PROVING;
	cl_dial_send(d, c, CL_MSG_PROVE,
	    &(struct cl_prove){.proof = str_of(proof, CL_PROOF)});
	if (d->request)
		cl_dial_send(d, c, d->kind, d->request);
	else
		cl_dial_send(d, c, CL_MSG_FORWARD,
		    &(struct cl_forward){str_c(d->target)});
	return NULL;
}

struct err *
cl_dial_frame(
    struct cl_dial *d, struct arena *a, struct net_conn *c, struct str bytes)
{
	struct cl_frame f;
	void *msg;

	ASSERT(d->state != CL_DIAL_THROUGH);
	TRY(cl_frame_read(a, bytes, &f));
	TRY(cl_msg_decode(a, f.kind, f.body, &msg));
	if (f.kind == CL_MSG_FAIL)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "the forwarding node refused: %.*s",
		    STR_FMT(((const struct cl_fail *)msg)->message));
	if (d->state == CL_DIAL_GREETING && f.kind == CL_MSG_WELCOME)
		return take_welcome(d, a, c, msg);
	if (d->state == CL_DIAL_PROVING && f.kind == CL_MSG_READY)
		d->state = CL_DIAL_ASKING;
	else if (d->state == CL_DIAL_ASKING &&
		 f.kind ==
		     (d->kind == CL_MSG_PROBE ? CL_MSG_PROBE : CL_MSG_PONG))
		d->state = CL_DIAL_THROUGH;
	else
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "the forwarding node sent a frame of kind %u", f.kind);
	return NULL;
}

/* ---- the search for a route ---- */

/* A search is a series of probes: the direct link first, and then other nodes
 * in turn. A probe succeeds if the target replies to a HELLO in any way. A race
 * (route_race.h) then judges a direct link that passes this test. */
struct route {
	uint32_t magic;
	struct cl_router *router;
	const char *addr;
	uint32_t via;
	uint32_t direct_probes; /* that have succeeded in a row */
	bool active;            /* a search, or the pause after it */
	bool failed;            /* a connection has, since the search began */
	bool broken;            /* this search follows such a failure */
	uint32_t tries;         /* 0: the probe is direct */
	uint32_t candidate;     /* the node that was tried last */
	uint64_t pause_us;
	struct timer timer;
	struct net_conn *probe;
	struct cl_dial dial;
	struct cl_race race;
	uint64_t race_after_us;
};

static void probe_ended(struct route *t, bool replied);

static void
set_timer(struct route *t, uint64_t us, void (*fn)(void *arg))
{
	struct world *w = t->router->world;

	timer_set(w, &t->timer, world_mono_us(w) + us, fn, t);
}

static void
probe_failed_ev(void *arg)
{
	probe_ended(TAKE(struct route, arg, ROUTE_MAGIC), false);
}

/* A busy node is slow to answer on any route. So each search that has failed
 * gives the next one more time for its TLS handshakes. */
static void
probe_securing_ev(void *owner)
{
	struct route *t = TAKE(struct route, owner, ROUTE_MAGIC);

	set_timer(
	    t, STEP_US + (t->broken ? 2 * t->pause_us : 0), probe_failed_ev);
}

static void
probe_opened_ev(void *owner)
{
	struct route *t = TAKE(struct route, owner, ROUTE_MAGIC);

	set_timer(t, STEP_US, probe_failed_ev);
	if (t->dial.state == CL_DIAL_THROUGH)
		send_hello(&t->dial, t->probe);
	else
		cl_dial_opened(&t->dial, t->probe);
}

static void
probe_frame_ev(void *owner, struct str bytes)
{
	struct route *t = TAKE(struct route, owner, ROUTE_MAGIC);
	struct arena *a = arena_new(t->router->arena, "probe");

	set_timer(t, STEP_US, probe_failed_ev);
	if (t->dial.state == CL_DIAL_THROUGH)
		probe_ended(t, true);
	else if (cl_dial_frame(&t->dial, a, t->probe, bytes))
		probe_ended(t, false);
	else if (t->dial.state == CL_DIAL_THROUGH)
		send_hello(&t->dial, t->probe);
	arena_free(a);
}

static void
probe_closed_ev(void *owner, const char *why)
{
	struct route *t = TAKE(struct route, owner, ROUTE_MAGIC);

	(void)why;
	t->probe = NULL;
	probe_ended(t, false);
}

static void
probe_begin(struct route *t, uint32_t via)
{
	static const struct net_events events = {.opened = probe_opened_ev,
	    .frame = probe_frame_ev,
	    .closed = probe_closed_ev,
	    .securing = probe_securing_ev};
	struct cl_router *r = t->router;
	struct arena *a = arena_new(r->arena, "probe");
	const char *addr = cl_dial_via(&t->dial, r, a, t->addr, via);

	ASSERT(t->active && !t->probe);
	if (net_connect(r->world, a, addr, &events, t, &t->probe))
		t->probe = NULL;
	set_timer(t, t->probe ? STEP_US : 0, probe_failed_ev);
	arena_free(a);
}

static void
probe_close(struct route *t)
{
	if (t->probe)
		net_close(t->router->world, t->probe);
	t->probe = NULL;
}

/* The next node after `last` that could forward, or 0. */
static uint32_t
next_candidate(const struct route *t, uint32_t last)
{
	const struct cl_router *r = t->router;
	const struct cl_object *o;
	uint32_t first = 0;
	size_t at = 0;

	while ((o = cl_each(r->catalog(r->owner), CL_MEMBER, &at))) {
		const struct cl_member *m = &o->u.member;

		if (str_eq(m->addr, str_c(t->addr)) ||
		    cl_route_via(r, m->addr) || !r->reaches(r->owner, m))
			continue;
		if (o->id > last)
			return o->id;
		if (!first)
			first = o->id;
	}
	return first;
}

static void
cancel_race(struct route *t)
{
	t->router->n_races -= t->race.running;
	cl_race_cancel(&t->race);
}

static void
set_via(struct route *t, uint32_t via)
{
	struct cl_router *r = t->router;

	if (via == t->via)
		return;
	metric_move(M_NET_DETOURS, (via != 0) - (t->via != 0));
	t->via = via;
	cancel_race(t);
	LOG(r->world, via ? LOG_WARN : LOG_INFO, "peer",
	    via ? "detour" : "detour_ended", "addr=%s via=%u", t->addr, via);
	r->rerouted(r->owner, t->addr);
	t->failed = false;
}

static bool
has_level(const struct cl_router *r, uint32_t level)
{
	return cl_has_level(r->catalog(r->owner), level);
}

/* Only members have detours, which also bounds the number of routes. */
static bool
may_detour(const struct cl_router *r, const char *addr)
{
	const struct cl_catalog *c = r->catalog(r->owner);
	const struct cl_object *o;
	size_t at = 0;

	if (!has_level(r, CL_FEATURE_SICKNESS) || mutate("no_detours"))
		return false;
	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (str_eq(o->u.member.addr, str_c(addr)))
			return true;
	return false;
}

static void
search_ev(void *arg)
{
	struct route *t = TAKE(struct route, arg, ROUTE_MAGIC);

	if (!may_detour(t->router, t->addr))
		set_via(t, 0);
	t->broken = t->failed;
	t->failed = false;
	t->tries = 0;
	t->active = t->broken || t->via;
	if (t->active)
		probe_begin(t, 0);
	else
		t->pause_us = 0;
}

static void
end_search(struct route *t, uint32_t via)
{
	set_via(t, via);
	t->pause_us = t->pause_us ? t->pause_us * 2 : PAUSE_MIN_US;
	if (t->pause_us > PAUSE_MAX_US)
		t->pause_us = PAUSE_MAX_US;
	set_timer(t, t->pause_us, search_ev);
}

static void
race_ended_ev(void *arg, enum cl_race_result result)
{
	struct route *t = TAKE(struct route, arg, ROUTE_MAGIC);

	ASSERT(t->router->n_races);
	t->router->n_races--;
	t->race_after_us = world_mono_us(t->router->world) + RACE_PAUSE_US;
	t->direct_probes = 0;
	if (result != (t->via ? CL_RACE_DIRECT : CL_RACE_DETOUR))
		return;
	probe_close(t);
	t->active = true;
	t->broken = false;
	end_search(t, t->via ? 0 : t->race.via);
}

/* Races the direct link against the present detour, or else the next node. */
static void
begin_race(struct route *t)
{
	struct cl_router *r = t->router;

	if (t->race.running || r->n_races == RACES_MAX ||
	    world_mono_us(r->world) < t->race_after_us ||
	    !has_level(r, CL_FEATURE_PROGRESS) || mutate("lossy_link_kept"))
		return;
	t->race = (struct cl_race){.router = r,
	    .target = t->addr,
	    .via = t->via ? t->via : next_candidate(t, t->race.via),
	    .thorough = t->via != 0,
	    .ended = race_ended_ev,
	    .arg = t};
	if (!t->race.via)
		return;
	r->n_races++;
	cl_race_begin(&t->race);
}

/* After a routine probe of the direct link. */
static void
review_detour(struct route *t)
{
	bool works = t->direct_probes >= DIRECT_PROBES;
	bool races = has_level(t->router, CL_FEATURE_PROGRESS) &&
		     t->via != CL_VIA_CALLBACK && !mutate("lossy_link_resumed");

	end_search(t, works && !races ? 0 : t->via);
	if (works && races)
		begin_race(t);
}

static void
probe_ended(struct route *t, bool replied)
{
	const struct cl_router *r = t->router;
	uint32_t next;

	probe_close(t);
	if (!t->tries)
		t->direct_probes = replied ? t->direct_probes + 1 : 0;
	if (!t->broken) {
		review_detour(t);
		return;
	}
	if (replied) {
		end_search(t, t->tries ? t->candidate : 0);
		if (!t->via)
			begin_race(t);
		return;
	}
	if (r->calls_back && r->calls_back(r->owner, t->addr)) {
		end_search(t, CL_VIA_CALLBACK);
		return;
	}
	next = t->tries < TRIES_MAX ? next_candidate(t, t->candidate) : 0;
	if (!next || (t->tries && next == t->candidate)) {
		end_search(t, 0);
		return;
	}
	t->tries++;
	t->candidate = next;
	probe_begin(t, next);
}

/* Returns NULL if the address can have no detour. */
static struct route *
route_to(struct cl_router *r, const char *addr)
{
	struct route *t;

	if (r->closed || !may_detour(r, addr))
		return NULL;
	if (!r->routes)
		r->routes = map_new(r->arena);
	t = map_get(r->routes, str_c(addr));
	if (!t) {
		t = NEW(r->arena, struct route);
		t->magic = ROUTE_MAGIC;
		t->router = r;
		t->addr = arena_strdup(r->arena, addr);
		map_put(r->routes, str_c(addr), t);
	}
	return t;
}

void
cl_route_timed(
    struct cl_router *r, const char *addr, uint64_t us, uint64_t before_us)
{
	struct route *t = before_us && us > before_us + CL_ROUTE_LATE_US
			      ? route_to(r, addr)
			      : NULL;

	if (t && !t->via)
		begin_race(t);
}

void
cl_route_failed(struct cl_router *r, const char *addr)
{
	struct route *t = route_to(r, addr);

	if (!t)
		return;
	/* A detour that has just failed is not left in place for a pause. */
	if (!t->active || (t->via && !t->broken && !t->probe))
		set_timer(t, 0, search_ev);
	t->failed = t->active = true;
}

uint32_t
cl_route_via(const struct cl_router *r, struct str addr)
{
	const struct route *t = r->routes ? map_get(r->routes, addr) : NULL;

	return t ? t->via : 0;
}

void
cl_router_close(struct cl_router *r)
{
	void *v;

	r->closed = true;
	for (size_t at = 0; r->routes && map_next(r->routes, &at, NULL, &v);) {
		struct route *t = TAKE(struct route, v, ROUTE_MAGIC);

		timer_clear(r->world, &t->timer);
		probe_close(t);
		cancel_race(t);
	}
}
