#include "gateway/session/restart.h"

#include "gateway/kv/snapshot.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/session/assumption.h"
#include "gateway/session/descriptors.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/txn/conflict.h"
#include "gateway/worker/view.h"
#include "sql/constraint/vanished.h"

#define RESTARTS_MAX 8u       /* for a newer catalog, or a newer snapshot */
#define REPLANS_MAX  200u     /* while the catalog keeps changing */
#define CATALOG_US   3000000u /* the longest wait for a newer catalog */

struct restart {
	struct gw_portal *doer; /* of EXECUTE and COPY TO, the inner portal */
	unsigned tries;
	/* The state before the first attempt. */
	struct gw_txn_mark mark;
	uint32_t locks;
	size_t out_len;
	bool untold, resumed;
	uint64_t calls, portals;
	struct gw_assumption assumption;
	bool assumed_wrongly; /* the last attempt has */
};

static void
retract_output(struct gw_portal *p, const struct restart *r)
{
	ASSERT(p->session->out.len >= r->out_len);
	p->session->out.len = r->out_len;
	if (p->run->sink && p->run->sink->retract && p->run->sent)
		p->run->sink->retract(p->run->sink->arg);
	p->run->untold = r->untold;
	p->run->sent = p->run->taken = p->run->position = 0;
}

static void
release_rows(struct gw_stmt *stmt, uint32_t locks_before)
{
	if (stmt->alone) {
		gw_rowlocks_end(stmt->ops->locks);
		stmt->locks = stmt->ops->locks = NULL;
	} else if (stmt->locks) {
		gw_rowlocks_back(stmt->locks, locks_before);
	}
}

/* Waits for a schema change, which may need the statement's locked rows. */
static struct err *
await_blocker(struct gw_portal *p, struct restart *r, uint32_t blocker)
{
	struct gw_stmt *stmt = &r->doer->stmt;

	if (!p->run->before_wait) {
		p->run->before_wait =
		    cl_catalog_ref(gw_txn_catalog(p->session));
		cl_catalog_keep(p->run->before_wait, p->arena);
	}
	if (p->run->sent)
		retract_output(p, r);
	stmt->stale = false;
	/* BEGIN ATOMIC waits as its session, which may have advisory locks. */
	if (p->session->atomic)
		stmt->locks = p->session->locks;
	release_rows(stmt, r->locks);
	if (!p->run->outer)
		gw_uses_withdraw(p->session->relations);
	r->tries = 0;
	return gw_pending_await(stmt, p->arena, blocker);
}

/* If the snapshot is shared, the calling statement restarts instead. */
static bool
for_snapshot(struct gw_portal *p, const struct restart *r)
{
	struct gw_portal *at = r->doer;
	const struct gw_snapshot *snap = at->run->snapshot;

	if (!snap || !snap->outdated || snap->past || snap->lasting ||
	    snap->refs > 1 || at->spent || at->run->restarts == RESTARTS_MAX)
		return false;
	/* The rows of an open snapshot are still in the session's buffer. */
	if ((p->run->owns_inner && p->run->sent) ||
	    (at->run->sent && !snap->open))
		return false;
	if (at->run->restarts++ && !snap->open &&
	    !gw_stmt_backoff(&at->stmt, at->run->restarts))
		return false;
	if (p->run->owns_inner)
		return p->run->restarts++ < RESTARTS_MAX;
	ASSERT(!p->run->sent || p->run->restartable || !p->run->sink);
	if (p->run->sent)
		retract_output(p, r);
	return true;
}

static bool
can_retract(const struct gw_portal *p)
{
	const struct gw_portal *at = p->run->owns_inner ? p->inner : p;

	if (!p->run->fresh || p->spent || at->spent || !at->plan ||
	    at->plan->prepared->utility || at->stmt.applied)
		return false;
	return !p->run->sent ||
	       (p->session->flushes == p->run->flushes &&
		   (p->run->sink ? p->run->sink->retract != NULL
				 : p->run->restartable));
}

bool
gw_restart_is_free(const struct gw_portal *p)
{
	const struct gw_portal *at = p->run->owns_inner ? p->inner : p;

	return can_retract(p) && !at->plan->prepared->calls_volatile;
}

bool
gw_restart_has_nothing_to_retract(const struct gw_portal *p)
{
	return !p->run->sent && can_retract(p);
}

/* A statement restarts at most once for this reason. */
bool
gw_restart_can_drop_predictions(const struct gw_portal *p)
{
	return !p->run->no_predictions && can_retract(p);
}

static struct err *
await_partition(struct gw_portal *p, const struct restart *r, uint32_t oid)
{
	struct gw_uses *uses = p->session->relations;

	if (p->run->sent)
		retract_output(p, r);
	release_rows(&r->doer->stmt, r->locks);
	gw_uses_withdraw(uses);
	return gw_gates_await(
	    uses, &r->doer->stmt, p->arena, oid, GW_TO_READ_THEN_WRITE);
}

static bool
for_misprediction(struct gw_session *s, struct gw_portal *p)
{
	if (!gw_misprediction_arrived(s) || !gw_restart_can_drop_predictions(p))
		return false;
	s->nesting.mispredicted = 0;
	p->run->no_predictions = true;
	return true;
}

/* A write conflict is limited by time, and a stale plan by count. */
static bool
may_restart(struct gw_session *s, struct gw_portal *p, const struct restart *r)
{
	struct gw_portal *at = r->doer;
	uint64_t now;

	if (!at->plan || at->plan->prepared->utility || at->stmt.applied)
		return false;
	if (gw_is_mispredicted(s))
		return for_misprediction(s, p);
	if (for_snapshot(p, r))
		return true;
	if (p->run->sent)
		return false;
	if (!at->stmt.again)
		return at->stmt.stale &&
		       r->tries <
			   (gw_catalog_version(s->w->catalog) >
				       cl_catalog_version(at->plan->catalog)
				   ? REPLANS_MAX
				   : RESTARTS_MAX);
	now = world_mono_us(s->world);
	if (!p->run->contended_us)
		p->run->contended_us = now;
	return now - p->run->contended_us < s->w->conf->statement_timeout_us &&
	       gw_stmt_backoff(&at->stmt, r->tries + 1);
}

static struct err *
give_up(struct gw_portal *p, struct gw_stmt *stmt, struct err *e)
{
	struct err *late = stmt->again ? gw_stmt_check(stmt, p->arena) : NULL;

	return late ? late : e;
}

/* Outside a block, only the commit waits for row locks. A statement that fails
 * earlier may have used a row version that another transaction is replacing. It
 * then restarts as after a write conflict, and locks its rows. */
static void
recheck_error(struct gw_portal *p, const struct restart *r, const struct err *e)
{
	struct gw_session *s = p->session;
	struct gw_portal *at = r->doer;

	if (!s->nesting.own_source || !sql_is_about_row(e) || !at->stmt.alone ||
	    at->stmt.applied || p->spent || at->spent || !at->plan ||
	    at->plan->prepared->utility)
		return;
	if (!gw_conflict_unlocked(s->nesting.own_source) ||
	    (p->run->sent &&
		(!p->run->restartable || s->flushes != p->run->flushes)))
		return;
	if (p->run->sent)
		retract_output(p, r);
	at->stmt.again = true;
}

/* Returns NULL, after any wait, if the statement is to restart. */
static struct err *
decide(struct gw_portal *p, struct restart *r, struct err *e)
{
	struct gw_session *s = p->session;
	struct gw_stmt *stmt = &r->doer->stmt;
	uint32_t blocker = gw_pending_view(s->pending)->blocker;
	uint32_t gated = gw_uses_take_gated(s->relations);

	gw_pending_view(s->pending)->blocker = 0;
	if (r->assumed_wrongly)
		return NULL;
	/* Another attempt would get the same answers. */
	if (s->ops.guesses)
		return e;
	/* FETCH or a routine's notices may have taken rows to the client. */
	if (r->resumed || (s->nesting.calls != r->calls && p->run->sent &&
			      s->flushes != p->run->flushes))
		return give_up(p, stmt, e);
	recheck_error(p, r, e);
	/* Other sessions may move rows back to the locked keys. The statement
	 * has waited its turn, so its pause does not grow. */
	if (sql_is_vanished(e)) {
		release_rows(stmt, r->locks);
		r->tries = 0;
	}
	if (gated && can_retract(p))
		TRY(await_partition(p, r, gated));
	else if (blocker && !stmt->applied && !p->spent && !r->doer->spent &&
		 (!p->run->sent || gw_restart_is_free(p)))
		TRY(await_blocker(p, r, blocker));
	else if (!may_restart(s, p, r))
		return give_up(p, stmt, e);
	return gw_objects_rewind(s->ops.objects, p->run->depth)
		   ? NULL
		   : give_up(p, stmt, e);
}

static void
rewind_portal(struct gw_session *s, struct gw_portal *p, struct restart *r)
{
	const struct gw_portal *at = r->doer;
	struct gw_catalog *c = s->w->catalog;
	uint64_t until = world_mono_us(s->world) + CATALOG_US;

	if (s->nesting.calls != r->calls) {
		if (s->flushes == p->run->flushes)
			retract_output(p, r);
		gw_session_drop_newer(s, p, r->portals);
	}
	if (r->mark.blocks_ended != s->blocks_ended)
		r->mark = gw_txn_mark(s);
	gw_settings_span_undo(s->settings);
	gw_descriptors_rewind(s);
	p->run->end_us = p->stmt.end_us;
	if (at->stmt.stale)
		s->nesting.in_kept_call = false;
	/* The node that refused the plan may have a newer catalog. */
	if (at->stmt.stale &&
	    gw_catalog_version(c) == cl_catalog_version(at->plan->catalog))
		(void)gw_catalog_confirm(c, until < at->stmt.deadline_us
						? until
						: at->stmt.deadline_us);
	s->stmt = &p->stmt;
	s->nesting.own_source = NULL;
	gw_portal_drop_inner(p);
	if (p->run->cursor)
		sql_close(p->run->cursor);
	p->run->cursor = NULL;
	p->run->definitions = NULL;
	p->run->opened = p->run->describing = false;
}

/* Commits the block that began for the statement. If that surely applied
 * nothing, the statement restarts like any other outside a block. */
static struct err *
commit_promoted(struct gw_portal *p, const struct restart *r)
{
	struct err *e = gw_nested_commit(p->session, p->arena);

	if (e && err_is(e, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN))
		memcpy(e->sqlstate, ERRCODE_STATEMENT_COMPLETION_UNKNOWN,
		    sizeof e->sqlstate);
	/* An error with a context is that of a deferred trigger. */
	if (!e || !err_is(e, ERRCODE_SERIALIZATION_FAILURE) || e->context ||
	    p->spent || r->doer->plan->prepared->utility ||
	    !p->run->restartable)
		return e;
	if (p->session->flushes == p->run->flushes)
		retract_output(p, r);
	p->done = p->run->exhausted = false;
	r->doer->stmt.again = true;
	return e;
}

struct err *
gw_restart_run(
    struct gw_portal *p, gw_run_fn *attempt, const void *arg, bool *more)
{
	struct gw_session *s = p->session;
	struct restart r = {.mark = gw_txn_mark(s),
	    .locks = s->locks ? gw_rowlocks_savepoint_now(s->locks) : 0,
	    .out_len = s->out.len,
	    .untold = p->run->untold,
	    .resumed = p->run->opened,
	    .calls = s->nesting.calls,
	    .portals = s->portals_made};
	struct err *e;

	/* For the calling statement, if there is one. */
	TRY(gw_assumption_settle(s, p->arena));
	gw_assumption_enter(s, &r.assumption);
	p->run->flushes = s->flushes;
	for (;; r.tries++) {
		e = attempt(p, arg, more);
		r.assumed_wrongly = gw_assumption_end_attempt(p, &e);
		r.doer = p->run->owns_inner ? p->inner : p;
		if (!e && s->nesting.promoted && !p->run->outer && p->done)
			e = commit_promoted(p, &r);
		if (!e)
			break;
		gw_txn_cut(s, &r.mark);
		if ((e = decide(p, &r, e)))
			break;
		rewind_portal(s, p, &r);
	}
	gw_assumption_leave(s);
	return e;
}

struct err *
gw_restart_utility(struct gw_portal *p, struct err *e, unsigned tries)
{
	struct gw_session *s = p->session;

	if (p->spent || p->stmt.remains || tries == RESTARTS_MAX)
		return e;
	if (!p->stmt.stale || (p->st->stmt->kind != SQL_STMT_ALTER_TABLE &&
				  p->st->stmt->kind != SQL_STMT_CREATE_INDEX &&
				  p->st->stmt->kind != SQL_STMT_CREATE_TABLE))
		TRY(gw_session_missing(
		    s, p->arena, e, cl_catalog_version(p->plan->catalog)));
	return gw_restart_rebind(p, NULL, e);
}

struct err *
gw_restart_rebind(
    struct gw_portal *p, const struct gw_txn_mark *mark, struct err *e)
{
	struct gw_session *s = p->session;

	TRY(gw_stmt_check(&p->stmt, p->arena));
	if (s->nesting.portal == p &&
	    !gw_objects_rewind(s->ops.objects, p->run->depth))
		return e;
	if (mark && p->stmt.remains) {
		gw_txn_cut(s, mark);
		if (!gw_pending_in_block(&p->stmt))
			gw_pending_abort(s->pending);
	}
	p->stmt.stale = p->stmt.remains = false;
	gw_portal_drop_inner(p);
	return NULL;
}
