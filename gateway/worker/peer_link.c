#include "gateway/worker/peer_int.h"

#include <stdio.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/identity.h"
#include "cluster/write_block.h"

static const struct net_events link_events;

bool
gw_link_may(enum gw_link_state from, enum gw_link_state to)
{
#define B(s) (1u << (s))
	static const unsigned next[GW_LINK_STATES] = {
	    [GW_LINK_IDLE] = B(GW_LINK_CONNECTING) | B(GW_LINK_BACKOFF),
	    [GW_LINK_CONNECTING] =
		B(GW_LINK_GREETING) | B(GW_LINK_BACKOFF) | B(GW_LINK_IDLE),
	    [GW_LINK_GREETING] =
		B(GW_LINK_PROVING) | B(GW_LINK_BACKOFF) | B(GW_LINK_IDLE),
	    [GW_LINK_PROVING] = B(GW_LINK_PROBING) | B(GW_LINK_UP) |
				B(GW_LINK_BACKOFF) | B(GW_LINK_IDLE),
	    [GW_LINK_PROBING] =
		B(GW_LINK_UP) | B(GW_LINK_BACKOFF) | B(GW_LINK_IDLE),
	    [GW_LINK_UP] = B(GW_LINK_BACKOFF) | B(GW_LINK_IDLE),
	    [GW_LINK_BACKOFF] = B(GW_LINK_IDLE),
	};

	ASSERT(from < GW_LINK_STATES && to < GW_LINK_STATES);
	return next[from] & B(to);
#undef B
}

uint64_t
gw_backoff_us(const struct gw_peer_conf *c, unsigned failures, unsigned jitter)
{
	uint64_t step = c->backoff_min_us;

	ASSERT(jitter < 1000);
	for (unsigned i = 1; i < failures && step < c->backoff_max_us; i++)
		step *= 2;
	if (step > c->backoff_max_us)
		step = c->backoff_max_us;
	return step / 2 + step / 2 * jitter / 1000;
}

static void
link_move(struct gw_link *l, enum gw_link_state to)
{
	ASSERT(gw_link_may(l->state, to));
	if (to == GW_LINK_UP)
		metric_move(M_GW_LINKS_UP, 1);
	if (l->state == GW_LINK_UP)
		metric_move(M_GW_LINKS_UP, -1);
	l->state = to;
	ASSERT((to == GW_LINK_IDLE || to == GW_LINK_BACKOFF) == !l->conn);
}

void
gw_link_init(struct gw_link *l, struct gw_peer *p)
{
	l->magic = GW_LINK_MAGIC;
	l->peer = p;
	l->state = GW_LINK_IDLE;
	for (unsigned i = 0; i < GW_LINK_BUCKETS; i++)
		list_init(&l->sent[i]);
	list_init(&l->waiting);
	list_init(&l->held);
}

/* ---- timers ---- */

static void link_timer_ev(void *arg);

static void
link_timer_in(struct gw_link *l, uint64_t us)
{
	struct world *w = l->peer->all->world;

	timer_set(w, &l->timer, world_mono_us(w) + us, link_timer_ev, l);
}

/* From now on an answer is waited for. */
static void
link_expect(struct gw_link *l, uint64_t us)
{
	l->heard_us = world_watch_us(l->peer->all->world);
	link_timer_in(l, us);
}

void
gw_link_watch(struct gw_link *l)
{
	ASSERT(l->state == GW_LINK_UP);
	if (!l->suspected && !l->owes)
		link_expect(l, l->peer->all->conf.ping_us);
}

static void
link_ping(struct gw_link *l)
{
	struct cl_ping ping = {world_mono_us(l->peer->all->world)};

	l->ping_request = ++l->next_request;
	gw_link_send(l, CL_MSG_PING, l->ping_request, &ping);
}

static void
link_suspect(struct gw_link *l)
{
	if (l->state != GW_LINK_UP) {
		gw_link_want(l);
	} else if (!l->inflight && !l->suspected && !l->owes) {
		gw_link_watch(l);
		l->suspected = true;
		link_ping(l);
	}
}

/* Links fall silent together, as when a zone is lost. Testing all of them at
 * once spares a statement one timeout for each. */
static void
suspect_all(struct gw_peers *all)
{
	size_t at = 0;
	void *v;

	while (map_next(all->by_addr, &at, NULL, &v))
		for (struct gw_peer *p = v; p; p = p->next)
			for (int i = 0; i < GW_LANES && p->expect; i++)
				link_suspect(&p->links[i]);
}

/* Requests wait and nothing was heard for a while: ask; then give up. */
static void
link_check_silence(struct gw_link *l)
{
	const struct gw_peer_conf *c = &l->peer->all->conf;
	uint64_t silent = world_watch_us(l->peer->all->world) - l->heard_us;

	if (!l->inflight && !l->suspected && !l->owes)
		return;
	if (silent >= c->silence_us) {
		metric_inc(M_GW_LINKS_SILENT);
		if (!l->suspected && !mutate("silence_found_in_turn"))
			suspect_all(l->peer->all);
		gw_link_break(l, "accepts requests but does not answer");
		l->timed_out = true;
		return;
	}
	if (silent >= c->ping_us && !l->ping_request)
		link_ping(l);
	link_timer_in(l, silent >= c->ping_us ? c->silence_us - silent
					      : c->ping_us - silent);
}

static void
link_count_failure(struct gw_link *l)
{
	l->failed_us = world_mono_us(l->peer->all->world);
	l->timed_out = false;
	if (!l->failures++)
		l->down_us = l->failed_us;
}

/* The requests go elsewhere, but a TLS handshake continues until the
 * connection's own limit. A node that was slow in it gets twice that time for
 * the greeting, because a new attempt would cost it another handshake. */
static void
link_check_greeting(struct gw_link *l)
{
	uint64_t may = l->peer->all->conf.greet_us;
	uint64_t silent = world_watch_us(l->peer->all->world) - l->heard_us;

	if (silent < may) {
		link_timer_in(l, may - silent);
		return;
	}
	if (l->securing ||
	    world_mono_us(l->peer->all->world) < l->patient_until_us) {
		link_count_failure(l);
		link_expect(l, may);
		(void)snprintf(l->why, sizeof l->why, "does not answer");
		gw_call_end_all(l, l->why);
	} else {
		gw_link_break(l, "does not answer");
	}
	l->timed_out = true;
}

bool
gw_peer_timed_out(const struct gw_peer *p)
{
	return p->links[GW_LANE_SHORT].timed_out;
}

static void
link_timer_ev(void *arg)
{
	struct gw_link *l = TAKE(struct gw_link, arg, GW_LINK_MAGIC);

	if (l->state == GW_LINK_UP)
		link_check_silence(l);
	else if (l->state == GW_LINK_BACKOFF)
		link_move(l, GW_LINK_IDLE);
	else if (l->state != GW_LINK_IDLE)
		link_check_greeting(l);
}

/* ---- going down ---- */

/* The connection is gone, or about to go. */
static void
link_down(struct gw_link *l, enum gw_link_state to, const char *why)
{
	struct world *w = l->peer->all->world;
	struct net_conn *conn = l->conn;

	/* Copied first: `why` may be a text of the connection. */
	(void)snprintf(l->why, sizeof l->why, "%s", why);
	l->conn = NULL;
	l->ping_request = 0;
	l->suspected = l->owes = l->securing = false;
	l->patient_until_us = 0;
	timer_clear(w, &l->timer);
	link_move(l, to);
	if (conn)
		net_close(w, conn);
	gw_link_end_renewal(l);
	gw_call_end_all(l, l->why);
}

void
gw_link_break(struct gw_link *l, const char *why)
{
	struct gw_peers *all = l->peer->all;
	uint64_t pause;

	link_count_failure(l);
	link_down(l, GW_LINK_BACKOFF, why);
	cl_route_failed(&all->router, l->peer->addr);
	pause = gw_backoff_us(&all->conf, l->failures,
	    (unsigned)world_random_below(all->world, 1000));
	link_timer_in(l, pause);
	metric_inc(M_GW_LINKS_BROKEN);
	LOG(all->world, l->failures > 1 ? LOG_TRACE : LOG_WARN, "peer",
	    "broken", "addr=%s member=%u failures=%u pause_ms=%u why=\"%s\"",
	    l->peer->addr, l->peer->member, l->failures,
	    (unsigned)(pause / 1000), l->why);
}

void
gw_link_close(struct gw_link *l, const char *why)
{
	if (l->state == GW_LINK_IDLE)
		return;
	link_down(l, GW_LINK_IDLE, why);
}

/* ---- coming up ---- */

/* The later attempts can take a detour. */
#define REDIALS_MAX 5u

bool
gw_peer_redial(struct gw_peer *p, uint8_t *dials)
{
	struct gw_link *l = &p->links[GW_LANE_SHORT];

	if (l->state == GW_LINK_UP || !l->failures)
		return false;
	if (l->conn)
		return true;
	if (*dials == REDIALS_MAX)
		return false;
	++*dials;
	timer_clear(p->all->world, &l->timer);
	if (l->state == GW_LINK_BACKOFF)
		link_move(l, GW_LINK_IDLE);
	gw_link_want(l);
	return true;
}

/* A node that is back has usually accepted a connection by then. */
#define RETURN_US 200000u

bool
gw_peer_may_return(struct gw_peer *p, uint64_t since_us)
{
	const struct gw_link *l = &p->links[GW_LANE_SHORT];

	if (l->failed_us + p->all->conf.backoff_min_us < since_us)
		(void)gw_peer_redial(p, &(uint8_t){0});
	return l->state != GW_LINK_UP && l->conn &&
	       world_mono_us(p->all->world) < l->dialled_us + RETURN_US;
}

void
gw_link_want(struct gw_link *l)
{
	struct gw_peers *all = l->peer->all;
	struct err *e;

	if (l->state != GW_LINK_IDLE)
		return;
	arena_reset(all->in);
	l->dialled_us = world_mono_us(all->world);
	l->credentials = cl_credentials_begin(all->world);
	e = net_connect(all->world, all->in,
	    cl_dial_begin(&l->dial, &all->router, all->in, l->peer->addr),
	    &link_events, l, &l->conn);
	if (e) {
		l->conn = NULL;
		gw_link_break(l, e->message);
		return;
	}
	link_move(l, GW_LINK_CONNECTING);
	link_expect(l, all->conf.greet_us);
}

void
gw_link_ask(struct gw_link *l)
{
	if (l->state == GW_LINK_UP)
		link_ping(l);
	else
		gw_link_want(l);
}

/* Whether a node usually answers such a request at once. */
static bool
is_short(uint16_t kind)
{
	return kind == CL_MSG_READ || kind == CL_MSG_PING ||
	       kind == CL_MSG_PROVE || kind == CL_MSG_NEWEST_GET ||
	       kind == CL_MSG_COUNTS_GET;
}

/* Returns the form of a request that is sent, in `all->out`. */
static const void *
with_write_block(struct gw_peers *all, uint16_t kind, const void *msg)
{
	const struct cl_propose *proposal = msg;
	const struct cl_prepare *part = msg;
	struct cl_write_set set;

	if (kind == CL_MSG_PROPOSE &&
	    proposal->placement != CL_PLACEMENT_CATALOG)
		set = CL_WRITE_SET(proposal);
	else if (kind == CL_MSG_PREPARE)
		set = CL_WRITE_SET(part);
	else
		return msg;
	if (set.n_writes < cl_block_writes_min || !all->newest ||
	    !cl_has_level(all->newest, CL_FEATURE_WRITE_BLOCKS) ||
	    !cl_block_make(all->out, &set))
		return msg;
	if (kind == CL_MSG_PROPOSE) {
		struct cl_propose *m = arena_dup(all->out, msg, sizeof *m);

		CL_SET_WRITES(m, set);
		return m;
	} else {
		struct cl_prepare *m = arena_dup(all->out, msg, sizeof *m);

		CL_SET_WRITES(m, set);
		return m;
	}
}

void
gw_link_send(
    struct gw_link *l, uint16_t kind, uint64_t request, const void *msg)
{
	struct gw_peers *all = l->peer->all;
	uint64_t now = world_mono_us(all->world);
	struct cl_frame f = {.kind = kind,
	    .request = request,
	    .catalog = all->catalog,
	    .slots = all->catalog,
	    .stamp = gw_peers_latest(all)};
	struct buf b;

	/* On a busy link to a distant node, the next request always leaves
	 * before the reply arrives. */
	if (is_short(kind) && (!l->timed_request || kind == CL_MSG_PROVE ||
				  now - l->timed_us > all->conf.ping_us)) {
		l->timed_request = request;
		l->timed_us = now;
	}
	arena_reset(all->out);
	msg = with_write_block(all, kind, msg);
	buf_init(&b, all->out);
	cl_frame_begin(&b, &f);
	cl_msg_encode(&b, kind, msg);
	cl_frame_end(&b);
	net_send(all->world, l->conn, buf_view(&b));
}

static void
link_greet(struct gw_link *l)
{
	struct gw_peers *all = l->peer->all;
	struct cl_hello h = {.role = CL_PEER_GATEWAY,
	    .id = all->id,
	    .incarnation = all->thread,
	    .format_min = CL_FORMAT,
	    .format_max = CL_FORMAT,
	    .level = CL_FEATURE_LEVEL};

	if (all->cluster_known)
		h.cluster = str_of(all->cluster, sizeof all->cluster);
	cl_keyring_nonce(all->router.keyring, all->world, l->nonce);
	h.nonce = str_of(l->nonce, sizeof l->nonce);
	link_move(l, GW_LINK_GREETING);
	link_expect(l, all->conf.greet_us);
	gw_link_send(l, CL_MSG_HELLO, ++l->next_request, &h);
}

static void
link_securing_ev(void *owner)
{
	TAKE(struct gw_link, owner, GW_LINK_MAGIC)->securing = true;
}

static void
link_opened_ev(void *owner)
{
	struct gw_link *l = TAKE(struct gw_link, owner, GW_LINK_MAGIC);

	if (l->securing) {
		uint64_t now = world_mono_us(l->peer->all->world);

		l->patient_until_us = now + 2 * (now - l->dialled_us);
		link_expect(l, l->peer->all->conf.greet_us);
	}
	l->securing = false;
	if (l->dial.state == CL_DIAL_THROUGH)
		link_greet(l);
	else
		cl_dial_opened(&l->dial, l->conn);
}

static void
link_dial_frame(struct gw_link *l, struct str frame)
{
	struct err *e =
	    cl_dial_frame(&l->dial, l->peer->all->in, l->conn, frame);

	if (e)
		gw_link_break(l, e->message);
	else if (l->dial.state == CL_DIAL_THROUGH)
		link_greet(l);
}

/* NULL, or why this welcome is not accepted. */
static const char *
welcome_refused(struct gw_link *l, const struct cl_welcome *m)
{
	struct gw_peers *all = l->peer->all;

	if (m->format != CL_FORMAT)
		return "uses an incompatible version of the cluster protocol";
	if (m->nonce.len != CL_NONCE)
		return "sent a malformed handshake reply";
	l->credentials.via_key = l->dial.key;
	l->credentials.key = cl_keyring_recognize(all->router.keyring, l->nonce,
	    (const uint8_t *)m->nonce.p, m->proof);
	if (!l->credentials.key)
		return "does not know the cluster key";
	if (m->cluster.len != sizeof all->cluster || !m->id)
		return "does not belong to a cluster yet";
	if (all->cluster_known &&
	    memcmp(all->cluster, m->cluster.p, sizeof all->cluster) != 0)
		return "belongs to another cluster";
	if (l->peer->expect && m->id != l->peer->expect)
		return "is not the node that the catalog lists at this address";
	return NULL;
}

static void
link_welcome(struct gw_link *l, const struct cl_welcome *m)
{
	struct gw_peers *all = l->peer->all;
	const char *refused = welcome_refused(l, m);
	uint8_t mine[CL_PROOF];
	struct cl_prove prove;

	l->peer->displaced = l->peer->expect && m->id != l->peer->expect;
	if (refused) {
		LOG(all->world, LOG_WARN, "peer", "refused",
		    "addr=%s member=%u why=\"%s\"", l->peer->addr, m->id,
		    refused);
		gw_link_break(l, refused);
		return;
	}
	if (all->conf.pin && !all->cluster_known) {
		memcpy(l->peer->vote, m->cluster.p, sizeof l->peer->vote);
		l->peer->voted = true;
		gw_link_close(l, "the gateway has not chosen its cluster yet");
		return;
	}
	l->peer->foreign = false;
	memcpy(all->cluster, m->cluster.p, sizeof all->cluster);
	all->cluster_known = true;
	l->peer->member = m->id;
	cl_proof(l->credentials.key->bytes, 'c', l->nonce,
	    (const uint8_t *)m->nonce.p, mine);
	prove.proof = str_of(mine, sizeof mine);
	link_move(l, GW_LINK_PROVING);
	link_expect(l, all->conf.greet_us);
	gw_link_send(l, CL_MSG_PROVE, ++l->next_request, &prove);
}

static void
link_up(struct gw_link *l)
{
	struct gw_peers *all = l->peer->all;

	link_move(l, GW_LINK_UP);
	timer_clear(all->world, &l->timer);
	l->failures = 0;
	l->why[0] = '\0';
	LOG(all->world, LOG_INFO, "peer", "up", "addr=%s member=%u",
	    l->peer->addr, l->peer->member);
	gw_link_pump(l);
}

struct net_conn *
gw_link_take_connection(struct gw_link *l)
{
	struct gw_link *next = l->successor;
	struct net_conn *old = l->conn;

	ASSERT(l->state == GW_LINK_UP && next->state == GW_LINK_PROVING);
	l->conn = next->conn;
	l->credentials = next->credentials;
	net_adopt(l->peer->all->world, l->conn, &link_events, l);
	next->conn = NULL;
	next->failures = 0;
	gw_link_close(next, "the connection has passed to its link");
	return old;
}

static void
link_ready(struct gw_link *l)
{
	if (l->renews) {
		gw_link_renewed(l->renews);
		return;
	}
	if (!l->failures) {
		link_up(l);
		return;
	}
	link_move(l, GW_LINK_PROBING);
	link_expect(l, l->peer->all->conf.greet_us);
	link_ping(l);
}

/* Logged once for each node, even if its link has failed before. */
static void
log_foreign(struct gw_peer *p)
{
	struct gw_peers *all = p->all;

	metric_inc(M_GW_WRONG_CLUSTER);
	if (p->foreign)
		return;
	p->foreign = true;
	LOG(all->world, LOG_ERROR, "peer", "other_cluster",
	    "addr=%s cluster=%s why=\"the node at this address belongs to "
	    "another cluster than this gateway and is not used; it may have "
	    "been initialized again with --init\"",
	    p->addr, cl_cluster_id_text(all->in, all->cluster));
}

/* A frame of the handshake; anything but the one awaited breaks the link. */
static void
link_greet_frame(struct gw_link *l, const struct cl_frame *f)
{
	struct gw_peers *all = l->peer->all;
	void *m = NULL;
	struct err *e = cl_msg_decode(all->in, f->kind, f->body, &m);

	if (e) {
		gw_link_break(l, e->message);
		return;
	}
	if (f->kind == CL_MSG_FAIL) {
		const struct cl_fail *fail = m;

		if (l->state == GW_LINK_GREETING && all->cluster_known &&
		    str_eq(fail->sqlstate,
			STR(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION)))
			log_foreign(l->peer);
		gw_link_break(l, arena_cstr(all->in, fail->message));
	} else if (l->state == GW_LINK_GREETING && f->kind == CL_MSG_WELCOME) {
		link_welcome(l, m);
	} else if (l->state == GW_LINK_PROVING && f->kind == CL_MSG_READY) {
		link_ready(l);
	} else {
		gw_link_break(l, "violated the handshake protocol");
	}
}

static void
link_pong(struct gw_link *l, const struct cl_frame *f)
{
	if (f->request != l->ping_request)
		return;
	l->ping_request = 0;
	if (l->state == GW_LINK_PROBING)
		link_up(l);
}

/* What every frame of a peer that proved itself tells. */
static void
link_note(struct gw_link *l, const struct cl_frame *f)
{
	struct gw_peers *all = l->peer->all;
	const uint64_t *last_us = l->peer->latency.last_us;
	uint64_t now = world_watch_us(all->world);
	bool late = l->inflight && l == &l->peer->links[GW_LANE_SHORT] &&
		    now > l->heard_us + last_us[0] + CL_ROUTE_LATE_US;

	l->heard_us = now;
	l->suspected = l->owes = false;
	l->peer->latency.overdue = false;
	if (f->request == l->timed_request && f->request) {
		gw_latency_note(
		    &l->peer->latency, l->timed_us, world_mono_us(all->world));
		l->timed_request = 0;
		cl_route_timed(
		    &all->router, l->peer->addr, last_us[0], last_us[1]);
	} else if (late && !l->ping_request) {
		/* Its reply shows whether the link or the request was slow. */
		link_ping(l);
	}
	gw_peer_said(l->peer, f->stamp);
	if (all->on_catalog)
		all->on_catalog(all->on_catalog_arg, f->catalog);
}

void
gw_link_frame_ev(void *owner, struct str frame)
{
	struct gw_link *l = TAKE(struct gw_link, owner, GW_LINK_MAGIC);
	struct gw_peers *all = l->peer->all;
	struct cl_frame f;
	struct err *e;

	arena_reset(all->in);
	if (l->dial.state != CL_DIAL_THROUGH) {
		link_dial_frame(l, frame);
		return;
	}
	e = cl_frame_read(all->in, frame, &f);
	if (e) {
		metric_inc(M_NET_REFUSED);
		gw_link_break(l, e->message);
		return;
	}
	if (l->state == GW_LINK_GREETING) {
		link_greet_frame(l, &f);
		return;
	}
	link_note(l, &f);
	/* A PONG may also be the answer to somebody's request. */
	if (f.kind == CL_MSG_PONG &&
	    (l->state != GW_LINK_UP || f.request == l->ping_request))
		link_pong(l, &f);
	else if (l->state == GW_LINK_UP)
		gw_call_answer(l, &f);
	else
		link_greet_frame(l, &f);
}

static void
link_closed_ev(void *owner, const char *why)
{
	struct gw_link *l = TAKE(struct gw_link, owner, GW_LINK_MAGIC);

	l->conn = NULL;
	gw_link_break(l, why);
}

static void
link_drained_ev(void *owner)
{
	gw_link_pump(TAKE(struct gw_link, owner, GW_LINK_MAGIC));
}

static const struct net_events link_events = {
    .opened = link_opened_ev,
    .frame = gw_link_frame_ev,
    .closed = link_closed_ev,
    .drained = link_drained_ev,
    .securing = link_securing_ev,
};
