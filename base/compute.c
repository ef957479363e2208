/* A thread beside the loop, for what computes long: see fiber_compute. It
 * starts with the first job and lives as long as its world, since libraries
 * keep state per thread. */
#include <pthread.h>
#include <stdatomic.h>

#include "base/real_int.h"

/* With several threads, one long job does not delay the short ones. */
#define SHARED_THREADS 4

struct computer {
	struct world *world;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	struct list jobs; /* under lock, as `stop` */
	atomic_bool stop;
	atomic_uint unfinished; /* jobs */
	void *thread;
	struct computer *next;
};

static _Thread_local struct computer *self;

/* What is queued when the world ends is never begun: nobody waits for it. */
static struct compute *
take(struct computer *c)
{
	struct list *l;

	pthread_mutex_lock(&c->lock);
	while (!c->stop && list_empty(&c->jobs))
		pthread_cond_wait(&c->wake, &c->lock);
	l = c->stop ? NULL : list_pop(&c->jobs);
	pthread_mutex_unlock(&c->lock);
	return l ? LIST_ENTRY(l, struct compute, link) : NULL;
}

static void
computer_main(void *arg)
{
	struct computer *c = arg;
	struct compute *job;

	self = c;
	while ((job = take(c))) {
		job->fn(job->arg);
		c->unfinished--;
		world_real_call(c->world, job->done, job->done_arg);
	}
}

static void
enqueue(struct computer **all, struct world *w, struct compute *job)
{
	struct computer *c = *all;

	if (!c) {
		c = *all = NEW(w->arena, struct computer);
		c->world = w;
		list_init(&c->jobs);
		ASSERT(pthread_mutex_init(&c->lock, NULL) == 0);
		ASSERT(pthread_cond_init(&c->wake, NULL) == 0);
		world_real_thread("compute", computer_main, c, &c->thread);
	}
	pthread_mutex_lock(&c->lock);
	c->unfinished++;
	list_push(&c->jobs, &job->link);
	pthread_cond_signal(&c->wake);
	pthread_mutex_unlock(&c->lock);
}

void
compute_submit(struct computer **all, struct world *w, struct compute *job)
{
	struct computer **least = all;

	for (int i = 1; i < SHARED_THREADS && *least && (*least)->unfinished;
	     i++) {
		all = &(*all)->next;
		if (!*all || (*all)->unfinished < (*least)->unfinished)
			least = all;
	}
	enqueue(least, w, job);
}

void
compute_submit_alone(
    struct computer **all, struct world *w, struct compute *job)
{
	while (*all && (*all)->unfinished)
		all = &(*all)->next;
	enqueue(all, w, job);
}

bool
compute_is_ending(void)
{
	return self && self->stop;
}

void
compute_end(struct computer *c)
{
	if (!c)
		return;
	pthread_mutex_lock(&c->lock);
	c->stop = true;
	pthread_cond_signal(&c->wake);
	pthread_mutex_unlock(&c->lock);
	compute_end(c->next);
	world_real_join(c->thread);
	pthread_cond_destroy(&c->wake);
	pthread_mutex_destroy(&c->lock);
}
