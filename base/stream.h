/* Byte streams to SQL clients and HTTP peers, for fibers: reads and writes look
 * blocking, with deadline and cancel.  The real stream is a socket; the
 * simulator and unit tests use a pair in memory. */
#ifndef BASE_STREAM_H
#define BASE_STREAM_H

#include "base/fiber.h"

struct stream;
struct stream_listener;
struct tls_context;
struct tls_info;

enum stream_status {
	STREAM_OK,
	STREAM_EOF, /* the peer closed, at a read boundary or not */
	STREAM_ERROR,
	STREAM_DEADLINE,
	STREAM_CANCEL
};

/* Waits until at least `need` bytes are buffered (need <= STREAM_BUFFER_MAX);
 * then *data is all that is buffered, valid until the next call. Consumes
 * nothing. */
#define STREAM_BUFFER_MAX (1u << 20)
enum stream_status stream_peek(
    struct stream *s, size_t need, uint64_t deadline_us, struct str *data);
void stream_consume(struct stream *s, size_t n);
/* Bytes buffered now, without waiting. */
size_t stream_buffered(const struct stream *s);
/* Exactly n bytes of any size into p. */
enum stream_status stream_read(
    struct stream *s, void *p, size_t n, uint64_t deadline_us);
/* Queues the bytes (copied). */
void stream_write(struct stream *s, struct str data);
/* Starts sending what is queued and waits while more than the high mark (256
 * KiB) is unsent: the client's back-pressure. */
enum stream_status stream_flush(struct stream *s, uint64_t deadline_us);
/* Sends what is queued, then closes; the handle dies. */
void stream_close(struct stream *s);
/* Ends the input, so that stream_close frees the socket without waiting for the
 * peer to close. */
void stream_end_input(struct stream *s);
const char *stream_peer(const struct stream *s);
/* The address that the peer connected to. */
const char *stream_own_addr(const struct stream *s);
bool stream_peer_is_local(const struct stream *s); /* loopback or unix */
/* The user id of the process at the other end of a unix socket; false for
 * other streams. */
bool stream_peer_uid(const struct stream *s, uint32_t *uid);
/* Replaces both addresses ("host:port"; copied) with those that a proxy
 * reports.  The stream stays local only if the new peer is local too. */
void stream_set_peer(struct stream *s, const char *peer, const char *own);

/* Sends what is queued in plaintext, then accepts a TLS handshake (base/tls.h).
 * Do not flush or wait between the write that invites the peer and this call:
 * input that is already buffered is an error.  After any result but STREAM_OK
 * the stream can only be closed.  Fails on an in-memory stream.  The peer may
 * send at most *budget bytes, and *budget is reduced by what it sent. */
enum stream_status stream_start_tls(struct stream *s, struct tls_context *ctx,
    size_t *budget, uint64_t deadline_us);
/* The same for a peer that has begun its handshake without an invitation: the
 * buffered input is the start of that handshake. */
enum stream_status stream_accept_tls(struct stream *s, struct tls_context *ctx,
    size_t *budget, uint64_t deadline_us);
/* As stream_start_tls, for the side that has connected to `host`. */
enum stream_status stream_connect_tls(struct stream *s, struct tls_context *ctx,
    const char *host, uint64_t deadline_us);
/* NULL unless the stream is encrypted; valid until stream_close. */
const struct tls_info *stream_tls(const struct stream *s);
/* Why stream_start_tls failed, for the log. */
const char *stream_tls_error(const struct stream *s);

/* In a fiber: connects to host:port or unix:/path. The message of the error,
 * 08001, is only the reason. */
struct err *stream_connect(struct world *w, struct arena *a, const char *addr,
    uint64_t deadline_us, struct stream **out);

/* Real: accepts on host:port or unix:/path. accept_fd runs on the loop and
 * owns the descriptor, which stream_of_fd takes on the thread that serves it.
 */
struct err *stream_listen_fd(struct world *w, struct arena *a, const char *addr,
    void (*accept_fd)(void *owner, int fd), void *owner,
    struct stream_listener **out);
void stream_unlisten(struct stream_listener *l);
/* Real: takes over a connected socket (a worker thread's share). */
struct stream *stream_of_fd(struct world *w, int fd);
/* Real: lets the buffers of sockets use the memory reserve (memory.h). Call it
 * before the first world is created. */
void stream_use_reserve(void);
/* Two ends of one in-memory stream; either world. */
void stream_pair(struct world *w, struct stream **a, struct stream **b);

#endif
