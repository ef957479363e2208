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
/* The load of admitted work shows only a commit's time later. So permits grow
 * slowly, or a calm moment would let in a wave that delays all reads. */
#define PERMIT_US 500u
/* The same on a loop that the background keeps busy. */
#define BUSY_PERMIT_US 2500u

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

	priority_release();
	if (!list_empty(&s->unadmitted)) {
		yield_to(f, &s->unadmitted);
	} else if (world_mono_us(s->world) >= s->begun_us + RUN_TIME_US) {
		s->permitted_us = s->begun_us;
		yield_to(f, &s->unadmitted);
	} else if (s->permits) {
		s->permits--;
	}
	f->admitted = true;
}

void
priority_release(void)
{
	struct fiber *f = fiber_self();

	f->sched->permits += f->admitted;
	f->admitted = false;
}

static uint64_t
permit_us(const struct sched *s)
{
	return list_empty(&s->background) ? PERMIT_US : BUSY_PERMIT_US;
}

static void
adjust_permits(struct sched *s)
{
	uint64_t due = (s->begun_us - s->permitted_us) / permit_us(s);

	s->permitted_us += due * permit_us(s);
	if (s->behind)
		s->permits = s->permits > 1 ? s->permits / 2 : 1;
	else
		s->permits += due < ADMITTED_MAX ? (uint32_t)due : ADMITTED_MAX;
}

void
priority_run_admitted(struct sched *s)
{
	if (list_empty(&s->unadmitted))
		return;
	adjust_permits(s);
	for (unsigned n = 0;
	     n < ADMITTED_MAX && s->permits && !list_empty(&s->unadmitted) &&
	     (n == 0 || world_mono_us(s->world) < s->begun_us + RUN_TIME_US);
	     n++) {
		s->permits--;
		run_first(&s->unadmitted);
	}
}

uint64_t
priority_next_turn_us(const struct sched *s)
{
	if (!list_empty(&s->background))
		return 0;
	if (list_empty(&s->unadmitted))
		return WORLD_FOREVER;
	return s->permits ? 0 : s->permitted_us + PERMIT_US;
}

void
priority_run_background(struct sched *s)
{
	uint64_t now_us, share_us, end_us;

	if (list_empty(&s->background))
		return;
	now_us = world_mono_us(s->world);
	share_us = (now_us - s->begun_us) / FOREGROUND_WEIGHT;
	end_us = now_us + (share_us < RUN_TIME_US ? share_us : RUN_TIME_US);
	do
		run_first(&s->background);
	while (!list_empty(&s->background) && world_mono_us(s->world) < end_us);
}
