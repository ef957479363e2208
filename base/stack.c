#include "base/stack.h"

#include "base/coro.h"
#include "base/guard.h"

/* Sizes are rounded up to a multiple of every page size. */
#define GRAIN ((size_t)1 << 20)

static _Thread_local struct coro kept;

static bool
open_stack(struct coro *c, size_t size)
{
	char *low = coro_stack_try(size);

	if (low)
		coro_init(c, low, size);
	return low != NULL;
}

/* A guard cannot be abandoned from another stack. */
static void
run_on(struct coro *c, void (*fn)(void *arg), void *arg)
{
	struct guard_frame *guard = guard_suspend();

	coro_set(c, fn, arg);
	coro_enter(c);
	guard_resume(guard);
}

bool
stack_call(size_t size, void (*fn)(void *arg), void *arg)
{
	struct coro own;

	if (size <= STACK_KEPT_BYTES &&
	    (kept.low ? kept.done : open_stack(&kept, STACK_KEPT_BYTES))) {
		run_on(&kept, fn, arg);
		return true;
	}
	if (!open_stack(&own, (size / GRAIN + 1) * GRAIN))
		return false;
	run_on(&own, fn, arg);
	coro_fini(&own);
	coro_stack_unmap(own.low, own.size);
	return true;
}
