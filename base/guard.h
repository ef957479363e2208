/* Guards: regions of code that can be abandoned with an error.
 *
 * Code that only computes in arenas needs no error path of its own for a failed
 * ASSERT (XX000), a lack of memory (53200) or a cancel: control returns to
 * guard_run. Code that changes shared or replicated state runs outside guards,
 * where a failed ASSERT ends the process. doc/internals/guards.md has the
 * rules.
 */
#ifndef BASE_GUARD_H
#define BASE_GUARD_H

#include <stdatomic.h>

#include "base/err.h"

struct guard {
	struct arena *arena; /* for the error, and the parent of guard_arena */
	/* Called every few milliseconds, from guard_poll. It may yield, and its
	 * error abandons the region. May be NULL. */
	struct err *(*check)(void *arg, struct arena *a);
	void *check_arg;
	/* The region also fills caches that outlive it, so it is abandoned only
	 * where the process would otherwise end. */
	bool last_resort;
};

/* Returns the result of fn(arg), or the error that abandoned it. A region that
 * waits or starts a fiber is unguarded from then on; it may yield. */
struct err *guard_run(
    const struct guard *g, struct err *(*fn)(void *arg), void *arg) MUST_USE;

/* As guard_run, for code that does not know its statement. The check is the
 * one that the fiber has put into guard_state.ambient, if any. */
struct err *guard_run_ambient(
    struct arena *a, struct err *(*fn)(void *arg), void *arg) MUST_USE;

/* As guard_run without a check, but guard_fail returns, so that its caller goes
 * on with a substitute. For the text of a message about another error. */
struct err *guard_run_tolerant(
    struct arena *a, struct err *(*fn)(void *arg), void *arg) MUST_USE;

/* Abandons the region with a copy of e, for code that cannot return an error.
 * Returns if there is no region, or only one of last resort. */
void guard_fail(const struct err *e);
/* Abandons the region with 53200. Returns only if there is none. */
void guard_allocation_failed(size_t bytes);

/* Code between these two calls is unguarded. */
struct guard_frame *guard_suspend(void);
void guard_resume(struct guard_frame *suspended);

/* A scratch arena that the caller frees. In a guard it counts towards the
 * limits of the guard's arena, and does not leak if the region is abandoned. */
struct arena *guard_arena(const char *name);

/* Runs fn(arg) if the region is abandoned between push and pop. */
struct guard_undo {
	struct guard_undo *next;
	void (*fn)(void *arg);
	void *arg;
};
void guard_undo_push(struct guard_undo *u, void (*fn)(void *arg), void *arg);
void guard_undo_pop(struct guard_undo *u);

/* Recursions that count their depth. The counts belong to the fiber, and are
 * restored when a region is abandoned. */
enum guard_recursion { GUARD_DECODING, GUARD_READING, GUARD_RECURSIONS };

/* The state of the running fiber, or of the thread outside fibers. */
struct guard_state {
	struct guard_frame *top;
	struct guard_undo *undo;
	const struct guard *ambient;
	unsigned depth[GUARD_RECURSIONS];
	unsigned tick;       /* guard_ticks at the last poll */
	unsigned ticks_seen; /* since the fiber was resumed */
	uint64_t steps;      /* see guard_count */
};
extern _Thread_local struct guard_state guard_state;
extern atomic_uint guard_ticks;
void guard_poll_slow(void);

/* Adds to the fiber's work, which tests read with skaidb_steps(). Each poll is
 * one step. Builds for users count nothing. */
static inline void
guard_count(size_t steps)
{
#ifdef FAULT_FUNCTIONS
	guard_state.steps += steps;
#else
	(void)steps;
#endif
}

/* For every loop whose length the input decides. It may yield or not return, so
 * the caller must hold no pointer into a cache of the thread. */
static inline void
guard_poll(void)
{
	guard_count(1);
	if (__builtin_expect(atomic_load_explicit(&guard_ticks,
				 memory_order_relaxed) != guard_state.tick,
		0))
		guard_poll_slow();
}

/* A poll for code that cannot be left by a jump: a callback of a library, or a
 * loop that holds a library's memory. Once it is true, that code ends early
 * with any result. Its caller then calls guard_poll, which does not return. */
bool guard_interrupted(void);

/* A stable qsort that polls. */
void guard_sort(void *items, size_t n, size_t size,
    int (*compare)(const void *x, const void *y));

#endif
