#include "base/sched_int.h"

/* Callbacks and fiber steps in one sched_run before sockets get their turn. */
#define RUN_BUDGET 512
/* Shorter overruns are usual at the peak rate, whose batches are large. */
#define BEHIND_US (UINT64_C(5) * RUN_TIME_US / 2)
/* A stretch without a look at the sockets counts as no more than this. */
#define AWAY_US 20000u

/* ---- the heap of timers ---- */

static void
heap_put(struct sched *s, size_t at, struct heap_entry t)
{
	s->heap[at] = t;
	t.timer->heap_at = at;
}

static void
heap_up(struct sched *s, size_t at)
{
	struct heap_entry t = s->heap[at];

	while (at > 1 && s->heap[at / 2].when_us > t.when_us) {
		heap_put(s, at, s->heap[at / 2]);
		at /= 2;
	}
	heap_put(s, at, t);
}

static void
heap_down(struct sched *s, size_t at)
{
	struct heap_entry t = s->heap[at];

	for (;;) {
		size_t kid = at * 2;

		if (kid > s->timers)
			break;
		if (kid < s->timers &&
		    s->heap[kid + 1].when_us < s->heap[kid].when_us)
			kid++;
		if (s->heap[kid].when_us >= t.when_us)
			break;
		heap_put(s, at, s->heap[kid]);
		at = kid;
	}
	heap_put(s, at, t);
}

static void
heap_add(struct sched *s, struct timer *t)
{
	if (s->timers + 2 > s->heap_cap) {
		size_t cap = s->heap_cap ? s->heap_cap * 2 : 16;

		s->heap = arena_grow(s->arena, s->heap,
		    s->heap_cap * sizeof *s->heap, cap * sizeof *s->heap);
		s->heap_cap = cap;
	}
	heap_put(s, ++s->timers, (struct heap_entry){t->when_us, t});
	heap_up(s, s->timers);
}

static void
heap_del(struct sched *s, struct timer *t)
{
	size_t at = t->heap_at;
	struct heap_entry last = s->heap[s->timers--];

	ASSERT(s->heap[at].timer == t);
	t->heap_at = 0;
	if (last.timer == t)
		return;
	s->heap[at] = last;
	if (at > 1 && s->heap[at / 2].when_us > last.when_us)
		heap_up(s, at);
	else
		heap_down(s, at);
}

/* ---- what the world is asked for ---- */

static void
arm_at(struct sched *s, uint64_t when_us, uint64_t now_us)
{
	uint64_t due_us = when_us > now_us ? when_us : now_us;

	s->due_us = due_us < s->due_us ? due_us : s->due_us;
	s->armed_us = when_us;
	s->world->ops->arm(s->world, when_us);
}

static void
arm(struct sched *s, uint64_t when_us)
{
	if (!s->running && when_us < s->armed_us)
		arm_at(s, when_us, world_mono_us(s->world));
}

void
sched_kick(struct sched *s)
{
	arm(s, 0);
}

void
timer_set(struct world *w, struct timer *t, uint64_t when_us,
    void (*fn)(void *arg), void *arg)
{
	struct sched *s = w->sched;

	ASSERT(fn);
	if (s->ended)
		return;
	if (t->heap_at)
		heap_del(s, t);
	t->when_us = when_us;
	t->fn = fn;
	t->arg = arg;
	heap_add(s, t);
	/* 0 has a meaning of its own. */
	arm(s, when_us ? when_us : 1);
}

void
timer_clear(struct world *w, struct timer *t)
{
	if (t->heap_at && !w->sched->ended)
		heap_del(w->sched, t);
	t->heap_at = 0;
}

/* ---- posted calls ---- */

static void
post_grow(struct sched *s)
{
	size_t cap = s->post_cap ? s->post_cap * 2 : 16;
	struct post *p = arena_alloc_raw(s->arena, cap * sizeof *p);

	for (size_t i = 0; i < s->post_count; i++)
		p[i] = s->posts[(s->post_at + i) & (s->post_cap - 1)];
	s->posts = p;
	s->post_at = 0;
	s->post_cap = cap;
}

void
world_post(struct world *w, void (*fn)(void *arg), void *arg)
{
	struct sched *s = w->sched;

	ASSERT(fn);
	if (s->post_count == s->post_cap)
		post_grow(s);
	s->posts[(s->post_at + s->post_count++) & (s->post_cap - 1)] =
	    (struct post){fn, arg};
	sched_kick(s);
}

/* ---- the run loop ---- */

static void
destroy_ev(void *arg)
{
	struct sched *s = arg;

	ASSERT(!s->running);
	fiber_unmap_all(s);
	s->magic = 0;
	s->world->sched = NULL;
}

struct sched *
sched_new(struct world *w)
{
	struct arena *a = arena_new(w->arena, "scheduler");
	struct sched *s = NEW(a, struct sched);

	s->magic = SCHED_MAGIC;
	s->world = w;
	s->arena = a;
	list_init(&s->ready);
	list_init(&s->background);
	list_init(&s->unadmitted);
	list_init(&s->fibers);
	s->armed_us = s->due_us = WORLD_FOREVER;
	/* So that freeing the world's arena is enough. */
	arena_cleanup(a, destroy_ev, s);
	w->sched = s;
	return s;
}

void
sched_end(struct sched *s)
{
	s->ended = true;
}

void
sched_destroy(struct sched *s)
{
	ASSERT(s->magic == SCHED_MAGIC);
	arena_free(s->arena);
}

static size_t
run_timers(struct sched *s, uint64_t now_us, size_t budget)
{
	size_t n = 0;

	while (s->timers > 0 && s->heap[1].when_us <= now_us && n < budget) {
		struct timer *t = s->heap[1].timer;

		heap_del(s, t);
		t->fn(t->arg);
		n++;
	}
	return n;
}

/* Those that are there now; what they post waits for the next round. */
static size_t
run_posts(struct sched *s, size_t budget)
{
	size_t left = s->post_count < budget ? s->post_count : budget;
	size_t n = left;

	for (; left > 0; left--) {
		struct post p = s->posts[s->post_at];

		s->post_at = (s->post_at + 1) & (s->post_cap - 1);
		s->post_count--;
		p.fn(p.arg);
	}
	return n;
}

static size_t
run_fibers(struct sched *s, size_t budget)
{
	/* A fiber leaves the list only by being run, so this is the end. */
	struct list *last = s->ready.prev, *l = NULL;
	size_t n = 0;

	while (n < budget && l != last && (l = list_pop(&s->ready))) {
		fiber_resume(LIST_ENTRY(l, struct fiber, link));
		n++;
	}
	return n;
}

/* For how long the turn that is due, or runs, has kept the loop from its
 * sockets, beyond what a turn may take. */
static uint64_t
overdue(const struct sched *s, uint64_t now_us)
{
	return now_us > s->due_us && now_us - s->due_us > AWAY_US
		   ? now_us - s->due_us - AWAY_US
		   : 0;
}

/* Books the time away at the start or end of a turn. */
static void
note_away(struct sched *s, uint64_t now_us)
{
	s->away_us += overdue(s, now_us);
	s->due_us = now_us;
}

/* It includes what is not booked yet, so that it never goes back. */
uint64_t
world_watch_us(struct world *w)
{
	uint64_t now_us = world_mono_us(w);

	return now_us - w->sched->away_us - overdue(w->sched, now_us);
}

/* Reads the clock only after it has run something. Returns the present. */
static uint64_t
run_foreground(struct sched *s)
{
	uint64_t now_us = s->begun_us;
	size_t left = RUN_BUDGET;

	if (!list_empty(&s->unadmitted)) {
		priority_run_admitted(s);
		now_us = world_mono_us(s->world);
	}
	do {
		size_t before = left;

		left -= run_timers(s, now_us, left);
		left -= run_posts(s, left);
		left -= run_fibers(s, left);
		if (left == before)
			break;
		now_us = world_mono_us(s->world);
	} while (left > 0 && now_us < s->begun_us + RUN_TIME_US);
	return now_us;
}

void
sched_run(struct sched *s)
{
	uint64_t now_us, want_us;

	ASSERT(s->magic == SCHED_MAGIC && !s->running && !fiber_self());
	s->begun_us = world_mono_us(s->world);
	note_away(s, s->begun_us);
	s->running = true;
	s->armed_us = WORLD_FOREVER;
	now_us = run_foreground(s);
	s->behind = !list_empty(&s->ready) && now_us >= s->begun_us + BEHIND_US;
	if (!list_empty(&s->background)) {
		/* The messages of the foreground do not wait for the
		 * background. */
		(void)run_posts(s, RUN_BUDGET);
		priority_run_background(s);
		now_us = world_mono_us(s->world);
	}
	s->running = false;
	note_away(s, now_us);
	s->due_us = WORLD_FOREVER;
	want_us = priority_next_turn_us(s);
	if (s->post_count > 0 || !list_empty(&s->ready))
		want_us = 0;
	else if (s->timers > 0 && s->heap[1].when_us < want_us)
		want_us = s->heap[1].when_us ? s->heap[1].when_us : 1;
	if (want_us < s->armed_us)
		arm_at(s, want_us, now_us);
}
