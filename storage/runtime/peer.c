#include "storage/runtime/peer.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/credentials.h"
#include "cluster/detour.h"
#include "storage/runtime/callback.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/frames.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/life.h"
#include "storage/runtime/liveness.h"

#define PEER_MAGIC 0x53545052u
#define WATCH_US   250000u
/* A detour takes more round trips to open than a heartbeat waits for. */
#define DETOUR_US 2000000u
#define RENEW_US  5000000u
/* The pause after repeated refusals doubles, up to 1.6 s. */
#define REFUSED_US        100000u
#define REFUSED_DOUBLINGS 4u

/*   CONNECTING -> GREETING -> PROVING -> OPEN
 *        |            |          |        |
 *        +------------+----------+--------+--> CLOSED */
enum peer_state {
	PEER_CLOSED,
	PEER_CONNECTING,
	PEER_GREETING,
	PEER_PROVING,
	PEER_OPEN
};

struct call {
	struct list link; /* peer.calls */
	uint64_t request;
	struct arena *arena;
	struct cond done;
	bool answered;
	struct err *err;
	struct st_reply_msg *out;
};

/* On the stack of the fiber whose request is the first. */
struct batch {
	struct arena *arena;
	struct cl_batch msg;
	uint32_t cap;
	size_t bytes;
};

/* A node has a connection of each kind to an address. */
enum purpose {
	FOR_REQUESTS,
	FOR_URGENT, /* heartbeats and votes */
	FOR_PROBES, /* one that is stuck must hold up nothing else */
	FOR_VISITS  /* st_peer_visit */
};

struct peer {
	uint32_t magic;
	enum peer_state state;
	struct st_node *node;
	struct list link; /* node.peers */
	char *addr;
	enum purpose purpose;
	uint32_t member; /* at the other end, and its process */
	uint8_t cluster[16];
	uint32_t incarnation;
	uint8_t life[ST_LIFE];
	bool introduces; /* introduction.h */
	struct net_conn *net;
	struct cl_dial dial;
	uint64_t dial_until_us; /* the timeout of the attempt */
	bool securing;          /* the attempt has begun TLS */
	uint64_t securing_us;   /* and when */
	uint32_t refusals;      /* since the connection was last open */
	uint64_t next_dial_us;
	struct cond changed;
	uint64_t heard_us; /* when the last frame came */
	uint64_t beat_us;  /* the round trip of the last heartbeat */
	struct list calls;
	struct batch *batch; /* that is being gathered, or NULL */
	uint8_t own_nonce[CL_NONCE];
	uint8_t nonce[CL_NONCE];
	struct cl_credentials credentials;
	/* To renew its connection, a peer opens its twin, and the two then
	 * exchange their roles. */
	struct cl_renewal renewal;
	struct peer *twin;  /* NULL before the first renewal */
	bool standby;       /* it takes no new calls */
	bool renewing;      /* a fiber is opening this standby */
	char why_text[256]; /* it closed */
	char why_code[6];
};

static void
fail_calls(struct peer *p)
{
	struct list *at;

	while ((at = list_pop(&p->calls))) {
		struct call *c = LIST_ENTRY(at, struct call, link);

		c->err = ERR(c->arena, ERRCODE_CONNECTION_FAILURE,
		    "connection to node %s ended: %s", p->addr, p->why_text);
		c->answered = true;
		cond_broadcast(&c->done);
	}
}

static void
ended(struct peer *p, const char *why)
{
	size_t len = strlen(why);

	if (len >= sizeof p->why_text)
		len = sizeof p->why_text - 1;
	memcpy(p->why_text, why, len);
	p->why_text[len] = 0;
	memcpy(p->why_code, ERRCODE_CONNECTION_FAILURE, 6);
	p->net = NULL;
	p->batch = NULL;
	p->state = PEER_CLOSED;
	fail_calls(p);
	cond_broadcast(&p->changed);
}

static void
drop(struct peer *p, const char *why)
{
	if (p->net)
		net_close(p->node->world, p->net);
	ended(p, why);
}

/* Drops a connection that another route might repair. */
static void
drop_route(struct peer *p, const char *why)
{
	cl_route_failed(p->node->router, p->addr);
	drop(p, why);
}

/* A wrong key or certificate stays wrong, and each attempt costs both nodes a
 * TLS handshake. During the pause, calls fail as if the other node were down.
 */
static void
count_refusal(struct peer *p)
{
	if (p->refusals)
		p->next_dial_us = world_mono_us(p->node->world) +
				  (REFUSED_US << (p->refusals - 1));
	p->refusals += p->refusals <= REFUSED_DOUBLINGS;
}

static void
send(struct peer *p, struct arena *a, uint64_t request, enum cl_msg_kind kind,
    const void *msg)
{
	st_send(p->node, p->net, a, request, 0, kind, msg);
}

static void
greet(struct peer *p)
{
	struct st_node *n = p->node;
	struct arena *a = arena_new(n->arena, "hello");
	bool as_member = n->id.known && p->purpose != FOR_VISITS;
	struct cl_hello h = {
	    .role = as_member ? CL_PEER_MEMBER : CL_PEER_JOINER,
	    .id = as_member ? n->id.member : 0,
	    .incarnation = n->id.incarnation,
	    .format_min = CL_FORMAT,
	    .format_max = CL_FORMAT,
	    .level = n->conf.level};

	if (n->id.known)
		h.life = str_of(n->life, ST_LIFE);
	if (n->id.known)
		h.cluster = str_of(n->id.cluster, sizeof n->id.cluster);
	cl_keyring_nonce(st_keyring(n), n->world, p->own_nonce);
	h.nonce = str_of(p->own_nonce, CL_NONCE);
	p->state = PEER_GREETING;
	send(p, a, 0, CL_MSG_HELLO, &h);
	arena_free(a);
}

/* The attempt now outlasts the calls that wait for it. Otherwise no handshake
 * could take longer than a heartbeat waits. The connection has its own limit.
 */
static void
securing_ev(void *owner)
{
	struct peer *p = TAKE(struct peer, owner, PEER_MAGIC);

	p->securing = true;
	p->securing_us = world_mono_us(p->node->world);
	p->dial_until_us = WORLD_FOREVER;
}

static void
opened_ev(void *owner)
{
	struct peer *p = TAKE(struct peer, owner, PEER_MAGIC);
	uint64_t now = world_mono_us(p->node->world);

	/* A node that was slow in TLS is slow in the greeting too. */
	if (p->securing)
		p->dial_until_us =
		    now + 2 * NET_CONNECT_US + 2 * (now - p->securing_us);
	if (p->dial.state == CL_DIAL_THROUGH)
		greet(p);
	else
		cl_dial_opened(&p->dial, p->net);
}

static struct err *
err_of_fail(struct arena *a, const struct cl_fail *f)
{
	struct err *e = ERR(a, "XX000", "%.*s", STR_FMT(f->message));

	if (f->sqlstate.len == 5)
		memcpy(e->sqlstate, f->sqlstate.p, 5);
	if (f->detail.len)
		err_detail(e, "%.*s", STR_FMT(f->detail));
	if (f->hint.len)
		err_hint(e, "%.*s", STR_FMT(f->hint));
	return e;
}

static struct err *
on_welcome(struct peer *p, struct arena *a, const struct cl_welcome *w)
{
	struct st_node *n = p->node;
	uint8_t proof[CL_PROOF];
	struct cl_prove prove;

	if (w->nonce.len != CL_NONCE || w->format != CL_FORMAT ||
	    w->cluster.len != sizeof p->cluster)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed WELCOME");
	memcpy(p->nonce, w->nonce.p, CL_NONCE);
	p->introduces =
	    p->purpose != FOR_VISITS && st_introduces(n, w->id, w->level);
	TRY(p->introduces
		? st_life_check_member(n, a, w->id, w->life)
		: st_life_check(n, a, w->id, w->incarnation, w->life));
	p->member = w->id;
	memcpy(p->cluster, w->cluster.p, sizeof p->cluster);
	p->incarnation = w->incarnation;
	memcpy(p->life, w->life.p, ST_LIFE);
	p->credentials.via_key = p->dial.key;
	p->credentials.key = cl_keyring_recognize(
	    st_keyring(n), p->own_nonce, p->nonce, w->proof);
	if (!p->credentials.key)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "the other node does not know the cluster key");
	TRY(st_twin_check(n, a, str_c(p->addr), w));
	cl_proof(p->credentials.key->bytes, 'c', p->own_nonce, p->nonce, proof);
	prove.proof = str_of(proof, CL_PROOF);
	p->state = PEER_PROVING;
	if (p->introduces) {
		struct cl_introduce own = st_introduction(n, a, w->id);

		own.proof = prove.proof;
		send(p, a, 0, CL_MSG_INTRODUCE, &own);
		return NULL;
	}
	/* PROVE would make the other node record this process. */
	if (n->id.known && !n->introduced && p->purpose != FOR_VISITS)
		return ERR(
		    a, ERRCODE_CANNOT_CONNECT_NOW, "this node is starting");
	send(p, a, 0, CL_MSG_PROVE, &prove);
	return NULL;
}

static struct err *
handshake(struct peer *p, struct arena *a, const struct cl_frame *f)
{
	void *msg;

	TRY(cl_msg_decode(a, f->kind, f->body, &msg));
	if (f->kind == CL_MSG_FAIL) {
		struct err *e = err_of_fail(a, msg);

		if (err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE))
			st_life_refused(p->node, e->message);
		return e;
	}
	if (p->state == PEER_GREETING && f->kind == CL_MSG_WELCOME)
		return on_welcome(p, a, msg);
	if (p->state == PEER_PROVING &&
	    f->kind == (p->introduces ? CL_MSG_INTRODUCE : CL_MSG_READY)) {
		if (p->introduces)
			TRY(st_introduction_take(p->node, a, p->member, msg));
		else if (p->purpose != FOR_VISITS)
			st_life_met(p->node, p->member, p->incarnation,
			    str_of(p->life, ST_LIFE));
		p->state = PEER_OPEN;
		p->refusals = 0;
		cond_broadcast(&p->changed);
		return NULL;
	}
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "frame of kind %u in the handshake", f->kind);
}

struct answer {
	struct arena *arena;
	struct err *malformed;
	struct cl_frame frame;
	void *msg;
};

/* A net_decoder. */
static void *
decode_answer(struct arena *a, struct str bytes)
{
	struct answer *in = NEW(a, struct answer);

	in->arena = a;
	in->malformed = st_frame_decode(a, bytes, &in->frame, &in->msg);
	return in;
}

/* Gives the answer's arena to its caller, or frees it. */
static void
on_answer(struct peer *p, const struct answer *in)
{
	const struct cl_frame *f = &in->frame;

	LIST_FOREACH(at, &p->calls)
	{
		struct call *c = LIST_ENTRY(at, struct call, link);

		if (c->request != f->request)
			continue;
		list_del(&c->link);
		c->out->kind = f->kind;
		c->out->catalog = f->catalog;
		c->out->stamp = f->stamp;
		c->out->incarnation = p->incarnation;
		c->out->msg = in->msg;
		arena_adopt(c->arena, in->arena);
		if (!in->msg)
			c->err = cl_msg_decode(
			    c->arena, f->kind, f->body, &c->out->msg);
		if (!c->err && f->kind == CL_MSG_FAIL)
			c->err = err_of_fail(c->arena, c->out->msg);
		c->answered = true;
		cond_broadcast(&c->done);
		return;
	}
	/* Its caller gave up: late answers are dropped. */
	arena_free(in->arena);
}

static void
take_frame(struct peer *p, struct str bytes)
{
	struct answer *in =
	    net_decode(p->node->world, p->net, bytes, decode_answer);
	struct arena *a = in->arena;
	struct err *e = in->malformed;

	p->heard_us = world_mono_us(p->node->world);
	if (!e)
		st_clock_observe(p->node, in->frame.stamp);
	if (!e && p->state == PEER_OPEN) {
		on_answer(p, in);
		return;
	}
	if (!e)
		e = handshake(p, a, &in->frame);
	if (e) {
		LOG(p->node->world, st_refusal_log_level(e), "peer", "refused",
		    "addr=%s why=\"%s\"", p->addr, e->message);
		drop(p, e->message);
		/* A refusal in the handshake tells more than a lost
		 * connection. */
		memcpy(p->why_code, e->sqlstate, 6);
		if (err_is(e, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION))
			count_refusal(p);
	}
	arena_free(a);
}

static void
frame_ev(void *owner, struct str bytes)
{
	struct peer *p = TAKE(struct peer, owner, PEER_MAGIC);
	struct arena *a;
	struct err *e;

	if (p->dial.state == CL_DIAL_THROUGH) {
		take_frame(p, bytes);
		return;
	}
	a = arena_new(p->node->arena, "frame");
	e = cl_dial_frame(&p->dial, a, p->net, bytes);
	if (e && err_is(e, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION))
		count_refusal(p);
	if (e)
		drop_route(p, e->message);
	else if (p->dial.state == CL_DIAL_THROUGH)
		greet(p);
	arena_free(a);
}

static void
closed_ev(void *owner, const char *why)
{
	struct peer *p = TAKE(struct peer, owner, PEER_MAGIC);

	if (p->state != PEER_OPEN)
		cl_route_failed(p->node->router, p->addr);
	if (p->state != PEER_OPEN && p->securing)
		count_refusal(p);
	ended(p, why ? why : "closed");
}

static const struct net_events events = {
    .opened = opened_ev,
    .frame = frame_ev,
    .closed = closed_ev,
    .securing = securing_ev,
};

/* ---- routes ---- */

static const struct cl_catalog *
catalog_ev(void *owner)
{
	return TAKE(struct st_node, owner, ST_NODE_MAGIC)->catalog.snap;
}

static bool
reaches_ev(void *owner, const struct cl_member *m)
{
	struct st_node *n = TAKE(struct st_node, owner, ST_NODE_MAGIC);

	return m->id != n->id.member && st_link_alive(n, m->id) &&
	       !st_link_get(n, m->id)->beat_failed;
}

static void
rerouted_ev(void *owner, const char *addr)
{
	struct st_node *n = TAKE(struct st_node, owner, ST_NODE_MAGIC);

	LIST_FOREACH(at, &n->peers)
	{
		struct peer *p = LIST_ENTRY(at, struct peer, link);

		if (p->state != PEER_CLOSED && strcmp(p->addr, addr) == 0)
			drop(p, "the route has changed");
	}
}

static bool
calls_back_ev(void *owner, const char *addr)
{
	return st_callback_is_offered(
	    TAKE(struct st_node, owner, ST_NODE_MAGIC), str_c(addr));
}

static struct cl_router *
router_of(struct st_node *n)
{
	if (!n->router) {
		n->router = NEW(n->arena, struct cl_router);
		*n->router = (struct cl_router){.world = n->world,
		    .arena = n->arena,
		    .keyring = cl_keyring_or(n->arena, n->conf.key),
		    .cluster = n->id.cluster,
		    .owner = n,
		    .catalog = catalog_ev,
		    .reaches = reaches_ev,
		    .rerouted = rerouted_ev,
		    .calls_back = calls_back_ev};
	}
	return n->router;
}

struct cl_keyring *
st_keyring(struct st_node *n)
{
	return router_of(n)->keyring;
}

uint32_t
st_peer_via(struct st_node *n, struct str addr)
{
	return cl_route_via(router_of(n), addr);
}

/* ---- connecting ---- */

static struct peer *
peer_new(struct st_node *n, struct str addr, enum purpose purpose)
{
	struct peer *p = NEW(n->arena, struct peer);

	p->magic = PEER_MAGIC;
	p->node = n;
	p->addr = arena_cstr(n->arena, addr);
	p->purpose = purpose;
	cond_init(&p->changed, n->world);
	list_init(&p->calls);
	list_push(&n->peers, &p->link);
	return p;
}

static struct peer *
find_or_make(struct st_node *n, struct str addr, enum purpose purpose)
{
	LIST_FOREACH(at, &n->peers)
	{
		struct peer *p = LIST_ENTRY(at, struct peer, link);

		if (p->purpose == purpose && !p->standby &&
		    str_eq(str_c(p->addr), addr))
			return p;
	}
	return peer_new(n, addr, purpose);
}

/* Another fiber may open the connection during the wait. */
static struct err *
take_callback(struct peer *p, struct arena *a, uint64_t deadline_us)
{
	struct st_node *n = p->node;
	uint64_t until = world_mono_us(n->world) + DETOUR_US;

	if (!st_callback_await(
		n, str_c(p->addr), until < deadline_us ? until : deadline_us)) {
		cl_route_failed(n->router, p->addr);
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "could not connect to node %s: it does not call back",
		    p->addr);
	}
	if (p->state == PEER_CLOSED) {
		p->net = st_callback_take(n, str_c(p->addr), &events, p);
		p->dial = (struct cl_dial){.state = CL_DIAL_THROUGH};
		p->credentials = cl_credentials_begin(n->world);
		greet(p);
	}
	return NULL;
}

/* As cond_wait, but the deadline also comes when the `watched` member (0: none)
 * falls silent. It may return WAKE_EVENT without a signal. A member that was
 * silent before is the caller's last resort, and gets the whole time. */
static enum wake
await_member(
    struct st_node *n, struct cond *c, uint32_t watched, uint64_t deadline_us)
{
	uint64_t next = world_mono_us(n->world) + WATCH_US;
	enum wake w;

	if (!watched || next >= deadline_us ||
	    !st_member_addr(n, watched).len || st_link_silenced(n, watched) ||
	    mutate("silenced_node_polled"))
		return cond_wait(c, deadline_us);
	w = cond_wait(c, next);
	return w == WAKE_DEADLINE && !st_link_silenced(n, watched) ? WAKE_EVENT
								   : w;
}

static struct err *
connect_peer(
    struct peer *p, struct arena *a, uint32_t watched, uint64_t deadline_us)
{
	struct st_node *n = p->node;
	bool pauses = world_mono_us(n->world) < p->next_dial_us;

	/* Like a failed connect, this lets other fibers run. */
	if (pauses && p->state == PEER_CLOSED)
		(void)cond_wait(&p->changed, world_mono_us(n->world) + 1000);
	if (!pauses && p->state == PEER_CLOSED &&
	    st_peer_via(n, str_c(p->addr)) == CL_VIA_CALLBACK)
		TRY(take_callback(p, a, deadline_us));
	if (!pauses && p->state == PEER_CLOSED) {
		const char *addr =
		    cl_dial_begin(&p->dial, router_of(n), a, p->addr);
		struct err *e;

		p->credentials = cl_credentials_begin(n->world);
		p->securing = false;
		e = net_connect(n->world, a, addr, &events, p, &p->net);
		if (e) {
			cl_route_failed(n->router, p->addr);
			return e;
		}
		p->dial_until_us = p->dial.state == CL_DIAL_THROUGH
				       ? 0
				       : world_mono_us(n->world) + DETOUR_US;
		p->state = PEER_CONNECTING;
	}
	while (p->state != PEER_OPEN) {
		if (p->state == PEER_CLOSED)
			return ERR(a, p->why_code,
			    "could not connect to node %s: %s", p->addr,
			    p->why_text);
		if (await_member(n, &p->changed, watched, deadline_us) ==
		    WAKE_EVENT)
			continue;
		if (world_mono_us(n->world) >= p->dial_until_us)
			drop_route(p, "the handshake timed out");
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "could not connect to node %s: timed out", p->addr);
	}
	return NULL;
}

/* Leases and votes are not to wait behind entries: they have a connection of
 * their own. */
static enum purpose
purpose_of(enum cl_msg_kind kind)
{
	if (kind == CL_MSG_PROBE)
		return FOR_PROBES;
	return kind == CL_MSG_BEAT || kind == CL_MSG_VOTE ||
		       kind == CL_MSG_CANVASS
		   ? FOR_URGENT
		   : FOR_REQUESTS;
}

/* ---- renewing connections ---- */

/* The old connection stays in use unless the new one opens. */
static void
renew_fiber(void *arg)
{
	struct peer *next = TAKE(struct peer, arg, PEER_MAGIC), *p = next->twin;
	struct st_node *n = p->node;
	struct arena *a = arena_new(n->arena, "renewal");

	if (n->state == ST_NODE_SERVING &&
	    !connect_peer(next, a, 0, world_mono_us(n->world) + RENEW_US) &&
	    p->state == PEER_OPEN && p->member == next->member) {
		next->renewal = p->renewal;
		next->beat_us = p->beat_us;
		next->standby = false;
		p->standby = true;
	}
	next->renewing = false;
	arena_free(a);
	st_background_end(n);
}

static void
renew_if_due(struct peer *p)
{
	struct st_node *n = p->node;

	if ((p->twin && (p->twin->renewing || p->twin->state != PEER_CLOSED)) ||
	    !cl_renewal_begin(&p->renewal, &p->credentials, st_keyring(n),
		world_mono_us(n->world)))
		return;
	if (!p->twin) {
		p->twin = peer_new(n, str_c(p->addr), p->purpose);
		p->twin->twin = p;
		p->twin->standby = true;
	}
	p->twin->renewing = true;
	st_background(n, "renew connection", renew_fiber, p->twin);
}

void
st_peers_review(struct st_node *n)
{
	LIST_FOREACH(at, &n->peers)
	{
		struct peer *p = LIST_ENTRY(at, struct peer, link);

		if (p->state == PEER_CLOSED)
			continue;
		if (cl_credentials_revoked(&p->credentials, st_keyring(n)))
			drop(p, "its cluster key was removed");
		else if (p->standby && !p->renewing && list_empty(&p->calls))
			drop(p, "the connection was replaced");
		else if (!p->standby && p->state == PEER_OPEN &&
			 p->purpose != FOR_VISITS)
			renew_if_due(p);
	}
}

/* ---- batches ---- */

/* False: there is no room for it. */
static bool
batch_add(
    struct batch *b, uint64_t request, enum cl_msg_kind kind, const void *msg)
{
	size_t size = cl_msg_size(kind, msg);
	struct buf body;

	if (b->msg.n_requests == CL_BATCH_MAX ||
	    b->bytes + size > CL_BATCH_BYTES)
		return false;
	buf_init(&body, b->arena);
	buf_reserve(&body, size);
	cl_msg_encode(&body, kind, msg);
	b->bytes += size;
	b->msg.requests = arena_more(b->arena, b->msg.requests,
	    b->msg.n_requests, &b->cap, sizeof *b->msg.requests);
	b->msg.requests[b->msg.n_requests++] =
	    (struct cl_request){request, (uint16_t)kind, buf_view(&body)};
	return true;
}

/* A transaction asks all its groups at once, each in a fiber: what those that
 * are ready to run have for this peer goes in one frame. */
static void
send_batched(struct peer *p, const struct call *c, enum cl_msg_kind kind,
    const void *msg)
{
	struct batch b = {.arena = c->arena};

	if (p->batch && batch_add(p->batch, c->request, kind, msg))
		return;
	p->batch = &b;
	fiber_yield(p->node->world);
	if (p->batch == &b)
		p->batch = NULL;
	if (c->answered)
		return; /* the connection has ended, for all of them */
	if (!b.msg.n_requests || !batch_add(&b, c->request, kind, msg))
		send(p, c->arena, c->request, kind, msg);
	if (b.msg.n_requests)
		send(p, c->arena, 0, CL_MSG_BATCH, &b.msg);
}

/* ---- calls ---- */

/* A request for the catalog may rightly be unanswered for long, so heartbeats
 * decide when to give it up. Otherwise a node without a vote would miss the
 * catalog's changes for that long after a partition. The steps of a commit hold
 * locks meanwhile, and can be repeated at the next leader. */
static bool
is_watched(enum cl_msg_kind kind)
{
	return kind == CL_MSG_CATALOG_GET || kind == CL_MSG_PREPARE ||
	       kind == CL_MSG_RESOLVE || kind == CL_MSG_RESOLVE_ALL ||
	       kind == CL_MSG_OUTCOME_GET || kind == CL_MSG_PRECOMPUTE;
}

/* Whether the connection has reached a member that advertises another address.
 * An outdated DNS record does that, and only a new connection resolves the name
 * again. */
static bool
is_misdirected(const struct peer *p)
{
	struct str advertised = st_member_addr(p->node, p->member);

	if (p->member == p->node->id.member)
		return true;
	return p->introduces && advertised.len &&
	       !str_eq(advertised, str_c(p->addr));
}

/* `member`: who must answer there; 0: anybody. */
static struct err *
call_at(struct peer *p, struct arena *a, uint32_t member, enum cl_msg_kind kind,
    const void *msg, uint64_t deadline_us, struct st_reply_msg *out)
{
	struct st_node *n = p->node;
	struct call c = {.arena = a, .out = out};
	uint64_t sent_us;

	memset(out, 0, sizeof *out);
	/* It was invited by this connection, and has joined since. */
	if (member && !p->member && p->state == PEER_OPEN)
		drop(p, "the other node had not joined a cluster");
	TRY(connect_peer(p, a, is_watched(kind) ? member : 0, deadline_us));
	/* A member that lost its disk may be there again as another one: what
	 * it says must not count for who it was. */
	if (member && p->member != member) {
		if (is_misdirected(p) && !mutate("name_resolved_once"))
			drop(p, "the address leads to another node");
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "the node at %s is node %u, not node %u", p->addr,
		    p->member, member);
	}
	sent_us = world_mono_us(n->world);
	cond_init(&c.done, n->world);
	c.request = ++n->next_request;
	list_push(&p->calls, &c.link);
	if (kind == CL_MSG_PREPARE || kind == CL_MSG_RESOLVE)
		send_batched(p, &c, kind, msg);
	else
		send(p, a, c.request, kind, msg);
	while (!c.answered) {
		if (await_member(n, &c.done, is_watched(kind) ? p->member : 0,
			deadline_us) == WAKE_EVENT)
			continue;
		if (c.answered)
			break;
		list_del(&c.link);
		/* Nothing at all came: the other end may have forgotten this
		 * connection without our being told.  The next call makes
		 * another. */
		if (p->state == PEER_OPEN && p->heard_us < sent_us &&
		    (!is_watched(kind) ||
			world_mono_us(n->world) >= deadline_us))
			drop_route(p, "silent");
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "node %s did not answer in time", p->addr);
	}
	if (kind == CL_MSG_BEAT && !c.err) {
		uint64_t us = world_mono_us(n->world) - sent_us + 1;

		cl_route_timed(n->router, p->addr, us, p->beat_us);
		p->beat_us = us;
	}
	return c.err;
}

struct err *
st_peer_call(struct st_node *n, struct arena *a, struct str addr,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reply_msg *out)
{
	return call_at(find_or_make(n, addr, purpose_of(kind)), a, 0, kind, msg,
	    deadline_us, out);
}

bool
st_peer_greet(
    struct st_node *n, struct arena *a, struct str addr, uint64_t deadline_us)
{
	struct peer *p = find_or_make(n, addr, FOR_REQUESTS);

	return !connect_peer(p, a, 0, deadline_us) && p->introduces;
}

struct err *
st_peer_visit(struct st_node *n, struct arena *a, struct str addr,
    uint64_t deadline_us, struct st_visit *out)
{
	struct peer *p = find_or_make(n, addr, FOR_VISITS);
	struct st_reply_msg reply;
	struct err *e = call_at(p, a, 0, CL_MSG_ADDRESSES_GET,
	    &(struct cl_addresses_get){0}, deadline_us, &reply);

	drop(p, "the visit is over");
	TRY(e);
	if (reply.kind != CL_MSG_ADDRESSES)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "unexpected answer to ADDRESSES_GET");
	*out = (struct st_visit){p->member, reply.msg};
	return NULL;
}

struct err *
st_peer_cluster(struct st_node *n, struct arena *a, struct str addr,
    uint64_t deadline_us, uint8_t cluster[16])
{
	struct peer *p = find_or_make(n, addr, FOR_REQUESTS);

	TRY(connect_peer(p, a, 0, deadline_us));
	if (!p->member) {
		drop(p, "the other node had not joined a cluster");
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "node %s is not yet part of a cluster", p->addr);
	}
	memcpy(cluster, p->cluster, sizeof p->cluster);
	return NULL;
}

/* The catalog says it; a node that has none yet, and may need this member to
 * get one, goes where the member was met. */
static struct str
member_addr(const struct st_node *n, uint32_t member)
{
	struct str addr = st_member_addr(n, member);

	if (addr.len)
		return addr;
	LIST_FOREACH(at, &n->peers)
	{
		const struct peer *p = LIST_ENTRY(at, struct peer, link);

		if (p->member == member && p->purpose != FOR_VISITS)
			return str_c(p->addr);
	}
	return STR("");
}

struct err *
st_member_call(struct st_node *n, struct arena *a, uint32_t member,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reply_msg *out)
{
	struct str addr = member_addr(n, member);

	memset(out, 0, sizeof *out);
	if (!addr.len)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "the address of member %u is not known", member);
	return call_at(find_or_make(n, addr, purpose_of(kind)), a, member, kind,
	    msg, deadline_us, out);
}

void
st_peers_close(struct st_node *n)
{
	if (n->state > ST_NODE_SERVING)
		cl_router_close(router_of(n));
	st_callbacks_close(n);
	LIST_FOREACH(at, &n->peers)
	{
		struct peer *p = LIST_ENTRY(at, struct peer, link);

		if (p->state != PEER_CLOSED)
			drop(p, "this node closed its connections");
	}
}
