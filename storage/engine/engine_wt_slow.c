/* The threads for slow jobs and for background jobs (base/engine.h).
 *
 * A worker serves many lanes in turn. It diverts a slow job here, and then
 * every later job of that lane until none is left here, which keeps the lane's
 * order. Threads are started when all others are busy.
 *
 * The ordered lanes are one class of jobs, and so is each other lane. No class
 * can take the threads of another. A few threads suffice for quick jobs, so a
 * class gets more only in place of those that are held by long ones.
 *
 * Background jobs have a second pool, because a thread without privileges
 * cannot raise its priority again. */
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/world_real.h"
#include "storage/engine/engine_wt_int.h"

/* The running jobs of a class that have begun within RECENT_US. */
#define ORDERED_MAX   16u
#define UNORDERED_MAX 8u
#define RECENT_US     50000u
/* On a busy processor, such a thread gets a sixth of an ordinary one's time. */
#define BACKGROUND_NICE 8

struct runner {
	struct st_wt_slow *pool;
	void *thread;
	pthread_cond_t wake;
	struct engine_job *job; /* NULL: it is idle */
	uint64_t since_us;
};

struct st_wt_slow {
	struct st_wt *store;
	void (*done)(void *arg, struct engine_job *job);
	void *arg;
	bool background;
	int nice;             /* of the threads of a background pool */
	atomic_size_t n_jobs; /* waiting or running */
	pthread_mutex_t lock; /* for all below */
	struct list waiting;
	struct runner runners[ST_WT_SLOW_THREADS];
	unsigned n_started; /* the first runners have threads */
	void *monitor;      /* a thread; NULL until a job has had to wait */
	pthread_cond_t backlog;
	bool stop;
};

static bool
is_ordered(uint64_t lane)
{
	return lane != ENGINE_LANE_ANY && lane != ENGINE_LANE_POOL &&
	       lane != ENGINE_LANE_BACKGROUND && lane != ENGINE_LANE_RESERVED;
}

static unsigned
count_running(const struct st_wt_slow *p, uint64_t lane)
{
	unsigned n = 0;

	for (unsigned i = 0; i < p->n_started; i++)
		n += p->runners[i].job && p->runners[i].job->lane == lane;
	return n;
}

static bool
same_class(const struct engine_job *x, const struct engine_job *y)
{
	return is_ordered(x->lane) ? is_ordered(y->lane)
				   : x->lane == y->lane && x->slow == y->slow;
}

/* The answer is the same for all jobs of an ordered lane, so none overtakes. */
static bool
may_start(
    const struct st_wt_slow *p, const struct engine_job *job, uint64_t now_us)
{
	unsigned all = 0, recent = 0;

	for (const struct runner *r = p->runners; r < p->runners + p->n_started;
	     r++) {
		if (!r->job || !same_class(job, r->job))
			continue;
		all++;
		recent += p->background || now_us < r->since_us + RECENT_US;
	}
	if (all >= ENGINE_SLOW_JOBS)
		return false;
	if (is_ordered(job->lane))
		return recent < ORDERED_MAX && !count_running(p, job->lane);
	/* Such threads mostly sleep then. Slow jobs keep their share. */
	if (p->background && !job->slow && p->store->engine &&
	    recent < ST_WT_BACKGROUND_THREADS - UNORDERED_MAX &&
	    engine_is_disk_bound(p->store->engine))
		return true;
	return recent <
	       (job->slow ? UNORDERED_MAX : (unsigned)p->store->conf.threads);
}

static void runner_main(void *arg);

/* The first idle runner is taken, so that few of them need a sandbox. */
static void
assign(struct st_wt_slow *p)
{
	uint64_t now_us = world_mono_us(p->store->world);
	struct runner *r = p->runners;
	const struct runner *end =
	    r + (p->background ? ST_WT_BACKGROUND_THREADS : ST_WT_SLOW_THREADS);

	LIST_FOREACH_SAFE(at, &p->waiting)
	{
		struct engine_job *job =
		    LIST_ENTRY(at, struct engine_job, link);

		while (r->job)
			if (++r == end)
				return;
		if (!may_start(p, job, now_us))
			continue;
		list_del(at);
		r->job = job;
		r->since_us = now_us;
		if (r->thread) {
			pthread_cond_signal(&r->wake);
			continue;
		}
		p->n_started++;
		world_real_thread("skaidb-engine", runner_main, r, &r->thread);
	}
}

/* No event tells that a running job has ceased to be recent. */
static void
monitor_main(void *arg)
{
	struct st_wt_slow *p = arg;

	pthread_mutex_lock(&p->lock);
	while (!p->stop) {
		if (list_empty(&p->waiting)) {
			pthread_cond_wait(&p->backlog, &p->lock);
			continue;
		}
		pthread_mutex_unlock(&p->lock);
		usleep(RECENT_US / 2);
		pthread_mutex_lock(&p->lock);
		assign(p);
	}
	pthread_mutex_unlock(&p->lock);
}

static void
wake_monitor(struct st_wt_slow *p)
{
	if (p->monitor)
		pthread_cond_signal(&p->backlog);
	else
		world_real_thread(
		    "skaidb-engine", monitor_main, p, &p->monitor);
}

static void
runner_main(void *arg)
{
	struct runner *r = arg;
	struct st_wt_slow *p = r->pool;
	struct arena *arena = arena_new(NULL, "engine thread");
	struct wt_kv kv = {.session = NULL};

	/* On Linux a priority belongs to one thread. */
	if (p->background)
		(void)setpriority(PRIO_PROCESS, 0, p->nice);
	st_wt_session(p->store, &kv, arena);
	pthread_mutex_lock(&p->lock);
	while (r->job || !p->stop) {
		struct engine_job *job = r->job;

		if (!job) {
			pthread_cond_wait(&r->wake, &p->lock);
			continue;
		}
		pthread_mutex_unlock(&p->lock);
		st_wt_run(&kv, job);
		pthread_mutex_lock(&p->lock);
		if (!p->background)
			p->done(p->arg, job);
		r->job = NULL;
		p->n_jobs--;
		assign(p);
		if (!p->background)
			continue;
		/* The loop, which this wakes, must not wait for the lock. */
		pthread_mutex_unlock(&p->lock);
		p->done(p->arg, job);
		pthread_mutex_lock(&p->lock);
	}
	pthread_mutex_unlock(&p->lock);
	(void)kv.session->close(kv.session, NULL);
	arena_free(arena);
}

bool
st_wt_slow_wants(struct st_wt_slow *p, const struct engine_job *job)
{
	bool has_lane;

	if (job->slow || !p->n_jobs || !is_ordered(job->lane))
		return job->slow;
	pthread_mutex_lock(&p->lock);
	has_lane = count_running(p, job->lane) > 0;
	LIST_FOREACH(at, &p->waiting)
	has_lane |= LIST_ENTRY(at, struct engine_job, link)->lane == job->lane;
	pthread_mutex_unlock(&p->lock);
	return has_lane;
}

void
st_wt_slow_submit(struct st_wt_slow *p, struct engine_job *job)
{
	pthread_mutex_lock(&p->lock);
	p->n_jobs++;
	list_push(&p->waiting, &job->link);
	assign(p);
	if (!p->background && !list_empty(&p->waiting))
		wake_monitor(p);
	pthread_mutex_unlock(&p->lock);
}

struct st_wt_slow *
st_wt_slow_open(struct st_wt *e, struct arena *a, bool background,
    void (*done)(void *arg, struct engine_job *job), void *arg)
{
	struct st_wt_slow *p = NEW(a, struct st_wt_slow);

	p->store = e;
	p->done = done;
	p->arg = arg;
	p->background = background;
	p->nice = getpriority(PRIO_PROCESS, 0) + BACKGROUND_NICE;
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->backlog, NULL);
	list_init(&p->waiting);
	for (unsigned i = 0; i < ST_WT_SLOW_THREADS; i++) {
		p->runners[i].pool = p;
		pthread_cond_init(&p->runners[i].wake, NULL);
	}
	return p;
}

void
st_wt_slow_close(struct st_wt_slow *p)
{
	pthread_mutex_lock(&p->lock);
	ASSERT(list_empty(&p->waiting));
	p->stop = true;
	pthread_mutex_unlock(&p->lock);
	pthread_cond_signal(&p->backlog);
	if (p->monitor)
		world_real_join(p->monitor);
	for (unsigned i = 0; i < ST_WT_SLOW_THREADS; i++) {
		pthread_cond_signal(&p->runners[i].wake);
		if (p->runners[i].thread)
			world_real_join(p->runners[i].thread);
	}
}
