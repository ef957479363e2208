#include "gateway/session/txn_snapshot.h"

#include "cluster/pending.h"
#include "gateway/ddl/pending.h"
#include "gateway/session/txn_nested.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/partition/tree.h"

#define RESTARTS_MAX 8u

/* Other utilities check constraints or copy tables, which takes the newest
 * rows. */
static bool
is_query(const struct gw_portal *p)
{
	const struct sql_stmt *st = p->st->stmt;

	return !p->plan->prepared->utility ||
	       (st->kind == SQL_STMT_CREATE_TABLE && st->u.create_table->as);
}

/* Whether running it a second time cannot be noticed. */
static bool
may_restart(const struct gw_session *s, const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	enum sql_stmt_kind kind = p->st->stmt->kind;

	if (!p->restartable || p->restarts || pr->calls_volatile)
		return false;
	if (!pr->writes)
		return kind == SQL_STMT_SELECT;
	return (kind == SQL_STMT_UPDATE || kind == SQL_STMT_DELETE) &&
	       !pr->returns_rows && !pr->indivisible &&
	       gw_settings_derived(s->settings)->statement_atomicity;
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

static struct err *
begin_block(struct gw_session *s, struct gw_portal *p)
{
	struct gw_snapshot *snap = gw_snapshot_new(s->txn_arena, s->w);
	struct err *e = gw_snapshot_take(snap, &p->stmt, p->arena, 0);
	struct cl_catalog *catalog;

	if (e) {
		gw_snapshot_unref(snap);
		return e;
	}
	snap->lasting = true;
	catalog = cl_catalog_ref(gw_catalog_now(s->w->catalog));
	cl_catalog_keep(catalog, snap->arena);
	snap->catalog = catalog;
	s->snapshot = snap;
	return NULL;
}

/* Returns the table of this need if it is partitioned and may be scanned. */
static const struct cl_table *
partitioned_table(const struct gw_portal *p, const struct sql_need *n)
{
	const struct cl_table *t;

	if (n->kind != CL_TABLE || n->system || n->privileges == CL_INSERT)
		return NULL;
	t = cl_catalog_table(p->env.catalog, n->id);
	return t && t->partitioning.strategy ? t : NULL;
}

static bool
reads_partitions(const struct gw_portal *p, const struct sql_prepared *query)
{
	for (const struct sql_need *n = query->needs; n; n = n->next)
		if (partitioned_table(p, n))
			return true;
	return false;
}

/* Whether another transaction has changed the table and is committing, perhaps
 * below the snapshot. The statement then waits for it before it is retried. */
static bool
meets_commit(struct gw_portal *p, uint32_t table)
{
	const struct cl_catalog *c = gw_catalog_now(p->session->w->catalog);
	struct gw_view *view = gw_pending_view(p->session->pending);
	struct cl_pending record;
	struct cl_hold hold;

	if (!cl_pending_any(c) ||
	    !cl_hold_read(p->arena, cl_find(c, CL_HOLD, table), &hold) ||
	    hold.txn == view->txn ||
	    !cl_pending_read(cl_find(c, CL_PENDING, hold.txn), &record) ||
	    !record.committing)
		return false;
	view->blocker = hold.txn;
	return true;
}

static bool
has_same_partitions(struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_catalog *now = gw_txn_catalog(p->session);
	const struct cl_table **was, **is, *top = cl_catalog_table(now, t->id);
	uint32_t n_was, n_is;

	if (!top)
		return false;
	was = sql_part_tables(p->arena, p->env.catalog, t, &n_was);
	is = sql_part_tables(p->arena, now, top, &n_is);
	if (n_was != n_is)
		return false;
	for (uint32_t i = 0; i < n_is; i++)
		if (was[i]->id != is[i]->id ||
		    was[i]->version != is[i]->version ||
		    meets_commit(p, is[i]->id))
			return false;
	return true;
}

/* One transaction may move rows between tables and attach or detach them. A
 * plan from before its commit would miss these rows, or read them twice, in a
 * snapshot from after it. */
struct err *
gw_txn_snapshot_partitions(
    struct gw_portal *p, const struct sql_prepared *query)
{
	struct gw_session *s = p->session;
	struct gw_snapshot *snap = p->snapshot;

	if (!snap || snap->past || !reads_partitions(p, query))
		return NULL;
	/* A lazy snapshot saves its round unless a schema change is open. */
	if (!snap->kept.stamp &&
	    (!snap->lazy || cl_pending_any(gw_catalog_now(s->w->catalog))))
		TRY(gw_snapshot_take(snap, &p->stmt, p->arena, 0));
	if (gw_txn_catalog(s) == p->env.catalog &&
	    !cl_pending_any(gw_catalog_now(s->w->catalog)))
		return NULL;
	for (const struct sql_need *n = query->needs; n; n = n->next) {
		const struct cl_table *t = partitioned_table(p, n);

		if (!t || has_same_partitions(p, t))
			continue;
		p->stmt.stale = true;
		return err_hint(ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
				    "the partitions of table \"%.*s\" were "
				    "changed while the statement ran",
				    STR_FMT(t->name)),
		    "Retry the statement.");
	}
	return NULL;
}

struct err *
gw_txn_snapshot_query(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_portal *caller = gw_nested_reads_as(s, p);

	ASSERT(!p->snapshot);
	if (!s->snapshot && !gw_snapshots_possible(s->w))
		return NULL;
	if (caller && caller->snapshot) {
		p->snapshot = gw_snapshot_ref(caller->snapshot);
		p->stmt.snapshot = p->snapshot;
		p->stmt.consistency = caller->stmt.consistency;
		return NULL;
	}
	if (!s->snapshot && s->overlay &&
	    gw_settings_derived(s->settings)->serializable)
		TRY(begin_block(s, p));
	if (s->snapshot) {
		p->stmt.snapshot = p->snapshot = gw_snapshot_ref(s->snapshot);
		if (p->stmt.consistency == CL_ONE)
			p->stmt.consistency = CL_QUORUM;
		return NULL;
	}
	if (p->stmt.consistency == CL_ONE)
		return NULL;
	p->stmt.snapshot = p->snapshot = gw_snapshot_new(p->arena, s->w);
	p->snapshot->lazy = may_restart(s, p);
	p->snapshot->uncapped = p->restarts > 1;
	/* A cursor shows the rows as of DECLARE. */
	return p->st->for_cursor
		   ? gw_snapshot_take(p->snapshot, &p->stmt, p->arena, 0)
		   : NULL;
}

struct err *
gw_txn_snapshot(struct gw_session *s, struct gw_portal *p)
{
	if (s->txn == GW_TXN_IDLE)
		forget_future(s);
	if (p->snapshot && p->snapshot->past)
		return NULL;
	gw_snapshot_unref(p->snapshot);
	p->stmt.snapshot = p->snapshot = NULL;
	if (!is_query(p))
		return NULL;
	TRY(gw_txn_snapshot_query(s, p));
	return gw_txn_snapshot_partitions(p, p->plan->prepared);
}

struct err *
gw_txn_snapshot_seal(struct gw_portal *p, struct arena *a)
{
	return gw_snapshot_seal(&p->stmt, a);
}

struct err *
gw_txn_snapshot_error(struct gw_portal *p, struct err *e)
{
	const struct gw_session *s = p->session;

	if (!p->snapshot || !p->snapshot->lasting || !p->stmt.stale ||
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

bool
gw_txn_snapshot_again(struct gw_portal *p)
{
	const struct gw_snapshot *snap = p->snapshot;

	if (!snap || !snap->outdated || snap->lasting || snap->past ||
	    p->stmt.applied || p->spent || p->plan->prepared->utility ||
	    p->restarts == RESTARTS_MAX)
		return false;
	/* It is the calling statement's, which is restarted instead. */
	if (snap->refs > 1)
		return false;
	/* The rows of an open snapshot are still in the session's buffer. */
	if (p->sent && !snap->open)
		return false;
	return !p->restarts++ || gw_stmt_backoff(&p->stmt, p->restarts);
}
