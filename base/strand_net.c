/* The frame connections of a strand.
 *
 * Its owner holds a proxy, and one thread has the real connection (net_real.c).
 * Events go from that thread to the turns, and orders the other way. Each side
 * collects its own without the lock, and publishes them in one step:
 *
 *   thread: received --> arrived --> delivering: turn
 *   turn:   staged   --> ordered --> taken:      thread
 *
 * The thread frees the proxy when it takes the order to close. */
#include <event2/buffer.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/metrics.h"
#include "base/strand_int.h"

#define PROXY_MAGIC 0x50525859u
/* The thread stops reading above so many bytes that the owner has not seen. */
#define UNREAD_MAX (256u << 10)

enum {
	EVENT_ACCEPTED = 1,
	EVENT_OPENED = 2,
	EVENT_DRAINED = 4,
	EVENT_CLOSED = 8
};
enum { ORDER_CONNECT = 1, ORDER_ACCEPT = 2, ORDER_CLOSE = 4 };

/* Events or orders at one stage, with whole frames. */
struct parcel {
	struct list link;
	unsigned flags;
	struct evbuffer *frames;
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
	char why[128];                    /* constant from EVENT_CLOSED on */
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
	bool paused, dead;
	/* The thread's. */
	struct parcel received, taken;
	int fd; /* until ORDER_ACCEPT, or -1 */
	struct net_conn *real;
	size_t in_real; /* the part of `unsent` that the real connection has */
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
pass_on(struct parcel *from, struct list *queue, struct parcel *to)
{
	ASSERT(evbuffer_add_buffer(to->frames, from->frames) == 0);
	enqueue(queue, to, from->flags);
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
	struct parcel *parcels[] = PARCELS(p);

	p->magic = PROXY_MAGIC;
	p->arena = a;
	p->fd = -1;
	for (size_t i = 0; i < sizeof parcels / sizeof(struct parcel *); i++) {
		parcels[i]->frames = evbuffer_new();
		ASSERT(parcels[i]->frames);
	}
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
		evbuffer_free(parcels[i]->frames);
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
opened_ev(void *arg)
{
	report(arg, EVENT_OPENED);
}

static void
frame_ev(void *arg, struct str frame)
{
	struct proxy *p = arg;

	ASSERT(evbuffer_add(p->received.frames, frame.p, frame.len) == 0);
	p->unread += frame.len;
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

static const struct net_events real_events = {
    .opened = opened_ev, .frame = frame_ev, .closed = closed_ev};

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
carry_out(struct proxy *p)
{
	unsigned orders = p->taken.flags;
	size_t n = evbuffer_get_length(p->taken.frames);

	p->taken.flags = 0;
	if (orders & (ORDER_CONNECT | ORDER_ACCEPT))
		open_real(p);
	if (p->real && n > 0) {
		p->in_real += n;
		real_net_send_all(p->real, p->taken.frames);
	}
	evbuffer_drain(p->taken.frames, n);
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

/* Returns false if frames are left for the next turn. */
static bool
deliver_frames(struct proxy *p)
{
	struct evbuffer *in = p->delivering.frames;
	size_t len;

	for (int n = 0; !p->dead && !p->paused && (len = real_frame_length(in));
	     n++) {
		const char *frame;

		if (n == REAL_FRAMES_PER_TURN)
			return false;
		frame = (char *)evbuffer_pullup(in, (ev_ssize_t)len);
		ASSERT(frame);
		p->ev->frame(p->owner, str_of(frame, len));
		evbuffer_drain(in, len);
		p->unread -= len;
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

static void
op_send(struct net_conn *c, struct str frame)
{
	struct proxy *p = proxy_of(c);

	metric_inc(M_NET_FRAMES_OUT);
	metric_add(M_NET_BYTES_OUT, frame.len);
	ASSERT(evbuffer_add(p->staged.frames, frame.p, frame.len) == 0);
	if (atomic_fetch_add(&p->unsent, frame.len) + frame.len >
	    NET_BACKLOG_HIGH)
		p->over = true;
	order(p, 0);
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
