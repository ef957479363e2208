#include "gateway/worker/retry.h"

/* Exponential backoff, with jitter. */
#define RETRY_MIN_US 4000u
#define RETRY_MAX_US 500000u

uint64_t
gw_stmt_retry_at(struct gw_stmt *s, unsigned n)
{
	struct world *w = s->worker->world;
	uint64_t step = RETRY_MIN_US;

	for (unsigned i = 1; i < n && step < RETRY_MAX_US; i++)
		step *= 2;
	if (step > RETRY_MAX_US)
		step = RETRY_MAX_US;
	return world_mono_us(w) + step / 2 +
	       world_random_below(w, step / 2 + 1);
}

bool
gw_stmt_backoff(struct gw_stmt *s, unsigned n)
{
	struct world *w = s->worker->world;
	uint64_t at = gw_stmt_retry_at(s, n);

	if (world_mono_us(w) >= s->deadline_us)
		return false;
	gw_catalog_refresh(s->worker->catalog);
	if (at > s->deadline_us)
		at = s->deadline_us;
	return fiber_sleep(w, at) == WAKE_DEADLINE;
}

struct err *
gw_retry(struct gw_stmt *s, struct arena *a, unsigned n, const char *why)
{
	bool in_time = gw_stmt_backoff(s, n) &&
		       world_mono_us(s->worker->world) < s->deadline_us;

	return in_time || !why ? gw_stmt_check(s, a)
			       : gw_stmt_unreached(s, a, why);
}

/* Outlasts a connection's longest backoff, and its handshake. */
#define RECONNECT_US 3000000u

struct err *
gw_retry_briefly(struct gw_stmt *s, struct arena *a, unsigned n,
    uint64_t begun_us, const char *why)
{
	return world_mono_us(s->worker->world) - begun_us < RECONNECT_US
		   ? gw_retry(s, a, n, why)
		   : gw_stmt_unreached(s, a, why);
}

bool
gw_attempt_begin(struct gw_attempt *t)
{
	struct gw_worker *w = t->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);

	if (!gw_route_slot(now, CL_PLACEMENT_CATALOG, 0, &t->to))
		return false;
	if (!t->peer)
		t->peer = gw_peers_member(
		    w->peers, now, gw_aim_at(t->aim, w->leaders, &t->to));
	return t->peer && !(t->to.n > 1 && gw_peer_lost(t->peer, t->kind));
}

bool
gw_attempt_end(
    struct gw_attempt *t, bool replied, uint8_t refusal, uint32_t leader)
{
	struct gw_leaders *l = t->worker->leaders;
	const struct cl_catalog *now = gw_catalog_now(t->worker->catalog);

	/* The catalog may have changed during the request. */
	if (!gw_route_slot(now, CL_PLACEMENT_CATALOG, 0, &t->to))
		return false;
	if (!replied)
		return gw_aim_missed(t->aim, l, &t->to,
		    !t->peer || gw_peer_lost(t->peer, t->kind));
	if (refusal)
		return gw_aim_refused(t->aim, l, &t->to, leader);
	gw_aim_served(t->aim, l, &t->to);
	*t->aim = (struct gw_aim){0};
	return true;
}

bool
gw_attempt_read(struct gw_worker *w, struct arena *a, struct gw_catalog_read *r,
    uint64_t deadline_us)
{
	struct gw_attempt t = {
	    .worker = w, .aim = &r->aim, .kind = CL_MSG_READ};
	bool send = gw_attempt_begin(&t);
	uint32_t n = r->keys ? r->n_keys : 1;
	struct cl_read read = {.points = NEW_N(a, struct cl_point, n),
	    .n_points = n,
	    .snapshot = r->snapshot};
	struct gw_call_opts call = {t.kind, &read, CL_MSG_ROWS, deadline_us, a};
	uint64_t patience = world_mono_us(w->world) + r->patience_us;
	const struct cl_rows *in;
	void *reply;

	for (uint32_t i = 0; i < n; i++)
		read.points[i] = (struct cl_point){CL_PLACEMENT_CATALOG, 0,
		    t.to.epoch, r->keys ? r->keys[i] : r->key};
	if (t.to.n > 1 && patience < deadline_us)
		call.deadline_us = patience;
	if (!send || gw_call(t.peer, &call, &reply, &r->why) != GW_OK)
		return gw_attempt_end(&t, false, 0, 0);
	in = reply;
	r->refusal = in->reason == CL_REFUSE_TOO_OLD ? 0 : in->reason;
	if (!r->refusal && (in->reason || (in->n_rows && in->n_rows <= n)))
		r->reply = in;
	return gw_attempt_end(&t, r->reply || r->refusal, (uint8_t)r->refusal,
	    in->n_elsewhere == 1 ? in->elsewhere[0].leader : 0);
}
