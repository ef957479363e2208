/* Releases holds at COMMIT, ROLLBACK and ROLLBACK TO. One catalog entry decides
 * a transaction. If its holds do not fit that entry, batches follow, and these
 * change no session's view. */
#include "base/mutate.h"
#include "cluster/journal.h"
#include "cluster/stored_task.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/pending_change.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/reads_schema.h"
#include "gateway/worker/worker.h"

/* After so many lost races, only a small entry is likely to win one. */
#define RACES 3
/* More bytes of events do not share their entry with holds. */
#define EVENTS_BESIDE_HOLDS (64u << 10)

/* Returns true if the batch is applied, and this worker's catalog shows it. */
static bool
run_batch(struct gw_chore *c,
    struct err *(*decide)(struct gw_change *ch, void *arg), void *arg)
{
	return !gw_change_run(&c->stmt, c->arena, decide, arg) &&
	       !gw_stmt_check(&c->stmt, c->arena);
}

/* Releasing a hold invalidates no other change, so a batch need not race with
 * other DDL for the id counter. */
static void
skip_turn(struct gw_change *ch, uint32_t txn)
{
	ch->apart = true;
	cl_ddl_out_of_turn(ch->ddl);
	cl_ddl_require(ch->ddl, CL_PENDING, txn);
}

/* ---- ROLLBACK TO ---- */

struct cutting {
	struct gw_pending *pending;
	struct gw_undo *items; /* one for each object, by cl_hold_step */
	uint32_t n, done;
	/* The last attempt: where it ends, and its catalogs. */
	uint32_t end;
	struct cl_catalog *from, *to;
};

/* The first entry of an object after the mark has its state at the mark. */
static bool
plan_cut(struct cutting *c, struct arena *a, uint32_t mark)
{
	const struct gw_pending *p = c->pending;
	const struct cl_catalog *now = gw_catalog_now(p->worker->catalog);
	const struct gw_undo *undo = p->undo + mark;
	uint32_t n = p->n_undo - mark, *steps = NEW_N(a, uint32_t, n);
	struct map *seen = map_new(a);
	struct cl_hold h;

	for (uint32_t i = 0; i < n; i++) {
		if (!cl_hold_read(a, cl_find(now, CL_HOLD, undo[i].id), &h))
			return false;
		steps[i] = map_get(seen, MAP_KEY(&h.id)) ? CL_HOLD_STEPS
							 : cl_hold_step(&h);
		map_put(seen, MAP_KEY(&h.id), seen);
	}
	c->items = NEW_N(a, struct gw_undo, n);
	for (uint32_t step = 0; step < CL_HOLD_STEPS; step++)
		for (uint32_t i = 0; i < n; i++)
			if (steps[i] == step)
				c->items[c->n++] = undo[i];
	return true;
}

static struct cl_catalog *
kept(struct arena *a, struct cl_catalog *c)
{
	cl_catalog_keep(cl_catalog_ref(c), a);
	return c;
}

static struct err *
decide_cut(struct gw_change *ch, void *arg)
{
	struct cutting *c = arg;
	uint32_t txn = c->pending->view->txn;
	size_t limit = gw_batch_bytes(ch->stmt);

	ch->unchecked = true;
	if (!gw_pending_is_own(c->pending, ch->stored))
		return gw_pending_lost(ch->arena);
	for (c->end = c->done; c->end < c->n; c->end++) {
		const struct gw_undo *u = &c->items[c->end];
		const struct cl_object old = {
		    .kind = CL_HOLD, .id = u->id, .u.record = {u->id, u->hold}};
		struct cl_hold h;
		bool was_held;

		if (!cl_hold_read(
			ch->own, cl_find(ch->stored, CL_HOLD, u->id), &h) ||
		    h.txn != txn)
			return gw_pending_lost(ch->arena);
		was_held = cl_hold_read(ch->own, &old, &h);
		if (gw_batch_is_full(ch->ddl, limit, &h))
			break;
		if (was_held)
			gw_hold_store(ch, ch->ddl, &h, true);
		else
			gw_hold_undo(ch, &h);
	}
	if (gw_has_level(ch->stmt, CL_FEATURE_LARGE_DDL))
		skip_turn(ch, txn);
	c->from = kept(ch->arena, ch->stored);
	c->to = kept(ch->arena, cl_ddl_outcome(ch->ddl));
	return NULL;
}

bool
gw_pending_undo(struct gw_pending *p, uint32_t mark)
{
	struct arena *a = arena_new(p->worker->world->arena, "schema undo");
	struct cutting c = {.pending = p};
	const struct cl_catalog *before =
	    kept(a, gw_catalog_now(p->worker->catalog));
	bool ok = plan_cut(&c, a, mark);

	for (; ok && c.done < c.n; c.done = c.end) {
		struct gw_chore chore;

		gw_chore_begin(&chore, p->worker, p->ops, GW_CHORE_US);
		ok = run_batch(&chore, decide_cut, &c);
		if (ok)
			gw_pending_follow(
			    p, c.items + c.done, c.end - c.done, c.from, c.to);
		if (ok && p->reads && c.end == c.n)
			gw_reads_undo(p->reads, before, c.to);
		gw_chore_end(&chore);
	}
	arena_free(a);
	return ok;
}

/* ---- COMMIT and ROLLBACK ---- */

struct finishing {
	const uint8_t *outcome;
	enum cl_pending_decision decision;
	struct str events;            /* empty: those of the record */
	const struct gw_pending *own; /* if this change decides it, else NULL */
	unsigned attempts;
	bool found, yields;
};

/* Returns true if the batch has all remaining holds, and removes the record. */
static bool
release_some(
    struct gw_change *ch, const struct cl_pending *record, size_t limit)
{
	struct cl_hold_cursor cursor = {0};
	struct cl_hold h;

	while (cl_hold_next(ch->own, ch->stored, record->id, &cursor, &h)) {
		if (gw_batch_is_full(ch->ddl, limit, &h))
			return false;
		if (record->decision == CL_PUBLISHED)
			gw_hold_publish(ch, &h);
		else
			gw_hold_undo(ch, &h);
	}
	cl_ddl_drop(ch->ddl, CL_PENDING, record->id);
	return true;
}

/* Rows that decide a transaction are committed after its record was sealed, and
 * before it is published. So a restore must stop before the seal. */
static void
log_events(struct gw_change *ch, const struct finishing *f,
    const struct cl_pending *record, struct str events)
{
	if (f->decision == CL_PUBLISHED)
		gw_events_publish(ch->ddl, events,
		    record->committing
			? cl_find(ch->stored, CL_PENDING, record->id)->stamp
			: 0);
}

/* The change takes its turn, so it cannot miss the fence of a slot. */
static struct err *
check_new_slots(struct gw_change *ch, const struct gw_pending *p)
{
	if (p->block)
		return gw_capture_check(ch->stmt, ch->arena, p->block);
	if (p->loads && cl_journal_is_missing(ch->stored, p->database, false))
		return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "a replication slot was created during the load");
	return NULL;
}

/* An undo is proposed even if it finds no record: it takes its turn, so a
 * change of the transaction that is still on its way cannot apply after it. */
static struct err *
decide_finish(struct gw_change *ch, void *arg)
{
	struct finishing *f = arg;
	size_t limit = gw_batch_bytes(ch->stmt);
	struct cl_pending record;
	struct cl_object o;
	struct str events;

	ch->unchecked = true;
	f->found = cl_pending_find(ch->stored, f->outcome, &record);
	ch->nothing = !f->found && f->decision == CL_PUBLISHED;
	if (!f->found)
		return NULL;
	if (record.decision ||
	    (f->decision == CL_UNDONE &&
		cl_stored_task_protects(ch->stored, record.id))) {
		f->found = record.decision == f->decision;
		ch->nothing = true;
		return NULL;
	}
	if (f->own && !mutate("net_slot_publish_unchecked"))
		TRY(check_new_slots(ch, f->own));
	if (f->attempts++ >= RACES &&
	    gw_has_level(ch->stmt, CL_FEATURE_LARGE_DDL))
		limit = GW_BATCH_BYTES_MIN;
	record.decision = f->decision;
	record.reserved = false;
	events = f->events.len ? f->events : record.events;
	record.events = STR_NONE;
	if (events.len > EVENTS_BESIDE_HOLDS ||
	    !release_some(ch, &record, limit)) {
		/* The holds do not fit, so this entry has only the decision. */
		ch->ddl = cl_ddl_new(ch->own, ch->stored);
		o = cl_pending_object(ch->own, &record);
		cl_ddl_replace(ch->ddl, &o);
	}
	log_events(ch, f, &record, events);
	return NULL;
}

static struct err *
finish(struct gw_stmt *s, struct arena *a, struct finishing f, bool *found)
{
	struct gw_stmt own = gw_stmt_without_view(s);
	struct err *e = gw_change_run(&own, a, decide_finish, &f);

	*found = f.found;
	return e;
}

struct err *
gw_pending_finish(struct gw_stmt *s, struct arena *a, const uint8_t outcome[16],
    bool committed, bool *found)
{
	const struct finishing f = {.outcome = outcome,
	    .decision = committed ? CL_PUBLISHED : CL_UNDONE};

	return finish(s, a, f, found);
}

struct err *
gw_pending_publish(
    const struct gw_pending *p, struct gw_stmt *s, struct arena *a, bool *found)
{
	const struct finishing f = {.outcome = p->outcome,
	    .decision = CL_PUBLISHED,
	    .own = p->by_rows ? NULL : p,
	    .events = p->by_rows ? STR_NONE : gw_events_encode(p, a)};

	return finish(s, a, f, found);
}

static struct err *
decide_release(struct gw_change *ch, void *arg)
{
	struct finishing *f = arg;
	struct cl_pending record;

	ch->unchecked = true;
	f->found = cl_pending_find(ch->stored, f->outcome, &record) &&
		   record.decision && !(f->yields && f->attempts++);
	ch->nothing = !f->found;
	if (f->found) {
		(void)release_some(ch, &record, gw_batch_bytes(ch->stmt));
		skip_turn(ch, record.id);
	}
	return NULL;
}

void
gw_pending_release(struct gw_worker *w, struct gw_ops *ops,
    const uint8_t outcome[16], bool yields)
{
	struct cl_pending record;
	bool ok = true;

	while (ok && !w->stopping &&
	       cl_pending_find(gw_catalog_now(w->catalog), outcome, &record) &&
	       record.decision) {
		struct finishing f = {.outcome = outcome, .yields = yields};
		struct gw_chore chore;

		gw_chore_begin(&chore, w, ops, GW_CHORE_US);
		ok = run_batch(&chore, decide_release, &f) && f.found;
		gw_chore_end(&chore);
	}
}
