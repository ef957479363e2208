#include "base/stack.h"

#include "base/coro.h"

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

bool
stack_call(size_t size, void (*fn)(void *arg), void *arg)
{
	struct coro own;

	if (size <= STACK_KEPT_BYTES &&
	    (kept.low ? kept.done : open_stack(&kept, STACK_KEPT_BYTES))) {
		coro_set(&kept, fn, arg);
		coro_enter(&kept);
		return true;
	}
	if (!open_stack(&own, (size / GRAIN + 1) * GRAIN))
		return false;
	coro_set(&own, fn, arg);
	coro_enter(&own);
	coro_fini(&own);
	coro_stack_unmap(own.low, own.size);
	return true;
}
