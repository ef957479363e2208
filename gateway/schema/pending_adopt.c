/* A session finds its pending record by the key of its outcome row. So a new
 * key in the record transfers the transaction. */
#include "gateway/schema/pending_adopt.h"

#include "gateway/lock/rowlocks.h"
#include "gateway/schema/change.h"
#include "gateway/schema/pending_int.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/worker.h"

struct adoption {
	const struct gw_stored *task;
	const struct gw_pending *pending;
	uint8_t aborted[16]; /* an outcome that can no longer commit */
	bool adopted;
};

/* The rows of a committing transaction decide it, whatever its record says. */
static struct err *
settle_rows(struct gw_stmt *s, struct arena *a, struct adoption *x)
{
	struct cl_pending record;
	enum gw_outcome outcome;
	bool found;

	if (!cl_pending_read(cl_find(gw_catalog_now(s->worker->catalog),
				 CL_PENDING, x->task->record.txn),
		&record) ||
	    !record.committing || record.decision)
		return NULL;
	TRY(gw_outcome_await(s, a, record.outcome));
	TRY(gw_outcome_ask(s, a, record.outcome, true, &outcome));
	if (outcome == GW_OUTCOME_ABORTED)
		memcpy(x->aborted, record.outcome, sizeof x->aborted);
	return outcome == GW_OUTCOME_COMMITTED
		   ? gw_pending_finish(s, a, record.outcome, true, &found)
		   : NULL;
}

static struct err *
decide_adoption(struct gw_change *ch, void *arg)
{
	struct adoption *x = arg;
	struct cl_pending record;
	struct cl_object o;

	ch->unchecked = true;
	if (!gw_stored_is_current(x->task, ch->stored))
		return gw_pending_lost(ch->arena);
	x->adopted = cl_pending_read(
			 cl_find(ch->stored, CL_PENDING, x->task->record.txn),
			 &record) &&
		     !record.decision;
	ch->nothing = !x->adopted;
	if (ch->nothing)
		return NULL;
	if (record.committing &&
	    memcmp(record.outcome, x->aborted, sizeof x->aborted) != 0)
		return gw_pending_lost(ch->arena);
	record =
	    (struct cl_pending){.id = record.id, .database = record.database};
	memcpy(record.outcome, x->pending->outcome, sizeof record.outcome);
	o = cl_pending_object(ch->own, &record);
	cl_ddl_replace(ch->ddl, &o);
	cl_ddl_require(ch->ddl, CL_TASK, x->task->record.number);
	return NULL;
}

static void
remember_holds(struct gw_pending *p, struct arena *a)
{
	struct arena *scratch = arena_new(a, "holds");
	struct cl_hold_cursor cursor = {0};
	struct cl_hold h;

	if (!p->undo_arena)
		p->undo_arena = arena_new(p->arena, "schema undo");
	while (cl_hold_next(scratch, gw_catalog_now(p->worker->catalog),
	    p->view->txn, &cursor, &h)) {
		p->undo = arena_more(p->undo_arena, p->undo, p->n_undo,
		    &p->undo_cap, sizeof *p->undo);
		p->undo[p->n_undo++] = (struct gw_undo){h.id, STR_NONE};
	}
	arena_free(scratch);
}

struct err *
gw_pending_adopt(struct gw_stored *x, struct arena *a, bool *adopted)
{
	struct gw_stmt *s = x->task->stmt, direct;
	struct gw_pending *p = s->pending;
	struct adoption how = {.task = x, .pending = p};

	ASSERT(x->claimed && !p->view->txn && !p->block);
	*adopted = false;
	TRY(settle_rows(s, a, &how));
	TRY(gw_pending_begin(s, a));
	TRY(gw_pending_identify(p, s, a, gw_rowlocks_of(s), p->outcome));
	p->proposed = true;
	direct = gw_stmt_without_view(s);
	TRY(gw_change_run(&direct, a, decide_adoption, &how));
	if (!how.adopted)
		return NULL;
	*adopted = true;
	p->view->txn = x->record.txn;
	remember_holds(p, a);
	return gw_pending_check(p, a);
}
