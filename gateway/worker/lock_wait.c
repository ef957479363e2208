#include "gateway/worker/lock_wait.h"

#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"

/* How long a schema change waits at compatibility level 10. */
#define FORMER_WAIT_US 5000000u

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
	uint64_t after_us = s->ops->log_waits_after_us;

	if (!after_us && w->since_level_11 && s->ops->log_wait)
		after_us = FORMER_WAIT_US;
	if (!after_us)
		return;
	w->stmt = s;
	w->begun_us = world_mono_us(s->worker->world);
	timer_set(
	    s->worker->world, &w->timer, w->begun_us + after_us, overdue_ev, w);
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

struct err *
gw_lock_wait_explain(const struct gw_lock_wait *w, struct err *e)
{
	bool gave_up = err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ||
		       err_is(e, ERRCODE_QUERY_CANCELED) ||
		       err_is(e, ERRCODE_DEADLOCK_DETECTED);

	return gave_up && w->since_level_11 ? sql_hint_release_10(e) : e;
}
