/* The threads that wait for the disk while the engine is disk-bound
 * (doc/internals/prefetch.md).
 *
 * One pool runs reading jobs, and another one loads prefetched pages. So a read
 * of a cached key never queues behind prefetches. Only a pool's own threads
 * start further ones, because a new thread inherits its parent's priority. */
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/memory_heap.h"
#include "base/metrics.h"
#include "base/world_real.h"
#include "storage/engine/engine_wt_int.h"
#include "storage/engine/prefetch.h"
#include "storage/engine/wt_private.h"

#define REQUESTS_MAX 2048u
/* Each woken thread wakes more if work is left. Few are woken at once, since
 * one thread suffices for many pages that turn out to be cached. */
#define WAKING_MAX 4u
/* A shorter wait costs less than a change of threads. */
#define SLOW_READ_US 50u
/* Stacks of 8 MB then take a 32nd of a limited address space. */
#define MAPPING_PER_READER (512u << 20)
/* A search that takes this long in a cached page has stepped over many keys.
 * One exact search then follows for every WALK_SHARE_US of its time. */
#define WALK_US       10u
#define WALK_SHARE_US 4u
#define EXACT_MAX     65536u

struct request {
	struct engine_job *job; /* that awaits it; or NULL */
	enum kv_file file;
	uint32_t len;
	bool exact; /* see load_page */
	char key[KV_PREFETCH_KEY_MAX];
};

struct pool {
	struct st_wt_readers *readers;
	pthread_cond_t wake;
	void **threads;
	unsigned n_threads, starting;
	unsigned idle, waking; /* the latter are among the former */
	size_t queued;
};

struct st_wt_readers {
	struct st_wt *store;
	void (*done)(void *arg, struct engine_job *job);
	void *arg;
	unsigned threads_max; /* of each pool */
	pthread_mutex_t lock; /* for all below */
	struct pool runners, loaders;
	struct list jobs;
	struct request *ring;
	size_t first;
	uint64_t exact[KV_FILES]; /* how many further requests are */
	bool stop;
};

/* ---- noticing slow reads ---- */

_Thread_local struct engine *st_wt_timed_engine;
_Thread_local bool st_wt_has_missed;
_Thread_local unsigned st_wt_file_reads;

static long
sleeps_of_thread(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_nvcsw : 0;
}

/* A read from the system's cache also takes long if the thread is preempted,
 * but it does not sleep. */
ssize_t
st_wt_timed_pread(int fd, void *to, size_t bytes, off_t offset)
{
	struct engine *e = st_wt_timed_engine;
	long sleeps = e ? sleeps_of_thread() : 0;
	uint64_t us = e ? world_mono_us(e->world) : 0;
	ssize_t n = pread(fd, to, bytes, offset);

	if (ST_WT_11)
		n = st_wt_preload_filter(fd, to, bytes, offset, n);
	st_wt_has_missed = true;
	st_wt_file_reads++;
	if (!e || n < 0)
		return n;
	us = world_mono_us(e->world) - us;
	if (us >= SLOW_READ_US && sleeps_of_thread() != sleeps) {
		metric_inc(M_ENGINE_DISK_WAITS);
		engine_note_disk_wait(e, us);
	}
	return n;
}

/* ---- the pools ---- */

/* Releases the lock, and then wakes threads for the queued work. */
static void
unlock_and_wake(struct pool *p)
{
	unsigned n = 0;

	for (; p->waking < p->idle && p->waking < p->queued &&
	       p->waking < WAKING_MAX;
	     p->waking++)
		n++;
	pthread_mutex_unlock(&p->readers->lock);
	while (n--)
		pthread_cond_signal(&p->wake);
}

static void reader_main(void *arg);

/* Under the lock, before this thread may block: provides threads for the queued
 * work, and one to spare. The pool also works without them. */
static void
grow(struct pool *p)
{
	while (p->n_threads < p->readers->threads_max &&
	       p->idle + p->starting <= p->queued && p->starting < WAKING_MAX &&
	       !memory_is_short() &&
	       world_real_try_thread("skaidb-reader", reader_main, p,
		   &p->threads[p->n_threads])) {
		p->n_threads++;
		p->starting++;
	}
}

/* Under the lock: waits for work. Returns false when the engine closes. */
static bool
take(struct pool *p, struct request *out)
{
	struct st_wt_readers *r = p->readers;

	while (!r->stop && !p->queued) {
		p->idle++;
		pthread_cond_wait(&p->wake, &r->lock);
		p->idle--;
		p->waking -= p->waking > 0;
	}
	if (r->stop)
		return false;
	p->queued--;
	if (p == &r->loaders) {
		*out = r->ring[r->first++ % REQUESTS_MAX];
		out->exact = r->exact[out->file] > 0;
		r->exact[out->file] -= out->exact;
	} else {
		out->job = LIST_ENTRY(r->jobs.next, struct engine_job, link);
		list_del(&out->job->link);
	}
	grow(p);
	return true;
}

static uint64_t
thread_cpu_us(void)
{
	struct timespec t = {0};

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void
note_search(struct st_wt_readers *r, enum kv_file f, uint64_t cpu_us)
{
	if (cpu_us < WALK_US)
		return;
	pthread_mutex_lock(&r->lock);
	if (r->exact[f] < EXACT_MAX)
		r->exact[f] += cpu_us / WALK_SHARE_US;
	pthread_mutex_unlock(&r->lock);
}

/* Returns whether the cursor has stayed at a key. */
static bool
visit(struct wt_kv *kv, WT_CURSOR *c, const struct request *q)
{
	const WT_ITEM key = {.data = q->key, .size = q->len};
	int r, order;

	c->set_key(c, &key);
	r = q->exact ? c->search(c) : c->search_near(c, &order);
	if (r != 0 && r != WT_NOTFOUND && r != WT_ROLLBACK)
		st_wt_die(kv->store, "prefetch", r);
	return r == 0;
}

/* A nearly full cache evicts a page as soon as its first user leaves it. So a
 * second cursor visits the page while the first one is still there.
 *
 * Only search_near stays in the page of an absent key. But it steps over all
 * deleted and uncommitted neighbors, such as those of the requesting job, which
 * would take quadratic time. The second search measures that work alone. */
static void
load_page(struct wt_kv *kv, const struct request *q)
{
	WT_CURSOR *first = kv->reader[q->file], *second = kv->writer[q->file];

	st_wt_timed_engine = kv->kv.engine;
	if (visit(kv, first, q) || !q->exact) {
		uint64_t begun_us = thread_cpu_us();

		(void)visit(kv, second, q);
		if (!q->exact)
			note_search(kv->store->readers, q->file,
			    thread_cpu_us() - begun_us);
	}
	(void)first->reset(first);
	(void)second->reset(second);
}

static void
reader_main(void *arg)
{
	struct pool *p = arg;
	struct st_wt_readers *r = p->readers;
	struct arena *arena = arena_new(NULL, "reader thread");
	struct wt_kv kv = {.session = NULL};
	struct request q = {.job = NULL};

	/* Each of the many threads would hoard blocks of every page size. */
	memory_heap_drop_thread_cache();
	pthread_mutex_lock(&r->lock);
	p->starting--;
	while (take(p, &q)) {
		unlock_and_wake(p);
		if (!kv.session)
			st_wt_session(r->store, &kv, arena);
		if (p == &r->loaders) {
			load_page(&kv, &q);
		} else {
			kv.awaiting = q.job->awaits_prefetches ? q.job : NULL;
			st_wt_run(&kv, q.job);
		}
		if (q.job && atomic_fetch_sub(&q.job->unfinished, 1) == 1)
			r->done(r->arg, q.job);
		pthread_mutex_lock(&r->lock);
	}
	pthread_mutex_unlock(&r->lock);
	if (kv.session)
		(void)kv.session->close(kv.session, NULL);
	arena_free(arena);
}

void
st_wt_readers_submit(struct st_wt_readers *r, struct engine_job *job)
{
	ASSERT(job->kind == ENGINE_READ);
	atomic_store(&job->unfinished, 1);
	pthread_mutex_lock(&r->lock);
	list_push(&r->jobs, &job->link);
	r->runners.queued++;
	unlock_and_wake(&r->runners);
}

void
st_wt_prefetch(struct kv *base, enum kv_file f, struct str key)
{
	struct wt_kv *kv = CONTAINER(base, struct wt_kv, kv);
	struct st_wt_readers *r = kv->store->readers;
	bool fits = !memory_reserve_missing();

	ASSERT(key.len > 0 && key.len <= KV_PREFETCH_KEY_MAX);
	pthread_mutex_lock(&r->lock);
	fits &= r->loaders.queued < REQUESTS_MAX;
	if (fits) {
		struct request *q =
		    &r->ring[(r->first + r->loaders.queued++) % REQUESTS_MAX];

		q->job = kv->awaiting;
		q->file = f;
		q->len = (uint32_t)key.len;
		memcpy(q->key, key.p, key.len);
		if (q->job)
			atomic_fetch_add(&q->job->unfinished, 1);
	}
	unlock_and_wake(&r->loaders);
	metric_inc(fits ? M_ENGINE_PREFETCHES : M_ENGINE_PREFETCHES_DROPPED);
}

/* ---- opening and closing ---- */

static void
open_pool(struct st_wt_readers *r, struct pool *p, struct arena *a)
{
	p->readers = r;
	p->threads = NEW_N(a, void *, r->threads_max);
	p->n_threads = p->starting = 1;
	pthread_cond_init(&p->wake, NULL);
	world_real_thread("skaidb-reader", reader_main, p, p->threads);
}

struct st_wt_readers *
st_wt_readers_open(struct st_wt *e, struct arena *a,
    void (*done)(void *arg, struct engine_job *job), void *arg)
{
	uint64_t threads = e->conf.reader_threads;
	uint64_t mapping = memory_mapping_limit();
	struct st_wt_readers *r;

	if (mapping && threads > mapping / MAPPING_PER_READER)
		threads = mapping / MAPPING_PER_READER;
	/* Reads must not get fewer threads than they have without the pools. */
	if (e->conf.threads <= 0 || threads < (uint64_t)e->conf.threads)
		return NULL;
	r = NEW(a, struct st_wt_readers);
	*r = (struct st_wt_readers){e, done, arg, (unsigned)threads,
	    .ring = arena_alloc_raw(a, REQUESTS_MAX * sizeof *r->ring)};
	pthread_mutex_init(&r->lock, NULL);
	list_init(&r->jobs);
	open_pool(r, &r->runners, a);
	open_pool(r, &r->loaders, a);
	return r;
}

static void
close_pool(struct pool *p)
{
	pthread_cond_broadcast(&p->wake);
	for (unsigned i = 0; i < p->n_threads; i++)
		world_real_join(p->threads[i]);
}

void
st_wt_readers_close(struct st_wt_readers *r)
{
	pthread_mutex_lock(&r->lock);
	ASSERT(list_empty(&r->jobs));
	r->stop = true;
	pthread_mutex_unlock(&r->lock);
	close_pool(&r->runners);
	close_pool(&r->loaders);
}
