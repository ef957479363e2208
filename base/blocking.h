/* Calls that block on another server or on a file system. They run on
 * threads that the whole process shares. Each server has its own limits, so one
 * that hangs delays only its own callers. Unlike fiber_compute, the caller can
 * leave at any time. Real world only. */
#ifndef BASE_BLOCKING_H
#define BASE_BLOCKING_H

#include "base/world.h"

/* For each server: the calls that run, and those that wait for a thread. */
#define BLOCKING_RUNNING_MAX 16u
#define BLOCKING_QUEUED_MAX  256u

struct blocking_call {
	struct arena *arena; /* has no parent, and holds all that `fn` uses */
	const char *server;
	void (*fn)(void *arg);
	void *arg;
};

enum blocking_result {
	BLOCKING_DONE,
	BLOCKING_BUSY, /* the queue is full, or the system has no thread */
	BLOCKING_DEADLINE,
	BLOCKING_CANCEL
};

/* In a fiber: waits for the call. After BLOCKING_DONE, call.arena is a child of
 * `a`. After any other result the caller must not use that arena, which is
 * freed as soon as `fn` does not run. */
enum blocking_result blocking_run(struct world *w, struct arena *a,
    struct blocking_call call, uint64_t deadline_us);
/* Once in `fn`: connects to its server, which must be "host:port". `fn` closes
 * the socket. If the caller leaves, the socket is shut down, so that reads and
 * writes fail. Returns -1 and sets *why after a failure. */
int blocking_connect(const char **why);
/* Abandons the calls of a world that ends. */
void blocking_forget(const struct world *w);

#endif
