#include "gateway/session/restart.h"

#include "gateway/kv/snapshot.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/session/assumption.h"
#include "gateway/session/audit_line.h"
#include "gateway/session/descriptors.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/txn/txn_nested.h"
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
	bool had_read; /* the block had a snapshot or a read set */
	uint64_t calls, portals;
	struct gw_audit_mark audited;
	struct gw_assumption assumption;
	bool assumed_wrongly; /* the last attempt has */
};

static bool
has_retractable_rows(const struct gw_portal *p)
{
	return p->run->fresh && p->session->flushes == p->run->flushes &&
	       (p->run->sink ? p->run->sink->retract != NULL
			     : p->run->restartable);
}

bool
gw_restart_possible(const struct gw_portal *p, enum gw_restart_cause cause)
{
	const struct gw_portal *at = p->run->owns_inner ? p->inner : p;
	const struct sql_prepared *q = at->plan ? at->plan->prepared : NULL;
	struct gw_restart_facts x = {.is_utility = !q || q->utility,
	    .calls_volatile = q && q->calls_volatile,
	    .is_fresh = p->run->fresh};

	if (at->stmt.applied || (p->run->sent && !has_retractable_rows(p)))
		x.state = GW_IRREVOCABLE;
	else if (p->spent || at->spent)
		x.state = p->run->sent ? GW_IRREVOCABLE : GW_SPENT;
	else if (p->run->sent)
		x.state = GW_RETRACTABLE;
	return gw_restart_allowed(cause, x);
}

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
await_blocker(struct gw_portal *p, struct restart *r, struct cl_blocker blocker)
{
	struct gw_stmt *stmt = &r->doer->stmt;

	if (!p->run->before_wait) {
		p->run->before_wait =
		    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
	}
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

static struct err *
await_partition(struct gw_portal *p, const struct restart *r, uint32_t oid)
{
	struct gw_uses *uses = p->session->relations;

	release_rows(&r->doer->stmt, r->locks);
	if (!p->run->outer)
		gw_uses_withdraw(uses);
	return gw_gates_await_partition(uses, &r->doer->stmt, p->arena, oid);
}

/* ---- limits: each of these may pause, and returns whether to restart ---- */

/* If the snapshot is shared, the calling statement restarts instead. */
static bool
for_snapshot(struct gw_portal *p, const struct restart *r)
{
	struct gw_portal *at = r->doer;
	const struct gw_snapshot *snap = at->run->snapshot;

	if (!snap || !snap->outdated || snap->past || snap->lasting ||
	    snap->refs > 1 || at->run->restarts == RESTARTS_MAX ||
	    !gw_restart_possible(p, snap->open && at == p
					? GW_CAUSE_OPEN_SNAPSHOT
					: GW_CAUSE_SNAPSHOT))
		return false;
	if (at->run->restarts++ && !snap->open &&
	    !gw_stmt_backoff(&at->stmt, at->run->restarts))
		return false;
	return at == p || p->run->restarts++ < RESTARTS_MAX;
}

/* A statement restarts at most once for this reason. */
bool
gw_restart_can_drop_predictions(const struct gw_portal *p)
{
	return !p->run->no_predictions &&
	       gw_restart_possible(p, GW_CAUSE_MISPREDICTION);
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

static bool
for_conflict(struct gw_portal *p, const struct restart *r)
{
	struct gw_session *s = p->session;
	uint64_t now = world_mono_us(s->world);

	if (!gw_restart_possible(p, GW_CAUSE_CONFLICT))
		return false;
	if (!p->run->contended_us)
		p->run->contended_us = now;
	return now - p->run->contended_us < s->w->conf->statement_timeout_us &&
	       gw_stmt_backoff(&r->doer->stmt, r->tries + 1);
}

static bool
for_stale_plan(const struct gw_portal *p, const struct restart *r)
{
	return gw_restart_possible(p, GW_CAUSE_STALE_PLAN) &&
	       r->tries < (gw_catalog_version(p->session->w->catalog) >
				      cl_catalog_version(r->doer->plan->catalog)
				  ? REPLANS_MAX
				  : RESTARTS_MAX);
}

/* A routine of a block's first statement may wait for a rewrite. Only that
 * statement can take a new snapshot, and the routine's own cannot. */
static bool
has_lost_first_snapshot(
    const struct gw_session *s, const struct restart *r, const struct err *e)
{
	const struct gw_snapshot *snap = s->snapshot;

	return !r->had_read && snap && !snap->past &&
	       err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) &&
	       cl_catalog_version(snap->catalog) <
		   gw_catalog_version(s->w->catalog);
}

/* Returns the first cause that allows a restart. */
static enum gw_restart_cause
find_cause(struct gw_portal *p, const struct restart *r, bool gated, bool held)
{
	const struct gw_stmt *stmt = &r->doer->stmt;

	if (gated && gw_restart_possible(p, GW_CAUSE_GATE))
		return GW_CAUSE_GATE;
	if (held && gw_restart_possible(p, GW_CAUSE_HOLD))
		return GW_CAUSE_HOLD;
	if (gw_is_mispredicted(p->session))
		return for_misprediction(p->session, p) ? GW_CAUSE_MISPREDICTION
							: GW_CAUSE_NONE;
	if (for_snapshot(p, r))
		return GW_CAUSE_SNAPSHOT;
	if (stmt->again)
		return for_conflict(p, r) ? GW_CAUSE_CONFLICT : GW_CAUSE_NONE;
	return stmt->stale && for_stale_plan(p, r) ? GW_CAUSE_STALE_PLAN
						   : GW_CAUSE_NONE;
}

/* ---- attempts ---- */

static struct err *
give_up(struct gw_portal *p, struct gw_stmt *stmt, struct err *e)
{
	struct err *late = stmt->again ? gw_stmt_check(stmt, p->arena) : NULL;

	return late ? late : e;
}

/* Outside a block, only the commit waits for row locks. A statement that fails
 * earlier may have used a row version that another transaction is replacing. It
 * then restarts as after a write conflict, and locks its rows. Those precede
 * the rows that it has locked so far, such as the child of a deleted parent. */
static void
recheck_error(struct gw_portal *p, const struct restart *r, const struct err *e)
{
	struct gw_session *s = p->session;
	struct gw_portal *at = r->doer;

	if (s->nesting.own_source && sql_is_about_row(e) && at->stmt.alone &&
	    gw_restart_possible(p, GW_CAUSE_LATE_CONFLICT) &&
	    gw_conflict_unlocked(s->nesting.own_source)) {
		at->stmt.again = true;
		release_rows(&at->stmt, r->locks);
	}
}

/* Returns NULL, after any wait, if the statement is to restart. */
static struct err *
decide(struct gw_portal *p, struct restart *r, struct err *e)
{
	struct gw_session *s = p->session;
	struct gw_stmt *stmt = &r->doer->stmt;
	struct cl_blocker blocker =
	    gw_view_take_blocker(gw_pending_view(s->pending));
	uint32_t gated = gw_uses_take_gated(s->relations);
	enum gw_restart_cause cause;

	if (r->assumed_wrongly)
		return NULL;
	/* Another attempt would get the same answers. */
	if (s->ops.guesses)
		return e;
	if (r->resumed)
		return give_up(p, stmt, e);
	recheck_error(p, r, e);
	stmt->stale |= has_lost_first_snapshot(s, r, e);
	/* Other sessions may move rows back to the locked keys. The statement
	 * has waited its turn, so its pause does not grow. */
	if (sql_is_vanished(e)) {
		release_rows(stmt, r->locks);
		r->tries = 0;
	}
	cause = find_cause(p, r, gated != 0, blocker.txn != 0);
	if (!cause)
		return give_up(p, stmt, e);
	if (p->run->sent)
		retract_output(p, r);
	p->run->met_change |= gated || stmt->stale;
	if (cause == GW_CAUSE_GATE)
		TRY(await_partition(p, r, gated));
	else if (cause == GW_CAUSE_HOLD)
		TRY(await_blocker(p, r, blocker));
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
	gw_audit_rewind(s, r->audited);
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
	if (!r->had_read)
		gw_txn_forget_reads(s);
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
	    !p->run->restartable ||
	    !gw_restart_possible(p, GW_CAUSE_LATE_CONFLICT))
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
	    .had_read = s->snapshot || s->reads,
	    .calls = s->nesting.calls,
	    .portals = s->portals_made,
	    .audited = gw_audit_mark(s)};
	struct err *e;

	/* For the calling statement, if there is one. */
	TRY(gw_assumption_settle(s, p->arena));
	gw_assumption_enter(s, &r.assumption);
	p->run->flushes = s->flushes;
	for (;; r.tries++) {
		e = attempt(p, arg, more);
		r.assumed_wrongly = gw_assumption_end_attempt(p, &e);
		r.doer = p->run->owns_inner ? p->inner : p;
		if (!e)
			e = gw_audit_flush(p, r.audited, false);
		if (!e && s->nesting.promoted && !p->run->outer && p->done)
			e = commit_promoted(p, &r);
		if (!e)
			break;
		gw_txn_cut(s, &r.mark);
		if ((e = decide(p, &r, e)))
			break;
		rewind_portal(s, p, &r);
	}
	if (e)
		(void)gw_audit_flush(p, r.audited, true);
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
				  p->st->stmt->kind != SQL_STMT_RENAME &&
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
		/* Other sessions wait for the lock on the outcome row. */
		if (p->stmt.alone && s->ops.locks)
			release_rows(&p->stmt, 0);
	}
	p->stmt.stale = p->stmt.remains = false;
	gw_portal_drop_inner(p);
	return NULL;
}
