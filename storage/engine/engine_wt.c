/* The engine's threads, and the way of jobs from the loop to them and back. */
#include "storage/engine/engine_wt.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#include "base/fiber.h"
#include "base/strand.h"
#include "base/world_real.h"
#include "storage/engine/engine_wt_threads.h"
#include "storage/engine/packs.h"
#include "storage/engine/salvage.h"
#include "storage/engine/sizing.h"

#define ENGINE_MAGIC 0x454e5754u
#define DONE_BATCH   64
/* A job that has written so much is reported before the next one runs. */
#define BULK_BYTES (64u << 10)
/* With so many workers the machine has processors to spare, and the loop keeps
 * only INLINE_MAX reads of one turn. */
#define SPARE_WORKERS 3
/* The flush thread polls for POLL_US before it sleeps, if its last LONE_FLUSHES
 * look like those of one client: each was of at most LONE_BYTES, had been
 * awaited for at most LONE_GAP_US, and ended with no other waiting. */
#define LONE_FLUSHES 4u
#define POLL_US      250u
#define LONE_BYTES   2048u
#define LONE_GAP_US  1000u

/* Durable jobs and long reads never share a lane with a light write, so they
 * do not keep it from running on the loop. */
static bool
counts_as_away(const struct engine_job *job)
{
	return !job->durable && job->lane != ENGINE_LANE_POOL &&
	       job->lane != ENGINE_LANE_BACKGROUND &&
	       job->lane != ENGINE_LANE_RESERVED;
}

/* ---- back to the loop ---- */

static void
report_all(struct engine_wt *e, struct list *jobs, struct list *flushes)
{
	struct list *l;

	while ((l = list_pop(jobs))) {
		struct engine_job *job = LIST_ENTRY(l, struct engine_job, link);

		e->outstanding--;
		job->done(job->arg, job->result);
	}
	while ((l = list_pop(flushes))) {
		struct flush *f = LIST_ENTRY(l, struct flush, link);
		void (*done)(void *) = f->done;
		void *arg = f->arg;

		e->outstanding--;
		f->next_spare = e->spare_flush;
		e->spare_flush = f;
		done(arg);
	}
}

static void
completed_ev(void *arg)
{
	struct engine_wt *e = TAKE(struct engine_wt, arg, ENGINE_MAGIC);
	struct list jobs, flushes;

	list_init(&jobs);
	list_init(&flushes);
	pthread_mutex_lock(&e->lock);
	e->waking = false;
	splice(&jobs, &e->done_jobs);
	splice(&flushes, &e->done_flushes);
	pthread_mutex_unlock(&e->lock);
	LIST_FOREACH(at, &jobs)
	e->away -= counts_as_away(LIST_ENTRY(at, struct engine_job, link));
	report_all(e, &jobs, &flushes);
}

/* Called on an engine thread: hands results over with one wake-up however many
 * there are. */
static void
hand_back(struct engine_wt *e, struct list *jobs, struct list *flushes)
{
	bool wake;

	pthread_mutex_lock(&e->lock);
	if (jobs)
		splice(&e->done_jobs, jobs);
	if (flushes)
		splice(&e->done_flushes, flushes);
	wake = !e->waking;
	e->waking = true;
	pthread_mutex_unlock(&e->lock);
	if (wake)
		world_real_call(e->base.world, completed_ev, e);
}

static void
hand_back_one(void *engine, struct engine_job *job)
{
	struct list one;

	list_init(&one);
	list_push(&one, &job->link);
	hand_back(engine, &one, NULL);
}

/* ---- the threads ---- */

/* Waits for work: all of the worker's own, else one job without order. */
static bool
take(struct worker *w, struct list *batch)
{
	struct engine_wt *e = w->engine;
	uint32_t self = 1u << (w - e->workers);
	struct list *one;

	pthread_mutex_lock(&e->lock);
	while (!e->stop && (list_empty(&w->queue) || e->replaced & self) &&
	       list_empty(&e->shared)) {
		e->idle |= self;
		pthread_cond_wait(&w->wake, &e->lock);
	}
	e->idle &= ~self;
	if (!(e->replaced & self))
		splice(batch, &w->queue);
	if (list_empty(batch) && (one = list_pop(&e->shared)))
		list_push(batch, one);
	pthread_mutex_unlock(&e->lock);
	return !list_empty(batch);
}

void
st_wt_run_batch(struct engine_wt *e, struct wt_kv *kv, struct list *batch)
{
	struct list done, *l;
	unsigned n = 0;

	list_init(&done);
	while ((l = list_pop(batch))) {
		struct engine_job *job = LIST_ENTRY(l, struct engine_job, link);

		if (st_wt_slow_wants(e->slow, job)) {
			/* Jobs also complete in their lane's order. */
			if (!list_empty(&done))
				hand_back(e, &done, NULL);
			st_wt_slow_submit(e->slow, job);
			continue;
		}
		st_wt_run(kv, job);
		list_push(&done, &job->link);
		if (++n % DONE_BATCH == 0 || kv->churn.written >= BULK_BYTES)
			hand_back(e, &done, NULL);
	}
	if (!list_empty(&done))
		hand_back(e, &done, NULL);
}

static void
worker_main(void *arg)
{
	struct worker *w = arg;
	struct arena *arena = arena_new(NULL, "engine thread");
	struct list batch;

	list_init(&batch);
	st_wt_session(&w->engine->store, &w->kv, arena);
	while (take(w, &batch))
		st_wt_run_batch(w->engine, &w->kv, &batch);
	(void)w->kv.session->close(w->kv.session, NULL);
	arena_free(arena);
}

/* Waits for flushes, and jobs that want one. */
static bool
take_flushes(struct engine_wt *e, struct list *jobs, struct list *flushes)
{
	pthread_mutex_lock(&e->lock);
	while (!e->stop && list_empty(&e->flushes) && list_empty(&e->durables))
		pthread_cond_wait(&e->flush_wake, &e->lock);
	atomic_store(&e->flush_wanted, false);
	splice(jobs, &e->durables);
	splice(flushes, &e->flushes);
	pthread_mutex_unlock(&e->lock);
	return !list_empty(jobs) || !list_empty(flushes);
}

static void
run_all(struct wt_kv *kv, struct list *jobs)
{
	LIST_FOREACH(at, jobs)
	{
		struct engine_job *job =
		    LIST_ENTRY(at, struct engine_job, link);

		if (job->result != ENGINE_FULL)
			st_wt_run(kv, job);
	}
}

/* A lone client's next write follows its reply at once. Waking an idle
 * processor for it takes a quarter of the round trip on a virtual machine. */
static void
poll_flushes(struct engine_wt *e, uint64_t since_us)
{
	while (!atomic_load(&e->flush_wanted) &&
	       world_mono_us(e->base.world) - since_us < POLL_US)
		sched_yield();
}

static bool
has_sporadic(const struct list *jobs)
{
	LIST_FOREACH(at, jobs)
	if (LIST_ENTRY(at, struct engine_job, link)->sporadic)
		return true;
	return false;
}

static void
flusher_main(void *arg)
{
	struct engine_wt *e = arg;
	struct arena *arena = arena_new(NULL, "flush thread");
	struct list jobs, flushes;
	struct wt_kv kv = {.session = NULL};
	uint64_t idle_since = 0, lone_flushes = 0;

	list_init(&jobs);
	list_init(&flushes);
	st_wt_session(&e->store, &kv, arena);
	while (take_flushes(e, &jobs, &flushes)) {
		bool lone =
		    world_mono_us(e->base.world) - idle_since <= LONE_GAP_US &&
		    !has_sporadic(&jobs);

		run_all(&kv, &jobs);
		lone &= atomic_load(&e->store.committed) <= LONE_BYTES;
		st_wt_flush(&kv);
		lone &= !atomic_load(&e->flush_wanted);
		lone_flushes = lone ? lone_flushes + 1 : 0;
		hand_back(e, &jobs, &flushes);
		idle_since = world_mono_us(e->base.world);
		if (lone_flushes >= LONE_FLUSHES)
			poll_flushes(e, idle_since);
	}
	(void)kv.session->close(kv.session, NULL);
	arena_free(arena);
}

void
st_wt_wake(struct engine_wt *e, uint32_t workers, bool flusher)
{
	if (flusher)
		pthread_cond_signal(&e->flush_wake);
	for (int i = 0; i < e->n_workers; i++)
		if (workers & 1u << i)
			pthread_cond_signal(&e->workers[i].wake);
}

/* ---- from the loop ---- */

static bool
wants_flush(const struct list *jobs)
{
	LIST_FOREACH(at, jobs)
	if (LIST_ENTRY(at, struct engine_job, link)->durable)
		return true;
	return false;
}

static void
inline_ev(void *arg)
{
	struct engine_wt *e = TAKE(struct engine_wt, arg, ENGINE_MAGIC);
	struct list jobs, flushes;

	e->posted_inline = false;
	list_init(&jobs);
	list_init(&flushes);
	splice(&jobs, &e->in_inline);
	e->n_inline = e->n_reads = 0;
	if (e->n_workers == 0)
		splice(&flushes, &e->in_flushes);
	run_all(&e->loop_kv, &jobs);
	if (!list_empty(&flushes) || wants_flush(&jobs))
		st_wt_flush(&e->loop_kv);
	report_all(e, &jobs, &flushes);
}

/* Under the lock: chooses an idle worker for each job without order, besides
 * those that have work of their own. */
static uint32_t
workers_for_shared(const struct engine_wt *e, uint32_t busy)
{
	uint32_t left = e->idle & ~busy;

	LIST_FOREACH(at, &e->shared)
	{
		if (!left)
			break;
		left &= left - 1;
	}
	return e->idle & ~busy & ~left;
}

/* What one loop turn collected goes over with one lock. Who waits is woken
 * after it: else it would wait again, for the lock. */
static void
hand_over(struct engine_wt *e)
{
	uint32_t wake = 0;
	bool flush;

	pthread_mutex_lock(&e->lock);
	for (int i = 0; i < e->n_workers; i++) {
		struct worker *w = &e->workers[i];

		if (list_empty(&w->incoming))
			continue;
		if (e->network && st_wt_strand_replace(w))
			continue;
		wake |= 1u << i;
		splice(&w->queue, &w->incoming);
	}
	splice(&e->shared, &e->in_shared);
	wake |= workers_for_shared(e, wake);
	e->idle &= ~wake;
	flush = !list_empty(&e->in_flushes) || !list_empty(&e->in_durables);
	if (flush)
		atomic_store(&e->flush_wanted, true);
	splice(&e->flushes, &e->in_flushes);
	splice(&e->durables, &e->in_durables);
	pthread_mutex_unlock(&e->lock);
	if (e->network)
		st_wt_strand_wake(e, wake, flush);
	else
		st_wt_wake(e, wake, flush);
}

static void
hand_over_ev(void *arg)
{
	struct engine_wt *e = TAKE(struct engine_wt, arg, ENGINE_MAGIC);

	/* What a worker gets may follow, in its lane, a light job that waits to
	 * run here: that one's turn has been posted, and comes first. No more
	 * of them are kept meanwhile, so that this waits once. */
	if (e->away > 0 && e->n_inline > 0) {
		world_post(e->base.world, hand_over_ev, e);
		return;
	}
	e->posted = false;
	hand_over(e);
}

static void
post(struct engine_wt *e, bool inline_work)
{
	bool *posted = inline_work ? &e->posted_inline : &e->posted;

	if (*posted)
		return;
	*posted = true;
	world_post(e->base.world, inline_work ? inline_ev : hand_over_ev, e);
}

static struct engine_wt *
engine_wt(const struct engine *base)
{
	struct engine_wt *e =
	    CONTAINER((uintptr_t)base, struct engine_wt, base);

	ASSERT(e->magic == ENGINE_MAGIC);
	return e;
}

static bool
is_short_read(const struct engine_wt *e, const struct engine_job *job)
{
	return job->lane == ENGINE_LANE_ANY && job->kind == ENGINE_READ &&
	       !job->slow && e->store.conf.inline_reads &&
	       !st_wt_is_out_of_credit(&e->store);
}

/* On the loop's thread? Never what asks for a flush, or would overtake its
 * lane. A light write runs here while the workers have nothing to do: the way
 * to one and back takes longer than the write. When more come in one turn, it
 * is the loop that has no time to lose, and the workers get all until they are
 * done; their wake-ups are shared. */
static bool
runs_inline(const struct engine_wt *e, const struct engine_job *job)
{
	if (job->result == ENGINE_FULL || e->n_workers == 0)
		return true;
	if (e->network)
		return false;
	if (job->light && !job->durable)
		return st_wt_may_write_inline(e) && e->away == 0 &&
		       e->n_inline < INLINE_MAX;
	return is_short_read(e, job) &&
	       (e->n_workers < SPARE_WORKERS || e->n_reads < INLINE_MAX);
}

/* While the engine is disk-bound, the loop runs no job, and reads leave the
 * workers to the ordered lanes. Returns whether a reader has taken the job. */
static bool
divert_from_loop(struct engine_wt *e, struct engine_job *job)
{
	job->light = false;
	if (job->kind != ENGINE_READ || job->slow || job->durable ||
	    (job->lane != ENGINE_LANE_ANY && job->lane != ENGINE_LANE_POOL))
		return false;
	e->away += counts_as_away(job);
	st_wt_readers_submit(e->store.readers, job);
	return true;
}

static void
wt_submit(struct engine *base, struct engine_job *job)
{
	struct engine_wt *e = engine_wt(base);
	uint64_t mixed = job->lane * 0x9e3779b97f4a7c15u;

	ASSERT(!e->stop);
	e->outstanding++;
	job->result = ENGINE_OK;
	if (job->kind == ENGINE_WRITE &&
	    st_space_now(e->store.space) == ENGINE_ROOM_NONE)
		job->result = ENGINE_FULL;
	if (engine_is_disk_bound(base) && divert_from_loop(e, job))
		return;
	if (runs_inline(e, job)) {
		e->n_inline += job->light;
		e->n_reads += job->kind == ENGINE_READ;
		list_push(&e->in_inline, &job->link);
		post(e, true);
		return;
	}
	if (job->lane == ENGINE_LANE_BACKGROUND) {
		st_wt_slow_submit(e->background, job);
		return;
	}
	if (job->lane == ENGINE_LANE_RESERVED) {
		st_wt_slow_submit(e->slow, job);
		return;
	}
	e->away += counts_as_away(job);
	if (e->network && is_short_read(e, job) && st_wt_strand_read(e, job))
		return;
	if (job->durable)
		list_push(&e->in_durables, &job->link);
	else if (job->lane == ENGINE_LANE_ANY || job->lane == ENGINE_LANE_POOL)
		list_push(&e->in_shared, &job->link);
	else
		list_push(&e->workers[(mixed >> 32) % (unsigned)e->n_workers]
			       .incoming,
		    &job->link);
	post(e, false);
}

static void
wt_flush(struct engine *base, void (*done)(void *arg), void *arg)
{
	struct engine_wt *e = engine_wt(base);
	struct flush *f = e->spare_flush;

	ASSERT(!e->stop);
	if (f)
		e->spare_flush = f->next_spare;
	else
		f = NEW(e->arena, struct flush);
	f->done = done;
	f->arg = arg;
	e->outstanding++;
	list_push(&e->in_flushes, &f->link);
	post(e, e->n_workers == 0);
}

static enum engine_room
wt_room(const struct engine *base)
{
	return st_space_now(engine_wt(base)->store.space);
}

static uint64_t
wt_headroom(const struct engine *base)
{
	return st_space_headroom(engine_wt(base)->store.space);
}

static uint64_t
wt_surplus(const struct engine *base)
{
	return st_space_surplus(engine_wt(base)->store.space);
}

/* ---- opening and closing ---- */

static void
start_threads(struct engine_wt *e)
{
	int n = e->store.conf.threads < ST_THREADS_MAX ? e->store.conf.threads
						       : ST_THREADS_MAX;

	st_wt_session(&e->store, &e->loop_kv, e->arena);
	if (n <= 0)
		return;
	st_wt_serve_network(&e->loop_kv);
	e->workers = NEW_N(e->arena, struct worker, (size_t)n);
	e->n_workers = n;
	if (world_is_strand(e->base.world))
		st_wt_strand_open(e);
	e->slow = st_wt_slow_open(&e->store, e->arena, false, hand_back_one, e);
	e->background =
	    st_wt_slow_open(&e->store, e->arena, true, hand_back_one, e);
	for (int i = 0; i < n; i++) {
		struct worker *w = &e->workers[i];

		w->engine = e;
		list_init(&w->queue);
		list_init(&w->incoming);
		pthread_cond_init(&w->wake, NULL);
		world_real_thread("skaidb-engine", worker_main, w, &w->thread);
	}
	pthread_cond_init(&e->flush_wake, NULL);
	world_real_thread("skaidb-flush", flusher_main, e, &e->flusher);
}

static void
stop_threads(struct engine_wt *e)
{
	pthread_mutex_lock(&e->lock);
	e->stop = true;
	for (int i = 0; i < e->n_workers; i++)
		pthread_cond_signal(&e->workers[i].wake);
	if (e->n_workers)
		pthread_cond_signal(&e->flush_wake);
	pthread_mutex_unlock(&e->lock);
	for (int i = 0; i < e->n_workers; i++)
		world_real_join(e->workers[i].thread);
	if (e->n_workers)
		world_real_join(e->flusher);
	if (e->slow)
		st_wt_slow_close(e->slow);
	if (e->background)
		st_wt_slow_close(e->background);
	if (e->store.readers)
		st_wt_readers_close(e->store.readers);
}

static void
wt_close(struct engine *base)
{
	struct engine_wt *e = engine_wt(base);

	ASSERT(e->outstanding == 0);
	st_space_stop(e->store.space);
	st_wt_flush(&e->loop_kv);
	stop_threads(e);
	if (e->store.bulk)
		st_wt_bulk_close(e->store.bulk);
	st_wt_close(&e->store);
	if (e->network)
		st_wt_strand_close(e);
	e->magic = 0;
}

static bool
wt_resize(struct engine *base, uint64_t cache_bytes)
{
	return st_wt_resize(&engine_wt(base)->store, cache_bytes);
}

static void
wt_checkpoint(struct engine *base)
{
	fiber_compute(
	    base->world, st_wt_checkpoint_once, &engine_wt(base)->store);
}

static const struct engine_ops wt_engine_ops = {
    .submit = wt_submit,
    .flush = wt_flush,
    .close = wt_close,
    .room = wt_room,
    .headroom = wt_headroom,
    .surplus = wt_surplus,
    .resize = wt_resize,
    .checkpoint = wt_checkpoint,
};

static struct engine_wt *
new_engine(struct world *w, const struct engine_config *conf)
{
	struct engine_wt *e = NEW(w->arena, struct engine_wt);

	e->base.ops = &wt_engine_ops;
	e->base.world = w;
	e->base.damage = &e->store.damage;
	e->store.page_reads.mean_us = &e->base.page_read_us;
	e->magic = ENGINE_MAGIC;
	e->arena = arena_new(w->arena, "engine");
	e->store.world = w;
	e->store.conf = *conf;
	e->store.conf.dir = arena_strdup(e->arena, conf->dir);
	pthread_mutex_init(&e->lock, NULL);
	list_init(&e->shared);
	list_init(&e->flushes);
	list_init(&e->durables);
	list_init(&e->in_durables);
	list_init(&e->done_jobs);
	list_init(&e->done_flushes);
	list_init(&e->in_shared);
	list_init(&e->in_flushes);
	list_init(&e->in_inline);
	return e;
}

/* The memory for gaps (gaps.h) is a sixteenth of the cache, up to 64 MB. */
static uint64_t
gap_bytes(const struct engine_config *conf)
{
	const uint64_t most = 64u << 20;

	return conf->cache_bytes / 16 < most ? conf->cache_bytes / 16 : most;
}

struct err *
engine_wt_open(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out)
{
	struct engine_wt *e = new_engine(w, conf);

	*out = NULL;
	TRY(st_wt_open(&e->store, a));
	e->base.torn = e->store.torn;
	e->store.segments = st_segments_new(e->arena, conf->scan_cache_bytes);
	e->store.gaps = st_gaps_new(e->arena, gap_bytes(conf));
	e->store.range_hints = st_range_hints_new(e->arena);
	e->base.packs = e->store.packs = st_packs_new(e->arena);
	e->store.readers =
	    st_wt_readers_open(&e->store, e->arena, hand_back_one, e);
	e->store.engine = e->store.readers ? &e->base : NULL;
	e->store.change_buffer = st_change_buffer_new(e->arena);
	e->base.change_buffer = e->store.change_buffer;
	start_threads(e);
	*out = &e->base;
	return NULL;
}

struct err *
engine_wt_open_bulk(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out,
    struct engine_bulk *bulk)
{
	struct engine_wt *e = new_engine(w, conf);

	TRY(st_wt_open(&e->store, a));
	e->store.bulk = st_wt_bulk_open(&e->store, e->arena, bulk);
	start_threads(e);
	*out = &e->base;
	return NULL;
}
