#include "base/guard_int.h"

#include <setjmp.h>

#include "base/log.h"
#include "base/not_zeroed.h"
#include "base/sanitize.h"

/* A region that takes less is not held to the limits, so that a session at its
 * limit can still run the statements that release memory. */
#define UNCHARGED_BYTES (128u << 10)
#define TICKS_TO_CHECK  3u

/* A guard is entered for each expression of each row. The compiler's jump saves
 * three words, but the sanitizers follow only the C library's. */
#if defined(__x86_64__) && !defined(__clang__) && !WITH_ASAN && !WITH_TSAN
typedef void *jump_target[5];
#define JUMP_SET(target) __builtin_setjmp(target)
#define JUMP(target)     __builtin_longjmp(target, 1)
#else
typedef jmp_buf jump_target;
#define JUMP_SET(target) _setjmp(target)
#define JUMP(target)     _longjmp(target, 1)
#endif

struct guard_frame {
	const struct guard *guard;
	struct guard_state before;
	size_t charged;
	bool tolerant;
	struct err *volatile error;
	jump_target target;
};

_Thread_local struct guard_state guard_state;
atomic_uint guard_ticks;
static bool catches_assertions;

/* An enclosing guard that does all that g does is enough. Its error also passes
 * the code in between, which might take it for bad input. */
static bool
covers(const struct guard_frame *outer, const struct guard *g)
{
	return outer && !outer->guard->last_resort && !g->last_resort &&
	       (outer->guard->check || !g->check);
}

/* A region that has waited may end on another thread (base/strand.h), so its
 * caller must not reuse the address of guard_state. */
__attribute__((noinline)) static void
leave(const struct guard_frame *f)
{
	guard_state.top = f->before.top;
}

struct err *
guard_run(const struct guard *g, struct err *(*fn)(void *arg), void *arg)
{
	struct guard_frame f NOT_ZEROED;

	if (covers(guard_state.top, g))
		return fn(arg);
	f.guard = g;
	f.before.top = guard_state.top;
	f.before.undo = guard_state.undo;
	memcpy(f.before.depth, guard_state.depth, sizeof f.before.depth);
	f.charged = 0;
	f.tolerant = false;
	f.error = NULL;
	if (JUMP_SET(f.target) == 0) {
		guard_state.top = &f;
		f.error = fn(arg);
	}
	leave(&f);
	return f.error;
}

struct err *
guard_run_ambient(struct arena *a, struct err *(*fn)(void *arg), void *arg)
{
	struct guard g = {0};

	if (guard_state.ambient)
		g = *guard_state.ambient;
	g.arena = a;
	return guard_run(&g, fn, arg);
}

struct call {
	struct err *(*fn)(void *arg);
	void *arg;
};

/* The frame may be that of an enclosing guard. */
static struct err *
tolerate(void *arg)
{
	const struct call *c = arg;
	struct guard_frame *f = guard_state.top;
	bool before = f->tolerant;
	struct err *e;

	f->tolerant = true;
	e = c->fn(c->arg);
	f->tolerant = before;
	return e;
}

struct err *
guard_run_tolerant(struct arena *a, struct err *(*fn)(void *arg), void *arg)
{
	return guard_run(
	    &(struct guard){.arena = a}, tolerate, &(struct call){fn, arg});
}

struct guard_frame *
guard_suspend(void)
{
	struct guard_frame *f = guard_state.top;

	guard_state.top = NULL;
	return f;
}

void
guard_resume(struct guard_frame *suspended)
{
	guard_state.top = suspended;
}

__attribute__((noinline)) _Noreturn void
guard_abandon(struct guard_frame *suspended, struct err *e)
{
	ASSERT(!guard_state.top);
	while (guard_state.undo != suspended->before.undo) {
		struct guard_undo *u = guard_state.undo;

		guard_state.undo = u->next;
		u->fn(u->arg);
	}
	memcpy(guard_state.depth, suspended->before.depth,
	    sizeof guard_state.depth);
	suspended->error = e;
	JUMP(suspended->target);
}

struct arena *
guard_arena(const char *name)
{
	const struct guard_frame *f = guard_state.top;

	return arena_new(f ? f->guard->arena : NULL, name);
}

void
guard_undo_push(struct guard_undo *u, void (*fn)(void *arg), void *arg)
{
	*u = (struct guard_undo){guard_state.undo, fn, arg};
	guard_state.undo = u;
}

void
guard_undo_pop(struct guard_undo *u)
{
	ASSERT(guard_state.undo == u);
	guard_state.undo = u->next;
}

/* ---- the reasons to abandon a region ---- */

void
guard_fail(const struct err *e)
{
	struct guard_frame *f = guard_suspend();

	if (f && !f->guard->last_resort && !f->tolerant)
		guard_abandon(f, err_copy(f->guard->arena, e));
	guard_resume(f);
}

void
guard_catch_assertions(void)
{
	catches_assertions = true;
}

void
guard_assertion_failed(const char *what, const char *file, int line)
{
	struct guard_frame *f = guard_suspend();
	struct err *e;

	if (!f || !catches_assertions)
		return;
	LOG(NULL, LOG_ERROR, "statement", "assertion_failed",
	    "at=%s:%d check=\"%s\"", file, line, what);
	e = err_make(f->guard->arena, file, line, ERRCODE_INTERNAL_ERROR,
	    "internal error: an assertion failed at %s:%d", file, line);
	err_detail(e, "The assertion is: %s", what);
	guard_abandon(f, err_hint(e, "This is a bug in skaidb. Please report "
				     "it, together with the statement."));
}

void
guard_allocation_failed(size_t bytes)
{
	struct guard_frame *f = guard_suspend();

	if (f)
		guard_abandon(
		    f, err_detail(ERR(f->guard->arena, ERRCODE_OUT_OF_MEMORY,
				      "out of memory"),
			   "The server cannot spare %zu more bytes.", bytes));
}

struct arena *
guard_error_arena(void)
{
	return guard_state.top->guard->arena;
}

struct arena *
guard_charge(size_t bytes)
{
	struct guard_frame *f = guard_state.top;

	if (!f || f->guard->last_resort)
		return NULL;
	f->charged += bytes;
	return f->charged > UNCHARGED_BYTES ? f->guard->arena : NULL;
}

bool
guard_has_check(void)
{
	return guard_state.top && guard_state.top->guard->check;
}

/* Only the third tick proves that the fiber has run for a whole period. Code
 * that yields often enough by itself therefore never yields here. */
bool
guard_interrupted(void)
{
	struct guard_frame *f = guard_state.top;
	unsigned now = atomic_load(&guard_ticks);

	if (now == guard_state.tick)
		return false;
	if (f && f->error)
		return true;
	guard_state.tick = now;
	guard_ticker_request();
	if (++guard_state.ticks_seen < TICKS_TO_CHECK || !f || !f->guard->check)
		return false;
	guard_state.top = NULL;
	f->error = f->guard->check(f->guard->check_arg, f->guard->arena);
	guard_state.top = f;
	/* An old tick makes every later poll find the error. */
	if (f->error)
		guard_state.tick = now - 1;
	return f->error != NULL;
}

void
guard_check_now(void)
{
	guard_state.tick = atomic_load(&guard_ticks) - 1;
	guard_state.ticks_seen = TICKS_TO_CHECK;
	guard_poll_slow();
}

void
guard_poll_slow(void)
{
	if (guard_interrupted()) {
		struct guard_frame *f = guard_suspend();

		guard_abandon(f, f->error);
	}
}
