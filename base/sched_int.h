/* Inside of the scheduler: sched.c has timers, posts and the run loop, fiber.c
 * the fibers and what they wait on, priority.c their order under load. */
#ifndef BASE_SCHED_INT_H
#define BASE_SCHED_INT_H

#include "base/coro.h"
#include "base/fiber.h"
#include "base/guard.h"

#define SCHED_MAGIC 0x53434844u
#define FIBER_MAGIC 0x46494252u

/* Stacks kept for the next fiber, per size: to map and unmap one costs more
 * than what most fibers do. Few of their pages are ever touched. */
#define STACK_POOL_BYTES (64u << 20)
#define STACK_SIZES      3

/* The length of a turn: fibers that compute, and yield now and then, must not
 * keep the loop from its sockets. */
#define RUN_TIME_US 2000u

enum fiber_state {
	FIBER_READY,   /* on one of the scheduler's queues */
	FIBER_RUNNING, /* at most one */
	FIBER_WAITING  /* for cond, timer, or cancel */
};

/* Lives at the top of its own stack. */
struct fiber {
	uint32_t magic;
	enum fiber_state state;
	struct coro coro;
	struct sched *sched;
	const char *name;
	char *low; /* its mapping */
	size_t size;
	uint64_t uses;   /* of this stack */
	struct list all; /* on sched.fibers, also while it is in the pool */
	struct fiber *next_pooled;
	struct list link; /* on a list of ready fibers, or on cond.waiters */
	struct timer timer;
	enum wake wake;
	bool cancelled;
	bool deaf; /* this wait ignores cancel */
	const void *local;
	void (*waited_ev)(void *arg, uint64_t us); /* fiber_time_waits */
	void *waited_arg;
	struct guard_state guards; /* while it does not run */
	/* Of its last priority_poll or resumption; 0 before the first poll.
	 */
	uint64_t polled_us;
	uint64_t computed_us;
	bool admitted; /* between priority_admit and priority_release */
};

struct post {
	void (*fn)(void *arg);
	void *arg;
};

/* The time is repeated here because timers lie on many stacks, and comparing
 * them there would miss the cache for each. */
struct heap_entry {
	uint64_t when_us;
	struct timer *timer;
};

struct sched {
	uint32_t magic;
	struct world *world;
	struct arena *arena;
	struct heap_entry *heap; /* heap[1] is the next due */
	size_t timers;
	size_t heap_cap;
	struct post *posts; /* ring */
	size_t post_at;
	size_t post_count;
	size_t post_cap; /* a power of two */
	struct list ready;
	struct list background, unadmitted; /* ready too: priority.h */
	uint32_t permits;                   /* unused ones (priority.h) */
	uint64_t permitted_us; /* time has added permits up to here */
	struct list fibers;
	size_t fiber_count;
	bool ended;
	/* The stack that was used last comes first, because it may be cached.
	 */
	struct fiber *pool[STACK_SIZES];
	size_t pool_count[STACK_SIZES];
	uint64_t begun_us; /* of the last turn */
	uint64_t armed_us; /* what the world was asked for */
	uint64_t due_us;   /* since when a turn is due, or runs; or FOREVER */
	uint64_t away_us;  /* in all, longer than a turn may take */
	bool running;
	bool behind; /* the last turn was long, and has left fibers ready */
};

/* Runs the fiber until it waits or ends. */
void fiber_resume(struct fiber *f);
/* At the start of a turn: runs the first fibers that wait for admission. */
void priority_run_admitted(struct sched *s);
/* At the end of a turn: runs at least one background fiber, if there is any. */
void priority_run_background(struct sched *s);
/* When the fibers in the background and those that wait for admission need a
 * turn: 0 for at once, or WORLD_FOREVER. */
uint64_t priority_next_turn_us(const struct sched *s);
/* Unmaps every stack, live or pooled. */
void fiber_unmap_all(struct sched *s);

#endif
