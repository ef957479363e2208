/* What sessions do about the uncommitted schema changes of others: wait for
 * them, and publish or undo those that their own gateway has left behind. */
#include "base/fiber.h"
#include "cluster/site.h"
#include "gateway/schema/blocker_wait.h"
#include "gateway/schema/pending_int.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/worker.h"

#define RECHECK_US  200000u  /* after a lock that was lost with its leader */
#define CATCH_UP_US 5000000u /* the most that a statement is delayed */
#define SWEEP_US    5000000u /* between probes of a running transaction */
#define SLICE_US    100000u

static void start_sweeper(struct gw_worker *w);

static bool
find(const struct gw_worker *w, uint32_t txn, struct cl_pending *out)
{
	return cl_pending_read(
	    cl_find(gw_catalog_now(w->catalog), CL_PENDING, txn), out);
}

static bool
is_lifted(const struct gw_worker *w, struct cl_blocker by)
{
	return cl_blocker_is_lifted(gw_catalog_now(w->catalog), by);
}

/* Ends the transaction as its outcome row says, unless it is running. */
static struct err *
resolve(struct gw_stmt *s, struct arena *a, const struct cl_pending *record)
{
	enum gw_outcome outcome;
	struct err *e;
	bool found;

	e = gw_outcome_ask(s, a, record->outcome, true, &outcome);
	if (!e && outcome != GW_OUTCOME_RUNNING)
		e = gw_pending_finish(s, a, record->outcome,
		    outcome == GW_OUTCOME_COMMITTED, &found);
	/* Whether this worked shows in the catalog. */
	return err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN) ? NULL : e;
}

static struct err *
await_once(struct gw_stmt *s, struct arena *a, const struct cl_pending *record,
    struct cl_blocker by)
{
	struct gw_worker *w = s->worker;
	struct cl_pending still;

	TRY(gw_blocker_await(s, a, record->outcome, by));
	if (is_lifted(w, by))
		return gw_stmt_check(s, a);
	(void)gw_catalog_confirm(w->catalog, s->deadline_us);
	if (cl_pending_is_open(gw_catalog_now(w->catalog), record->id))
		TRY(resolve(s, a, record));
	if (find(w, record->id, &still))
		(void)gw_catalog_wait(w->catalog,
		    gw_catalog_version(w->catalog) + 1,
		    world_mono_us(w->world) + RECHECK_US);
	return gw_stmt_check(s, a);
}

struct err *
gw_pending_await(struct gw_stmt *s, struct arena *a, struct cl_blocker by)
{
	struct cl_pending record;
	struct err *e = NULL;

	while (!e && find(s->worker, by.txn, &record) &&
	       !is_lifted(s->worker, by)) {
		struct arena *own = arena_new(a, "schema wait");

		/* It releases the holds of an abandoned large transaction. */
		if (record.decision)
			start_sweeper(s->worker);
		e = await_once(s, own, &record, by);
		if (e)
			e = err_copy(a, e);
		arena_free(own);
	}
	return e;
}

/* ---- without waiting ---- */

/* Finds the first record after `record->id`; the catalog may change between two
 * calls. */
static bool
next_record(const struct gw_worker *w, struct cl_pending *record)
{
	const struct cl_catalog *now = gw_catalog_now(w->catalog);
	uint32_t after = record->id;
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(now, CL_PENDING, &at)))
		if (o->id > after && cl_pending_read(o, record))
			return true;
	return false;
}

/* Returns false once there is nothing to sweep. */
static bool
sweep_pause(struct gw_worker *w)
{
	for (uint32_t i = 0; i < SWEEP_US / SLICE_US; i++) {
		(void)fiber_sleep(w->world, world_mono_us(w->world) + SLICE_US);
		if (w->stopping ||
		    !cl_pending_any(gw_catalog_now(w->catalog)) ||
		    cl_catalog_is_read_only(gw_catalog_now(w->catalog)))
			return false;
	}
	return true;
}

static void
sweep_fiber(void *arg)
{
	struct gw_worker *w = arg;
	struct gw_ops ops;

	gw_ops_init(&ops, w);
	while (sweep_pause(w)) {
		struct cl_pending record = {0};

		while (!w->stopping && next_record(w, &record)) {
			struct gw_chore chore;

			gw_chore_begin(&chore, w, &ops, SWEEP_US);
			(void)resolve(&chore.stmt, chore.arena, &record);
			gw_chore_end(&chore);
			gw_pending_release(w, &ops, record.outcome, true);
		}
	}
	w->sweeping = false;
}

static void
start_sweeper(struct gw_worker *w)
{
	if (w->sweeping)
		return;
	w->sweeping = true;
	fiber_spawn(
	    w->world, "schema sweeper", FIBER_STACK_GATEWAY, sweep_fiber, w);
}

/* On a standby the applier publishes, right after it has committed the rows. */
static void
publish(struct gw_chore *chore, const struct cl_pending *record)
{
	struct gw_catalog *c = chore->stmt.worker->catalog;
	bool found;

	if (!cl_catalog_is_read_only(gw_catalog_now(c))) {
		(void)gw_pending_finish(
		    &chore->stmt, chore->arena, record->outcome, true, &found);
		return;
	}
	while (cl_pending_is_open(gw_catalog_now(c), record->id) &&
	       gw_catalog_wait(
		   c, gw_catalog_version(c) + 1, chore->stmt.deadline_us))
		continue;
}

static bool
publish_if_committed(struct gw_pending *p, const struct cl_pending *record)
{
	enum gw_outcome outcome = GW_OUTCOME_NONE;
	struct gw_chore chore;
	bool known;

	gw_chore_begin(&chore, p->worker, p->ops, CATCH_UP_US);
	known = !gw_outcome_read(
	    &chore.stmt, chore.arena, record->outcome, &outcome);
	if (outcome == GW_OUTCOME_COMMITTED) {
		publish(&chore, record);
		known = !cl_pending_is_open(
		    gw_catalog_now(p->worker->catalog), record->id);
	}
	gw_chore_end(&chore);
	return known;
}

bool
gw_pending_catch_up(struct gw_pending *p, uint32_t database)
{
	struct gw_worker *w = p->worker;
	struct cl_pending record = {0};
	bool current = true;

	if (!cl_pending_any(gw_catalog_now(w->catalog)) ||
	    cl_catalog_is_mirror(gw_catalog_now(w->catalog)))
		return true;
	if (!cl_catalog_is_read_only(gw_catalog_now(w->catalog)))
		start_sweeper(w);
	while (next_record(w, &record))
		if (record.committing && !record.decision &&
		    record.database == database && record.id != p->view->txn)
			current &= publish_if_committed(p, &record);
	return current;
}
