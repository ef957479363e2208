#include <errno.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/real_int.h"
#include "base/tls.h"
#include "base/tls_trust.h"

/*      CONNECTING ------> OPEN
 *           |               |
 *           +----> DEAD <---+
 *
 * CONNECTING covers the name lookup, connect(), the wait for the first bytes
 * of an accepted connection that may be TLS, and the TLS handshake.
 *
 * Dying closes the socket at once; the struct and its buffers go at a later
 * step of the loop, so that callbacks on the way here still find them, and a
 * frame stays readable in the call that closes its connection. */

#define CONN_MAGIC      0x434f4e4eu
#define NET_LIST_MAGIC  0x4e4c5354u
#define HANDSHAKE_BYTES 65536u
/* Pause before looking again at an opening that is too short to tell. */
#define PEEK_AGAIN_US 10000u
/* How often a TLS connection looks whether the TLS files have changed. */
#define TRUST_CHECK_US 1000000u
/* The time that its owner gets to replace a connection to a peer that is no
 * longer trusted, and to receive the outstanding replies. */
#define REPLACE_US 10000000u

enum conn_state { CONN_CONNECTING, CONN_OPEN, CONN_DEAD };

struct net_conn {
	uint32_t magic;
	enum conn_state state;
	struct world *world;
	struct arena *arena;
	const struct net_events *ev;
	void *owner;
	void (*flushed)(void *owner); /* usually NULL */
	const char *peer;
	struct sock sock;
	struct buf early; /* sent while connecting */
	bool paused;
	bool over;         /* the backlog was above the high mark */
	bool flush_posted; /* sends of one turn go out together */
	bool more_posted;
	bool accepted;
	bool heard; /* the peer's first bytes were a frame */
	enum tls_mode tls_mode;
	struct tls_context *tls;
	struct tls_peer *tls_peer; /* once it is open with TLS */
	uint64_t tls_generation; /* of the files that have accepted the peer */
	uint64_t distrusted_us;  /* since when they do not; 0: they do */
	/* connecting */
	struct lookup *lookup;
	struct addrs found;
	int next_addr;
	int fd; /* being connected or peeked at, or -1 */
	uint64_t dialled_us;
	struct event *connect_ev;
	struct timer limit; /* once it is open, for check_trust_ev */
	const char *why;
};

struct net_listener {
	uint32_t magic;
	struct world *world;
	struct arena *arena;
	struct listener *listener;
	void (*accept_ev)(void *owner, struct net_conn *c);
	void *owner;
	struct net_security security;
};

/* ---- death ---- */

static void
stop_connecting(struct net_conn *c)
{
	if (c->lookup)
		addr_lookup_forget(c->lookup);
	c->lookup = NULL;
	if (c->connect_ev)
		event_free(c->connect_ev);
	c->connect_ev = NULL;
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	timer_clear(c->world, &c->limit);
}

static void
release(void *arg)
{
	struct net_conn *c = arg;

	stop_connecting(c);
	sock_close(&c->sock);
}

static void
reap(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	ASSERT(c->state == CONN_DEAD);
	c->magic = 0;
	arena_free(c->arena);
}

static void
die(struct net_conn *c)
{
	ASSERT(c->state != CONN_DEAD);
	if (c->sock.magic)
		sock_stop(&c->sock);
	stop_connecting(c);
	c->state = CONN_DEAD;
	world_post(c->world, reap, c);
}

static void
lost(struct net_conn *c, const char *why)
{
	const struct net_events *ev = c->ev;

	die(c);
	if (ev)
		ev->closed(c->owner, why);
}

static void
refused(struct net_conn *c, enum net_refusal kind, const char *detail)
{
	lost(c, net_tls_refused(c->world, c->peer, c->accepted, kind, detail));
}

/* In TLS 1.3 the connecting side learns only after its own handshake that its
 * certificate was refused. */
static void
sock_failed(struct net_conn *c)
{
	if (c->sock.tls_error && !c->heard)
		refused(c, net_tls_diagnose(&c->sock), c->sock.why);
	else
		lost(c, c->sock.why);
}

void
real_net_close(struct net_conn *c)
{
	ASSERT(c->magic == CONN_MAGIC);
	/* What was sent just before still gets its one chance. */
	if (c->state == CONN_OPEN)
		(void)sock_flush(&c->sock);
	die(c);
}

/* ---- frames in ---- */

/* The length of the next frame; 0 when there are not yet 4 bytes of it. */
static size_t
real_frame_length(struct evbuffer *in)
{
	uint8_t head[4];

	if (evbuffer_copyout(in, head, sizeof head) < 4)
		return 0;
	return (size_t)head[0] | (size_t)head[1] << 8 | (size_t)head[2] << 16 |
	       (size_t)head[3] << 24;
}

static void more_ev(void *arg);

static void
hand_over(struct net_conn *c, size_t len)
{
	const char *p = (char *)evbuffer_pullup(c->sock.in, (ev_ssize_t)len);

	ASSERT(p);
	metric_inc(M_NET_FRAMES_IN);
	metric_add(M_NET_BYTES_IN, len);
	c->ev->frame(c->owner, str_of(p, len));
	if (c->state == CONN_OPEN)
		evbuffer_drain(c->sock.in, len);
}

/* False when the connection died, because the peer speaks TLS and this end
 * does not. */
static bool
check_opening(struct net_conn *c)
{
	uint8_t head[NET_OPENING_BYTES];
	enum net_opening opening;

	ASSERT(evbuffer_copyout(c->sock.in, head, sizeof head) == sizeof head);
	opening = net_opening_of(head, sizeof head);
	c->heard = true;
	if (c->sock.ssl || opening == NET_OPENS_FRAME)
		return true;
	refused(c,
	    opening == NET_OPENS_TLS_HELLO ? NET_PEER_WANTS_TLS
					   : NET_PEER_DEMANDS_TLS,
	    NULL);
	return false;
}

/* False when the connection died. */
static bool
take_frames(struct net_conn *c, int max)
{
	while (c->state == CONN_OPEN && !c->paused && c->ev) {
		size_t len = real_frame_length(c->sock.in);

		if (len == 0 && evbuffer_get_length(c->sock.in) < 4)
			break;
		if (!c->heard && !check_opening(c))
			return false;
		if (len < NET_FRAME_MIN || len > NET_FRAME_MAX) {
			metric_inc(M_NET_REFUSED);
			LOG(c->world, LOG_WARN, "net", "frame-refused",
			    "peer=%s length=%zu", c->peer, len);
			lost(c, "malformed frame");
			return false;
		}
		if (evbuffer_get_length(c->sock.in) < len)
			break;
		if (max-- == 0) {
			if (!c->more_posted)
				world_post(c->world, more_ev, c);
			c->more_posted = true;
			break;
		}
		hand_over(c, len);
	}
	return c->state == CONN_OPEN;
}

static void
update_reading(struct net_conn *c)
{
	sock_reading(&c->sock, !c->paused && !c->more_posted && c->ev);
}

static void
more_ev(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	c->more_posted = false;
	if (take_frames(c, REAL_FRAMES_PER_TURN))
		update_reading(c);
}

static void
readable(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);
	enum sock_result r = c->sock.input;

	if (!take_frames(c, r == SOCK_OK ? REAL_FRAMES_PER_TURN : INT32_MAX))
		return;
	if (r == SOCK_EOF)
		lost(c, "closed by peer");
	else if (r == SOCK_ERROR)
		sock_failed(c);
	else
		update_reading(c);
}

void
real_net_pause(struct net_conn *c, bool paused)
{
	ASSERT(c->magic == CONN_MAGIC && c->state != CONN_DEAD);
	if (c->paused == paused)
		return;
	c->paused = paused;
	if (c->state != CONN_OPEN)
		return;
	/* Frames may be waiting in the buffer. */
	if (!paused && !c->more_posted) {
		c->more_posted = true;
		world_post(c->world, more_ev, c);
	}
	update_reading(c);
}

/* ---- frames out ---- */

size_t
real_net_backlog(const struct net_conn *c)
{
	ASSERT(c->magic == CONN_MAGIC);
	if (c->state == CONN_CONNECTING)
		return c->early.len;
	return c->state == CONN_OPEN ? sock_unsent(&c->sock) : 0;
}

static void
flush(struct net_conn *c)
{
	metric_inc(M_NET_WRITES);
	if (sock_flush(&c->sock) == SOCK_ERROR) {
		sock_failed(c);
		return;
	}
	if (c->flushed)
		c->flushed(c->owner);
	if (c->over && sock_unsent(&c->sock) < NET_BACKLOG_HIGH / 2) {
		c->over = false;
		if (c->ev && c->ev->drained)
			c->ev->drained(c->owner);
	}
}

static void
writable(void *arg)
{
	flush(TAKE(struct net_conn, arg, CONN_MAGIC));
}

static void
flush_ev(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	c->flush_posted = false;
	if (c->state == CONN_OPEN)
		flush(c);
}

static void
post_flush(struct net_conn *c)
{
	if (c->flush_posted)
		return;
	c->flush_posted = true;
	world_post(c->world, flush_ev, c);
}

void
real_net_send(struct net_conn *c, struct str frame)
{
	ASSERT(c->magic == CONN_MAGIC && c->state != CONN_DEAD);
	metric_inc(M_NET_FRAMES_OUT);
	metric_add(M_NET_BYTES_OUT, frame.len);
	if (c->state == CONN_CONNECTING) {
		buf_str(&c->early, frame);
	} else {
		ASSERT(evbuffer_add(c->sock.out, frame.p, frame.len) == 0);
		post_flush(c);
	}
	if (real_net_backlog(c) > NET_BACKLOG_HIGH)
		c->over = true;
}

void
real_net_on_flush(struct net_conn *c, void (*flushed)(void *owner))
{
	c->flushed = flushed;
}

/* ---- changed TLS files ---- */

static void check_trust_ev(void *arg);

/* The checks of all connections share one wakeup of the loop. */
static void
check_trust_later(struct net_conn *c)
{
	uint64_t period = world_mono_us(c->world) / TRUST_CHECK_US;

	timer_set(c->world, &c->limit, (period + 1) * TRUST_CHECK_US,
	    check_trust_ev, c);
}

static void
check_trust_ev(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);
	uint64_t generation = tls_generation(), now = world_mono_us(c->world);
	const char *why = NULL;

	if (generation != c->tls_generation)
		why = tls_peer_check(c->tls_peer, c->tls);
	if (!why) {
		c->tls_generation = generation;
		c->distrusted_us = 0;
	} else if (!c->distrusted_us) {
		c->distrusted_us = now;
	}
	if (why && (c->accepted || now - c->distrusted_us >= REPLACE_US))
		refused(c, NET_PEER_UNTRUSTED, why);
	else
		check_trust_later(c);
}

/* ---- birth ---- */

static struct net_conn *
conn_new(struct world *w)
{
	struct arena *a = arena_new(w->arena, "connection");
	struct net_conn *c = NEW(a, struct net_conn);

	c->magic = CONN_MAGIC;
	c->world = w;
	c->arena = a;
	c->fd = -1;
	c->peer = "";
	c->tls_generation = tls_generation();
	buf_init(&c->early, a);
	arena_cleanup(a, release, c);
	return c;
}

static void secured(void *arg);
static void try_next(struct net_conn *c);

/* From the descriptor of a connection that is being made to its socket. */
static void
take_socket(struct net_conn *c)
{
	if (c->connect_ev)
		event_free(c->connect_ev);
	c->connect_ev = NULL;
	c->sock.readable = readable;
	c->sock.writable = writable;
	c->sock.secured = secured;
	c->sock.arg = c;
	c->sock.bulk = !c->accepted;
	sock_open(&c->sock, c->world, c->fd);
	c->fd = -1;
}

static void
opened(struct net_conn *c)
{
	stop_connecting(c);
	c->state = CONN_OPEN;
	if (c->sock.ssl) {
		c->tls_peer = tls_peer_new(c->arena, c->sock.ssl);
		check_trust_later(c);
	}
	if (c->early.len > 0) {
		evbuffer_add(c->sock.out, c->early.p, c->early.len);
		post_flush(c);
	}
	update_reading(c);
	if (!c->accepted)
		c->ev->opened(c->owner);
}

static void
note_handshake_time(const struct net_conn *c)
{
	if (!c->accepted)
		net_tls_took(c->peer, world_mono_us(c->world) - c->dialled_us);
}

static void
secured(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);
	enum net_refusal kind;

	if (c->sock.input == SOCK_OK) {
		note_handshake_time(c);
		opened(c);
		return;
	}
	kind = net_tls_diagnose(&c->sock);
	/* Only a peer without TLS gets plaintext, never one whose certificate
	 * or whose verdict on ours was bad. */
	if (kind != NET_PEER_HUNG_UP || c->accepted ||
	    c->tls_mode != TLS_OPTIONAL) {
		refused(c, kind, c->sock.why);
		return;
	}
	sock_close(&c->sock);
	c->sock = (struct sock){0};
	c->tls_mode = TLS_OFF;
	c->next_addr--;
	try_next(c);
}

static void
limit_ev(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	if (c->sock.handshaking) {
		note_handshake_time(c);
		refused(c, NET_TLS_FAILED, "timed out");
	} else {
		lost(c, "connect timed out");
	}
}

/* ---- accepting ---- */

static void peek_ev(evutil_socket_t fd, short what, void *arg);

/* Waits for input, or with `pause` for that time. */
static void
peek_later(struct net_conn *c, const struct timeval *pause)
{
	if (c->connect_ev)
		event_free(c->connect_ev);
	c->connect_ev = event_new(
	    world_real_base(c->world), c->fd, pause ? 0 : EV_READ, peek_ev, c);
	ASSERT(c->connect_ev && event_add(c->connect_ev, pause) == 0);
}

/* The connecting side always sends first, which shows whether it uses TLS. */
static void
peek_ev(evutil_socket_t fd, short what, void *arg)
{
	static const struct timeval pause = {0, PEEK_AGAIN_US};
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);
	uint8_t head[NET_OPENING_BYTES];
	ssize_t n = recv(fd, head, sizeof head, MSG_PEEK | MSG_DONTWAIT);
	enum net_opening opening = net_opening_of(head, n > 0 ? (size_t)n : 0);

	(void)what;
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
		lost(c, n == 0 ? "closed by peer" : strerror(errno));
	} else if (opening == NET_OPENS_UNKNOWN) {
		peek_later(c, &pause);
	} else if (opening != NET_OPENS_FRAME) {
		take_socket(c);
		sock_start_tls(&c->sock, c->tls, NULL, HANDSHAKE_BYTES);
	} else if (c->tls_mode == TLS_REQUIRED) {
		net_tls_demand(fd);
		refused(c, NET_PEER_LACKS_TLS, NULL);
	} else {
		take_socket(c);
		opened(c);
	}
}

/* Unix sockets do not leave the machine. */
static enum tls_mode
tls_mode_for(const char *addr)
{
	return addr_is_unix(addr) ? TLS_OFF : tls_process()->cluster_mode;
}

struct net_security
real_net_security(const char *addr)
{
	return (struct net_security){
	    tls_mode_for(addr), tls_process()->cluster};
}

struct net_conn *
real_net_accept(struct world *w, int fd, struct net_security security)
{
	struct net_conn *c = conn_new(w);

	c->state = CONN_CONNECTING;
	c->accepted = true;
	c->fd = fd;
	c->tls_mode = security.mode;
	c->tls = security.tls;
	c->peer = addr_of_peer(c->arena, fd);
	if (c->tls_mode == TLS_OFF) {
		take_socket(c);
		opened(c);
	} else {
		peek_later(c, NULL);
		timer_set(c->world, &c->limit,
		    world_mono_us(c->world) + NET_CONNECT_MAX_US, limit_ev, c);
	}
	return c;
}

/* The owner gets the connection before any handshake, so that its limit on
 * connections covers those that never finish one. */
static void
accepted(void *arg, int fd)
{
	struct net_listener *l = TAKE(struct net_listener, arg, NET_LIST_MAGIC);
	struct net_conn *c = real_net_accept(l->world, fd, l->security);

	l->accept_ev(l->owner, c);
	/* Nobody wanted it. */
	if (c->state != CONN_DEAD && !c->ev)
		die(c);
}

void
real_net_adopt(struct net_conn *c, const struct net_events *ev, void *owner)
{
	ASSERT(c->magic == CONN_MAGIC && c->state != CONN_DEAD);
	c->ev = ev;
	c->owner = owner;
	if (c->state == CONN_OPEN)
		update_reading(c);
}

struct err *
real_net_listen(struct world *w, struct arena *a, const char *addr,
    void (*accept_ev)(void *owner, struct net_conn *c), void *owner,
    struct net_listener **out)
{
	struct arena *own = arena_new(w->arena, "net listener");
	struct net_listener *l = NEW(own, struct net_listener);
	struct err *e;

	l->magic = NET_LIST_MAGIC;
	l->world = w;
	l->arena = own;
	l->accept_ev = accept_ev;
	l->owner = owner;
	l->security = real_net_security(addr);
	e = listener_open(w, a, addr, accepted, l, &l->listener);
	if (e) {
		arena_free(own);
		return e;
	}
	*out = l;
	return NULL;
}

void
real_net_unlisten(struct net_listener *l)
{
	ASSERT(l->magic == NET_LIST_MAGIC);
	listener_close(l->listener);
	l->magic = 0;
	world_post(l->world, arena_free_ev, l->arena);
}

/* ---- connecting ---- */

/* Written before threads start. */
static const char *shortcut_from, *shortcut_to;

void
world_real_shortcut(const char *addr, const char *unix_addr)
{
	ASSERT(addr_is_unix(unix_addr));
	shortcut_from = addr;
	shortcut_to = unix_addr;
}

static void
connected(struct net_conn *c)
{
	char host[ADDR_HOST_MAX];
	const char *port, *why;

	take_socket(c);
	if (c->tls_mode == TLS_OFF) {
		opened(c);
		return;
	}
	why = addr_split(c->peer, host, &port);
	if (why) {
		lost(c, why);
		return;
	}
	timer_set(c->world, &c->limit,
	    c->dialled_us + net_tls_limit_us(c->peer), limit_ev, c);
	sock_start_tls(&c->sock, c->tls, host, HANDSHAKE_BYTES);
	if (c->ev->securing)
		c->ev->securing(c->owner);
}

static void
connect_ev(evutil_socket_t fd, short what, void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);
	socklen_t len = sizeof(int);
	int error = 0;

	(void)what;
	if (getsockopt((int)fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0)
		error = errno;
	if (error == 0) {
		connected(c);
		return;
	}
	c->why = strerror(error);
	try_next(c);
}

/* False with c->why when this address failed at once. */
static bool
start_connect(struct net_conn *c, const struct addr *to)
{
	c->fd = socket(
	    to->ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (c->fd >= 0 &&
	    (connect(c->fd, (const struct sockaddr *)&to->ss, to->len) == 0 ||
		errno == EINPROGRESS)) {
		c->connect_ev = event_new(
		    world_real_base(c->world), c->fd, EV_WRITE, connect_ev, c);
		ASSERT(c->connect_ev && event_add(c->connect_ev, NULL) == 0);
		return true;
	}
	c->why = strerror(errno);
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	return false;
}

static void
try_next(struct net_conn *c)
{
	if (c->connect_ev)
		event_free(c->connect_ev);
	c->connect_ev = NULL;
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	while (c->next_addr < c->found.n)
		if (start_connect(c, &c->found.v[c->next_addr++]))
			return;
	lost(c, c->why ? c->why : "no address");
}

static void
try_first_ev(void *arg)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	if (c->state == CONN_CONNECTING)
		try_next(c);
}

static void
looked_up(void *arg, const struct addrs *found, const char *why)
{
	struct net_conn *c = TAKE(struct net_conn, arg, CONN_MAGIC);

	c->lookup = NULL;
	c->found = *found;
	c->why = why;
	try_next(c);
}

struct err *
real_net_connect(struct world *w, struct arena *a, const char *addr,
    const struct net_events *ev, void *owner, struct net_conn **out)
{
	struct net_conn *c = conn_new(w);

	(void)a; /* what can go wrong is told later, by closed */
	c->state = CONN_CONNECTING;
	c->ev = ev;
	c->owner = owner;
	c->peer = arena_strdup(c->arena, addr);
	if (shortcut_from && strcmp(addr, shortcut_from) == 0)
		addr = shortcut_to;
	c->tls_mode = tls_mode_for(addr);
	c->tls = tls_process()->cluster;
	if (addr_parse(addr, &c->found.v[0])) {
		c->found.n = 1;
		world_post(w, try_first_ev, c);
	} else {
		c->lookup = addr_lookup(w, addr, looked_up, c);
	}
	c->dialled_us = world_mono_us(w);
	timer_set(w, &c->limit, c->dialled_us + NET_CONNECT_US, limit_ev, c);
	*out = c;
	return NULL;
}

const char *
real_net_peer(const struct net_conn *c)
{
	ASSERT(c->magic == CONN_MAGIC);
	return c->peer;
}
