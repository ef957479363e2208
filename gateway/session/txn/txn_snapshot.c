#include "gateway/session/txn/txn_snapshot.h"
#include "gateway/relay/relay.h"

#include "cluster/hierarchy.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/locked_read.h"
#include "gateway/schema/pending_read.h"
#include "gateway/session/txn/past_access.h"
#include "gateway/session/txn/txn_definitions.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/txn/reads_schema.h"
#include "sql/access/need.h"
#include "sql/constraint/vanished.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"
#include "sql/plan/point.h"

/* Other utilities check constraints or copy tables, which takes the newest
 * rows. */
static bool
is_query(const struct gw_portal *p)
{
	const struct sql_stmt *st = p->st->stmt;

	return !p->plan->prepared->utility || st->kind == SQL_STMT_UPDATE ||
	       (st->kind == SQL_STMT_CREATE_TABLE && st->u.create_table->as);
}

/* Any other routine reads with the snapshot of the calling statement. */
static bool
has_only_volatile_routines(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	bool found = false;

	if (!pr->calls_routines)
		return true;
	for (const struct sql_need *n = pr->needs; n; n = n->next) {
		const struct cl_object *o =
		    n->kind == CL_ROUTINE
			? cl_find(p->env.catalog, CL_ROUTINE, n->id)
			: NULL;

		if (o && o->u.routine.volatility != CL_VOLATILE)
			return false;
		found |= o != NULL;
	}
	return found && !pr->has_side_effects;
}

static bool
reads_one_row(const struct gw_portal *p)
{
	return sql_reads_one_row(p->plan->prepared) &&
	       has_only_volatile_routines(p);
}

/* Whether the portal may run again after its row limit. Outside a transaction
 * block, Sync follows and closes it. */
static bool
may_resume(const struct gw_portal *p)
{
	return p->pauses && (p->run->sink || p->session->txn != GW_TXN_IDLE);
}

/* Whether the statement reads nothing after it has delivered a row. */
static bool
reads_before_rows(const struct gw_portal *p)
{
	return p->plan->prepared->writes || reads_one_row(p) ||
	       (p->run->max_rows == 1 && !may_resume(p));
}

static bool
may_restart_query(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	if ((p->run->restartable && !pr->calls_volatile) || reads_one_row(p))
		return true;
	if (pr->calls_volatile || pr->calls_routines)
		return false;
	if (p->run->sink)
		return reads_before_rows(p);
	/* A round at the start is cheaper than one at the row limit. */
	return !may_resume(p) ||
	       (p->run->max_rows > 1 && !p->st->exceeded_limit);
}

static bool
may_restart_change(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	if (!gw_settings_derived(p->session->settings)->statement_atomicity)
		return false;
	if (pr->calls_routines || pr->fires_triggers)
		return p->run->restartable && !pr->calls_volatile &&
		       !pr->indivisible && p->st->stmt->kind != SQL_STMT_INSERT;
	/* A restart would skip the sequence values that were drawn. */
	return !pr->calls_volatile;
}

/* Whether a refused read can start it again, unnoticed by the client. */
static bool
may_restart(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	enum sql_stmt_kind kind = p->st->stmt->kind;

	if (!p->run->fresh || pr->utility || kind == SQL_STMT_EXPLAIN ||
	    pr->plan->products)
		return false;
	return pr->writes ? may_restart_change(p)
			  : kind == SQL_STMT_SELECT && may_restart_query(p);
}

/* A stamp far ahead would keep the session from writing to other groups. */
static void
forget_future(struct gw_session *s)
{
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(s->w->peers), world_mono_us(s->world));

	if (s->ops.seen > now + CL_STAMP_OF_MS(CL_MAX_CLOCK_SKEW_MS))
		s->ops.seen = 0;
}

/* Only a statement's first two attempts do without a round. The second one
 * keeps the first one's beginning, which its new stamp is then well after. */
static bool
may_skip_round(const struct gw_portal *p)
{
	return !p->run->restarts || p->run->begun_us;
}

static cl_scope
scope_of_table(const struct gw_portal *p, const struct cl_table *t)
{
	cl_scope scope = cl_scope_of(CL_PLACEMENT_CATALOG);
	const struct sql_part_node *tree;
	const struct cl_table **all;
	uint32_t n;

	if (!t->partitioning.strategy && !t->was_inherited)
		return cl_scope_of(t->placement);
	if (t->partitioning.strategy &&
	    !sql_part_cached(p->arena, &p->env, t, &tree))
		return scope | cl_scope_of(t->placement) | tree->scope;
	all = cl_descendants(p->arena, p->env.catalog, t, &n);
	for (uint32_t i = 0; i < n; i++)
		scope |= cl_scope_of(all[i]->placement);
	return scope;
}

/* The placements that the portal's statement may read with its snapshot. */
static cl_scope
statement_scope(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	cl_scope scope = 0;

	if (pr->utility || pr->has_side_effects || pr->calls_routines ||
	    pr->fires_triggers)
		return CL_SCOPE_ALL;
	for (const struct sql_need *n = pr->needs; n; n = n->next) {
		const struct cl_table *t =
		    n->system ? NULL : cl_catalog_table(p->env.catalog, n->id);

		if (t)
			scope |= scope_of_table(p, t);
	}
	return scope ? scope : CL_SCOPE_ALL;
}

/* A block may go on to read any table, and cannot restart then. So its round
 * covers all placements. */
static struct err *
begin_block(struct gw_session *s, struct gw_portal *p)
{
	struct gw_snapshot *snap = gw_snapshot_new(s->txn_arena, s->w);
	struct cl_catalog *catalog;
	struct err *e;

	if (s->w->relay)
		snap->roster = gw_relay_roster_number(s->w->relay);
	e = gw_snapshot_take(snap, &p->stmt, p->arena, 0);
	if (e) {
		gw_snapshot_unref(snap);
		return e;
	}
	snap->lasting = true;
	catalog = gw_catalog_retain_now(s->w->catalog, snap->arena);
	snap->catalog = catalog;
	snap->catalog_is_complete = snap->confirmed == snap->kept.stamp;
	s->snapshot = snap;
	return NULL;
}

struct err *
gw_txn_snapshot_query(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_portal *caller = gw_nested_reads_as(s, p);

	ASSERT(!p->run->snapshot);
	if (!s->snapshot && !gw_snapshots_possible(s->w))
		return NULL;
	if (caller && caller->run->snapshot) {
		p->run->snapshot = gw_snapshot_ref(caller->run->snapshot);
		p->stmt.snapshot = p->run->snapshot;
		p->stmt.consistency = caller->stmt.consistency;
		return NULL;
	}
	if (!s->snapshot && s->overlay &&
	    gw_settings_derived(s->settings)->serializable)
		TRY(begin_block(s, p));
	if (s->snapshot) {
		p->stmt.snapshot = p->run->snapshot =
		    gw_snapshot_ref(s->snapshot);
		if (p->stmt.consistency == CL_ONE)
			p->stmt.consistency = CL_QUORUM;
		return NULL;
	}
	if (p->stmt.consistency == CL_ONE) {
		if (!gw_locked_read_needs_leader(&p->stmt))
			return NULL;
		p->stmt.consistency = CL_QUORUM;
	}
	p->stmt.snapshot = p->run->snapshot = gw_snapshot_new(p->arena, s->w);
	p->run->snapshot->lazy = may_restart(p) && may_skip_round(p);
	p->run->snapshot->scope = statement_scope(p);
	p->run->snapshot->uncapped = p->run->restarts > 1;
	if (p->run->snapshot->lazy && p->run->begun_us) {
		p->run->snapshot->begun_us = p->run->begun_us;
		gw_snapshot_guess(p->run->snapshot, &p->stmt);
	}
	/* A cursor shows the rows as of DECLARE. */
	return p->st->for_cursor
		   ? gw_snapshot_take(p->run->snapshot, &p->stmt, p->arena, 0)
		   : NULL;
}

struct err *
gw_txn_snapshot_check(struct gw_portal *p, const struct sql_prepared *query)
{
	TRY(gw_locked_read_note(&p->stmt, p->arena, query));
	TRY(gw_txn_snapshot_partitions(p, query));
	TRY(gw_definitions_open(p, query));
	if (gw_txn_reads(p->session))
		gw_reads_note_tables(p->session->reads, p->env.catalog, query);
	return p->run->snapshot && p->run->snapshot->past
		   ? gw_past_access_check(p, query)
		   : NULL;
}

/* Drops the snapshot of the statement's previous attempt, if any. */
static void
drop_attempt(struct gw_session *s, struct gw_portal *p)
{
	struct gw_snapshot *snap = p->run->snapshot;

	p->run->begun_us = 0;
	if (!snap)
		return;
	if (snap->open && snap->uncertain && p->run->restarts == 1 &&
	    gw_snapshots_are_local(s->w))
		p->run->begun_us = snap->begun_us;
	gw_txn_snapshot_drop(p);
}

struct err *
gw_txn_snapshot(struct gw_session *s, struct gw_portal *p)
{
	if (s->txn == GW_TXN_IDLE)
		forget_future(s);
	if (p->run->snapshot && p->run->snapshot->past)
		return gw_txn_snapshot_check(p, p->plan->prepared);
	drop_attempt(s, p);
	p->stmt.snapshot = NULL;
	if (!is_query(p))
		return NULL;
	if (p->plan->prepared->writes || p->plan->prepared->locks)
		p->stmt.needs = p->plan->prepared->needs;
	/* A write returns no row before it has read them all. */
	if (p->st->stmt->kind == SQL_STMT_SELECT &&
	    !p->plan->prepared->writes && !p->plan->prepared->as_of &&
	    !s->snapshot)
		TRY(gw_table_await_named(
		    &p->stmt, p->arena, p->plan->prepared->needs));
	TRY(gw_pending_before_read(&p->stmt, p->arena, p->plan->prepared));
	TRY(gw_txn_snapshot_query(s, p));
	return gw_txn_snapshot_check(p, p->plan->prepared);
}

struct err *
gw_txn_snapshot_seal(struct gw_portal *p, struct arena *a)
{
	return gw_snapshot_seal(&p->stmt, a);
}

void
gw_txn_snapshot_first_row(struct gw_portal *p)
{
	struct gw_snapshot *snap = p->run->snapshot;

	snap->renewable = false;
	/* A routine that shares a snapshot has sealed it. */
	if (snap->lazy && reads_before_rows(p))
		gw_snapshot_end_reads(snap);
}

static bool
only_reads_shared_tables(const struct sql_prepared *pr)
{
	bool reads = false;

	for (const struct sql_need *n = pr->needs; n; n = n->next)
		reads |=
		    n->kind == CL_TABLE && !n->system && !cl_id_is_temp(n->id);
	return reads && !pr->writes && !pr->locks;
}

struct err *
gw_txn_snapshot_suspend(struct gw_portal *p, struct arena *a)
{
	struct gw_snapshot *snap = p->run->snapshot;

	if (!snap || !may_resume(p))
		return NULL;
	if (snap->lazy) {
		p->st->exceeded_limit = true;
		TRY(gw_snapshot_seal(&p->stmt, a));
	}
	/* The first rows have come from no table. The others must not show
	 * what is committed during the pause. */
	return !snap->kept.stamp && only_reads_shared_tables(p->plan->prepared)
		   ? gw_snapshot_take(snap, &p->stmt, a, 0)
		   : NULL;
}

struct err *
gw_txn_snapshot_error(struct gw_portal *p, struct err *e)
{
	const struct gw_session *s = p->session;

	/* A snapshot that it shares is renewed by the calling statement. In a
	 * transaction block, a row that has left its partition is an error, as
	 * in PostgreSQL. */
	if (sql_is_vanished(e) &&
	    (!sql_is_moved(e) || s->txn == GW_TXN_IDLE || s->implicit))
		p->stmt.again =
		    !p->run->snapshot ||
		    (!p->run->snapshot->lasting && p->run->snapshot->refs == 1);
	if (!p->run->snapshot || !p->run->snapshot->lasting || !p->stmt.stale ||
	    !err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
	    p->plan->prepared->writes ||
	    (s->overlay && gw_overlay_bytes(s->overlay)))
		return e;
	return err_hint(
	    err_detail(
		ERR(p->arena, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		"Another session changed the table while the query was open."),
	    "Retry the transaction. LOCK TABLE makes schema changes wait.");
}

void
gw_txn_snapshot_drop(struct gw_portal *p)
{
	gw_snapshot_unref(p->run->snapshot);
	p->stmt.snapshot = p->run->snapshot = NULL;
}
