/* The threads for slow jobs and for background jobs (base/engine.h).
 *
 * A worker serves many lanes in turn. It diverts a slow job here, and then
 * every later job of that lane until none is left here, which keeps the lane's
 * order. Threads are started when all others are busy.
 *
 * Background jobs have a second pool, because a thread without privileges
 * cannot raise its priority again. */
#include <pthread.h>
#include <sys/resource.h>

#include "base/world_real.h"
#include "storage/engine/engine_wt_int.h"

/* Reads leave the other threads to the Raft groups. */
#define UNORDERED_MAX (ST_WT_SLOW_THREADS / 2)
/* On a busy processor, such a thread gets a sixth of an ordinary one's time. */
#define BACKGROUND_NICE 8

struct runner {
	struct st_wt_slow *pool;
	void *thread;
	pthread_cond_t wake;
	struct engine_job *job; /* NULL: it is idle */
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
	bool stop;
};

static bool
is_ordered(uint64_t lane)
{
	return lane != ENGINE_LANE_ANY && lane != ENGINE_LANE_POOL &&
	       lane != ENGINE_LANE_BACKGROUND;
}

static unsigned
count_running(const struct st_wt_slow *p, uint64_t lane)
{
	unsigned n = 0;

	for (unsigned i = 0; i < ST_WT_SLOW_THREADS; i++)
		n += p->runners[i].job && p->runners[i].job->lane == lane;
	return n;
}

/* Short jobs without order get at most as many threads as the engine has
 * workers. Slow ones are counted apart, or they could keep those waiting. */
static bool
may_start(const struct st_wt_slow *p, const struct engine_job *job)
{
	int alike = 0;

	if (is_ordered(job->lane))
		return count_running(p, job->lane) == 0;
	for (const struct runner *r = p->runners;
	     r < p->runners + ST_WT_SLOW_THREADS; r++)
		alike += r->job && r->job->lane == job->lane &&
			 r->job->slow == job->slow;
	return alike < (job->slow ? UNORDERED_MAX : p->store->conf.threads);
}

static void runner_main(void *arg);

/* The first idle runner is taken, so that few of them need a sandbox. */
static void
assign(struct st_wt_slow *p)
{
	struct runner *r = p->runners;

	LIST_FOREACH_SAFE(at, &p->waiting)
	{
		struct engine_job *job =
		    LIST_ENTRY(at, struct engine_job, link);

		while (r->job)
			if (++r == p->runners + ST_WT_SLOW_THREADS)
				return;
		if (!may_start(p, job))
			continue;
		list_del(at);
		r->job = job;
		if (r->thread)
			pthread_cond_signal(&r->wake);
		else
			world_real_thread(
			    "skaidb-engine", runner_main, r, &r->thread);
	}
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
	for (unsigned i = 0; i < ST_WT_SLOW_THREADS; i++) {
		pthread_cond_signal(&p->runners[i].wake);
		if (p->runners[i].thread)
			world_real_join(p->runners[i].thread);
	}
}
