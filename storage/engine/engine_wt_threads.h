/* The state that the engine's threads share with the node's network threads. */
#ifndef STORAGE_ENGINE_WT_THREADS_H
#define STORAGE_ENGINE_WT_THREADS_H

#include <pthread.h>
#include <stdatomic.h>

#include "storage/engine/engine_wt_int.h"

#define INLINE_MAX 8 /* light writes in one turn of the loop */

struct engine_wt;

/* A wait for the flush barrier. */
struct flush {
	struct list link;
	struct flush *next_spare;
	void (*done)(void *arg);
	void *arg;
};

struct worker {
	struct engine_wt *engine;
	void *thread;
	pthread_cond_t wake;
	struct list queue;    /* under engine->lock */
	struct list incoming; /* the loop's: not yet handed over */
	struct wt_kv kv;
};

struct engine_wt {
	struct engine base;
	uint32_t magic;
	struct arena *arena;
	struct st_wt store;
	struct st_wt_slow *slow, *background; /* NULL without workers */

	pthread_mutex_t lock;
	bool stop;          /* under lock, as all down to `waking` */
	struct list shared; /* jobs of ENGINE_LANE_ANY */
	uint32_t idle;      /* a bit for each worker that waits for a wake-up */
	uint32_t
	    replaced; /* ... and whose queue has to wait for a network thread */
	struct list flushes;
	struct list durables; /* jobs that run where the flush is made */
	struct list done_jobs;
	struct list done_flushes;
	bool waking; /* a wake-up of the loop is under way */
	pthread_cond_t flush_wake;
	void *flusher;
	atomic_bool flush_wanted; /* a hint; the lists above decide */

	/* The loop's. */
	struct worker *workers;
	int n_workers;
	struct network_thread *network; /* NULL unless the loop is a strand */
	struct list in_shared;          /* collected in this loop turn */
	struct list in_flushes;
	struct list in_durables;
	struct list in_inline; /* run on the loop itself */
	bool posted;
	bool posted_inline;
	struct wt_kv loop_kv;
	struct flush *spare_flush;
	size_t outstanding;
	size_t away;       /* unfinished jobs for which counts_as_away holds */
	unsigned n_inline; /* light writes in in_inline */
	unsigned n_reads;  /* reads there */
};

static inline void
splice(struct list *to, struct list *from)
{
	if (list_empty(from))
		return;
	from->next->prev = to->prev;
	to->prev->next = from->next;
	from->prev->next = to;
	to->prev = from->prev;
	list_init(from);
}

static inline bool
st_wt_may_write_inline(const struct engine_wt *e)
{
	return e->store.conf.inline_writes &&
	       !st_wt_is_out_of_credit(&e->store);
}

/* engine_wt.c */
void st_wt_run_batch(struct engine_wt *e, struct wt_kv *kv, struct list *batch);
void st_wt_wake(struct engine_wt *e, uint32_t workers, bool flusher);

/* engine_wt_strand.c. All but open and close are called in a turn. */
void st_wt_strand_open(struct engine_wt *e);
void st_wt_strand_close(struct engine_wt *e);
/* Under the lock: whether this thread has taken the worker's incoming jobs. */
bool st_wt_strand_replace(struct worker *w);
/* Whether this thread has taken the short read. */
bool st_wt_strand_read(struct engine_wt *e, struct engine_job *job);
/* Like st_wt_wake, but after the turn. */
void st_wt_strand_wake(struct engine_wt *e, uint32_t workers, bool flusher);

#endif
