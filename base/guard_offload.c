#include "base/guard_offload.h"

#include <pthread.h>
#include <time.h>

#include "base/guard_int.h"

#define PAUSE_NS    200000
#define STACK_BYTES (1u << 20)

struct call {
	void (*fn)(void *arg);
	void *arg;
	atomic_bool done;
};

static void *
run(void *arg)
{
	struct call *c = arg;

	c->fn(c->arg);
	atomic_store(&c->done, true);
	return NULL;
}

/* Returns false without a ticker, or if the system has no thread to spare. */
static bool
start(void *(*fn)(void *arg), void *arg)
{
	pthread_attr_t attr;
	pthread_t thread;
	bool started;

	if (!atomic_load(&guard_ticks) || pthread_attr_init(&attr) != 0)
		return false;
	(void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	(void)pthread_attr_setstacksize(&attr, STACK_BYTES);
	started = pthread_create(&thread, &attr, fn, arg) == 0;
	(void)pthread_attr_destroy(&attr);
	return started;
}

static void
pause_briefly(void)
{
	(void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
}

void
guard_offload(struct arena *a, void (*fn)(void *arg), void *arg)
{
	const struct guard *g = guard_state.ambient;
	struct call c = {.fn = fn, .arg = arg};
	struct guard_frame *outer;

	if (!g || !g->check || !start(run, &c)) {
		fn(arg);
		return;
	}
	outer = guard_suspend(); /* the thread points into this stack */
	while (!atomic_load(&c.done)) {
		pause_briefly();
		(void)g->check(g->check_arg, a);
	}
	guard_resume(outer);
}

struct err *
guard_check_ambient(struct arena *a)
{
	const struct guard *g = guard_state.ambient;
	struct guard_frame *outer = guard_suspend();
	struct err *e = g && g->check ? g->check(g->check_arg, a) : NULL;

	guard_resume(outer);
	return e;
}

void
guard_detach(void *(*fn)(void *arg), void *arg)
{
	if (!start(fn, arg))
		(void)fn(arg);
}

bool
guard_may_pause(void)
{
	return guard_has_check() && atomic_load(&guard_ticks);
}

void
guard_pause(void)
{
	pause_briefly();
	guard_poll();
}
