#include "base/stream.h"

#include <event2/buffer.h>

#include "base/real_int.h"
#include "base/stream_int.h"

/* Unsent bytes above which a flush waits, and how far it waits. */
#define WRITE_HIGH (256u << 10)
#define WRITE_LOW  (WRITE_HIGH / 2)

void
stream_init(struct stream *s, struct world *w, struct arena *a,
    const struct stream_ops *ops)
{
	s->magic = STREAM_MAGIC;
	s->ops = ops;
	s->world = w;
	s->arena = a;
	s->want = STREAM_READ_AHEAD;
	s->peer = s->own = s->tls_error = "";
	cond_init(&s->readable, w);
	cond_init(&s->writable, w);
}

void
stream_gone(struct stream *s, bool failed)
{
	s->eof = true;
	s->failed |= failed;
	cond_broadcast(&s->readable);
	if (failed)
		cond_broadcast(&s->writable);
}

bool
stream_room(const struct stream *s)
{
	return evbuffer_get_length(s->in) < s->want;
}

enum stream_status
stream_status_of(enum wake w)
{
	switch (w) {
	case WAKE_EVENT:
		return STREAM_OK;
	case WAKE_DEADLINE:
		return STREAM_DEADLINE;
	case WAKE_CANCEL:
		return STREAM_CANCEL;
	}
	UNREACHABLE();
}

/* Waits for at least `need` bytes in the buffer. */
static enum stream_status
fill(struct stream *s, size_t need, uint64_t deadline_us)
{
	enum stream_status r = STREAM_OK;

	ASSERT(s->magic == STREAM_MAGIC);
	s->want = need > STREAM_READ_AHEAD ? need : STREAM_READ_AHEAD;
	while (evbuffer_get_length(s->in) < need && r == STREAM_OK) {
		s->ops->refill(s);
		if (evbuffer_get_length(s->in) >= need)
			break;
		if (s->eof)
			return s->failed ? STREAM_ERROR : STREAM_EOF;
		r = stream_status_of(cond_wait(&s->readable, deadline_us));
	}
	return r;
}

enum stream_status
stream_peek(
    struct stream *s, size_t need, uint64_t deadline_us, struct str *data)
{
	enum stream_status r;

	*data = STR_NONE;
	ASSERT(need <= STREAM_BUFFER_MAX);
	r = fill(s, need, deadline_us);
	if (r == STREAM_OK)
		*data = str_of(
		    evbuffer_pullup(s->in, -1), evbuffer_get_length(s->in));
	return r;
}

void
stream_consume(struct stream *s, size_t n)
{
	ASSERT(n <= evbuffer_get_length(s->in));
	evbuffer_drain(s->in, n);
	s->ops->refill(s);
}

size_t
stream_buffered(const struct stream *s)
{
	return evbuffer_get_length(s->in);
}

enum stream_status
stream_read(struct stream *s, void *p, size_t n, uint64_t deadline_us)
{
	char *to = p;

	while (n > 0) {
		enum stream_status r = fill(s, 1, deadline_us);
		int got;

		if (r != STREAM_OK)
			return r;
		got = evbuffer_remove(s->in, to, n);
		ASSERT(got > 0);
		to += got;
		n -= (size_t)got;
		s->ops->refill(s);
	}
	return STREAM_OK;
}

void
stream_write(struct stream *s, struct str data)
{
	ASSERT(s->magic == STREAM_MAGIC);
	/* Nobody will send it. */
	if (s->failed || data.len == 0)
		return;
	ASSERT(evbuffer_add(s->out, data.p, data.len) == 0);
}

static size_t
unsent(const struct stream *s)
{
	return evbuffer_get_length(s->out) +
	       (s->ops->in_transit ? s->ops->in_transit(s) : 0);
}

enum stream_status
stream_flush(struct stream *s, uint64_t deadline_us)
{
	enum stream_status r = STREAM_OK;

	ASSERT(s->magic == STREAM_MAGIC);
	if (!s->failed)
		s->ops->push(s);
	if (!s->failed && unsent(s) > WRITE_HIGH)
		while (!s->failed && r == STREAM_OK && unsent(s) > WRITE_LOW)
			r = stream_status_of(
			    cond_wait(&s->writable, deadline_us));
	return s->failed ? STREAM_ERROR : r;
}

void
stream_close(struct stream *s)
{
	ASSERT(s->magic == STREAM_MAGIC);
	ASSERT(list_empty(&s->readable.waiters));
	ASSERT(list_empty(&s->writable.waiters));
	s->ops->close(s);
}

void
stream_end_input(struct stream *s)
{
	stream_gone(s, false);
}

void
stream_set_keepalive(struct stream *s, const struct keepalive *k)
{
	if (s->ops->set_keepalive)
		s->ops->set_keepalive(s, k);
}

const char *
stream_peer(const struct stream *s)
{
	return s->peer;
}

const char *
stream_own_addr(const struct stream *s)
{
	return s->own;
}

bool
stream_peer_is_local(const struct stream *s)
{
	return s->local;
}

void
stream_set_peer(struct stream *s, const char *peer, const char *own)
{
	struct addr at;

	s->peer = arena_strdup(s->arena, peer);
	s->own = arena_strdup(s->arena, own);
	s->local = s->local && addr_parse(peer, &at) &&
		   addr_is_local((const struct sockaddr *)&at.ss);
}

const struct tls_info *
stream_tls(const struct stream *s)
{
	return s->tls;
}

const char *
stream_tls_error(const struct stream *s)
{
	return s->tls_error;
}

struct err *
stream_connect(struct world *w, struct arena *a, const char *addr,
    uint64_t deadline_us, struct stream **out)
{
	*out = NULL;
	if (!w->ops->stream_connect)
		return ERR(a, ERRCODE_UNABLE_TO_CONNECT,
		    "this process makes no outgoing connections");
	return w->ops->stream_connect(w, a, addr, deadline_us, out);
}
