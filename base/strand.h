/* A strand: a real world whose turns run on several threads, one turn at a
 * time (doc/internals/threads.md).
 *
 * Each thread has its own event loop and its share of the connections. The
 * thread that has received something runs the next turn itself, so a request
 * changes threads only if another turn is in progress. System calls for
 * sockets, TLS and deferred work run outside the turns, in parallel.
 *
 * To the code in it a strand is a world like any other, and the functions of
 * world_real.h accept it, with three differences:
 *  - A fiber may continue on another thread after each wait.
 *  - net_listen works only before world_real_run.
 *  - It has no event loop of its own, and runs only once. */
#ifndef BASE_STRAND_H
#define BASE_STRAND_H

#include "base/world.h"

#define STRAND_THREADS_MAX 16u

/* As world_real_new, which it calls if n_threads is 1. The caller of
 * world_real_run becomes the first thread. */
struct world *strand_new(const char *name, unsigned n_threads,
    struct err *(*open_engine)(struct world *w, struct arena *a,
	const struct engine_config *conf, struct engine **out));
bool world_is_strand(const struct world *w);
/* The world of the first thread, for what needs an event loop. A world that is
 * no strand is its own home. */
struct world *strand_home(struct world *w);

/* In a turn: the number of the thread that runs it, from 0. */
unsigned strand_thread(struct world *w);

/* Zeroed before its first use. */
struct strand_task {
	struct list link;
	void (*fn)(void *arg);
	void *arg;
};

/* In a turn: this thread runs the task after the turn and its sends, while
 * other threads may run turns. A task is used by one thread only, and is queued
 * at most once. */
void strand_defer(struct world *w, struct strand_task *task);

#endif
