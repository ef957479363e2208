#include <event2/buffer.h>
#include <event2/event.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/memory.h"
#include "base/metrics.h"
#include "base/real_int.h"
#include "base/stream_int.h"
#include "base/tls_int.h"

#define STREAM_LIST_MAGIC 0x534c5354u
/* How long a closed stream may take to send the rest and to hear the peer
 * close: closing at once would reset a connection with unread input, and the
 * last message, why we close, would be lost with it. */
#define LINGER_US              2000000u
#define SERVER_HANDSHAKE_BYTES 65536u

struct real_stream {
	struct stream s;
	struct sock sock;
	bool closing;
	bool said_end; /* our end of file is sent */
	struct timer linger;
	struct keepalive keepalive;
};

struct stream_listener {
	uint32_t magic;
	struct world *world;
	struct arena *arena;
	struct listener *listener;
	void (*accept_fd)(void *owner, int fd);
	void *owner;
};

static struct real_stream *
real_of(struct stream *s)
{
	return CONTAINER(s, struct real_stream, s);
}

static void
release(void *arg)
{
	struct real_stream *r = arg;

	timer_clear(r->s.world, &r->linger);
	sock_close(&r->sock);
	r->s.magic = 0;
}

static void
die(struct real_stream *r)
{
	timer_clear(r->s.world, &r->linger);
	sock_stop(&r->sock);
	world_post(r->s.world, arena_free_ev, r->s.arena);
}

/* Closing, in as many calls as it takes. */
static void
close_step(struct real_stream *r)
{
	if (!r->s.failed && sock_unsent(&r->sock) > 0)
		return;
	if (r->s.failed || r->s.eof) {
		die(r);
		return;
	}
	if (!r->said_end) {
		r->said_end = true;
		sock_shutdown(&r->sock);
	}
	sock_reading(&r->sock, true);
}

static void
linger_ev(void *arg)
{
	die(arg);
}

/* ---- the socket's callbacks ---- */

static void
readable(void *arg)
{
	struct stream *s = TAKE(struct stream, arg, STREAM_MAGIC);
	struct real_stream *r = real_of(s);
	enum sock_result got = r->sock.input;

	if (got != SOCK_OK) {
		sock_reading(&r->sock, false);
		stream_gone(s, got == SOCK_ERROR);
	}
	if (r->closing) {
		evbuffer_drain(s->in, evbuffer_get_length(s->in));
		close_step(r);
		return;
	}
	if (!stream_room(s))
		sock_reading(&r->sock, false);
	cond_broadcast(&s->readable);
}

static void
push(struct stream *s)
{
	struct real_stream *r = real_of(s);

	if (sock_flush(&r->sock) == SOCK_ERROR) {
		sock_reading(&r->sock, false);
		stream_gone(s, true);
	}
}

static void
writable(void *arg)
{
	struct stream *s = TAKE(struct stream, arg, STREAM_MAGIC);

	push(s);
	if (real_of(s)->closing)
		close_step(real_of(s));
	else
		cond_broadcast(&s->writable);
}

static void
refill(struct stream *s)
{
	if (!s->eof && stream_room(s))
		sock_reading(&real_of(s)->sock, true);
}

static void
real_close(struct stream *s)
{
	struct real_stream *r = real_of(s);

	ASSERT(!r->closing);
	r->closing = true;
	sock_reading(&r->sock, false);
	if (!s->failed)
		push(s);
	timer_set(s->world, &r->linger, world_mono_us(s->world) + LINGER_US,
	    linger_ev, r);
	close_step(r);
}

static size_t
in_transit(const struct stream *s)
{
	const struct real_stream *r = (const void *)s;

	return sock_in_transit(&r->sock);
}

static void
set_keepalive(struct stream *s, const struct keepalive *k)
{
	struct real_stream *r = real_of(s);

	if (memcmp(&r->keepalive, k, sizeof *k) == 0 || r->sock.fd < 0)
		return;
	r->keepalive = *k;
	sock_tune(r->sock.fd, k);
}

static const struct stream_ops real_ops = {
    .set_keepalive = set_keepalive,
    .refill = refill,
    .push = push,
    .close = real_close,
    .in_transit = in_transit,
};

bool
stream_peer_uid(const struct stream *s, uint32_t *uid)
{
	const struct real_stream *r = (const void *)s;
	struct ucred peer;
	socklen_t len = sizeof peer;

	if (s->ops != &real_ops || strncmp(s->peer, "unix", 4) != 0 ||
	    getsockopt(r->sock.fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0)
		return false;
	*uid = peer.uid;
	return true;
}

/* ---- TLS ---- */

static void
secured(void *arg)
{
	cond_broadcast(&TAKE(struct stream, arg, STREAM_MAGIC)->readable);
}

static enum stream_status
tls_failed(struct stream *s, enum stream_status r, const char *why)
{
	if (r == STREAM_DEADLINE)
		why = "the TLS handshake timed out";
	else if (r == STREAM_CANCEL)
		why = "the TLS handshake was canceled";
	s->tls_error = why ? why : "the peer closed the connection";
	metric_inc(M_TLS_HANDSHAKES_FAILED);
	evbuffer_drain(s->in, evbuffer_get_length(s->in));
	stream_gone(s, true);
	return r;
}

/* `host` is NULL on the accepting side. */
static enum stream_status
shake_hands(struct stream *s, struct tls_context *ctx, const char *host,
    size_t *budget, uint64_t deadline_us)
{
	enum stream_status r = STREAM_OK;
	struct sock *sock;

	ASSERT(s->magic == STREAM_MAGIC && !s->tls);
	if (s->ops != &real_ops)
		return tls_failed(s, STREAM_ERROR, "the stream has no socket");
	sock = &real_of(s)->sock;
	sock_reading(sock, false);
	push(s);
	while (r == STREAM_OK && !s->eof && sock_unsent(sock) > 0)
		r = stream_status_of(cond_wait(&s->writable, deadline_us));
	if (r == STREAM_OK && !s->eof && sock->input == SOCK_OK)
		sock_start_tls(sock, ctx, host, *budget);
	while (r == STREAM_OK && sock->handshaking)
		r = stream_status_of(cond_wait(&s->readable, deadline_us));
	if (r == STREAM_OK && sock->input != SOCK_OK)
		r = sock->input == SOCK_EOF ? STREAM_EOF : STREAM_ERROR;
	if (r == STREAM_OK && s->failed)
		r = STREAM_ERROR;
	if (r != STREAM_OK)
		return tls_failed(s, r, sock->why);
	*budget = sock->handshake_budget;
	s->tls = tls_describe(s->arena, sock->ssl);
	refill(s);
	return STREAM_OK;
}

/* After a request for TLS, the peer must wait for the answer. */
static enum stream_status
shake_hands_after_request(struct stream *s, struct tls_context *ctx,
    const char *host, size_t *budget, uint64_t deadline_us)
{
	if (evbuffer_get_length(s->in) > 0)
		return tls_failed(s, STREAM_ERROR,
		    "received unencrypted data after SSL request");
	return shake_hands(s, ctx, host, budget, deadline_us);
}

enum stream_status
stream_start_tls(struct stream *s, struct tls_context *ctx, size_t *budget,
    uint64_t deadline_us)
{
	return shake_hands_after_request(s, ctx, NULL, budget, deadline_us);
}

enum stream_status
stream_accept_tls(struct stream *s, struct tls_context *ctx, size_t *budget,
    uint64_t deadline_us)
{
	return shake_hands(s, ctx, NULL, budget, deadline_us);
}

enum stream_status
stream_connect_tls(struct stream *s, struct tls_context *ctx, const char *host,
    uint64_t deadline_us)
{
	size_t budget = SERVER_HANDSHAKE_BYTES;

	return shake_hands_after_request(s, ctx, host, &budget, deadline_us);
}

/* ---- birth ---- */

struct stream *
stream_of_fd(struct world *w, int fd)
{
	struct arena *a = arena_new(w->arena, "stream");
	struct real_stream *r = NEW(a, struct real_stream);
	struct sockaddr_storage ss;
	socklen_t len = sizeof ss;

	stream_init(&r->s, w, a, &real_ops);
	r->sock.readable = readable;
	r->sock.writable = writable;
	r->sock.secured = secured;
	r->sock.arg = &r->s;
	sock_open(&r->sock, w, fd);
	r->s.in = r->sock.in;
	r->s.out = r->sock.out;
	if (getpeername(fd, (struct sockaddr *)&ss, &len) == 0) {
		r->s.peer = addr_text(a, (struct sockaddr *)&ss, len);
		r->s.local = addr_is_local((struct sockaddr *)&ss);
	}
	len = sizeof ss;
	if (getsockname(fd, (struct sockaddr *)&ss, &len) == 0)
		r->s.own = addr_text(a, (struct sockaddr *)&ss, len);
	arena_cleanup(a, release, r);
	sock_reading(&r->sock, true);
	return &r->s;
}

static void
accepted(void *arg, int fd)
{
	struct stream_listener *l =
	    TAKE(struct stream_listener, arg, STREAM_LIST_MAGIC);

	l->accept_fd(l->owner, fd);
}

struct err *
stream_listen_fd(struct world *w, struct arena *a, const char *addr,
    void (*accept_fd)(void *owner, int fd), void *owner,
    struct stream_listener **out)
{
	struct arena *own = arena_new(w->arena, "stream listener");
	struct stream_listener *l = NEW(own, struct stream_listener);
	struct err *e;

	*out = NULL;
	l->accept_fd = accept_fd;
	l->owner = owner;
	l->magic = STREAM_LIST_MAGIC;
	l->world = w;
	l->arena = own;
	e = listener_open(w, a, addr, accepted, l, &l->listener);
	if (e)
		arena_free(own);
	else
		*out = l;
	return e;
}

void
stream_unlisten(struct stream_listener *l)
{
	ASSERT(l->magic == STREAM_LIST_MAGIC);
	listener_close(l->listener);
	l->magic = 0;
	world_post(l->world, arena_free_ev, l->arena);
}

static void *
allocate(size_t bytes)
{
	void *p = malloc(bytes);

	return p ? p : memory_reserve_spend(memory_allocate, bytes);
}

void
stream_use_reserve(void)
{
	event_set_mem_functions(allocate, realloc, free);
}
