#include "gateway/task/stored.h"

#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/event_log.h"
#include "cluster/feature.h"
#include "cluster/site.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/worker.h"

#define CHANGE_US     UINT64_C(5000000)
#define CHECKPOINT_US UINT64_C(1000000)
#define NEWS_US       UINT64_C(200000)
/* A takeover repeats about this share of the work, within the two limits. */
#define INTERVAL_DIVISOR 10u
#define INTERVAL_MIN_US  UINT64_C(1000000)
#define INTERVAL_MAX_US  UINT64_C(300000000)

enum action { SAVE, CLAIM, CANCEL, REMOVE };

struct change {
	struct gw_stored *of;
	enum action action;
	const char *outcome; /* of REMOVE, for the event log; or NULL */
	bool replaced;       /* out: the record is gone, or of another term */
	bool done;
};

bool
gw_stored_possible(const struct gw_stmt *s)
{
	return gw_has_level(s, CL_FEATURE_STORED_TASKS) &&
	       !cl_catalog_is_read_only(gw_catalog_now(s->worker->catalog));
}

static bool
find(const struct gw_stored *x, const struct cl_catalog *c,
    struct cl_stored_task *out)
{
	return cl_stored_task_read(
		   cl_find(c, CL_TASK, x->record.number), out) &&
	       out->id == x->record.id;
}

bool
gw_stored_is_current(const struct gw_stored *x, const struct cl_catalog *c)
{
	struct cl_stored_task now;

	return find(x, c, &now) && now.term == x->record.term;
}

struct err *
gw_stored_continues(struct arena *a, const struct err *cause)
{
	struct err *e = ERR(a, ERRCODE_STATEMENT_COMPLETION_UNKNOWN,
	    "the job may continue without this statement");

	if (cause)
		err_detail(e, "The statement ended with: %s.", cause->message);
	return err_hint(e, "See skaidb.jobs, and afterwards skaidb.events.");
}

struct err *
gw_stored_malformed(struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED, "the job's record is malformed");
}

static struct err *
changed_hands(struct arena *a)
{
	return ERR(a, ERRCODE_OBJECT_IN_USE,
	    "another gateway has taken over or ended the job");
}

/* ---- one catalog change ---- */

static struct err *
plan_creation(struct gw_stored *x, struct arena *a, const struct cl_catalog *c,
    struct cl_ddl *d)
{
	struct cl_stored_task *t = &x->record;
	struct cl_object o;

	for (t->number = 1; cl_find(c, CL_TASK, t->number);)
		if (t->number++ == CL_STORED_TASKS_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "too many jobs are stored");
	memcpy(t->cluster, cl_catalog_cluster(c)->id, sizeof t->cluster);
	t->relation = x->task->info.relation;
	t->detail = gw_task_clipped(a, x->task->info.detail);
	o = cl_stored_task_object(a, t);
	t->detail = STR_NONE;
	cl_ddl_create(d, &o);
	cl_ddl_in_turn(d);
	return NULL;
}

/* A change of `txn` takes its turn, as does the undo that it prevents. */
static void
plan_replacement(struct change *ch, struct arena *a, struct cl_stored_task now,
    struct cl_ddl *d)
{
	const struct cl_stored_task *own = &ch->of->record;
	struct cl_object o;

	if (ch->action != SAVE) {
		now.term++;
		now.stalls =
		    ch->action == CLAIM ? now.stalls + 1 : GW_STALLS_CANCELLED;
	} else {
		if (now.txn != own->txn)
			cl_ddl_in_turn(d);
		now.txn = own->txn;
		now.stalls = own->stalls;
		now.state = own->state;
	}
	o = cl_stored_task_object(a, &now);
	cl_ddl_replace(d, &o);
}

static struct err *
plan(struct change *ch, struct arena *a, const struct cl_catalog *c,
    struct cl_ddl *d)
{
	struct gw_stored *x = ch->of;
	struct cl_stored_task now;
	bool found;

	if (!x->stored)
		return plan_creation(x, a, c, d);
	found = find(x, c, &now);
	x->seen |= found;
	if (!found || !gw_stored_is_current(x, c)) {
		ch->replaced = x->seen;
		return changed_hands(a);
	}
	/* The successor may start from an earlier checkpoint, but not from one
	 * of another transaction. */
	if (ch->action == CLAIM && now.txn != x->record.txn)
		return changed_hands(a);
	if (ch->action != REMOVE) {
		ch->done = ch->action == SAVE && now.txn == x->record.txn &&
			   now.stalls == x->record.stalls &&
			   str_eq(now.state, x->record.state);
		plan_replacement(ch, a, now, d);
		return NULL;
	}
	cl_ddl_drop(d, CL_TASK, now.number);
	if (ch->outcome)
		(void)cl_ddl_log(
		    d, &(struct cl_logged_event){.category = CL_EVENT_JOB,
			   .command = STR("END JOB"),
			   .objects = now.detail,
			   .statement = str_c(ch->outcome)});
	return NULL;
}

static struct err *
try_change(struct change *ch, struct gw_stmt *s, struct arena *a)
{
	struct gw_catalog *catalog = s->worker->catalog;
	struct cl_catalog *c = gw_catalog_now(catalog);
	struct cl_ddl *d = cl_ddl_new(a, c);
	struct gw_proposal p = {.err = NULL};
	bool was_stored = ch->of->stored;

	s->catalog = c;
	TRY(plan(ch, a, c, d));
	if (ch->done)
		return NULL;
	TRY(cl_ddl_propose(d, &p.msg));
	/* A worker that ends during the wait must leave the task's files. */
	ch->of->stored = true;
	gw_propose_run(s, a, &p, 1);
	ch->done = p.outcome == GW_END_APPLIED;
	ch->of->stored = was_stored || ch->done || p.outcome == GW_END_LOST;
	if (ch->done) {
		(void)gw_catalog_wait(catalog, p.answer->index, s->deadline_us);
		return NULL;
	}
	if (p.outcome != GW_END_FALSE && !gw_proposal_held(&p))
		return p.err;
	gw_catalog_refresh(catalog);
	(void)gw_catalog_wait(catalog, cl_catalog_version(c) + 1,
	    world_mono_us(s->worker->world) + NEWS_US);
	return gw_stmt_check(s, a);
}

/* The change has time of its own, because it also follows a cancel. */
static struct err *
run_change(struct gw_worker *w, struct arena *a, struct change *ch, uint64_t us)
{
	bool cancelled = fiber_cancelled(fiber_self());
	struct arena *own = arena_new(a, "stored task");
	struct gw_stmt s = {.worker = w};
	struct err *e = NULL;
	struct gw_ops ops;

	fiber_uncancel(fiber_self());
	gw_ops_init(&ops, w);
	gw_stmt_begin(&s, w, &ops, gw_catalog_now(w->catalog), us);
	while (!e && !ch->done) {
		arena_reset(own);
		e = try_change(ch, &s, own);
	}
	if (e)
		e = ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "could not record the job: %s", e->message);
	arena_free(own);
	if (cancelled)
		fiber_cancel(fiber_self());
	return e;
}

static struct err *
change_own(struct arena *a, struct change *ch, uint64_t us)
{
	struct gw_stmt *s = ch->of->task->stmt;
	struct err *e = run_change(s->worker, a, ch, us);

	ch->of->saved_us = world_mono_us(s->worker->world);
	gw_stmt_progress(s);
	return e;
}

/* ---- the owner ---- */

void
gw_stored_join(
    struct gw_stored *x, struct arena *a, const struct cl_stored_task *record)
{
	x->record = *record;
	x->record.detail = x->record.sql = STR_NONE;
	x->record.state = arena_str(a, x->record.state);
	x->resumed = x->stored = x->seen = true;
	x->task->info.id = record->id;
	x->task->info.started = record->started;
	x->task->info.role = record->role;
}

struct err *
gw_stored_new(struct gw_task *t, struct arena *a, struct gw_stored **out)
{
	struct gw_stored *x = *out = NEW(a, struct gw_stored);
	struct gw_worker *w = t->stmt->worker;
	struct gw_ops *ops = t->stmt->ops;
	struct cl_stored_task *r = &x->record;
	uint32_t term = ops->resumed_term;

	*x = (struct gw_stored){.task = t,
	    .record = {.id = t->info.id,
		.started = t->info.started,
		.kind = t->info.kind,
		.role = t->info.role,
		.term = 1},
	    .resumed = term != 0};
	x->begun_us = x->saved_us = world_mono_us(w->world);
	if (!x->resumed)
		return NULL;
	ops->resumed_term = 0;
	if (!cl_stored_task_read(
		cl_find(gw_catalog_now(w->catalog), CL_TASK, ops->resumed_task),
		r) ||
	    gw_stored_ticket(r) != term || r->kind != t->info.kind)
		return changed_hands(a);
	gw_stored_join(x, a, r);
	t->info.pid = 0;
	return NULL;
}

struct err *
gw_stored_claim(struct gw_stored *x, struct arena *a)
{
	ASSERT(x->resumed && !x->claimed);
	TRY(change_own(
	    a, &(struct change){.of = x, .action = CLAIM}, CHANGE_US));
	x->claimed = true;
	x->record.term++;
	x->record.stalls++;
	return NULL;
}

bool
gw_stored_is_due(const struct gw_stored *x)
{
	uint64_t now = world_mono_us(x->task->stmt->worker->world);
	uint64_t unsaved = now - x->saved_us;

	return unsaved >= INTERVAL_MIN_US &&
	       (unsaved >= INTERVAL_MAX_US ||
		   unsaved >= (now - x->begun_us) / INTERVAL_DIVISOR);
}

struct err *
gw_stored_save(struct gw_stored *x, struct arena *a)
{
	ASSERT(x->resumed == x->claimed);
	return change_own(a, &(struct change){.of = x}, CHANGE_US);
}

struct err *
gw_stored_checkpoint(struct gw_stored *x, struct arena *a)
{
	struct change ch = {.of = x};

	ASSERT(x->resumed == x->claimed);
	if (x->unrecorded) {
		x->saved_us = world_mono_us(x->task->stmt->worker->world);
		return NULL;
	}
	x->record.stalls = 0;
	(void)change_own(a, &ch, x->stored ? CHECKPOINT_US : CHANGE_US);
	return ch.replaced ? changed_hands(a) : NULL;
}

/* Without a client that could retry, the task outlasts a passing failure. */
static bool
is_left_to_others(const struct gw_stored *x, const struct err *e)
{
	if (x->task->stmt->worker->stopping || gw_is_unknown_outcome(e))
		return true;
	if (!x->resumed || fiber_cancelled(fiber_self()) ||
	    (x->claimed && x->record.stalls > GW_STALLS_MAX))
		return false;
	return !x->claimed || err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
	       err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
	       err_is(e, ERRCODE_QUERY_CANCELED) || err_is(e, ERRCODE_IO_ERROR);
}

/* The event has no message, which could show a row's values. */
struct err *
gw_stored_end(struct gw_stored *x, struct arena *a, struct err *e)
{
	struct change ch = {.of = x, .action = REMOVE};
	struct err *kept;

	if (!x->stored)
		return e;
	if (e && is_left_to_others(x, e))
		return gw_stored_continues(a, e);
	/* A successor that starts its backup again has no client either. */
	if (x->resumed || x->task->stmt->ops->resumed_task)
		ch.outcome = e ? arena_printf(a, "failed with %s", e->sqlstate)
			     : x->partial ? "partial"
					  : "completed";
	kept = change_own(a, &ch, CHANGE_US);
	if (kept && !mutate("task_fails_unrecorded"))
		return gw_stored_continues(a, e ? e : kept);
	x->stored = false;
	return e;
}

struct err *
gw_stored_drop(struct gw_worker *w, struct arena *a,
    const struct cl_stored_task *record, const char *reason)
{
	struct gw_stored x = {.record = *record, .stored = true};

	return run_change(w, a,
	    &(struct change){.of = &x, .action = REMOVE, .outcome = reason},
	    CHANGE_US);
}

struct err *
gw_stored_cancel(
    struct gw_worker *w, struct arena *a, const struct cl_stored_task *record)
{
	struct gw_stored x = {.record = *record, .stored = true};

	if (record->kind != CL_TASK_BACKUP)
		return gw_stored_drop(
		    w, a, record, "failed with " ERRCODE_QUERY_CANCELED);
	return run_change(
	    w, a, &(struct change){.of = &x, .action = CANCEL}, CHANGE_US);
}

struct err *
gw_stored_given_up(const struct gw_stored *x, struct arena *a)
{
	if (x->record.stalls > GW_STALLS_CANCELLED)
		return ERR(a, ERRCODE_QUERY_CANCELED, "the job was cancelled");
	return x->record.stalls > GW_STALLS_MAX
		   ? ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "no gateway could continue the job")
		   : NULL;
}
