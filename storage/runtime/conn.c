#include "storage/runtime/conn.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/secret_list.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/forward.h"
#include "storage/runtime/frames.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/life.h"
#include "storage/runtime/peer.h"

#define CONN_MAGIC 0x5354434eu
/* From accept to the end of the handshake, which follows that of TLS. */
#define HELLO_MAX_US (NET_CONNECT_MAX_US + 20000000u)
/* Unsent answers above which no more requests are read. */
#define BACKLOG_MAX (16u << 20)
/* Installations have sized storage.connections_max for gateways with this many
 * threads. Further threads, up to 32 by default, get their own allowance. */
#define COUNTED_THREADS 8u
#define EXTRA_FACTOR    3u

enum conn_state { CONN_GREETED, CONN_WELCOMED, CONN_OPEN, CONN_CLOSED };

/* Why a connection is not read from; it is read when none holds. */
#define PAUSE_REQUESTS 1u
#define PAUSE_BACKLOG  2u
#define PAUSE_STOPPING 4u

struct st_conn {
	uint32_t magic;
	enum conn_state state;
	struct st_node *node;
	struct net_conn *net; /* NULL once closed */
	struct arena *arena;
	struct list link; /* node.conns */
	const char *peer;
	uint8_t role;
	uint32_t id;
	uint32_t level;       /* the feature level of the caller's build */
	uint32_t incarnation; /* of a member */
	uint8_t life[ST_LIFE];
	bool of_extra_thread; /* beyond COUNTED_THREADS */
	bool uncounted;       /* is among n_uncounted_conns */
	bool introduces;      /* introduction.h */
	uint8_t caller_nonce[CL_NONCE];
	uint8_t own_nonce[CL_NONCE];
	const struct cl_cluster_key *key; /* NULL before the WELCOME */
	uint32_t n_requests;
	unsigned paused;
	uint64_t heard_us; /* by world_watch_us */
	struct timer timer;
	struct st_forward *forward; /* NULL unless it is a detour */
	uint32_t offered_to;        /* a member (callback.h), or 0 */
};

static void
move(struct st_conn *c, enum conn_state to)
{
	static const bool allowed[4][4] = {
	    [CONN_GREETED] = {[CONN_WELCOMED] = true, [CONN_CLOSED] = true},
	    [CONN_WELCOMED] = {[CONN_OPEN] = true, [CONN_CLOSED] = true},
	    [CONN_OPEN] = {[CONN_CLOSED] = true},
	};

	ASSERT(allowed[c->state][to]);
	c->state = to;
}

static void
pause_for(struct st_conn *c, unsigned reason, bool on)
{
	unsigned was = c->paused;

	c->paused = on ? was | reason : was & ~reason;
	if (c->net && !was != !c->paused)
		net_pause(c->node->world, c->net, c->paused != 0);
}

static void
free_if_over(struct st_conn *c)
{
	if (c->state != CONN_CLOSED || c->n_requests)
		return;
	list_del(&c->link);
	c->magic = 0;
	arena_free(c->arena);
}

/* The network side is gone or not wanted any more. */
static void
end(struct st_conn *c)
{
	struct st_node *n = c->node;

	if (c->state == CONN_CLOSED)
		return;
	move(c, CONN_CLOSED);
	if (c->forward)
		st_forward_close(c->forward);
	timer_clear(n->world, &c->timer);
	c->net = NULL;
	n->n_conns--;
	n->n_uncounted_conns -= c->uncounted;
	metric_set(M_NODE_CONNECTIONS, n->n_conns);
	free_if_over(c);
}

static void
drop(struct st_conn *c)
{
	struct net_conn *net = c->net;

	if (!net)
		return;
	net_close(c->node->world, net);
	end(c);
}

static void
give_up(struct st_conn *c, const char *why)
{
	LOG(c->node->world, LOG_WARN, "conn", "closed", "peer=%s why=\"%s\"",
	    c->peer, why);
	drop(c);
}

/* ---- frames out ---- */

static struct str
cut(const char *s, size_t max)
{
	struct str v = str_c(s);

	if (v.len > max)
		v.len = max;
	return v;
}

/* A FAIL message from an error. */
static void
fail_of(const struct err *e, struct cl_fail *f)
{
	*f = (struct cl_fail){.sqlstate = cut(e->sqlstate, 5),
	    .message = cut(e->message, CL_TEXT_MAX),
	    .detail = cut(e->detail, CL_TEXT_MAX),
	    .hint = cut(e->hint, CL_TEXT_MAX)};
}

static void
send_fail(struct st_conn *c, uint64_t request, const struct err *e)
{
	struct arena *a = arena_new(c->arena, "failure");
	struct cl_fail f;

	fail_of(e, &f);
	if (c->net)
		st_send(c->node, c->net, a, request, CL_FLAG_REPLY, CL_MSG_FAIL,
		    &f);
	arena_free(a);
}

/* Returns the timestamp for a reply to a gateway. The gateway takes it as a
 * bound for the commits that the reply reveals, so exceptions are noted. */
static cl_stamp
stamp_for_gateway(const struct st_conn *c, enum cl_msg_kind kind)
{
	struct st_node *n = c->node;
	cl_stamp stamp = st_clock_for_gateways(n);

	if (!st_reply_reveals(kind))
		return stamp;
	st_audience_note(&n->audience, c->life, world_mono_us(n->world));
	if (stamp < n->newest_write)
		n->audience.understated = n->newest_write;
	return stamp;
}

void
st_reply(struct st_request *r, enum cl_msg_kind kind, const void *msg)
{
	struct st_conn *c = r->conn;
	bool busy = r->node->overloaded && c->role == CL_PEER_GATEWAY &&
		    c->level >= CL_FEATURE_PROGRESS;
	struct cl_frame head = {.kind = (uint16_t)kind,
	    .flags = CL_FLAG_REPLY | (busy ? CL_FLAG_BUSY : 0),
	    .request = r->frame.request};

	if (!c->net) {
		metric_inc(M_NODE_DROPPED);
		return;
	}
	head.stamp = c->role == CL_PEER_GATEWAY ? stamp_for_gateway(c, kind)
						: st_now(r->node);
	st_send_stamped(r->node, c->net, r->arena, head, msg);
	if (net_backlog(r->node->world, c->net) > BACKLOG_MAX)
		pause_for(c, PAUSE_BACKLOG, true);
}

void
st_reply_err(struct st_request *r, const struct err *e)
{
	struct cl_fail f;

	metric_inc(M_NODE_FAILED);
	fail_of(e, &f);
	st_reply(r, CL_MSG_FAIL, &f);
}

/* ---- the handshake ---- */

static struct err *
check_hello(struct st_conn *c, struct arena *a, const struct cl_hello *h)
{
	const struct st_node *n = c->node;
	bool greets =
	    n->introduced || n->waits ||
	    (n->bootstrap && h->role == CL_PEER_JOINER) ||
	    (h->role == CL_PEER_MEMBER && st_life_begun(n) &&
		(h->id == n->id.member || st_introduces(n, h->id, h->level)));

	if (h->format_min > CL_FORMAT || h->format_max < CL_FORMAT)
		return err_hint(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"this node uses version %u of the cluster protocol, "
			"but the connecting program supports versions %u to %u",
			(unsigned)CL_FORMAT, (unsigned)h->format_min,
			(unsigned)h->format_max),
		    "Upgrade the older of the two programs.");
	if (h->role < CL_PEER_MEMBER || h->role > CL_PEER_JOINER ||
	    h->nonce.len != CL_NONCE)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed HELLO");
	/* With the incarnation of the process before, it would be taken for a
	 * copy of that one's directory. */
	if (!greets || (n->state > ST_NODE_SERVING && !n->offers_locks))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW, "%s",
		    n->introduced ? "this node is shutting down"
		    : n->id.known ? "this node is starting"
				  : "this node is not yet part of a cluster");
	if (n->withdrawn && h->role == CL_PEER_GATEWAY)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node is sick; SHOW CLUSTER gives the cause");
	if (n->conf.offer && h->role != CL_PEER_JOINER)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node only offers its data to a recovery");
	/* A member stops when it gets this SQLSTATE. */
	if (h->role == CL_PEER_MEMBER && h->cluster.len &&
	    str_eq(h->cluster, n->predecessor))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the cluster of member %u " ST_LIFE_REPLACED, h->id);
	if (h->cluster.len && !n->waits &&
	    !str_eq(h->cluster, str_of(n->id.cluster, sizeof n->id.cluster)))
		return err_hint(
		    ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			"this node belongs to another cluster"),
		    "Check the address. One of the nodes may have been "
		    "initialized again with --init.");
	return NULL;
}

/* A gateway of an older build would go on with the last catalog that it could
 * read, and would not enforce privileges. */
static struct err *
check_gateway_level(const struct st_conn *c, struct arena *a)
{
	const struct cl_cluster *cluster;

	if (c->role != CL_PEER_GATEWAY || c->level >= CL_FEATURE_LEVEL)
		return NULL;
	cluster = cl_catalog_cluster(c->node->catalog.snap);
	if (!cluster || cluster->level < CL_FEATURE_PRIVILEGES ||
	    c->level >= cluster->level)
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "the cluster is at feature level %u, but the "
			    "gateway supports only level %u",
			    cluster->level, c->level),
	    "Upgrade the gateway.");
}

static struct err *
on_hello(struct st_conn *c, struct arena *a, const struct cl_frame *f)
{
	struct st_node *n = c->node;
	uint8_t proof[CL_PROOF];
	struct cl_welcome w;
	struct cl_hello *h;
	void *msg;

	TRY(cl_msg_decode(a, f->kind, f->body, &msg));
	h = msg;
	TRY(check_hello(c, a, h));
	c->role = h->role;
	c->id = h->id;
	c->level = h->level;
	c->of_extra_thread =
	    h->role == CL_PEER_GATEWAY && h->incarnation > COUNTED_THREADS;
	TRY(check_gateway_level(c, a));
	if (c->role == CL_PEER_MEMBER) {
		c->introduces = st_introduces(n, h->id, h->level);
		TRY(c->introduces
			? st_life_check_member(n, a, h->id, h->life)
			: st_life_check(n, a, h->id, h->incarnation, h->life));
		c->incarnation = h->incarnation;
	}
	if (h->life.len == ST_LIFE)
		memcpy(c->life, h->life.p, ST_LIFE);
	memcpy(c->caller_nonce, h->nonce.p, CL_NONCE);
	world_random(n->world, c->own_nonce, CL_NONCE);
	c->key = cl_keyring_choose(st_keyring(n), c->caller_nonce);
	cl_proof(c->key->bytes, 's', c->caller_nonce, c->own_nonce, proof);
	w = (struct cl_welcome){
	    .cluster = str_of(n->id.cluster, sizeof n->id.cluster),
	    .id = n->id.member,
	    .incarnation = n->id.incarnation,
	    .format = CL_FORMAT,
	    .level = n->conf.level,
	    .nonce = str_of(c->own_nonce, CL_NONCE),
	    .proof = str_of(proof, CL_PROOF),
	    .life = str_of(n->life, ST_LIFE)};
	move(c, CONN_WELCOMED);
	st_send(n, c->net, a, f->request, CL_FLAG_REPLY, CL_MSG_WELCOME, &w);
	return NULL;
}

static struct err *
check_proof(const struct st_conn *c, struct arena *a, struct str proof)
{
	if (cl_keyring_has(st_keyring(c->node), c->key) &&
	    cl_proof_ok(
		c->key->bytes, 'c', c->caller_nonce, c->own_nonce, proof))
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		"the connecting program does not know the cluster key"),
	    "All programs of a cluster need the same cluster.key_file.");
}

static void
open_conn(struct st_conn *c)
{
	move(c, CONN_OPEN);
	timer_clear(c->node->world, &c->timer);
	LOG(c->node->world, LOG_TRACE, "conn", "open", "peer=%s role=%u id=%u",
	    c->peer, c->role, c->id);
}

static struct err *
on_prove(struct st_conn *c, struct arena *a, const struct cl_frame *f)
{
	struct st_node *n = c->node;
	struct cl_ready ready = {cl_catalog_version(n->catalog.snap)};
	struct str life = str_of(c->life, ST_LIFE);
	void *msg;

	TRY(cl_msg_decode(a, f->kind, f->body, &msg));
	TRY(check_proof(c, a, ((struct cl_prove *)msg)->proof));
	if (c->role == CL_PEER_MEMBER) {
		if (!n->introduced && !n->waits)
			return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "this node is starting");
		TRY(st_life_check(n, a, c->id, c->incarnation, life));
		st_life_met(n, c->id, c->incarnation, life);
	}
	open_conn(c);
	c->uncounted =
	    c->of_extra_thread &&
	    n->n_uncounted_conns < EXTRA_FACTOR * n->conf.connections_max;
	n->n_uncounted_conns += c->uncounted;
	st_send(n, c->net, a, f->request, CL_FLAG_REPLY, CL_MSG_READY, &ready);
	return NULL;
}

/* A refused caller gets the reply too, and draws its own conclusion. */
static struct err *
on_introduce(struct st_conn *c, struct arena *a, const struct cl_frame *f)
{
	struct st_node *n = c->node;
	struct cl_introduce own = st_introduction(n, a, c->id);
	struct err *e;
	void *msg;

	TRY(cl_msg_decode(a, f->kind, f->body, &msg));
	TRY(check_proof(c, a, ((struct cl_introduce *)msg)->proof));
	e = st_introduction_take(n, a, c->id, msg);
	own.tentative = e != NULL;
	if (!e)
		open_conn(c);
	st_send(
	    n, c->net, a, f->request, CL_FLAG_REPLY, CL_MSG_INTRODUCE, &own);
	return e;
}

enum log_level
st_refusal_log_level(const struct err *e)
{
	return err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ? LOG_TRACE : LOG_WARN;
}

static void
handshake(struct st_conn *c, const struct cl_frame *f)
{
	struct arena *a = arena_new(c->arena, "handshake");
	struct err *e;

	if (c->state == CONN_GREETED && f->kind == CL_MSG_HELLO)
		e = on_hello(c, a, f);
	else if (c->state == CONN_WELCOMED && f->kind == CL_MSG_PROVE)
		e = on_prove(c, a, f);
	else if (c->state == CONN_WELCOMED && f->kind == CL_MSG_INTRODUCE &&
		 c->introduces)
		e = on_introduce(c, a, f);
	else
		e = ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "frame of kind %u before the handshake is over", f->kind);
	if (!e) {
		arena_free(a);
		return;
	}
	send_fail(c, f->request, e);
	LOG(c->node->world, st_refusal_log_level(e), "conn", "refused",
	    "peer=%s why=\"%s\"", c->peer, e->message);
	arena_free(a);
	drop(c);
}

/* ---- requests ---- */

static void
request_fiber(void *arg)
{
	struct st_request *r = arg;
	struct st_conn *c = r->conn;
	struct st_node *n = r->node;

	n->hooks->serve(r);
	arena_free(r->arena);
	ASSERT(c->magic == CONN_MAGIC && c->n_requests > 0);
	c->n_requests--;
	if (c->n_requests < n->conf.requests_max / 2 + 1)
		pause_for(c, PAUSE_REQUESTS, false);
	free_if_over(c);
	if (--n->n_requests == 0)
		cond_broadcast(&n->idle);
}

/* The request has its frame, in a root arena. */
static void
start_request(struct st_conn *c, struct st_request *r)
{
	struct st_node *n = c->node;

	arena_adopt(c->arena, r->arena);
	r->conn = c;
	r->node = n;
	r->deadline_us = world_mono_us(n->world) + n->conf.statement_timeout_us;
	c->n_requests++;
	n->n_requests++;
	metric_inc(M_NODE_REQUESTS);
	if (c->n_requests >= n->conf.requests_max)
		pause_for(c, PAUSE_REQUESTS, true);
	fiber_spawn(n->world, "request", FIBER_STACK_NODE, request_fiber, r);
}

void
st_request_unpack(struct st_request *r, const struct cl_request *one)
{
	struct arena *a = arena_new(NULL, "request");
	struct st_request *inner = NEW(a, struct st_request);

	inner->arena = a;
	inner->frame = r->frame;
	inner->frame.request = one->id;
	inner->frame.kind = one->kind;
	inner->frame.body = arena_str(a, one->body);
	start_request(r->conn, inner);
}

/* Returns false if it has closed the connection because of `e`. */
static bool
admit_frame(struct st_conn *c, const struct cl_frame *f, const struct err *e)
{
	if (e) {
		metric_inc(M_NET_REFUSED);
		send_fail(c, 0, e);
		give_up(c, e->message);
		return false;
	}
	st_clock_observe(c->node, f->stamp);
	c->heard_us = world_watch_us(c->node->world);
	return true;
}

static void
take_greeting(struct st_conn *c, struct str bytes)
{
	struct arena *a = arena_new(c->node->arena, "frame");
	struct cl_frame f;

	if (admit_frame(c, &f, cl_frame_read(a, bytes, &f)))
		handshake(c, &f);
	arena_free(a);
}

struct arrival {
	struct err *malformed;
	struct st_request request;
};

/* A net_decoder. A message can take much more memory than its bytes, so this is
 * only for callers that have authenticated. */
static void *
decode_request(struct arena *a, struct str bytes)
{
	struct arrival *in = NEW(a, struct arrival);
	struct st_request *r = &in->request;

	r->arena = a;
	in->malformed = st_frame_decode(a, bytes, &r->frame, &r->msg);
	return in;
}

static void
take_request(struct st_conn *c, struct str bytes)
{
	struct arrival *in =
	    net_decode(c->node->world, c->net, bytes, decode_request);
	struct st_request *r = &in->request;

	if (!admit_frame(c, &r->frame,
		in->malformed ? in->malformed
			      : check_gateway_level(c, r->arena))) {
		arena_free(r->arena);
	} else if (r->frame.flags & CL_FLAG_REPLY) {
		give_up(c, "received a reply without a request");
		arena_free(r->arena);
	} else {
		start_request(c, r);
	}
}

static void
frame_ev(void *owner, struct str bytes)
{
	struct st_conn *c = TAKE(struct st_conn, owner, CONN_MAGIC);

	if (c->forward)
		st_forward_frame(c->forward, bytes);
	else if (c->state == CONN_OPEN)
		take_request(c, bytes);
	else
		take_greeting(c, bytes);
}

static void
closed_ev(void *owner, const char *why)
{
	struct st_conn *c = TAKE(struct st_conn, owner, CONN_MAGIC);

	LOG(c->node->world, LOG_TRACE, "conn", "gone", "peer=%s why=\"%s\"",
	    c->peer, why ? why : "");
	end(c);
}

static void
drained_ev(void *owner)
{
	struct st_conn *c = TAKE(struct st_conn, owner, CONN_MAGIC);

	pause_for(c, PAUSE_BACKLOG, false);
	if (c->forward)
		st_forward_drained(c->forward);
}

static void
silent_ev(void *arg)
{
	give_up(
	    TAKE(struct st_conn, arg, CONN_MAGIC), "the handshake timed out");
}

static const struct net_events events = {
    .frame = frame_ev,
    .closed = closed_ev,
    .drained = drained_ev,
};

/* Returns NULL if it has closed the connection. */
static struct st_conn *
accept_conn(struct st_node *n, struct net_conn *net)
{
	struct arena *a = arena_new(n->arena, "connection");
	struct st_conn *c = NEW(a, struct st_conn);

	c->magic = CONN_MAGIC;
	c->state = CONN_GREETED;
	c->node = n;
	c->net = net;
	c->arena = a;
	c->peer = arena_strdup(a, net_peer(n->world, net));
	list_push(&n->conns, &c->link);
	n->n_conns++;
	metric_set(M_NODE_CONNECTIONS, n->n_conns);
	net_adopt(n->world, net, &events, c);
	if (n->n_conns - n->n_uncounted_conns > n->conf.connections_max) {
		give_up(c, "too many connections");
		return NULL;
	}
	timer_set(n->world, &c->timer, world_mono_us(n->world) + HELLO_MAX_US,
	    silent_ev, c);
	return c;
}

static void
accept_ev(void *owner, struct net_conn *net)
{
	(void)accept_conn(TAKE(struct st_node, owner, ST_NODE_MAGIC), net);
}

void
st_conn_accept_callback(
    struct st_node *n, struct net_conn *net, uint32_t member, struct str frame)
{
	struct st_conn *c = accept_conn(n, net);

	if (!c)
		return;
	c->offered_to = member;
	take_greeting(c, frame);
}

bool
st_conns_have_callback(const struct st_node *n, uint32_t member)
{
	LIST_FOREACH(at, &n->conns)
	if (LIST_ENTRY(at, struct st_conn, link)->offered_to == member)
		return true;
	return false;
}

bool
st_request_abandoned(const struct st_request *r)
{
	return r->conn->state == CONN_CLOSED;
}

uint32_t
st_request_member(const struct st_request *r)
{
	return r->conn->role == CL_PEER_MEMBER ? r->conn->id : 0;
}

uint32_t
st_request_gateway(const struct st_request *r)
{
	return r->conn->role == CL_PEER_GATEWAY ? r->conn->id : 0;
}

uint64_t
st_request_alone_us(const struct st_request *r)
{
	return world_mono_us(r->node->world) -
	       st_audience_others_us(&r->node->audience, r->conn->life);
}

uint64_t
st_gateway_heard_us(struct st_node *n, uint32_t gateway)
{
	uint64_t last = 0;

	LIST_FOREACH(at, &n->conns)
	{
		const struct st_conn *c = LIST_ENTRY(at, struct st_conn, link);

		if (c->role != CL_PEER_GATEWAY || c->id != gateway)
			continue;
		/* This node is the one that does not read. */
		if (c->state == CONN_OPEN && c->paused)
			return world_watch_us(n->world);
		if (c->heard_us > last)
			last = c->heard_us;
	}
	return last;
}

void
st_conn_malformed(struct st_request *r, const char *why)
{
	metric_inc(M_NET_REFUSED);
	if (r->conn->net)
		give_up(r->conn, why);
}

void
st_conns_pause(struct st_node *n)
{
	LIST_FOREACH(at, &n->conns)
	pause_for(LIST_ENTRY(at, struct st_conn, link), PAUSE_STOPPING, true);
}

void
st_conns_close_before(struct st_node *n, uint32_t member, uint32_t incarnation)
{
	LIST_FOREACH_SAFE(at, &n->conns)
	{
		struct st_conn *c = LIST_ENTRY(at, struct st_conn, link);

		if (c->state == CONN_OPEN && c->role == CL_PEER_MEMBER &&
		    c->id == member && c->incarnation < incarnation)
			drop(c);
	}
}

void
st_conns_close(struct st_node *n)
{
	LIST_FOREACH_SAFE(at, &n->conns)
	drop(LIST_ENTRY(at, struct st_conn, link));
}

void
st_conns_close_gateways(struct st_node *n)
{
	LIST_FOREACH_SAFE(at, &n->conns)
	{
		struct st_conn *c = LIST_ENTRY(at, struct st_conn, link);

		if (c->role == CL_PEER_GATEWAY)
			drop(c);
	}
}

void
st_conns_close_revoked(struct st_node *n, uint64_t *generation)
{
	const struct cl_keyring *keyring = st_keyring(n);
	uint64_t now = cl_keyring_keys(keyring)->generation;

	if (*generation == now || mutate("removed_key_stays_connected"))
		return;
	*generation = now;
	LIST_FOREACH_SAFE(at, &n->conns)
	{
		struct st_conn *c = LIST_ENTRY(at, struct st_conn, link);

		if (c->state == CONN_OPEN && !cl_keyring_has(keyring, c->key))
			give_up(c, "its cluster key was removed");
	}
}

void
st_conns_count_keys(const struct st_node *n, struct cl_secret_list *list)
{
	LIST_FOREACH(at, &n->conns)
	{
		const struct st_conn *c = LIST_ENTRY(at, struct st_conn, link);

		if (c->state == CONN_OPEN)
			cl_secret_list_count(list, c->key);
	}
}

static void
forward_ended_ev(void *arg)
{
	drop(TAKE(struct st_conn, arg, CONN_MAGIC));
}

/* The reply to another request would reach the connection's next user. */
static struct err *
check_alone(const struct st_request *r)
{
	const struct st_conn *c = r->conn;

	if (!c->net || c->forward || c->n_requests > 1)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "a request of kind %u must be the only one of its "
		    "connection",
		    r->frame.kind);
	return NULL;
}

struct err *
st_conn_release(struct st_request *r, struct net_conn **out)
{
	TRY(check_alone(r));
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	pause_for(r->conn, r->conn->paused, false);
	*out = r->conn->net;
	end(r->conn);
	return NULL;
}

struct err *
st_conn_forward(
    struct st_request *r, struct str addr, bool calls_back, bool *unreachable)
{
	struct st_conn *c = r->conn;

	TRY(check_alone(r));
	c->forward = NEW(c->arena, struct st_forward);
	*c->forward = (struct st_forward){.world = r->node->world,
	    .caller = c->net,
	    .ended = forward_ended_ev,
	    .arg = c};
	TRY(calls_back
		? st_forward_take(c->forward, r->arena, r->node, addr)
		: st_forward_open(c->forward, r->arena, addr, unreachable));
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

struct listener {
	struct list link;
	struct net_listener *net;
};

struct err *
st_node_listen(struct st_node *n, struct arena *a)
{
	char *list = arena_strdup(n->arena, n->conf.listen), *save = NULL;

	for (char *s = strtok_r(list, ", ", &save); s;
	     s = strtok_r(NULL, ", ", &save)) {
		struct listener *l = NEW(n->arena, struct listener);

		TRY(net_listen(n->world, a, s, accept_ev, n, &l->net));
		list_push(&n->listeners, &l->link);
		LOG(n->world, LOG_INFO, "node", "listen", "addr=%s", s);
	}
	return NULL;
}

void
st_node_unlisten(struct st_node *n)
{
	struct list *at;

	while ((at = list_pop(&n->listeners)))
		net_unlisten(
		    n->world, LIST_ENTRY(at, struct listener, link)->net);
}
