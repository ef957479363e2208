/* Outgoing streams of the real world: the name lookup and connect(). */
#include <errno.h>
#include <event2/event.h>
#include <unistd.h>

#include "base/real_int.h"
#include "base/stream.h"

/* It lives in an arena, so that a world can end during the attempt. */
struct attempt {
	struct world *world;
	uint64_t deadline_us;
	struct cond changed;
	bool waiting;
	struct lookup *lookup;
	struct addrs found;
	struct event *event;
	int fd;
	const char *why;
};

static void
end_wait(struct attempt *t)
{
	t->waiting = false;
	cond_broadcast(&t->changed);
}

/* Returns false at the deadline, and after a cancel. */
static bool
await(struct attempt *t)
{
	enum wake w = WAKE_EVENT;

	t->waiting = true;
	while (t->waiting && w == WAKE_EVENT)
		w = cond_wait(&t->changed, t->deadline_us);
	if (t->waiting)
		t->why = w == WAKE_CANCEL ? "the attempt was canceled"
					  : "timeout expired";
	return !t->waiting;
}

static void
looked_up(void *arg, const struct addrs *found, const char *why)
{
	struct attempt *t = arg;

	t->lookup = NULL;
	t->found = *found;
	t->why = why;
	end_wait(t);
}

static void
writable_ev(evutil_socket_t fd, short what, void *arg)
{
	(void)fd;
	(void)what;
	end_wait(arg);
}

static void
release(void *arg)
{
	struct attempt *t = arg;

	if (t->lookup)
		addr_lookup_forget(t->lookup);
	if (t->event)
		event_free(t->event);
	if (t->fd >= 0)
		close(t->fd);
	t->lookup = NULL;
	t->event = NULL;
	t->fd = -1;
}

static bool
try_address(struct attempt *t, const struct addr *to)
{
	socklen_t len = sizeof(int);
	int error = 0;

	release(t);
	t->fd = socket(
	    to->ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (t->fd < 0 ||
	    (connect(t->fd, (const struct sockaddr *)&to->ss, to->len) != 0 &&
		errno != EINPROGRESS)) {
		t->why = strerror(errno);
		return false;
	}
	t->event = event_new(
	    world_real_base(t->world), t->fd, EV_WRITE, writable_ev, t);
	ASSERT(t->event && event_add(t->event, NULL) == 0);
	if (!await(t))
		return false;
	if (getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0)
		error = errno;
	t->why = strerror(error);
	return !error;
}

struct err *
real_stream_connect(struct world *w, struct arena *a, const char *addr,
    uint64_t deadline_us, struct stream **out)
{
	struct arena *own = arena_new(a, "connect");
	struct attempt *t = NEW(own, struct attempt);
	struct err *e = NULL;

	*t = (struct attempt){.world = w, .deadline_us = deadline_us, .fd = -1};
	cond_init(&t->changed, w);
	arena_cleanup(own, release, t);
	if (addr_parse(addr, &t->found.v[0])) {
		t->found.n = 1;
	} else {
		t->lookup = addr_lookup(w, addr, looked_up, t);
		(void)await(t);
	}
	for (int i = 0; i < t->found.n && !*out && !t->waiting; i++) {
		if (!try_address(t, &t->found.v[i]))
			continue;
		*out = stream_of_fd(w, t->fd);
		t->fd = -1;
	}
	if (!*out)
		e = ERR(a, ERRCODE_UNABLE_TO_CONNECT, "%s",
		    t->why ? t->why : "the host has no address");
	arena_free(own);
	return e;
}
