/* The frame connections of a strand.
 *
 * Its owner holds a proxy, and one thread has the real connection (net_real.c).
 * Events go from that thread to the turns, and orders the other way. Each side
 * collects its own without the lock, and publishes them in one step:
 *
 *   thread: received --> arrived --> delivering: turn
 *   turn:   staged   --> ordered --> taken:      thread
 *
 * Frames pass through these stages by pointer. The thread copies, decodes and
 * seals them (net_codec.h), so that the turns need not.
 *
 * The thread frees the proxy when it takes the order to close. */
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/strand_int.h"

#define PROXY_MAGIC 0x50525859u
/* The thread stops reading when the frames that the owner has not seen take
 * this much memory. */
#define UNREAD_MAX (512u << 10)

enum {
	EVENT_ACCEPTED = 1,
	EVENT_OPENED = 2,
	EVENT_DRAINED = 4,
	EVENT_CLOSED = 8,
	EVENT_SECURING = 16
};
enum { ORDER_CONNECT = 1, ORDER_ACCEPT = 2, ORDER_CLOSE = 4 };

/* A frame on its way. Each incoming one has its own arena. Those that one turn
 * sends on a connection share an arena, which belongs to the last of them. */
struct packet {
	struct packet *next;
	struct arena *arena; /* a root, or NULL */
	size_t len;
	union {
		net_sealer *seal; /* outgoing; may be NULL */
		net_decoder
		    *decoder; /* incoming: has made `decoded`, or NULL */
	};
	void *decoded;
	uint8_t bytes[];
};

/* Events or orders at one stage, with whole frames. */
struct parcel {
	struct list link;
	unsigned flags;
	struct packet *first, *last;
};

struct strand_listener {
	struct strand *strand;
	struct listener *listener; /* the first thread's */
	struct net_security security;
	/* The turn's; NULL once it has stopped listening. */
	void (*accept_ev)(void *owner, struct net_conn *c);
	void *owner;
};

struct proxy {
	uint32_t magic;
	struct arena *arena; /* a root */
	struct strand_thread *thread;
	const char *peer;
	struct strand_listener *listener; /* NULL if it connects */
	net_decoder *_Atomic decoder; /* that the owner used last, or NULL */
	atomic_size_t unsent, unread;
	atomic_bool over;      /* the owner waits for `drained` */
	atomic_bool throttled; /* by UNREAD_MAX */
	/* The lock's. */
	struct list link;
	struct parcel arrived, ordered;
	/* The turn's. */
	struct parcel delivering, staged;
	const struct net_events *ev;
	void *owner;
	struct packet
	    *offered; /* in a `frame` event, until the owner takes it */
	bool paused, dead;
	/* The thread's. */
	struct parcel received, taken;
	int fd; /* until ORDER_ACCEPT, or -1 */
	struct net_conn *real;
	size_t in_real; /* the part of `unsent` that the real connection has */
	char why[128];  /* constant from EVENT_CLOSED on */
};

#define PARCELS(p)                                                             \
	{                                                                      \
		&(p)->arrived, &(p)->ordered, &(p)->delivering, &(p)->staged,  \
		    &(p)->received, &(p)->taken                                \
	}

static struct proxy *
proxy_of(const struct net_conn *c)
{
	struct proxy *p = TAKE(struct proxy, (void *)(uintptr_t)c, PROXY_MAGIC);

	ASSERT(strand_is_entered(p->thread->strand));
	return p;
}

static void
enqueue(struct list *queue, struct parcel *x, unsigned flags)
{
	x->flags |= flags;
	if (!list_linked(&x->link))
		list_push(queue, &x->link);
}

static void
append(struct parcel *to, struct packet *first, struct packet *last)
{
	*(to->first ? &to->last->next : &to->first) = first;
	to->last = last;
}

static struct packet *
add_packet(struct parcel *to, struct arena *a, size_t len)
{
	struct packet *k = arena_alloc_raw(a, sizeof *k + len);

	*k = (struct packet){.arena = a, .len = len};
	append(to, k, k);
	return k;
}

static struct packet *
pop_packet(struct parcel *from)
{
	struct packet *k = from->first;

	if (k)
		from->first = k->next;
	return k;
}

static void
pass_on(struct parcel *from, struct list *queue, struct parcel *to)
{
	if (from->first)
		append(to, from->first, from->last);
	enqueue(queue, to, from->flags);
	from->first = NULL;
	from->flags = 0;
}

/* ---- birth and death ---- */

/* The threads take accepted connections in rotation, so that those of one
 * gateway get different ones; and likewise the others. */
static struct proxy *
proxy_new(struct strand *s, bool accepted)
{
	struct arena *a = arena_new(NULL, "connection");
	struct proxy *p = NEW(a, struct proxy);

	p->magic = PROXY_MAGIC;
	p->arena = a;
	p->fd = -1;
	pthread_mutex_lock(&s->lock);
	p->thread = &s->threads[++s->n_made[accepted] % s->n_threads];
	list_push(&s->conns, &p->link);
	pthread_mutex_unlock(&s->lock);
	return p;
}

static void
proxy_free(struct proxy *p)
{
	struct strand *s = p->thread->strand;
	struct parcel *parcels[] = PARCELS(p);

	pthread_mutex_lock(&s->lock);
	list_del(&p->link);
	list_del(&p->arrived.link);
	pthread_mutex_unlock(&s->lock);
	list_del(&p->received.link);
	for (size_t i = 0; i < sizeof parcels / sizeof(struct parcel *); i++)
		for (struct packet *k; (k = pop_packet(parcels[i]));)
			arena_free(k->arena);
	if (p->fd >= 0)
		close(p->fd);
	p->magic = 0;
	arena_free(p->arena);
}

void
strand_net_free(struct strand *s)
{
	while (!list_empty(&s->conns))
		proxy_free(LIST_ENTRY(s->conns.next, struct proxy, link));
}

/* ---- the thread's side ---- */

static void
report(struct proxy *p, unsigned events)
{
	enqueue(&p->thread->received, &p->received, events);
	strand_post_visit(p->thread);
}

static void
securing_ev(void *arg)
{
	report(arg, EVENT_SECURING);
}

static void
opened_ev(void *arg)
{
	report(arg, EVENT_OPENED);
}

static void
frame_ev(void *arg, struct str frame)
{
	struct proxy *p = arg;
	struct packet *k =
	    add_packet(&p->received, arena_new(NULL, "frame"), frame.len);

	memcpy(k->bytes, frame.p, frame.len);
	k->decoder = p->decoder;
	if (k->decoder)
		k->decoded = k->decoder(k->arena, str_of(k->bytes, k->len));
	p->unread += arena_bytes(k->arena);
	report(p, 0);
}

static void
closed_ev(void *arg, const char *why)
{
	struct proxy *p = arg;

	p->real = NULL;
	(void)snprintf(p->why, sizeof p->why, "%s", why);
	report(p, EVENT_CLOSED);
}

static void
flushed_ev(void *arg)
{
	struct proxy *p = arg;
	size_t left = real_net_backlog(p->real);

	p->unsent -= p->in_real - left;
	p->in_real = left;
	if (p->over && p->unsent < NET_BACKLOG_HIGH / 2)
		report(p, EVENT_DRAINED);
}

static const struct net_events real_events = {.opened = opened_ev,
    .frame = frame_ev,
    .closed = closed_ev,
    .securing = securing_ev};

static void
open_real(struct proxy *p)
{
	struct world *loop = p->thread->loop;

	if (p->listener) {
		p->real = real_net_accept(loop, p->fd, p->listener->security);
		p->fd = -1;
		real_net_adopt(p->real, &real_events, p);
	} else {
		ASSERT(!real_net_connect(
		    loop, NULL, p->peer, &real_events, p, &p->real));
	}
	real_net_on_flush(p->real, flushed_ev);
}

static void
send_packet(struct proxy *p, struct packet *k)
{
	if (k->seal)
		k->seal(k->bytes, k->len);
	p->in_real += k->len;
	real_net_send(p->real, str_of(k->bytes, k->len));
}

static void
carry_out(struct proxy *p)
{
	unsigned orders = p->taken.flags;

	p->taken.flags = 0;
	if (orders & (ORDER_CONNECT | ORDER_ACCEPT))
		open_real(p);
	for (struct packet *k; (k = pop_packet(&p->taken));) {
		if (p->real)
			send_packet(p, k);
		arena_free(k->arena);
	}
	if (orders & ORDER_CLOSE) {
		if (p->real)
			real_net_close(p->real);
		proxy_free(p);
	} else if (p->real && p->throttled && p->unread <= UNREAD_MAX / 2) {
		p->throttled = false;
		real_net_pause(p->real, false);
	}
}

void
strand_net_carry_out(struct strand_thread *t)
{
	struct list taken, *l;

	list_init(&taken);
	pthread_mutex_lock(&t->strand->lock);
	while ((l = list_pop(&t->orders))) {
		struct proxy *p = LIST_ENTRY(l, struct proxy, ordered.link);

		pass_on(&p->ordered, &taken, &p->taken);
	}
	pthread_mutex_unlock(&t->strand->lock);
	while ((l = list_pop(&taken)))
		carry_out(LIST_ENTRY(l, struct proxy, taken.link));
}

/* A delivery follows, and ends the pause when the owner has caught up. */
static void
throttle(struct proxy *p)
{
	if (!p->real || p->unread <= UNREAD_MAX)
		return;
	p->throttled = true;
	real_net_pause(p->real, true);
}

void
strand_net_publish_events(struct strand_thread *t)
{
	struct list *l;

	if (list_empty(&t->received))
		return;
	LIST_FOREACH(at, &t->received)
	{
		throttle(LIST_ENTRY(at, struct proxy, received.link));
	}
	pthread_mutex_lock(&t->strand->lock);
	while ((l = list_pop(&t->received))) {
		struct proxy *p = LIST_ENTRY(l, struct proxy, received.link);

		pass_on(&p->received, &t->strand->arrivals, &p->arrived);
	}
	pthread_mutex_unlock(&t->strand->lock);
}

/* On the first thread. The proxy's own thread does not know it yet. */
static void
accepted_ev(void *arg, int fd)
{
	struct strand_listener *l = arg;
	struct strand *s = l->strand;
	struct proxy *p = proxy_new(s, true);

	p->listener = l;
	p->fd = fd;
	p->peer = addr_of_peer(p->arena, fd);
	pthread_mutex_lock(&s->lock);
	enqueue(&s->arrivals, &p->arrived, EVENT_ACCEPTED);
	pthread_mutex_unlock(&s->lock);
	strand_post_visit(s->threads);
}

/* ---- the turn's side ---- */

static void
order(struct proxy *p, unsigned orders)
{
	ASSERT(!p->dead);
	enqueue(&p->thread->strand->staged, &p->staged, orders);
}

static void
die(struct proxy *p)
{
	order(p, ORDER_CLOSE);
	list_del(&p->delivering.link);
	p->dead = true;
}

void
strand_net_publish_orders(struct strand *s)
{
	struct list *l;

	while ((l = list_pop(&s->staged))) {
		struct proxy *p = LIST_ENTRY(l, struct proxy, staged.link);

		pass_on(&p->staged, &p->thread->orders, &p->ordered);
	}
}

void
strand_net_collect(struct strand *s)
{
	struct list *l;

	while ((l = list_pop(&s->arrivals))) {
		struct proxy *p = LIST_ENTRY(l, struct proxy, arrived.link);

		if (!p->dead)
			pass_on(&p->arrived, &s->deliveries, &p->delivering);
	}
}

static void
offer(struct proxy *p)
{
	struct strand_listener *l = p->listener;

	if (l->accept_ev)
		l->accept_ev(l->owner, (struct net_conn *)(void *)p);
	if (!p->dead && !p->ev)
		die(p);
}

static void
deliver_packet(struct proxy *p, struct packet *k)
{
	p->unread -= arena_bytes(k->arena);
	p->offered = k;
	p->ev->frame(p->owner, str_of(k->bytes, k->len));
	if (!p->offered)
		return;
	p->offered = NULL;
	p->decoder = NULL;
	arena_free(k->arena);
}

void *
strand_net_decode(struct net_conn *c, net_decoder *decode)
{
	struct proxy *p = proxy_of(c);
	struct packet *k = p->offered;

	ASSERT(k);
	p->offered = NULL;
	if (k->decoder == decode)
		return k->decoded;
	p->decoder = decode;
	return decode(k->arena, str_of(k->bytes, k->len));
}

/* Returns false if frames are left for the next turn. */
static bool
deliver_frames(struct proxy *p)
{
	for (int n = 0; !p->dead && !p->paused && p->delivering.first; n++) {
		if (n == REAL_FRAMES_PER_TURN)
			return false;
		deliver_packet(p, pop_packet(&p->delivering));
	}
	if (!p->dead && p->throttled && p->unread <= UNREAD_MAX / 2)
		order(p, 0);
	return true;
}

/* A paused owner may be waiting for `drained`, so it learns of the end at once,
 * and loses the frames that it has not read. */
static void
deliver(struct proxy *p)
{
	unsigned events = p->delivering.flags;

	p->delivering.flags = 0;
	if (events & EVENT_ACCEPTED)
		offer(p);
	if (!p->dead && events & EVENT_SECURING && p->ev->securing)
		p->ev->securing(p->owner);
	if (!p->dead && events & EVENT_OPENED)
		p->ev->opened(p->owner);
	if (!p->dead && events & EVENT_DRAINED &&
	    p->unsent < NET_BACKLOG_HIGH / 2 &&
	    atomic_exchange(&p->over, false) && p->ev->drained)
		p->ev->drained(p->owner);
	if (!deliver_frames(p)) {
		enqueue(&p->thread->strand->deliveries, &p->delivering,
		    events & EVENT_CLOSED);
	} else if (!p->dead && events & EVENT_CLOSED) {
		die(p);
		p->ev->closed(p->owner, p->why);
	}
}

void
strand_net_deliver(struct strand *s)
{
	struct list now, *l;

	list_init(&now);
	while ((l = list_pop(&s->deliveries)))
		list_push(&now, l);
	while ((l = list_pop(&now)))
		deliver(LIST_ENTRY(l, struct proxy, delivering.link));
}

/* ---- the functions of net.h ---- */

static struct err *
op_connect(struct world *w, struct arena *a, const char *addr,
    const struct net_events *ev, void *owner, struct net_conn **out)
{
	struct proxy *p = proxy_new(strand_of(w), false);

	(void)a;
	p->peer = arena_strdup(p->arena, addr);
	p->ev = ev;
	p->owner = owner;
	order(p, ORDER_CONNECT);
	*out = (struct net_conn *)(void *)p;
	return NULL;
}

static struct err *
op_listen(struct world *w, struct arena *a, const char *addr,
    void (*accept_ev)(void *owner, struct net_conn *c), void *owner,
    struct net_listener **out)
{
	struct strand *s = strand_of(w);
	struct world *home = strand_home(w);
	struct strand_listener *l = NEW(home->arena, struct strand_listener);

	ASSERT(s->state == STRAND_NEW);
	l->strand = s;
	l->security = real_net_security(addr);
	l->accept_ev = accept_ev;
	l->owner = owner;
	TRY(listener_open(home, a, addr, accepted_ev, l, &l->listener));
	*out = (struct net_listener *)(void *)l;
	return NULL;
}

static void
unlisten_ev(void *listener)
{
	listener_close(listener);
}

static void
op_unlisten(struct net_listener *handle)
{
	struct strand_listener *l = (void *)handle;

	l->accept_ev = NULL;
	world_real_call(l->strand->threads[0].loop, unlisten_ev, l->listener);
}

static void
op_adopt(struct net_conn *c, const struct net_events *ev, void *owner)
{
	struct proxy *p = proxy_of(c);
	bool is_new = !p->ev;

	p->ev = ev;
	p->owner = owner;
	if (is_new)
		order(p, ORDER_ACCEPT);
}

uint8_t *
strand_net_reserve(struct net_conn *c, size_t len)
{
	struct proxy *p = proxy_of(c);
	struct packet *before = p->staged.first ? p->staged.last : NULL;
	struct packet *k = add_packet(&p->staged,
	    before ? before->arena : arena_new(NULL, "frames"), len);

	if (before)
		before->arena = NULL;
	if (atomic_fetch_add(&p->unsent, len) + len > NET_BACKLOG_HIGH)
		p->over = true;
	order(p, 0);
	return k->bytes;
}

void
strand_net_seal_later(
    struct net_conn *c, const uint8_t *frame, net_sealer *seal)
{
	struct parcel *staged = &proxy_of(c)->staged;

	ASSERT(staged->first && staged->last->bytes == frame);
	staged->last->seal = seal;
}

static void
op_send(struct net_conn *c, struct str frame)
{
	memcpy(strand_net_reserve(c, frame.len), frame.p, frame.len);
}

static size_t
op_backlog(const struct net_conn *c)
{
	return proxy_of(c)->unsent;
}

static void
op_pause(struct net_conn *c, bool paused)
{
	struct proxy *p = proxy_of(c);

	ASSERT(!p->dead);
	if (p->paused && !paused)
		enqueue(&p->thread->strand->deliveries, &p->delivering, 0);
	p->paused = paused;
}

static void
op_close(struct net_conn *c)
{
	die(proxy_of(c));
}

static const char *
op_peer(const struct net_conn *c)
{
	return proxy_of(c)->peer;
}

void
strand_net_ops(struct world_ops *ops)
{
	ops->net_connect = op_connect;
	ops->net_listen = op_listen;
	ops->net_unlisten = op_unlisten;
	ops->net_adopt = op_adopt;
	ops->net_send = op_send;
	ops->net_backlog = op_backlog;
	ops->net_pause = op_pause;
	ops->net_close = op_close;
	ops->net_peer = op_peer;
}
