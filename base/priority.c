#include "base/priority.h"

#include "base/sched_int.h"

#define FOREGROUND_US 4000u
#define SLICE_US      500u
/* The most that counts between two polls. A longer gap may mean that the thread
 * had no processor, which must not make a short computation look long. */
#define GAP_MAX_US 2000u
/* The foreground gets so many times the background's time, if it needs that. */
#define FOREGROUND_WEIGHT 3u
/* Enough for one message and one flush to serve many. */
#define ADMITTED_MAX 16u

static void
yield_to(struct fiber *f, struct list *queue)
{
	ASSERT(f->magic == FIBER_MAGIC && f->state == FIBER_RUNNING);
	f->state = FIBER_READY;
	list_push(queue, &f->link);
	coro_leave(&f->coro);
}

static void
run_first(struct list *queue)
{
	fiber_resume(LIST_ENTRY(list_pop(queue), struct fiber, link));
}

bool
priority_poll(uint64_t now_us)
{
	struct fiber *f = fiber_self();
	uint64_t gap_us;

	if (!f)
		return false;
	gap_us = f->polled_us ? now_us - f->polled_us : 0;
	f->polled_us = now_us;
	f->computed_us += gap_us < GAP_MAX_US ? gap_us : GAP_MAX_US;
	if (f->computed_us < FOREGROUND_US + SLICE_US)
		return false;
	f->computed_us = FOREGROUND_US;
	yield_to(f, &f->sched->background);
	return true;
}

void
priority_reset(void)
{
	struct fiber *f = fiber_self();

	ASSERT(f && f->magic == FIBER_MAGIC);
	f->polled_us = f->computed_us = 0;
}

void
priority_admit(void)
{
	struct fiber *f = fiber_self();
	struct sched *s = f->sched;

	if (!list_empty(&s->unadmitted) ||
	    world_mono_us(s->world) >= s->begun_us + RUN_TIME_US)
		yield_to(f, &s->unadmitted);
}

void
priority_run_admitted(struct sched *s)
{
	for (unsigned n = 0;
	     n < ADMITTED_MAX && !list_empty(&s->unadmitted) &&
	     (n == 0 || world_mono_us(s->world) < s->begun_us + RUN_TIME_US);
	     n++)
		run_first(&s->unadmitted);
}

void
priority_run_background(struct sched *s)
{
	uint64_t now_us, end_us;

	if (list_empty(&s->background))
		return;
	now_us = world_mono_us(s->world);
	end_us = now_us + (now_us - s->begun_us) / FOREGROUND_WEIGHT;
	do
		run_first(&s->background);
	while (!list_empty(&s->background) && world_mono_us(s->world) < end_us);
}
