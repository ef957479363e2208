/* Threads start on demand and never end, since libraries keep state per thread.
 * A server has QUEUED jobs only while BLOCKING_RUNNING_MAX of its jobs are
 * READY or RUNNING, and a thread that finishes one of those takes the next. */
#include "base/blocking.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/real_int.h"

#define POLL_MS 100
/* How long connect() may take before the host's next address is tried. */
#define ADDRESS_MS 2000

enum state { QUEUED, READY, RUNNING, FINISHED };

/* It lives in call.arena. */
struct job {
	struct blocking_call call;
	struct world *world;
	/* Under the lock. */
	struct list link;
	enum state state;
	int fd;                /* of blocking_connect, or -1 */
	atomic_bool abandoned; /* the thread frees the job */
	/* Only for the world's loop. */
	struct cond over;
	bool reported;
};

static struct {
	pthread_mutex_t lock;
	pthread_cond_t wake;
	struct list jobs; /* the oldest first */
	uint32_t spare;   /* idle threads that no READY job counts on */
} pool = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,
    {&pool.jobs, &pool.jobs}, 0};

static _Thread_local struct job *current;

static void
discard(struct job *j)
{
	list_del(&j->link);
	arena_free(j->call.arena);
}

/* ---- the threads ---- */

/* `server` is NULL for any. */
static struct job *
oldest(enum state state, const char *server)
{
	LIST_FOREACH(n, &pool.jobs)
	{
		struct job *j = LIST_ENTRY(n, struct job, link);

		if (j->state == state &&
		    (!server || strcmp(j->call.server, server) == 0))
			return j;
	}
	return NULL;
}

static void
finished_ev(void *arg)
{
	struct job *j = arg;

	j->reported = true;
	cond_signal(&j->over);
}

/* Returns the server's next job, or NULL. */
static struct job *
finish(struct job *j)
{
	struct job *next = oldest(QUEUED, j->call.server);

	if (j->fd >= 0)
		close(j->fd);
	j->fd = -1;
	j->state = FINISHED;
	if (j->abandoned)
		discard(j);
	else
		world_real_call(j->world, finished_ev, j);
	return next;
}

static void
thread_main(void *arg)
{
	(void)arg;
	pthread_mutex_lock(&pool.lock);
	for (;;) {
		while (!current && !(current = oldest(READY, NULL)))
			pthread_cond_wait(&pool.wake, &pool.lock);
		current->state = RUNNING;
		pthread_mutex_unlock(&pool.lock);
		if (!current->abandoned)
			current->call.fn(current->call.arg);
		pthread_mutex_lock(&pool.lock);
		current = finish(current);
		pool.spare += !current;
	}
}

/* ---- connecting ---- */

/* Returns 0 or an errno. */
static int
await_connection(int fd, bool patient)
{
	struct pollfd p = {.fd = fd, .events = POLLOUT};
	socklen_t len = sizeof(int);
	int error = 0;

	for (int ms = POLL_MS; poll(&p, 1, POLL_MS) <= 0; ms += POLL_MS)
		if (current->abandoned || (!patient && ms >= ADDRESS_MS))
			return ETIMEDOUT;
	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 ? error
								       : errno;
}

/* The job keeps a descriptor of its own, because the library may close its copy
 * at any time, and the number may then be reused. Returns 0 or an errno. */
static int
watch(int fd)
{
	int error = ECANCELED;

	pthread_mutex_lock(&pool.lock);
	if (!current->abandoned) {
		current->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
		error = current->fd < 0 ? errno : 0;
	}
	pthread_mutex_unlock(&pool.lock);
	return error;
}

static int
connect_to(const struct addr *to, bool patient, const char **why)
{
	int fd = socket(
	    to->ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int error = 0;

	if (fd < 0 || connect(fd, (const struct sockaddr *)&to->ss, to->len))
		error = errno;
	if (error == EINPROGRESS)
		error = await_connection(fd, patient);
	if (!error)
		error = fcntl(fd, F_SETFL, 0) == 0 ? watch(fd) : errno;
	if (!error) {
		sock_tune(fd, &(struct keepalive){0});
		return fd;
	}
	*why = strerror(error);
	if (fd >= 0)
		close(fd);
	return -1;
}

int
blocking_connect(const char **why)
{
	struct addrs found;
	struct err *e;
	int fd = -1;

	ASSERT(current && current->fd < 0);
	e = addr_resolve(current->call.arena, current->call.server, &found);
	*why = e ? e->message : "the host has no address";
	for (int i = 0; !e && i < found.n && fd < 0 && !current->abandoned; i++)
		fd = connect_to(&found.v[i], i + 1 == found.n, why);
	return fd;
}

/* ---- the callers ---- */

static bool
enqueue(struct job *j)
{
	uint32_t others = 0;
	void *thread;

	LIST_FOREACH(n, &pool.jobs)
	{
		const struct job *x = LIST_ENTRY(n, struct job, link);

		others += x->state != FINISHED &&
			  strcmp(x->call.server, j->call.server) == 0;
	}
	if (others >= BLOCKING_RUNNING_MAX + BLOCKING_QUEUED_MAX)
		return false;
	j->state = others < BLOCKING_RUNNING_MAX ? READY : QUEUED;
	if (j->state == READY && pool.spare) {
		pool.spare--;
		pthread_cond_signal(&pool.wake);
	} else if (j->state == READY && !world_real_try_thread("blocking",
					    thread_main, NULL, &thread)) {
		return false;
	}
	list_push(&pool.jobs, &j->link);
	return true;
}

static void
abandon(struct job *j)
{
	j->abandoned = true;
	if (j->state == QUEUED || j->state == FINISHED)
		discard(j);
	else if (j->fd >= 0)
		(void)shutdown(j->fd, SHUT_RDWR);
}

enum blocking_result
blocking_run(struct world *w, struct arena *a, struct blocking_call call,
    uint64_t deadline_us)
{
	struct job *j = NEW(call.arena, struct job);
	enum wake woken = WAKE_EVENT;
	bool accepted, finished;

	ASSERT(w->ops->compute);
	*j = (struct job){.call = call, .world = w, .fd = -1};
	cond_init(&j->over, w);
	pthread_mutex_lock(&pool.lock);
	accepted = enqueue(j);
	pthread_mutex_unlock(&pool.lock);
	if (!accepted) {
		arena_free(call.arena);
		return BLOCKING_BUSY;
	}
	while (!j->reported && woken == WAKE_EVENT)
		woken = cond_wait(&j->over, deadline_us);
	pthread_mutex_lock(&pool.lock);
	finished = j->state == FINISHED;
	if (!finished)
		abandon(j);
	pthread_mutex_unlock(&pool.lock);
	if (!finished)
		return woken == WAKE_CANCEL ? BLOCKING_CANCEL
					    : BLOCKING_DEADLINE;
	/* finished_ev may still be on its way. */
	while (!j->reported)
		cond_wait_hard(&j->over);
	pthread_mutex_lock(&pool.lock);
	list_del(&j->link);
	pthread_mutex_unlock(&pool.lock);
	arena_adopt(a, call.arena);
	return BLOCKING_DONE;
}

void
blocking_forget(const struct world *w)
{
	pthread_mutex_lock(&pool.lock);
	LIST_FOREACH_SAFE(n, &pool.jobs)
	{
		struct job *j = LIST_ENTRY(n, struct job, link);

		if (j->world == w)
			abandon(j);
	}
	pthread_mutex_unlock(&pool.lock);
}
