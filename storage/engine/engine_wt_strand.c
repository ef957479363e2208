/* If the loop is a strand, each of its threads runs the short jobs of its own
 * turns after them, and wakes the engine's threads only then. */
#include "base/strand.h"
#include "storage/engine/engine_wt_threads.h"

struct network_thread {
	struct engine_wt *engine;
	struct strand_task task;
	struct list jobs;
	unsigned n_reads;
	uint32_t replaces; /* a bit for each worker whose jobs it has */
	uint32_t wake;
	bool wake_flusher;
	struct arena *arena; /* NULL until it has a session */
	struct wt_kv kv;
};

static void
release_workers(struct engine_wt *e, uint32_t workers)
{
	uint32_t wake = 0;

	pthread_mutex_lock(&e->lock);
	e->replaced &= ~workers;
	for (int i = 0; i < e->n_workers; i++)
		if (workers & 1u << i && !list_empty(&e->workers[i].queue))
			wake |= 1u << i;
	e->idle &= ~wake;
	pthread_mutex_unlock(&e->lock);
	st_wt_wake(e, wake, false);
}

static void
after_turn(void *arg)
{
	struct network_thread *t = arg;
	struct engine_wt *e = t->engine;

	st_wt_wake(e, t->wake, t->wake_flusher);
	if (!list_empty(&t->jobs) && !t->arena) {
		t->arena = arena_new(NULL, "engine session");
		st_wt_session(&e->store, &t->kv, t->arena);
		st_wt_serve_network(&t->kv);
	}
	st_wt_run_batch(e, &t->kv, &t->jobs);
	if (t->replaces)
		release_workers(e, t->replaces);
	t->wake = t->replaces = t->n_reads = 0;
	t->wake_flusher = false;
}

/* In a turn: its thread, which will call after_turn. */
static struct network_thread *
this_thread(struct engine_wt *e)
{
	struct network_thread *t = &e->network[strand_thread(e->base.world)];

	strand_defer(e->base.world, &t->task);
	return t;
}

/* Under the lock: whether a network thread may run the worker's next jobs in
 * its place. They overtake nothing then, because the worker has nothing. */
static bool
can_replace(const struct worker *w)
{
	const struct engine_wt *e = w->engine;
	uint32_t self = 1u << (w - e->workers);
	unsigned n = 0;

	if (!st_wt_may_write_inline(e) || !(e->idle & ~e->replaced & self) ||
	    !list_empty(&w->queue))
		return false;
	LIST_FOREACH(at, &w->incoming)
	if (!LIST_ENTRY(at, struct engine_job, link)->light || ++n > INLINE_MAX)
		return false;
	return true;
}

bool
st_wt_strand_replace(struct worker *w)
{
	struct engine_wt *e = w->engine;
	struct network_thread *t = this_thread(e);

	if (t->replaces || !can_replace(w))
		return false;
	t->replaces = 1u << (w - e->workers);
	e->replaced |= t->replaces;
	splice(&t->jobs, &w->incoming);
	return true;
}

bool
st_wt_strand_read(struct engine_wt *e, struct engine_job *job)
{
	struct network_thread *t = this_thread(e);

	if (t->n_reads == INLINE_MAX)
		return false;
	t->n_reads++;
	list_push(&t->jobs, &job->link);
	return true;
}

void
st_wt_strand_wake(struct engine_wt *e, uint32_t workers, bool flusher)
{
	struct network_thread *t = this_thread(e);

	t->wake |= workers;
	t->wake_flusher |= flusher;
}

void
st_wt_strand_open(struct engine_wt *e)
{
	e->network = NEW_N(e->arena, struct network_thread, STRAND_THREADS_MAX);
	for (unsigned i = 0; i < STRAND_THREADS_MAX; i++) {
		struct network_thread *t = &e->network[i];

		t->engine = e;
		t->task = (struct strand_task){.fn = after_turn, .arg = t};
		list_init(&t->jobs);
	}
}

void
st_wt_strand_close(struct engine_wt *e)
{
	for (unsigned i = 0; i < STRAND_THREADS_MAX; i++)
		if (e->network[i].arena)
			arena_free(e->network[i].arena);
}
