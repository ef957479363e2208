/* Sockets on libevent's bufferevents, with or without TLS.  The bufferevents
 * of libevent 2.1 write only from the loop, and take two system calls to read
 * little, so this file writes past them while the socket has room, and reads
 * plaintext itself (doc/internals/transport.md). */
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <unistd.h>

#include "base/real_int.h"
#include "base/tls_int.h"

#define SOCK_MAGIC 0x534f434bu
/* An evbuffer chain for this many bytes comes from malloc's per-thread cache.
 */
#define SMALL_READ 960u
#define TLS_READ   4096u
#define RECORD     16384u /* the largest TLS record */
/* The most that one step reads or writes: whole records that fit, with its
 * header, into an evbuffer chain of 64 KiB. */
#define PIECE           (3 * RECORD)
#define BULK_READ       (1u << 20)
#define NOTIFY_RETRY_US 10000u

/* Linux refuses larger values. */
#define KEEPALIVE_SECS_MAX  32767
#define KEEPALIVE_COUNT_MAX 127

static int
option_value(int wanted, int usual, int most)
{
	if (!wanted)
		return usual;
	return wanted < most ? wanted : most;
}

void
sock_tune(int fd, const struct keepalive *k)
{
	const struct {
		int level, name, value;
	} options[] = {
	    {IPPROTO_TCP, TCP_NODELAY, 1},
	    {SOL_SOCKET, SO_KEEPALIVE, 1},
	    {IPPROTO_TCP, TCP_KEEPIDLE,
		option_value(k->idle_secs, 10, KEEPALIVE_SECS_MAX)},
	    {IPPROTO_TCP, TCP_KEEPINTVL,
		option_value(k->interval_secs, 5, KEEPALIVE_SECS_MAX)},
	    {IPPROTO_TCP, TCP_KEEPCNT,
		option_value(k->count, 4, KEEPALIVE_COUNT_MAX)},
	    {IPPROTO_TCP, TCP_USER_TIMEOUT, k->user_timeout_ms},
	};

	/* A unix socket refuses some of them, which does not matter. */
	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		(void)setsockopt(fd, options[i].level, options[i].name,
		    &options[i].value, sizeof options[i].value);
}

/* ---- failures ---- */

static void later_ev(void *arg);

static void
call_later(struct sock *s)
{
	timer_set(s->world, &s->later, 0, later_ev, s);
}

static void
fail(struct sock *s, const char *why)
{
	if (!s->why)
		s->why = why;
	s->input = SOCK_ERROR;
	s->broken = true;
}

/* `code` is OpenSSL's, or 0 if `error`, the system's, says more. */
static void
fail_tls(struct sock *s, unsigned long code, int error)
{
	long verdict = SSL_get_verify_result(s->ssl);

	if (!s->why)
		s->tls_error = code;
	if (code != 0 && verdict != X509_V_OK)
		fail(s, X509_verify_cert_error_string(verdict));
	else if (code != 0)
		fail(s, tls_error_text(code));
	else
		fail(s, strerror(error ? error : ECONNRESET));
}

/* After SSL_read or SSL_write returned `result`, which is not positive. */
static void
tls_stopped(struct sock *s, int result, bool writing)
{
	int error = errno, kind = SSL_get_error(s->ssl, result);

	if (kind == SSL_ERROR_ZERO_RETURN && !writing)
		s->input = SOCK_EOF;
	else if (kind != SSL_ERROR_WANT_READ && kind != SSL_ERROR_WANT_WRITE)
		fail_tls(s, ERR_peek_error(), error);
	ERR_clear_error();
}

/* ---- reading ---- */

/* Up to n bytes without waiting; 0 for none, with `input` saying why. */
static size_t
read_now(struct sock *s, void *p, size_t n)
{
	ssize_t got;

	if (s->ssl) {
		ERR_clear_error();
		got = SSL_read(s->ssl, p, (int)n);
		if (got <= 0)
			tls_stopped(s, (int)got, false);
	} else {
		got = recv(s->fd, p, n, 0);
		if (got == 0 && s->input == SOCK_OK)
			s->input = SOCK_EOF;
		else if (got < 0 && errno != EAGAIN && errno != EINTR)
			fail(s, strerror(errno));
	}
	return got > 0 ? (size_t)got : 0;
}

static size_t
read_into_buffer(struct sock *s, size_t n)
{
	struct evbuffer_iovec v;

	ASSERT(evbuffer_reserve_space(s->in, (ev_ssize_t)n, &v, 1) == 1);
	v.iov_len = read_now(s, v.iov_base, n);
	ASSERT(evbuffer_commit_space(s->in, &v, 1) == 0);
	return v.iov_len;
}

/* Small replies share a connection with large ones. At one piece for each turn
 * of a busy loop, they would wait behind those for many turns. */
static void
read_bulk(struct sock *s)
{
	size_t total = 0, got = 1;

	while (s->bulk && got > 0 && total < BULK_READ && s->input == SOCK_OK) {
		got = read_into_buffer(s, s->ssl ? RECORD : PIECE);
		total += got;
	}
}

/* OpenSSL reads ahead, and the socket signals nothing for the records that it
 * holds. */
static void
read_held_records(struct sock *s)
{
	size_t total = 0, got = 1;

	while (got > 0 && s->input == SOCK_OK && SSL_has_pending(s->ssl)) {
		if (total >= PIECE) {
			call_later(s);
			return;
		}
		got = read_into_buffer(s, TLS_READ);
		total += got;
	}
}

static void
plain_read_ev(evutil_socket_t fd, short what, void *arg)
{
	struct sock *s = TAKE(struct sock, arg, SOCK_MAGIC);
	size_t got = read_into_buffer(s, s->read_size);

	(void)fd, (void)what;
	if (got == s->read_size && got < PIECE)
		got += read_into_buffer(s, PIECE - got);
	if (got == PIECE)
		read_bulk(s);
	s->read_size = got + got / 2;
	if (s->read_size < SMALL_READ)
		s->read_size = SMALL_READ;
	if (s->read_size > PIECE)
		s->read_size = PIECE;
	if (s->input != SOCK_OK) {
		event_del(s->plain);
		call_later(s);
	} else if (got > 0) {
		s->readable(s->arg);
	}
}

static void
tls_read_ev(struct bufferevent *bev, void *arg)
{
	struct sock *s = TAKE(struct sock, arg, SOCK_MAGIC);
	struct evbuffer *got = bufferevent_get_input(bev);
	size_t n = evbuffer_get_length(got);

	/* Small pieces are copied: each would keep a whole chain alive. */
	if (n < TLS_READ / 2 && evbuffer_get_length(s->in) > 0) {
		ASSERT(evbuffer_add(s->in, evbuffer_pullup(got, -1), n) == 0);
		evbuffer_drain(got, n);
	} else {
		ASSERT(evbuffer_add_buffer(s->in, got) == 0);
	}
	if (n >= TLS_READ)
		read_bulk(s);
	read_held_records(s);
	s->readable(s->arg);
}

static void
watch_input(struct sock *s, bool on)
{
	if (s->plain && on)
		ASSERT(event_add(s->plain, NULL) == 0);
	else if (s->plain)
		event_del(s->plain);
	else if (on)
		ASSERT(bufferevent_enable(s->bev, EV_READ) == 0);
	else
		bufferevent_disable(s->bev, EV_READ);
}

void
sock_reading(struct sock *s, bool on)
{
	if (s->reading == on)
		return;
	s->reading = on;
	if (s->handshaking)
		return;
	watch_input(s, on && s->input == SOCK_OK);
	if (on && (s->input != SOCK_OK || (s->ssl && SSL_has_pending(s->ssl))))
		call_later(s);
}

/* ---- writing ---- */

/* A peer that refuses the connection sends an alert and closes.  The alert
 * says more than the write that then fails. */
static void
prefer_alert(struct sock *s)
{
	char byte;

	if (s->tls_error == 0 && SSL_peek(s->ssl, &byte, 1) <= 0 &&
	    ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL &&
	    ERR_GET_REASON(ERR_peek_error()) > SSL_AD_REASON_OFFSET) {
		s->tls_error = ERR_peek_error();
		s->why = tls_error_text(s->tls_error);
	}
	ERR_clear_error();
}

/* send() takes a shorter way through the kernel than libevent's writev(). */
static int
write_plain(struct sock *s, size_t n)
{
	ssize_t sent;

	if (n < evbuffer_get_length(s->out) ||
	    evbuffer_get_contiguous_space(s->out) < n)
		return evbuffer_write(s->out, s->fd);
	sent = send(s->fd, evbuffer_pullup(s->out, -1), n, MSG_NOSIGNAL);
	if (sent > 0)
		evbuffer_drain(s->out, (size_t)sent);
	return (int)sent;
}

/* Sends from the front of `out`; false if the socket took nothing. */
static bool
write_now(struct sock *s, size_t n)
{
	int sent;

	if (!s->ssl) {
		sent = write_plain(s, n);
		if (sent <= 0 && errno != EAGAIN && errno != EINTR)
			fail(s, strerror(errno));
		return sent > 0;
	}
	/* In one piece, so that small messages share a record. */
	ERR_clear_error();
	sent =
	    SSL_write(s->ssl, evbuffer_pullup(s->out, (ev_ssize_t)n), (int)n);
	if (sent > 0)
		evbuffer_drain(s->out, (size_t)sent);
	else
		tls_stopped(s, sent, true);
	if (s->broken)
		prefer_alert(s);
	return sent > 0;
}

/* The bufferevent sends the next n bytes when the socket has room.  They are in
 * one chain, since OpenSSL must be given the same bytes again. */
static void
write_later(struct sock *s, size_t n)
{
	const void *p = evbuffer_pullup(s->out, (ev_ssize_t)n);

	ASSERT(evbuffer_expand(bufferevent_get_output(s->bev), n) == 0);
	ASSERT(bufferevent_write(s->bev, p, n) == 0);
	evbuffer_drain(s->out, n);
}

enum sock_result
sock_flush(struct sock *s)
{
	while (!s->broken && !s->handshaking && sock_in_transit(s) == 0 &&
	       evbuffer_get_length(s->out) > 0) {
		size_t n = evbuffer_get_length(s->out);

		if (n > PIECE)
			n = PIECE;
		if (!write_now(s, n) && !s->broken)
			write_later(s, n);
	}
	return s->broken ? SOCK_ERROR : SOCK_OK;
}

static void
write_ev(struct bufferevent *bev, void *arg)
{
	struct sock *s = TAKE(struct sock, arg, SOCK_MAGIC);

	(void)bev;
	s->writable(s->arg);
}

size_t
sock_in_transit(const struct sock *s)
{
	return s->bev ? evbuffer_get_length(bufferevent_get_output(s->bev)) : 0;
}

size_t
sock_unsent(const struct sock *s)
{
	return evbuffer_get_length(s->out) + sock_in_transit(s);
}

void
sock_shutdown(struct sock *s)
{
	s->notify_unsent = false;
	if (s->ssl && !s->handshaking && !s->broken) {
		ERR_clear_error();
		s->notify_unsent =
		    SSL_shutdown(s->ssl) < 0 && SSL_want_write(s->ssl);
		ERR_clear_error();
	}
	/* The bufferevent reports room only for its own output, so poll. */
	if (s->notify_unsent)
		timer_set(s->world, &s->later,
		    world_mono_us(s->world) + NOTIFY_RETRY_US, later_ev, s);
	else
		shutdown(s->fd, SHUT_WR);
}

/* ---- events ---- */

/* Libevent can report an end of file before the data that it read in the same
 * step, so the owner is notified here, afterwards. */
static void
later_ev(void *arg)
{
	struct sock *s = TAKE(struct sock, arg, SOCK_MAGIC);

	if (s->handshaking) {
		s->handshaking = false;
		s->secured(s->arg);
		return;
	}
	if (s->notify_unsent)
		sock_shutdown(s);
	if (s->reading && s->ssl)
		read_held_records(s);
	/* The end of the input stopped OpenSSL's bufferevent both ways. */
	if (s->input == SOCK_EOF && sock_in_transit(s) > 0)
		ASSERT(bufferevent_enable(s->bev, EV_WRITE) == 0);
	if (s->reading)
		s->readable(s->arg);
	if (s->broken && s->fd >= 0)
		s->writable(s->arg);
}

/* The first of OpenSSL's codes.  Libevent also records results of
 * SSL_get_error, which name no library. */
static unsigned long
first_tls_error(struct bufferevent *bev)
{
	unsigned long code, first = 0;

	while ((code = bufferevent_get_openssl_error(bev)) != 0)
		if (ERR_GET_LIB(code) != 0)
			first = code;
	return first;
}

static void
event_ev(struct bufferevent *bev, short what, void *arg)
{
	struct sock *s = TAKE(struct sock, arg, SOCK_MAGIC);
	int error = errno;

	if (what & BEV_EVENT_CONNECTED) {
		BIO *in = SSL_get_rbio(s->ssl);

		BIO_set_callback_ex(in, NULL);
		s->handshake_budget -= BIO_number_read(in);
		bufferevent_disable(bev, EV_READ);
	} else if ((what & BEV_EVENT_EOF) && !(what & BEV_EVENT_WRITING)) {
		if (s->input == SOCK_OK)
			s->input = SOCK_EOF;
	} else if (s->ssl) {
		fail_tls(s, first_tls_error(bev), error);
	} else {
		fail(s, strerror(error));
	}
	call_later(s);
}

/* ---- birth and death ---- */

static void
attach(struct sock *s, struct bufferevent *bev)
{
	ASSERT(bev);
	s->bev = bev;
	bufferevent_setcb(bev, tls_read_ev, write_ev, event_ev, s);
	bufferevent_set_max_single_write(bev, PIECE);
}

static void
detach(struct sock *s)
{
	s->reading = false;
	if (s->plain)
		event_free(s->plain);
	s->plain = NULL;
	bufferevent_disable(s->bev, EV_READ | EV_WRITE);
	bufferevent_free(s->bev);
	s->bev = NULL;
}

void
sock_open(struct sock *s, struct world *w, int fd)
{
	ASSERT(s->magic == 0 && s->readable && s->writable);
	s->magic = SOCK_MAGIC;
	s->world = w;
	s->fd = fd;
	s->in = evbuffer_new();
	s->out = evbuffer_new();
	ASSERT(s->in && s->out);
	evutil_make_socket_nonblocking(fd);
	sock_tune(fd, &(struct keepalive){0});
	attach(s, bufferevent_socket_new(world_real_base(w), fd, 0));
	s->plain = event_new(
	    world_real_base(w), fd, EV_READ | EV_PERSIST, plain_read_ev, s);
	ASSERT(s->plain);
	s->read_size = SMALL_READ;
}

/* Runs before and after each operation on the socket during the handshake. */
static long
within_budget(BIO *in, int operation, const char *p, size_t len, int argi,
    long argl, int result, size_t *done) /* NOLINT: OpenSSL's signature */
{
	struct sock *s =
	    TAKE(struct sock, (void *)BIO_get_callback_arg(in), SOCK_MAGIC);

	(void)p, (void)len, (void)argi, (void)argl, (void)done;
	if (operation != (BIO_CB_READ | BIO_CB_RETURN) ||
	    BIO_number_read(in) <= s->handshake_budget)
		return result;
	fail(s, "the TLS handshake is too large");
	return -1;
}

void
sock_start_tls(
    struct sock *s, struct tls_context *ctx, const char *host, size_t budget)
{
	ASSERT(!s->ssl && s->secured && s->input == SOCK_OK);
	ASSERT(sock_unsent(s) == 0);
	detach(s);
	timer_clear(s->world, &s->later);
	s->handshaking = true;
	s->handshake_budget = budget;
	s->ssl = tls_ssl_new(ctx, host);
	/* One system call for a record's header and body, or many records. */
	SSL_set_read_ahead(s->ssl, 1);
	ASSERT(SSL_set_fd(s->ssl, s->fd) == 1);
	if (evbuffer_get_length(s->in) > 0)
		tls_replay(s->ssl, s->in);
	BIO_set_callback_arg(SSL_get_rbio(s->ssl), (char *)s);
	BIO_set_callback_ex(SSL_get_rbio(s->ssl), within_budget);
	attach(s,
	    bufferevent_openssl_socket_new(world_real_base(s->world), s->fd,
		s->ssl,
		host ? BUFFEREVENT_SSL_CONNECTING : BUFFEREVENT_SSL_ACCEPTING,
		0));
	bufferevent_openssl_set_allow_dirty_shutdown(s->bev, 1);
}

void
sock_stop(struct sock *s)
{
	if (s->fd < 0)
		return;
	timer_clear(s->world, &s->later);
	detach(s);
	close(s->fd);
	s->fd = -1;
	s->broken = true;
}

void
sock_close(struct sock *s)
{
	if (s->magic != SOCK_MAGIC)
		return;
	sock_stop(s);
	SSL_free(s->ssl);
	evbuffer_free(s->in);
	evbuffer_free(s->out);
	s->magic = 0;
}
