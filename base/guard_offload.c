#include "base/guard_offload.h"

#include <pthread.h>
#include <time.h>

#include "base/guard_int.h"

#define PAUSE_NS    200000
#define STACK_BYTES (1u << 20)
/* Further calls wait while so many abandoned ones are still running. */
#define ABANDONED_MAX 4

struct call {
	void (*fn)(void *arg);
	void (*owned_fn)(void *arg, const atomic_bool *abandoned);
	void *arg;
	struct arena *own;
	atomic_int *n_abandoned;
	/* Set by the first side to let go of the call. The other frees it. */
	atomic_bool released;
};

static void *
run(void *arg)
{
	struct call *c = arg;

	if (c->fn)
		c->fn(c->arg);
	else
		c->owned_fn(c->arg, &c->released);
	if (atomic_exchange(&c->released, true)) {
		(*c->n_abandoned)--;
		arena_free(c->own);
	}
	return NULL;
}

/* Returns false without a ticker, or if the system has no thread to spare. */
static bool
start(struct call *c)
{
	pthread_attr_t attr;
	pthread_t thread;
	bool started;

	if (!atomic_load(&guard_ticks) || pthread_attr_init(&attr) != 0)
		return false;
	(void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	(void)pthread_attr_setstacksize(&attr, STACK_BYTES);
	started = pthread_create(&thread, &attr, run, c) == 0;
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

	if (!g || !g->check || !start(&c)) {
		fn(arg);
		return;
	}
	outer = guard_suspend(); /* the thread points into this stack */
	while (!atomic_load(&c.released)) {
		pause_briefly();
		(void)g->check(g->check_arg, a);
	}
	guard_resume(outer);
}

static void
free_arena(void *own)
{
	arena_free(own);
}

static void
abandon(void *arg)
{
	struct call *c = arg;
	atomic_int *n_abandoned = c->n_abandoned;

	if (atomic_exchange(&c->released, true))
		arena_free(c->own);
	else
		(*n_abandoned)++;
}

void
guard_offload_owned(atomic_int *n_abandoned, struct arena *own,
    void (*fn)(void *arg, const atomic_bool *abandoned), void *arg)
{
	bool checked = guard_has_check();
	struct guard_undo undo;
	struct call *c;

	guard_undo_push(&undo, free_arena, own);
	c = NEW(own, struct call);
	*c = (struct call){
	    .owned_fn = fn, .arg = arg, .own = own, .n_abandoned = n_abandoned};
	for (; checked && *n_abandoned >= ABANDONED_MAX; guard_poll())
		pause_briefly();
	if (!checked || !start(c))
		(void)run(c);
	guard_undo_pop(&undo);
	guard_undo_push(&undo, abandon, c);
	for (; !atomic_load(&c->released); guard_poll())
		pause_briefly();
	guard_undo_pop(&undo);
}
