#include <errno.h>
#include <event2/listener.h>
#include <event2/util.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "base/real_int.h"

#define LISTENER_MAGIC 0x4c495354u
#define BACKLOG        1024
/* After an accept failed, most likely for want of descriptors. */
#define PAUSE_US 100000u
/* Descriptors that connections leave to the rest of the process: the storage
 * engine ends the process if it cannot open a file. */
#define SPARE_FILES 64u

struct listener {
	uint32_t magic;
	struct world *world;
	struct arena *arena;
	struct evconnlistener *ev;
	struct timer resume;
	const char *path; /* of a unix socket: removed at the end */
	void (*accept_ev)(void *arg, int fd);
	void *arg;
};

/* A new descriptor gets the lowest free number, which tells how many are used.
 */
bool
listener_short_of_files(struct evconnlistener *ev)
{
	int next = fcntl(evconnlistener_get_fd(ev), F_DUPFD_CLOEXEC, 0);
	struct rlimit files;
	rlim_t spare;

	if (next < 0)
		return true;
	close(next);
	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return false;
	spare =
	    files.rlim_cur / 8 < SPARE_FILES ? files.rlim_cur / 8 : SPARE_FILES;
	return (rlim_t)next >= files.rlim_cur - spare;
}

static void
resume_ev(void *arg)
{
	struct listener *l = TAKE(struct listener, arg, LISTENER_MAGIC);

	if (listener_short_of_files(l->ev))
		timer_set(l->world, &l->resume,
		    world_mono_us(l->world) + PAUSE_US, resume_ev, l);
	else
		evconnlistener_enable(l->ev);
}

static void
pause_accepting(struct listener *l, const char *why)
{
	LOG(l->world, LOG_WARN, "net", "accept-failed", "why=\"%s\"", why);
	evconnlistener_disable(l->ev);
	timer_set(l->world, &l->resume, world_mono_us(l->world) + PAUSE_US,
	    resume_ev, l);
}

static void
accepted_ev(struct evconnlistener *ev, evutil_socket_t fd, struct sockaddr *sa,
    int len, void *arg)
{
	struct listener *l = TAKE(struct listener, arg, LISTENER_MAGIC);

	(void)ev, (void)sa, (void)len;
	if (listener_short_of_files(l->ev))
		pause_accepting(
		    l, "the process is close to its limit of open files");
	l->accept_ev(l->arg, (int)fd);
}

static void
error_ev(struct evconnlistener *ev, void *arg)
{
	(void)ev;
	pause_accepting(
	    TAKE(struct listener, arg, LISTENER_MAGIC), strerror(errno));
}

static void
release(void *arg)
{
	struct listener *l = arg;

	if (l->magic != LISTENER_MAGIC)
		return;
	l->magic = 0;
	timer_clear(l->world, &l->resume);
	evconnlistener_free(l->ev);
	if (l->path)
		unlink(l->path);
}

/* A socket file that nobody answers on is left over from a crash. */
static void
remove_stale(const struct sockaddr_un *un)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return;
	if (connect(fd, (const struct sockaddr *)un, sizeof *un) != 0 &&
	    errno == ECONNREFUSED)
		unlink(un->sun_path);
	close(fd);
}

struct err *
listener_failed(struct arena *a, const char *what, const char *addr, int error)
{
	if (error == EADDRINUSE)
		return err_hint(ERR(a, ERRCODE_OBJECT_IN_USE,
				    "could not %s on \"%s\": "
				    "address already in use",
				    what, addr),
		    "Another server uses that address. Stop it or choose "
		    "another port.");
	return ERR(a, ERRCODE_SYSTEM_ERROR, "could not %s on \"%s\": %s", what,
	    addr, strerror(error));
}

struct err *
listener_open(struct world *w, struct arena *a, const char *addr,
    void (*accept_ev)(void *arg, int fd), void *arg, struct listener **out)
{
	struct arena *own;
	struct listener *l;
	struct addrs at;

	*out = NULL;
	TRY(addr_resolve(a, addr, &at));
	if (at.v[0].ss.ss_family == AF_UNIX)
		remove_stale((struct sockaddr_un *)(void *)&at.v[0].ss);
	own = arena_new(w->arena, "listener");
	l = NEW(own, struct listener);
	l->world = w;
	l->arena = own;
	l->accept_ev = accept_ev;
	l->arg = arg;
	l->ev = evconnlistener_new_bind(world_real_base(w), accepted_ev, l,
	    LEV_OPT_REUSEABLE | LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC,
	    BACKLOG, (struct sockaddr *)&at.v[0].ss, (int)at.v[0].len);
	if (!l->ev) {
		struct err *e = listener_failed(a, "listen", addr, errno);

		arena_free(own);
		return e;
	}
	l->magic = LISTENER_MAGIC;
	evconnlistener_set_error_cb(l->ev, error_ev);
	if (at.v[0].ss.ss_family == AF_UNIX)
		l->path = arena_strdup(own, addr + strlen("unix:"));
	arena_cleanup(own, release, l);
	*out = l;
	return NULL;
}

void
listener_close(struct listener *l)
{
	ASSERT(l->magic == LISTENER_MAGIC);
	release(l);
	/* It may be closed from its own accept_ev. */
	world_post(l->world, arena_free_ev, l->arena);
}
