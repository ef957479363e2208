#include "gateway/replication/keeper.h"

#include "base/conf.h"
#include "base/metrics.h"
#include "cluster/feature.h"
#include "cluster/publication.h"
#include "cluster/site.h"
#include "gateway/kv/expiry.h"
#include "gateway/replication/apply.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/largest.h"
#include "gateway/replication/slot.h"
#include "gateway/worker/options.h"
#include "gateway/worker/view.h"

#define PASS_US  1000000u
#define PAUSE_US 50000u /* at least, if the catalog changes often */
/* Gateways that have not heard of a drop still write to the journal. */
#define SWEEP_US   60000000u
#define MEASURE_US 10000000u /* between two checks of its size */
/* The creator of a temporary or unfinished slot has locked it by this age. */
#define UNCLAIMED_US 30000000u

struct keeper {
	struct gw_worker *worker;
	struct arena *arena;
	uint64_t retention_us;
	struct gw_owner owner;
	struct map *running; /* the subscriptions that have a fiber here */
	/* A hash of the slots and their positions at the last complete purge of
	 * the journal, and when another is due without a change; 0: never. */
	uint64_t purged, sweep_at_us;
	uint64_t measure_at_us;
	uint64_t probe_at_us; /* for a journal without slots */
	struct gw_largest largest;
};

struct pass {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_stream_reports reports;
	uint64_t slot_lag_us, subscription_lag_us;
	uint32_t lost, failing;
	uint64_t slots; /* as keeper.purged */
};

/* ---- subscriptions ---- */

struct launch {
	struct arena *arena;
	struct keeper *keeper;
	uint32_t id;
};

static void
worker_fiber(void *arg)
{
	struct launch *l = arg;

	gw_apply_run(l->keeper->worker, l->id);
	(void)map_del(l->keeper->running, MAP_KEY(&l->id));
	arena_free(l->arena);
}

static void
keep_subscription(struct keeper *k, struct pass *p, const struct cl_object *o)
{
	struct gw_stream_status s = gw_stream_report(&p->reports, o->id);
	uint64_t lag_us = gw_stream_lag_us(&s, world_wall_us(k->worker->world));
	struct launch *l;
	struct arena *a;

	p->failing += s.error.len > 0;
	if (!cl_subscription_runs(p->catalog, &o->u.subscription))
		return;
	if (lag_us > p->subscription_lag_us)
		p->subscription_lag_us = lag_us;
	if (k->worker->draining || map_get(k->running, MAP_KEY(&o->id)) ||
	    (s.state != GW_STREAM_STOPPED && s.age_us < CL_STREAM_SILENT_US))
		return;
	a = arena_new(k->arena, "launch");
	l = NEW(a, struct launch);
	*l = (struct launch){a, k, o->id};
	map_put(k->running, MAP_KEY(&o->id), l);
	(void)fiber_spawn(k->worker->world, "subscription", FIBER_STACK_GATEWAY,
	    worker_fiber, l);
}

/* ---- slots ---- */

/* For a slot whose lock was free. Its creation may just have finished. */
static bool
is_abandoned(struct keeper *k, struct arena *a, uint32_t id)
{
	const struct cl_object *o;

	if (gw_owner_catch_up(&k->owner, a))
		return false;
	o = cl_find(k->owner.stmt.catalog, CL_REPLICATION_SLOT, id);
	return o && (o->u.slot.temporary || o->u.slot.unfinished);
}

/* The next pass repeats what fails. */
static void
keep_slot(struct keeper *k, struct pass *p, const struct cl_object *o)
{
	struct gw_stream_status s = gw_stream_report(&p->reports, o->id);
	uint64_t now_us = gw_peers_time_us(k->worker->peers);
	cl_stamp confirmed = gw_slot_confirmed(&o->u.slot, &s);
	uint64_t at_us = cl_stamp_us(confirmed);
	uint64_t lag_us = now_us > at_us ? now_us - at_us : 0;
	bool granted, waits;

	p->slots = p->slots * 31 + o->version;
	/* A slot of an earlier release. */
	if (!o->u.slot.journal_from && !o->u.slot.unfinished &&
	    gw_level(k->worker) >= CL_FEATURE_JOURNAL &&
	    (o->u.slot.journaled ||
		!gw_slot_wants_net_changes(k->worker, o->u.slot.name)))
		(void)gw_journal_start(&k->owner, p->arena, o->id, &waits);
	if ((o->u.slot.temporary || o->u.slot.unfinished) &&
	    lag_us > UNCLAIMED_US) {
		if (!gw_owner_try(&k->owner, p->arena, o->id, &granted) &&
		    granted && is_abandoned(k, p->arena, o->id))
			(void)gw_slot_remove(&k->owner, p->arena, o->id);
		gw_owner_release(&k->owner);
	}
	k->retention_us =
	    gw_retention_or(k->worker, "slot_retention", k->retention_us);
	if (cl_slot_loss(p->catalog, &o->u.slot).len)
		p->lost++;
	else if (lag_us > k->retention_us &&
		 at_us < gw_expired_before(
			     k->worker, p->arena, now_us, k->retention_us))
		(void)gw_slot_invalidate(&k->owner, p->arena, o->id, confirmed,
		    "It was further behind than slot_retention allows.");
	else if (lag_us > p->slot_lag_us)
		p->slot_lag_us = lag_us;
}

/* The lock keeps the other gateways from doing the same at the same time. */
static void
keep_journal(struct keeper *k, struct pass *p)
{
	uint64_t now_us = world_mono_us(k->worker->world);
	bool changed = p->slots != k->purged, granted, more;

	if (gw_level(k->worker) < CL_FEATURE_JOURNAL ||
	    (!changed && (!k->sweep_at_us || now_us < k->sweep_at_us)))
		return;
	k->sweep_at_us = now_us;
	if (!gw_owner_try(&k->owner, p->arena, CL_TABLE_OUTCOMES, &granted) &&
	    granted && !gw_journal_purge(&k->owner, p->arena, &more) && !more) {
		k->purged = p->slots;
		k->sweep_at_us = changed ? now_us + SWEEP_US : 0;
	}
	gw_owner_release(&k->owner);
}

/* The gateways that knew of a drop may all have stopped before the purge. */
static void
find_orphaned_journal(struct keeper *k, struct arena *a)
{
	const struct cl_catalog *c = gw_catalog_now(k->worker->catalog);
	uint64_t now_us = world_mono_us(k->worker->world);
	bool found = false;

	if (!c || !gw_level(k->worker) || now_us < k->probe_at_us)
		return;
	k->probe_at_us = WORLD_FOREVER;
	if (gw_level(k->worker) < CL_FEATURE_JOURNAL ||
	    cl_catalog_is_read_only(c))
		return;
	if (cl_kind_count(c, CL_REPLICATION_SLOT))
		found = true;
	else if (!gw_journal_probe(k->worker, a, &found))
		k->probe_at_us = now_us + MEASURE_US;
	if (found)
		k->sweep_at_us = now_us;
}

static cl_stamp
confirmed_of(const struct pass *p, const struct cl_object *o)
{
	struct gw_stream_status s = gw_stream_report(&p->reports, o->id);

	return gw_slot_confirmed(&o->u.slot, &s);
}

/* Senders store their positions rarely, and only those let the journal shrink.
 */
static void
store_positions(struct keeper *k, struct pass *p)
{
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_each(p->catalog, CL_REPLICATION_SLOT, &at));)
		if (confirmed_of(p, o) > o->u.slot.position)
			(void)gw_slot_store_position(
			    &k->owner, p->arena, o->id, confirmed_of(p, o));
}

/* Invalidates only after a purge, so that the previous slot's records are gone.
 */
static void
limit_journal(struct keeper *k, struct pass *p)
{
	struct gw_worker *w = k->worker;
	bool purged = p->slots == k->purged;
	enum gw_journal_room room;
	const char *why = NULL;
	uint32_t victim;
	uint64_t bytes;

	if (!p->slots) {
		metric_set(M_GW_JOURNAL_BYTES, 0);
		gw_largest_reset(&k->largest);
	}
	if (!w->settings || !p->slots || gw_level(w) < CL_FEATURE_JOURNAL ||
	    world_mono_us(w->world) < k->measure_at_us)
		return;
	bytes = gw_journal_bytes(&k->owner, p->arena);
	metric_set(M_GW_JOURNAL_BYTES, (int64_t)bytes);
	room = gw_journal_room(&k->owner, p->arena);
	if (bytes > gw_retention_or(w, "slot_journal_size", UINT64_MAX))
		why = "The journal was larger than slot_journal_size allows.";
	else if (room == GW_ROOM_SHORT)
		why = "The journal was about to fill the disk of a node.";
	k->measure_at_us =
	    world_mono_us(w->world) +
	    (room == GW_ROOM_AMPLE && !why ? MEASURE_US : PASS_US);
	if (!why)
		gw_largest_reset(&k->largest);
	if (!why || !purged ||
	    !gw_largest_find(&k->largest, w,
		&(struct gw_largest_input){p->catalog, &p->reports, bytes},
		&victim))
		return;
	if (victim)
		(void)gw_slot_invalidate(
		    &k->owner, p->arena, victim, UINT64_MAX, why);
	else
		store_positions(k, p);
}

/* ---- the loop ---- */

static void
run_pass(struct keeper *k, struct arena *a)
{
	struct cl_catalog *c =
	    gw_catalog_retain(gw_view_now(k->worker->view, k->worker), a);
	struct pass p = {.arena = a, .catalog = c};
	const struct cl_object *o;

	p.reports = gw_stream_reports(k->worker, a);
	for (size_t at = 0; (o = cl_each(c, CL_SUBSCRIPTION, &at));)
		keep_subscription(k, &p, o);
	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		keep_slot(k, &p, o);
	keep_journal(k, &p);
	limit_journal(k, &p);
	metric_set(M_GW_SLOT_LAG, (int64_t)(p.slot_lag_us / 1000000));
	metric_set(M_GW_SLOTS_LOST, p.lost);
	metric_set(
	    M_GW_SUBSCRIPTION_LAG, (int64_t)(p.subscription_lag_us / 1000000));
	metric_set(M_GW_SUBSCRIPTIONS_FAILING, p.failing);
}

static bool
has_work(const struct gw_worker *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);

	return c && !cl_catalog_is_read_only(c) &&
	       (cl_kind_count(c, CL_SUBSCRIPTION) ||
		   cl_kind_count(c, CL_REPLICATION_SLOT));
}

static void
keeper_fiber(void *arg)
{
	struct keeper *k = arg;
	struct gw_worker *w = k->worker;
	struct arena *a = arena_new(k->arena, "pass");
	bool had_work = false;

	while (!gw_worker_stopping(w)) {
		uint64_t version = gw_catalog_version(w->catalog);
		bool works = has_work(w);

		find_orphaned_journal(k, a);
		/* One more pass resets the metrics. */
		if (works || had_work ||
		    (k->sweep_at_us &&
			world_mono_us(w->world) >= k->sweep_at_us))
			run_pass(k, a);
		had_work = works;
		arena_reset(a);
		(void)fiber_sleep(w->world, world_mono_us(w->world) + PAUSE_US);
		if (!gw_worker_stopping(w))
			(void)gw_catalog_wait(w->catalog, version + 1,
			    world_mono_us(w->world) + PASS_US);
	}
}

void
gw_keeper_start(struct gw_worker *w, uint64_t slot_retention_us)
{
	struct arena *a = arena_new(w->world->arena, "replication keeper");
	struct keeper *k = NEW(a, struct keeper);

	*k = (struct keeper){.worker = w,
	    .arena = a,
	    .retention_us = slot_retention_us,
	    .running = map_new(a)};
	gw_owner_init(&k->owner, w, a, 0);
	(void)fiber_spawn(
	    w->world, "keeper", FIBER_STACK_GATEWAY, keeper_fiber, k);
}
