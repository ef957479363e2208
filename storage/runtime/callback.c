#include "storage/runtime/callback.h"

#include "cluster/detour.h"
#include "storage/runtime/introduction.h"

#define SPARES 8u
/* An idle connection can die unnoticed, so the receiver closes a spare one
 * after this time. The other end waits twice as long. */
#define SPARE_US 5000000u
/* Offers go on for so long after the last need. */
#define LINGER_US 10000000u
#define POLL_US   5000u

struct spare {
	struct pair *pair;
	struct net_conn *net; /* NULL: the entry is free */
	struct timer timer;
	struct cl_dial dial; /* of an offered one */
};

/* The spare connections between this node and one member. */
struct pair {
	struct st_node *node;
	uint32_t member;
	uint64_t offer_until_us;
	struct cl_callback request;
	struct spare offered[SPARES], received[SPARES];
};

static struct pair *
find_pair(const struct st_node *n, uint32_t member)
{
	return n->callbacks ? map_get(n->callbacks, MAP_KEY(&member)) : NULL;
}

static struct pair *
pair_of(struct st_node *n, uint32_t member)
{
	struct pair *p = find_pair(n, member);

	if (p)
		return p;
	if (!n->callbacks)
		n->callbacks = map_new(n->arena);
	p = NEW(n->arena, struct pair);
	p->node = n;
	p->member = member;
	p->request.member = n->id.member;
	for (unsigned i = 0; i < SPARES; i++)
		p->offered[i].pair = p->received[i].pair = p;
	map_put(n->callbacks, MAP_KEY(&p->member), p);
	return p;
}

static struct net_conn *
vacate(struct spare *s)
{
	struct net_conn *net = s->net;

	timer_clear(s->pair->node->world, &s->timer);
	s->net = NULL;
	return net;
}

static void
close_spare(void *arg)
{
	struct spare *s = arg;

	if (s->net)
		net_close(s->pair->node->world, vacate(s));
}

static void
expire_in(struct spare *s, uint64_t us)
{
	struct world *w = s->pair->node->world;

	timer_set(w, &s->timer, world_mono_us(w) + us, close_spare, s);
}

static void
closed_ev(void *owner, const char *why)
{
	(void)why;
	(void)vacate(owner);
}

void
st_callbacks_close(struct st_node *n)
{
	void *v;

	for (size_t at = 0;
	     n->callbacks && map_next(n->callbacks, &at, NULL, &v);) {
		struct pair *p = v;

		for (unsigned i = 0; i < SPARES; i++) {
			close_spare(&p->offered[i]);
			close_spare(&p->received[i]);
		}
	}
}

/* ---- at the node that cannot be called ---- */

static void
offer_opened_ev(void *owner)
{
	struct spare *s = owner;

	cl_dial_opened(&s->dial, s->net);
}

static void
offer_frame_ev(void *owner, struct str bytes)
{
	struct spare *s = owner;
	struct pair *p = s->pair;
	struct arena *a = arena_new(p->node->arena, "callback");

	if (s->dial.state == CL_DIAL_THROUGH)
		st_conn_accept_callback(p->node, vacate(s), p->member, bytes);
	else if (cl_dial_frame(&s->dial, a, s->net, bytes))
		close_spare(s);
	arena_free(a);
}

static void
open_spare(struct spare *s)
{
	static const struct net_events events = {.opened = offer_opened_ev,
	    .frame = offer_frame_ev,
	    .closed = closed_ev};
	struct st_node *n = s->pair->node;
	struct arena *a = arena_new(n->arena, "callback");
	const char *addr = arena_cstr(a, st_member_addr(n, s->pair->member));

	ASSERT(n->router);
	cl_dial_ask(&s->dial, n->router, CL_MSG_CALLBACK, &s->pair->request);
	if (net_connect(n->world, a, addr, &events, s, &s->net))
		s->net = NULL;
	else
		expire_in(s, 2 * SPARE_US);
	arena_free(a);
}

void
st_callback_offer(struct st_node *n, uint32_t member, bool blocked)
{
	struct pair *p = blocked ? pair_of(n, member) : find_pair(n, member);
	uint64_t now = world_mono_us(n->world);

	if (!p || n->state != ST_NODE_SERVING)
		return;
	if (blocked || st_conns_have_callback(n, member))
		p->offer_until_us = now + LINGER_US;
	for (unsigned i = 0; i < SPARES && now < p->offer_until_us; i++)
		if (!p->offered[i].net)
			open_spare(&p->offered[i]);
}

/* ---- at the node that wants to call ---- */

static void
unasked_frame_ev(void *owner, struct str bytes)
{
	(void)bytes;
	close_spare(owner);
}

/* The sender knows the cluster key. The handshake of the connection's user
 * verifies which member it is. */
struct err *
st_callback_serve(struct st_request *r, void *msg)
{
	static const struct net_events events = {
	    .frame = unasked_frame_ev, .closed = closed_ev};
	const struct cl_callback *m = msg;
	struct st_node *n = r->node;
	bool wanted =
	    n->state == ST_NODE_SERVING && st_member_addr(n, m->member).len;

	for (unsigned i = 0; wanted && i < SPARES; i++) {
		struct spare *s = &pair_of(n, m->member)->received[i];

		if (s->net)
			continue;
		TRY(st_conn_release(r, &s->net));
		net_adopt(n->world, s->net, &events, s);
		/* They must not all be missing at the same time. */
		expire_in(s, SPARE_US - i * (SPARE_US / 2 / SPARES));
		return NULL;
	}
	return ERR(r->arena, ERRCODE_CONNECTION_FAILURE,
	    "this node takes no further connection of node %u", m->member);
}

static struct spare *
find_received(const struct st_node *n, struct str addr)
{
	void *v;

	for (size_t at = 0;
	     n->callbacks && map_next(n->callbacks, &at, NULL, &v);) {
		struct pair *p = v;

		for (unsigned i = 0; i < SPARES; i++)
			if (p->received[i].net &&
			    str_eq(st_member_addr(n, p->member), addr))
				return &p->received[i];
	}
	return NULL;
}

bool
st_callback_is_offered(struct st_node *n, struct str addr)
{
	return find_received(n, addr) != NULL;
}

bool
st_callback_await(struct st_node *n, struct str addr, uint64_t deadline_us)
{
	while (!find_received(n, addr)) {
		uint64_t next = world_mono_us(n->world) + POLL_US;

		if (n->state != ST_NODE_SERVING || next > deadline_us ||
		    fiber_sleep(n->world, next) == WAKE_CANCEL)
			return false;
	}
	return true;
}

struct net_conn *
st_callback_take(struct st_node *n, struct str addr,
    const struct net_events *ev, void *owner)
{
	struct spare *s = find_received(n, addr);

	ASSERT(s);
	net_adopt(n->world, s->net, ev, owner);
	return vacate(s);
}
