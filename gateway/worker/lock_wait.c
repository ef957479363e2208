#include "gateway/worker/lock_wait.h"

#include "gateway/worker/worker.h"

static void
report(const struct gw_lock_wait *w, const char *event)
{
	w->stmt->ops->log_wait(w->stmt->ops->notice_arg, w, event);
}

static void
overdue_ev(void *arg)
{
	struct gw_lock_wait *w = arg;

	w->reported = true;
	report(w, "lock_wait");
}

void
gw_lock_wait_begin(struct gw_lock_wait *w, const struct gw_stmt *s)
{
	if (!s->ops->log_waits_after_us)
		return;
	w->stmt = s;
	w->begun_us = world_mono_us(s->worker->world);
	timer_set(s->worker->world, &w->timer,
	    w->begun_us + s->ops->log_waits_after_us, overdue_ev, w);
}

void
gw_lock_wait_end(struct gw_lock_wait *w, bool acquired)
{
	if (!w->stmt)
		return;
	timer_clear(w->stmt->worker->world, &w->timer);
	if (w->reported)
		report(w, acquired ? "lock_acquired" : "lock_not_acquired");
}
