/* The turns of a strand, and its threads.
 *
 * Invariant: while a turn is due, either one is in progress or some thread has
 * a visit coming. A turn serves the events of all threads, so none of them
 * waits for its own thread to win the next turn. */
#include "base/strand_int.h"

#include "base/clock.h"
#include "base/fiber.h"
#include "base/metrics.h"

static _Thread_local struct strand_thread *self;
static _Thread_local const struct strand *entered;

static void visit_ev(void *arg);

/* Never inlined: a fiber must not keep the address of another thread's
 * variable. */
__attribute__((noinline)) bool
strand_is_entered(const struct strand *s)
{
	return entered == s || s->state == STRAND_NEW;
}

void
strand_post_visit(struct strand_thread *t)
{
	if (!t->visit_posted)
		world_post(t->loop, visit_ev, t);
	t->visit_posted = true;
}

static void
woken_ev(void *arg)
{
	strand_post_visit(arg);
}

/* ---- turns ---- */

/* With the lock. */
static bool
is_due(const struct strand *s)
{
	return s->due || s->inbox.n > 0 || !list_empty(&s->arrivals);
}

static bool
begin_turn(struct strand_thread *t)
{
	struct strand *s = t->strand;
	bool begins;

	pthread_mutex_lock(&s->lock);
	begins = s->state == STRAND_IDLE && is_due(s);
	if (begins) {
		s->state = STRAND_IN_TURN;
		s->runner = t;
		s->due = false;
		real_calls_take(&s->calls, &s->inbox);
		strand_net_collect(s);
	}
	pthread_mutex_unlock(&s->lock);
	return begins;
}

/* Not inlined, so that profiles show the serial work. */
__attribute__((noinline)) static void
run_turn(struct strand *s)
{
	entered = s;
	real_calls_run(&s->calls);
	strand_net_deliver(s);
	s->wanted_us = WORLD_FOREVER;
	sched_run(s->world.sched);
	entered = NULL;
}

static void
alarm_ev(void *arg)
{
	struct strand_thread *t = arg;
	struct strand *s = t->strand;

	pthread_mutex_lock(&s->lock);
	if (s->alarm_us == t->alarm.when_us) {
		s->alarm_us = WORLD_FOREVER;
		s->due = true;
	}
	pthread_mutex_unlock(&s->lock);
	strand_post_visit(t);
}

/* With the lock. Returns the time for which the caller has to set its alarm, or
 * 0. An alarm that is overdue belongs to a thread that is held up. */
static uint64_t
claim_alarm(struct strand *s, uint64_t now_us)
{
	if (s->wanted_us == 0 || s->wanted_us == WORLD_FOREVER ||
	    (s->alarm_us <= s->wanted_us && s->alarm_us > now_us))
		return 0;
	s->alarm_us = s->wanted_us;
	return s->alarm_us;
}

/* With the lock. Returns a bit for each other thread that has to be woken. */
static uint32_t
threads_with_orders(struct strand *s, const struct strand_thread *except)
{
	uint32_t wake = 0;

	for (unsigned i = 0; i < s->n_threads; i++) {
		struct strand_thread *t = &s->threads[i];

		if (t == except || t->woken ||
		    (list_empty(&t->orders) && s->state != STRAND_ENDED))
			continue;
		t->woken = true;
		wake |= 1u << i;
	}
	return wake;
}

/* Returns whether this thread has to visit again. */
static bool
end_turn(struct strand_thread *t, uint64_t now_us)
{
	struct strand *s = t->strand;
	uint64_t alarm_us;
	uint32_t wake;
	bool again;

	pthread_mutex_lock(&s->lock);
	strand_net_publish_orders(s);
	s->state = s->stopping ? STRAND_ENDED : STRAND_IDLE;
	s->due |= s->wanted_us == 0 || !list_empty(&s->deliveries);
	again = s->stopping || is_due(s);
	alarm_us = claim_alarm(s, now_us);
	wake = threads_with_orders(s, t);
	pthread_mutex_unlock(&s->lock);
	for (unsigned i = 0; i < s->n_threads; i++)
		if (wake & 1u << i)
			world_real_call(
			    s->threads[i].loop, woken_ev, &s->threads[i]);
	if (alarm_us)
		timer_set(t->loop, &t->alarm, alarm_us, alarm_ev, t);
	return again;
}

static void
tasks_ev(void *arg)
{
	struct strand_thread *t = arg;
	struct list *l;

	t->tasks_posted = false;
	while ((l = list_pop(&t->tasks))) {
		struct strand_task *task =
		    LIST_ENTRY(l, struct strand_task, link);

		task->fn(task->arg);
	}
}

static void
stop_loop_ev(void *loop)
{
	world_real_stop(loop);
}

static void
visit_ev(void *arg)
{
	struct strand_thread *t = arg;
	struct strand *s = t->strand;
	bool again = false, ended;

	t->visit_posted = false;
	pthread_mutex_lock(&s->lock);
	t->woken = false;
	ended = s->state == STRAND_ENDED;
	pthread_mutex_unlock(&s->lock);
	strand_net_publish_events(t);
	if (begin_turn(t)) {
		uint64_t start_us = clock_mono_us(), end_us;

		run_turn(s);
		end_us = clock_mono_us();
		again = end_turn(t, end_us);
		metric_time(M_LOOP_TURN, end_us - start_us);
	}
	/* The sends are posts too, so everything below follows them. */
	strand_net_carry_out(t);
	if (!list_empty(&t->tasks) && !t->tasks_posted) {
		t->tasks_posted = true;
		world_post(t->loop, tasks_ev, t);
	}
	if (again)
		strand_post_visit(t);
	if (ended)
		world_post(t->loop, stop_loop_ev, t->loop);
}

unsigned
strand_thread(struct world *w)
{
	struct strand *s = strand_of(w);

	ASSERT(strand_is_entered(s));
	return (unsigned)(s->runner - s->threads);
}

void
strand_defer(struct world *w, struct strand_task *task)
{
	struct strand *s = strand_of(w);

	ASSERT(strand_is_entered(s));
	if (!list_linked(&task->link))
		list_push(&s->runner->tasks, &task->link);
}

/* The last turn's thread is the likeliest to own the connection that waits for
 * the result. */
__attribute__((noinline)) void
strand_call(struct world *w, void (*fn)(void *arg), void *arg)
{
	struct strand *s = strand_of(w);
	struct strand_thread *own = self && self->strand == s ? self : NULL;
	struct strand_thread *other = NULL;

	pthread_mutex_lock(&s->lock);
	real_calls_add(&s->inbox, s->call_arena, fn, arg);
	if (!own && s->state == STRAND_IDLE && !s->runner->woken) {
		other = s->runner;
		other->woken = true;
	}
	pthread_mutex_unlock(&s->lock);
	if (own)
		strand_post_visit(own);
	else if (other)
		world_real_call(other->loop, woken_ev, other);
}

/* ---- the world ---- */

static void
strand_arm(struct world *w, uint64_t when_us)
{
	strand_of(w)->wanted_us = when_us;
}

static void
strand_compute(struct world *w, struct compute *job)
{
	compute_submit(&strand_of(w)->computer, w, job);
}

bool
world_is_strand(const struct world *w)
{
	return w->ops->arm == strand_arm;
}

struct world *
strand_home(struct world *w)
{
	return world_is_strand(w) ? strand_of(w)->threads[0].loop : w;
}

struct world *
strand_new(const char *name, unsigned n_threads,
    struct err *(*open_engine)(struct world *w, struct arena *a,
	const struct engine_config *conf, struct engine **out))
{
	struct strand *s;
	struct arena *a;

	ASSERT(n_threads >= 1 && n_threads <= STRAND_THREADS_MAX);
	if (n_threads == 1)
		return world_real_new(name, open_engine);
	a = arena_new(NULL, "strand");
	s = NEW(a, struct strand);
	s->magic = STRAND_MAGIC;
	s->call_arena = a;
	s->n_threads = n_threads;
	for (struct strand_thread *t = s->threads; t < s->threads + n_threads;
	     t++) {
		t->strand = s;
		t->loop = real_loop_for_strand(name);
		list_init(&t->received);
		list_init(&t->tasks);
		list_init(&t->orders);
	}
	s->ops = *s->threads[0].loop->ops;
	s->ops.arm = strand_arm;
	s->ops.compute = strand_compute;
	s->ops.engine_open = open_engine;
	strand_net_ops(&s->ops);
	s->world.ops = &s->ops;
	s->world.arena = arena_new(NULL, "world");
	s->world.name = arena_strdup(a, name);
	ASSERT(pthread_mutex_init(&s->lock, NULL) == 0);
	s->runner = s->threads;
	s->alarm_us = WORLD_FOREVER;
	list_init(&s->arrivals);
	list_init(&s->conns);
	list_init(&s->deliveries);
	list_init(&s->staged);
	sched_new(&s->world);
	return &s->world;
}

static void
thread_main(void *arg)
{
	self = arg;
	strand_post_visit(self);
	world_real_run(self->loop);
	self = NULL;
}

void
strand_run(struct world *w)
{
	struct strand *s = strand_of(w);

	pthread_mutex_lock(&s->lock);
	ASSERT(s->state == STRAND_NEW);
	s->state = STRAND_IDLE;
	s->due = true;
	pthread_mutex_unlock(&s->lock);
	for (unsigned i = 1; i < s->n_threads; i++)
		world_real_thread("skaidb-network", thread_main, &s->threads[i],
		    &s->threads[i].handle);
	thread_main(s->threads);
	for (unsigned i = 1; i < s->n_threads; i++)
		world_real_join(s->threads[i].handle);
}

/* The threads still send what this last turn has ordered. */
void
strand_stop(struct world *w)
{
	struct strand *s = strand_of(w);

	ASSERT(strand_is_entered(s));
	s->stopping = true;
}

void
strand_free(struct world *w)
{
	struct strand *s = strand_of(w);

	compute_end(s->computer);
	compute_end(s->blocking);
	/* Cleanups may close connections, as they may in a turn. */
	pthread_mutex_lock(&s->lock);
	s->state = STRAND_NEW;
	pthread_mutex_unlock(&s->lock);
	sched_end(w->sched);
	arena_free(w->arena);
	for (unsigned i = 0; i < s->n_threads; i++)
		world_real_free(s->threads[i].loop);
	strand_net_free(s);
	pthread_mutex_destroy(&s->lock);
	s->magic = 0;
	arena_free(s->call_arena);
}

/* ---- signals ---- */

struct signal_call {
	struct arena *arena;
	struct strand *strand;
	int number;
};

static void
signal_turn_ev(void *arg)
{
	struct signal_call *c = arg;

	c->strand->signal_fn(c->strand->signal_arg, c->number);
	arena_free(c->arena);
}

static void
signal_ev(void *arg, int number)
{
	struct arena *a = arena_new(NULL, "signal");
	struct signal_call *c = NEW(a, struct signal_call);

	*c = (struct signal_call){a, arg, number};
	strand_call(&c->strand->world, signal_turn_ev, c);
}

void
strand_on_signal(struct world *w, void (*fn)(void *arg, int sig), void *arg)
{
	struct strand *s = strand_of(w);

	s->signal_fn = fn;
	s->signal_arg = arg;
	world_real_on_signal(strand_home(w), signal_ev, s);
}
