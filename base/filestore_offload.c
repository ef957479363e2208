/* Runs the calls of a file store beside the loop, and passes a cancel on. */
#include <stdatomic.h>

#include "base/fiber.h"
#include "base/filestore_backend.h"
#include "base/real_int.h"

struct call {
	void (*fn)(void *arg);
	void *arg;
	struct cond over;
	bool done;
	_Atomic uint64_t interrupted_us;
};

static _Thread_local struct call *current;

uint64_t
filestore_interrupted_us(void)
{
	/* A world that ends leaves no time to clean up. */
	if (compute_is_ending())
		return 1;
	return current ? atomic_load(&current->interrupted_us) : 0;
}

static void
run(void *arg)
{
	current = arg;
	current->fn(current->arg);
	current = NULL;
}

static void
done_ev(void *arg)
{
	struct call *c = arg;

	c->done = true;
	cond_signal(&c->over);
}

void
filestore_offload(
    struct world *w, uint64_t deadline_us, void (*fn)(void *arg), void *arg)
{
	struct call c = {.fn = fn, .arg = arg};
	struct compute job = {
	    .fn = run, .arg = &c, .done = done_ev, .done_arg = &c};

	if (!w->ops->compute) {
		fn(arg);
		return;
	}
	cond_init(&c.over, w);
	real_compute_alone(w, &job);
	while (!c.done && cond_wait(&c.over, deadline_us) == WAKE_EVENT)
		continue;
	atomic_store(&c.interrupted_us, world_mono_us(w));
	while (!c.done)
		cond_wait_hard(&c.over);
}
