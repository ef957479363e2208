#include "gateway/sequence/assumed.h"

#include "base/probe.h"
#include "gateway/kv/snapshot.h"
#include "gateway/sequence/forecast.h"
#include "gateway/sequence/sequence_int.h"
#include "gateway/worker/leaders.h"
#include "gateway/worker/worker.h"

static struct gw_assumed *
assumed_of(struct gw_assumed_draw *d)
{
	return CONTAINER(d, struct gw_assumed, hooks);
}

static void
suspend(struct gw_assumed_draw *d)
{
	gw_forecast_suspend(assumed_of(d)->stmt->worker, assumed_of(d)->id);
}

void
gw_assumed_abandon(struct gw_assumed *x)
{
	ASSERT(!x->in_flight && !x->err);
	suspend(&x->hooks);
	x->restarts = true;
	x->err = ERR(x->arena, ERRCODE_INTERNAL_ERROR,
	    "predicted sequence values were not confirmed");
}

static void
compare(struct gw_assumed *x, const struct gw_draw *got)
{
	if (got->first == x->values.first && got->last == x->values.last &&
	    got->increment == x->values.increment) {
		x->stmt->ops->assumed = NULL;
		return;
	}
	x->drawn = *got;
	gw_assumed_abandon(x);
}

/* Returns NULL if the sequence is gone, or a transaction is altering it. */
static const struct cl_sequence *
stable_definition(const struct gw_assumed *x)
{
	const struct cl_catalog *c = gw_catalog_now(x->stmt->worker->catalog);

	return cl_find(c, CL_HOLD, x->id) ? NULL
					  : cl_catalog_sequence(c, x->id);
}

/* The statement may hold predicted keys. So it leaves the wait for a
 * transaction that has altered the sequence to its next attempt. */
static void
draw_separately(struct gw_assumed *x)
{
	struct gw_draw got;
	struct err *e;

	if (!stable_definition(x)) {
		gw_assumed_abandon(x);
		return;
	}
	x->sent = x->in_flight = true;
	e = gw_sequence_draw(x->stmt, x->arena, x->id, x->want, &got);
	x->in_flight = false;
	if (!e)
		compare(x, &got);
	else if (err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ||
		 err_is(e, ERRCODE_UNDEFINED_TABLE))
		gw_assumed_abandon(x);
	else
		x->err = e;
}

static struct err *
confirm(struct gw_assumed_draw *d, struct arena *a)
{
	struct gw_assumed *x = assumed_of(d);

	ASSERT(!x->in_flight);
	if (!x->err)
		draw_separately(x);
	return x->err ? err_copy(a, x->err) : NULL;
}

static bool
confirm_beside_locks(struct sql_overlap *o)
{
	struct gw_assumed *x =
	    CONTAINER(o, struct gw_assumed, hooks.beside_locks);

	return !gw_confirm_assumed(x->stmt->ops, x->arena);
}

/* An attached draw would overtake the worker's queued draws, whose values come
 * first in the forecast. */
static bool
locate(struct gw_assumed_draw *d, struct gw_draw_site *out)
{
	struct gw_assumed *x = assumed_of(d);
	const struct cl_sequence *q = stable_definition(x);
	struct gw_worker *w = x->stmt->worker;
	struct gw_route to;

	if (x->err || x->sent || !q || q->increment != x->values.increment ||
	    gw_sequence_has_queue(w, x->id) ||
	    gw_sequence_request(x->stmt, x->arena, q, &x->request, &to))
		return false;
	*out = (struct gw_draw_site){gw_leaders_find(w->leaders, &to),
	    to.placement, to.slot, gw_forecast_is_idle(w, x->id)};
	return true;
}

static struct cl_attached_draw *
attach(struct gw_assumed_draw *d)
{
	struct gw_assumed *x = assumed_of(d);
	struct cl_attached_draw *m = NEW(x->arena, struct cl_attached_draw);
	struct buf request;

	ASSERT(!x->sent);
	x->sent = x->in_flight = true;
	x->expected = gw_forecast_begin(x->stmt->worker, x->id, x->want);
	x->request.want = x->want;
	buf_init(&request, x->arena);
	cl_msg_encode(&request, CL_MSG_DRAW, &x->request);
	m->request = buf_view(&request);
	m->first = (uint64_t)x->values.first;
	return m;
}

static void
answered(struct gw_assumed_draw *d, const struct cl_proposed *answer)
{
	struct gw_assumed *x = assumed_of(d);
	struct gw_draw got = {.increment = x->values.increment};

	if (!x->in_flight)
		return;
	x->in_flight = false;
	if (!answer || !answer->drawn || answer->drawn > x->want) {
		gw_forecast_end(x->stmt->worker, x->id, x->expected, NULL);
		return;
	}
	got.first = (int64_t)answer->first_drawn;
	got.last = (int64_t)(answer->first_drawn +
			     (answer->drawn - 1) * (uint64_t)got.increment);
	gw_forecast_end(x->stmt->worker, x->id, x->expected, &got);
	gw_stmt_saw(x->stmt, answer->logged);
	compare(x, &got);
	CODE_PROBE("attached_draw_differs", x->restarts);
}

void
gw_assumed_begin(struct gw_assumed *x)
{
	ASSERT(!x->stmt->ops->assumed);
	x->hooks = (struct gw_assumed_draw){
	    locate, attach, answered, suspend, confirm, {confirm_beside_locks}};
	x->stmt->ops->assumed = &x->hooks;
}
