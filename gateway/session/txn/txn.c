/* Transactions as a client sees them.
 *
 * A block keeps what its statements write in an overlay until COMMIT, which
 * applies all of it or nothing.  In a plain block an error ends everything but
 * ROLLBACK, as in PostgreSQL; in BEGIN ATOMIC it leaves the block as it was,
 * and open.  Outside of blocks each statement is a transaction by itself. */
#include "base/mutate.h"
#include "gateway/analyze/analyze.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/schema/ddl.h"
#include "gateway/schema/locked_read.h"
#include "gateway/session/activity.h"
#include "gateway/session/counting.h"
#include "gateway/session/descriptors.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "gateway/session/nested.h"
#include "gateway/session/notify.h"
#include "gateway/session/services.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_deferred.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/session/txn/txn_series.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "gateway/session/txn/txn_xid.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/commit.h"
#include "gateway/txn/doomed.h"
#include "gateway/txn/held_rows.h"
#include "gateway/txn/reads_schema.h"
#include "gateway/txn/temp_nested.h"
#include "sql/access/need.h"
#include "sql/bind/compatibility.h"

#include <stdio.h>

static struct err *
refused(struct gw_portal *p, const char *what)
{
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is not supported yet", what);
}

static void
unlock_since(struct gw_session *s, const struct gw_savepoint *sp)
{
	gw_uses_back(s->relations, sp->locks);
	gw_pending_unlock_readers(s->pending, sp->locks);
	gw_rowlocks_back(s->locks, sp->locks);
}

/* Others need not wait for ROLLBACK: what the block has locked since its last
 * savepoint is of no use any more, whatever comes. */
static void
unlock_failed(struct gw_session *s)
{
	if (s->n_savepoints) {
		const struct gw_savepoint *sp =
		    LIST_ENTRY(s->savepoints.prev, struct gw_savepoint, link);

		/* ROLLBACK TO reports a failure of this. */
		(void)gw_txn_schema_cut(s, s->msg_arena, sp->schema);
		unlock_since(s, sp);
		return;
	}
	gw_uses_discard(s->relations);
	gw_pending_abort(s->pending);
	gw_rowlocks_end(s->locks);
	s->locks = NULL;
}

void
gw_txn_failed(struct gw_session *s)
{
	if (s->txn != GW_TXN_BLOCK || s->atomic)
		return;
	s->txn = GW_TXN_FAILED;
	unlock_failed(s);
}

static bool
ends_block(const struct sql_stmt *stmt)
{
	if (stmt->kind != SQL_STMT_TRANSACTION)
		return false;
	return stmt->u.txn.kind == SQL_TXN_COMMIT ||
	       stmt->u.txn.kind == SQL_TXN_ROLLBACK ||
	       stmt->u.txn.kind == SQL_TXN_ROLLBACK_TO;
}

struct err *
gw_txn_allow(struct gw_session *s, struct arena *a, const struct sql_stmt *stmt)
{
	if (s->txn != GW_TXN_FAILED || ends_block(stmt))
		return NULL;
	return ERR(a, ERRCODE_IN_FAILED_SQL_TRANSACTION,
	    "current transaction is aborted, commands ignored until end of "
	    "transaction block");
}

/* ---- what is kept until COMMIT ---- */

static const char *const properties[] = {
    "transaction_isolation", "transaction_read_only", "transaction_deferrable"};
static const char *const default_properties[] = {
    "default_transaction_isolation", "default_transaction_read_only",
    "default_transaction_deferrable"};
#define N_PROPERTIES (sizeof properties / sizeof *properties)

/* What a transaction is like: one after AND CHAIN is as the one before it. */
struct kind {
	bool atomic;
	const struct gw_pins *pins; /* NULL: none */
	const char *properties[N_PROPERTIES];
};

/* A block that begins in the middle of a statement has its writes and locks. */
static void
keep_writes(struct gw_session *s, const struct kind *k)
{
	if (!s->overlay)
		s->overlay = gw_overlay_new(s->txn_arena, &s->w->conf->spill);
	s->pins = k->pins ? gw_pins_copy(gw_overlay_arena(s->overlay), k->pins)
			  : NULL;
	s->atomic = k->atomic;
	s->txn_named = GW_TXN_UNNAMED;
	s->queried = false;
	if (!s->locks)
		s->locks = gw_rowlocks_new(s->w, &s->ops);
}

/* The release of the locks yields, and other fibers inspect the session's
 * writes meanwhile. So the locks end first. */
static void
release_writes(struct gw_session *s)
{
	gw_txn_columns_end(s);
	gw_rowlocks_end(s->locks);
	s->locks = NULL;
	gw_overlay_unref(s->overlay);
	s->overlay = NULL;
	gw_reads_unref(s->reads);
	s->reads = NULL;
}

/* A held cursor goes on reading what was committed; after ROLLBACK nothing
 * that was opened in the transaction stays. */
static void
end_writes(struct gw_session *s, bool committed)
{
	struct str name;
	void *value;
	size_t at = 0;

	if (!s->overlay)
		return;
	while (map_next(s->portals, &at, &name, &value)) {
		struct gw_portal *p = value;

		p->run->hold = p->run->hold && (committed || !p->run->kept);
		p->run->kept = false;
	}
	gw_pending_abort(s->pending);
	release_writes(s);
	gw_snapshot_unref(s->snapshot);
	s->snapshot = NULL;
	s->pins = NULL;
	s->atomic = false;
}

/* "plain": not in the ATOMIC forms, where the last writer wins. */
static bool
validates(const struct gw_session *s, const struct gw_derived *d)
{
	if (d->serializable ||
	    (s->nesting.routine && s->nesting.routine->validates))
		return true;
	if (strcmp(d->validate_writes, "plain") == 0)
		return !s->atomic;
	return strcmp(d->validate_writes, "on") == 0;
}

/* Of a statement outside of blocks that writes. A block may take its overlay
 * over (gw_txn_promote). */
static struct sql_source *
own_transaction(
    struct gw_session *s, struct gw_portal *p, const struct gw_derived *d)
{
	const struct sql_prepared *pr = p->plan->prepared;
	struct gw_overlay *o = gw_overlay_new(s->txn_arena, &s->w->conf->spill);
	bool whole = d->statement_atomicity || pr->indivisible ||
		     pr->calls_routines || pr->fires_triggers;
	struct gw_overlay_rules rules = {
	    .applied = whole ? GW_AT_ITS_END : GW_BATCH_BY_BATCH,
	    .validate = true,
	    .captures = true,
	    .place_default = gw_ddl_default_slots,
	    /* What cannot go bit by bit is one transaction of any size. */
	    .bytes_max = d->statement_atomicity ? d->statement_bytes : 0,
	    .bytes_name = "statement_size_limit"};

	arena_cleanup(p->arena, gw_overlay_unref_ev, o);
	s->nesting.own_source =
	    gw_overlay_source_new(p->arena, &p->stmt, o, &rules, &p->env);
	gw_overlay_source_expect(s->nesting.own_source, pr->plan);
	return s->nesting.own_source;
}

/* With a snapshot, only a serializable writer has its reads validated. In the
 * level 2 release, REPEATABLE READ was serializable too. */
static bool
tracks_reads(struct gw_session *s, const struct gw_derived *d)
{
	if (!d->serializable || !gw_snapshots_possible(s->w))
		return d->serializable;
	return !d->read_only &&
	       (strcmp(gw_setting_get(s->settings, "transaction_isolation"),
		    "serializable") == 0 ||
		   sql_compatibility_includes(
		       gw_setting_get(s->settings, SQL_COMPATIBILITY_SETTING),
		       SQL_RELEASE_2));
}

struct gw_reads *
gw_txn_reads(struct gw_session *s)
{
	if (!s->reads && s->overlay &&
	    tracks_reads(s, gw_settings_derived(s->settings))) {
		s->reads = gw_reads_new(s->txn_arena, s->w->conf->reads_max);
		gw_doom_begin(&s->doom, s->arena, s->w);
	}
	return s->reads;
}

/* The client has seen nothing of this snapshot, and a new one fits the catalog
 * of the next attempt. */
void
gw_txn_forget_reads(struct gw_session *s)
{
	if (!s->snapshot || s->snapshot->past || mutate("first_snapshot_kept"))
		return;
	gw_snapshot_unref(s->snapshot);
	s->snapshot = NULL;
	gw_reads_unref(s->reads);
	s->reads = NULL;
	gw_pending_enter(s->pending, s->database, s->overlay, NULL);
}

static struct gw_overlay_rules
block_rules(const struct gw_session *s, const struct gw_derived *d)
{
	return (struct gw_overlay_rules){.applied = GW_AT_COMMIT,
	    .depth = s->nesting.portal->run->depth,
	    .pins = s->pins,
	    .validate = validates(s, d),
	    .captures = true,
	    .place_default = gw_ddl_default_slots,
	    .bytes_max = s->atomic ? d->transaction_bytes : d->statement_bytes,
	    .bytes_name =
		s->atomic ? "transaction_size_limit" : "statement_size_limit"};
}

/* Whether the view is a state of the present block's write buffer. It is not
 * after a COMMIT in a procedure. */
static bool
is_of_block(const struct gw_session *s, struct gw_overlay_view v)
{
	return !gw_overlay_size(v) ||
	       gw_overlay_at(v, 0)->table->owner == s->overlay;
}

static struct sql_source *
shared_source(struct gw_session *s, struct gw_portal *p, bool writes)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	const struct gw_portal *caller = gw_nested_reads_as(s, p);
	struct gw_overlay_rules rules;
	struct sql_source *source;

	if (!s->overlay)
		return writes ? own_transaction(s, p, d)
			      : gw_source_new(p->arena, &p->stmt);
	rules = block_rules(s, d);
	p->run->view = caller && is_of_block(s, caller->run->view)
			   ? caller->run->view
			   : gw_overlay_now(s->overlay);
	rules.view = &p->run->view;
	s->queried = true;
	rules.reads = gw_txn_reads(s);
	rules.repeatable = d->serializable;
	/* What any copy says may be behind, and would not be there at COMMIT.
	 */
	if (s->reads && p->stmt.consistency == CL_ONE)
		p->stmt.consistency = CL_QUORUM;
	p->run->kept = true;
	source = gw_overlay_source_new(
	    p->arena, &p->stmt, s->overlay, &rules, &p->env);
	if (writes && p->plan)
		gw_overlay_source_expect(source, p->plan->prepared->plan);
	return source;
}

struct sql_source *
gw_txn_source(struct gw_session *s, struct gw_portal *p, bool writes)
{
	const struct gw_portal *caller = gw_nested_reads_as(s, p);
	struct sql_source *source = gw_temp_source(
	    p->arena, &p->stmt, shared_source(s, p, writes), &p->env);

	gw_temp_source_nest(source, s->nesting.portal->run->depth,
	    caller ? caller->source : NULL);
	return source;
}

bool
gw_txn_eludes_slot(const struct gw_session *s, bool journaled)
{
	struct gw_overlay *o = s->overlay;

	if (!o && s->nesting.own_source)
		o = gw_overlay_source_buffer(s->nesting.own_source);
	return o && (journaled ? gw_overlay_capture(o)->missed
			       : gw_overlay_capture(o)->beyond_versions);
}

/* A cursor that was held over from an earlier transaction has its rows. */
static bool
has_other_portals(const struct gw_session *s)
{
	struct str name;
	void *value;

	for (size_t at = 0; map_next(s->portals, &at, &name, &value);) {
		const struct gw_portal *p = value;

		if (p != s->nesting.portal && (!p->run->hold || p->run->kept))
			return true;
	}
	return false;
}

/* Deferred checks and cursors name the ids of their tables, which a direct load
 * changes. */
struct gw_overlay *
gw_txn_load_buffer(const struct gw_session *s)
{
	if (s->atomic || sql_deferred_mark(s->deferred) ||
	    has_other_portals(s) ||
	    gw_settings_derived(s->settings)->statement_bytes)
		return NULL;
	return s->overlay ? s->overlay
			  : gw_overlay_source_buffer(s->nesting.own_source);
}

/* TRUNCATE is left out, since it may delete rows instead. */
static bool
defines(const struct sql_stmt *stmt)
{
	return stmt->kind != SQL_STMT_COPY && stmt->kind != SQL_STMT_TRUNCATE &&
	       gw_utility_writes(stmt);
}

static const char *
reindex_runs_alone(const struct sql_reindex *r)
{
	const struct sql_option *o =
	    sql_option_find(&r->options, "concurrently");
	struct arena *a = arena_new(NULL, "option");
	bool concurrently = false;

	if (o && sql_option_bool(a, o, &concurrently))
		concurrently = false;
	arena_free(a);
	if (concurrently)
		return "REINDEX CONCURRENTLY";
	if (r->object == SQL_OBJ_SCHEMA)
		return "REINDEX SCHEMA";
	if (r->object != SQL_OBJ_DATABASE)
		return NULL;
	return r->system ? "REINDEX SYSTEM" : "REINDEX DATABASE";
}

const char *
gw_txn_runs_alone(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_ALTER_SYSTEM:
	case SQL_STMT_CREATE_DATABASE:
	case SQL_STMT_REPAIR_CLUSTER:
	case SQL_STMT_RECLAIM:
	case SQL_STMT_BACKUP:
	case SQL_STMT_RESTORE:
		return sql_tag(stmt);
	case SQL_STMT_CREATE_INDEX:
		return stmt->u.create_index->concurrently
			   ? "CREATE INDEX CONCURRENTLY"
			   : NULL;
	case SQL_STMT_DROP:
		if (stmt->u.drop.object == SQL_OBJ_DATABASE)
			return sql_tag(stmt);
		return stmt->u.drop.concurrently ? "DROP INDEX CONCURRENTLY"
						 : NULL;
	case SQL_STMT_REINDEX:
		return reindex_runs_alone(&stmt->u.reindex);
	case SQL_STMT_VACUUM:
		if (stmt->u.vacuum.cluster)
			return stmt->u.vacuum.tables.n ? NULL : "CLUSTER";
		return stmt->u.vacuum.analyze_only ? NULL : "VACUUM";
	case SQL_STMT_DISCARD:
		return stmt->u.discard == SQL_DISCARD_ALL ? "DISCARD ALL"
							  : NULL;
	default:
		return NULL;
	}
}

struct err *
gw_txn_may_run(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt)
{
	const char *alone =
	    s->txn == GW_TXN_IDLE ? NULL : gw_txn_runs_alone(stmt);
	bool changes = stmt->kind == SQL_STMT_USE ||
		       stmt->kind == SQL_STMT_TRUNCATE || defines(stmt);

	if (alone)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot run inside a transaction block", alone);
	if (!s->atomic || !changes)
		return NULL;
	return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
	    "%s cannot run inside BEGIN ATOMIC", sql_tag(stmt));
}

struct err *
gw_txn_may_write(
    const struct gw_session *s, struct arena *a, const struct cl_table *t)
{
	if (!s->atomic || !t->series.window_us)
		return NULL;
	return err_hint(ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
			    "cannot write to time-series table \"%.*s\" inside "
			    "BEGIN ATOMIC",
			    STR_FMT(t->name)),
	    "Write the samples after COMMIT, or use a plain BEGIN.");
}

struct err *
gw_txn_may_insert(struct gw_session *s, struct gw_portal *p)
{
	if (!s->atomic)
		return NULL;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next) {
		const struct cl_table *t =
		    n->kind == CL_TABLE && n->privileges & CL_INSERT
			? cl_catalog_table(gw_txn_catalog(s), n->id)
			: NULL;

		if (t)
			TRY(gw_txn_may_write(s, p->arena, t));
	}
	return NULL;
}

struct gw_txn_mark
gw_txn_mark(struct gw_session *s)
{
	struct gw_txn_mark m = {.blocks_ended = s->blocks_ended,
	    .overlay = s->overlay,
	    .temp = gw_temp_mark(s->temp)};

	m.notifications = gw_notify_mark(s);
	if (!s->overlay)
		return m;
	/* The statements that this one runs inside have marks, too. */
	if (!s->n_savepoints && !s->nesting.portal->run->outer)
		gw_overlay_tidy(s->overlay);
	m.mark = gw_overlay_mark(s->overlay);
	m.columns = s->columns.n;
	m.schema = gw_txn_schema_mark(s);
	m.deferred = sql_deferred_mark(s->deferred);
	return m;
}

void
gw_txn_cut(struct gw_session *s, const struct gw_txn_mark *m)
{
	/* The statement may have been the end of the block. */
	if (m->blocks_ended != s->blocks_ended)
		return;
	gw_temp_cut(s->temp, &m->temp);
	gw_notify_cut(s, m->notifications);
	/* If it was the start, the marks are zero. */
	if (m->overlay ? m->overlay != s->overlay
		       : !s->nesting.promoted || mutate("promoted_writes_kept"))
		return;
	gw_overlay_cut(s->overlay, m->mark);
	(void)gw_txn_schema_cut(s, s->msg_arena, m->schema);
	gw_txn_columns_cut(s, m->columns);
	sql_deferred_cut(s->deferred, m->deferred);
}

/* Outside a block, other sessions see the steps of some DDL, such as an index
 * that is being built. So they must also see that a failure has undone them.
 * These errors promise nothing, and mean that the relay is probably down. */
static bool
outcome_is_known(const struct err *e)
{
	return !e || !(gw_is_unknown_outcome(e) ||
			 err_is(e, ERRCODE_CANNOT_CONNECT_NOW));
}

/* ROLLBACK TO could make the transaction a reader again, which commits. An
 * implicit block is about to commit. */
static bool
fails_early(struct gw_session *s, struct gw_portal *p)
{
	uint32_t level = gw_settings_derived(s->settings)->compat_level;

	if (!s->snapshot || s->txn != GW_TXN_BLOCK || s->implicit ||
	    s->atomic || s->n_savepoints || p->run->outer || s->ops.guesses ||
	    p->st->stmt->kind == SQL_STMT_TRANSACTION ||
	    !gw_overlay_bytes(s->overlay) || gw_pending_mark(s->pending) ||
	    (level && level < CL_FEATURE_TABLE_USERS))
		return false;
	gw_reads_set_snapshot(s->reads, s->snapshot);
	return gw_is_doomed(s->doom, p->arena,
	    &(struct gw_doom_check){&p->stmt, s->reads, s->overlay});
}

static void
end_statistics(struct gw_session *s, struct gw_portal *p, bool committed)
{
	struct err *warning =
	    gw_analyze_end(s->w, p->arena, &s->ops, committed);

	if (warning)
		gw_session_notice(s, warning);
}

struct err *
gw_txn_statement_end(struct gw_session *s, struct gw_portal *p, struct err *e)
{
	struct err *unwritten = gw_types_check(s->types, p->arena);
	struct err *lost = gw_pending_check(s->pending, p->arena);

	e = e ? e : unwritten;
	if (lost && !err_is(e, ERRCODE_QUERY_CANCELED))
		e = lost;
	if (s->txn != GW_TXN_IDLE) {
		gw_txn_xid_note(s, p);
		return !e && s->reads && fails_early(s, p)
			   ? gw_reads_changed(p->arena)
			   : e;
	}
	if (!e)
		e = gw_ddl_on_commit(&p->stmt, p->arena);
	if (!e)
		e = gw_pending_await_readers(&p->stmt, p->arena);
	e = gw_pending_commit(s->pending, p->arena, e);
	gw_services_announce(s, outcome_is_known(e));
	gw_txn_xid_end(s, p, !e);
	gw_temp_end(s->temp, !e);
	gw_notify_end(s, !e, e);
	end_statistics(s, p, !e);
	if (!ends_block(p->st->stmt))
		gw_counting_transaction(s, !e);
	return e;
}

/* More was read than can be looked at again. */
static struct err *
read_too_much(struct gw_session *s, struct gw_portal *p, bool writes)
{
	if (writes)
		return err_hint(ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				    "the transaction has read too many rows to "
				    "verify serializability"),
		    "Nothing was applied. Read fewer rows, or use READ "
		    "COMMITTED.");
	gw_session_warn(s, p->arena, ERRCODE_WARNING,
	    "the transaction has read too many rows to verify its snapshot; "
	    "its statements may have seen concurrent changes");
	return NULL;
}

/* *open: nothing was done, and the transaction may go on. */
static struct err *
commit_writes(struct gw_session *s, struct gw_portal *p, bool *open)
{
	struct gw_reads *reads = s->reads;
	struct arena *a = p->arena;
	struct gw_commit c;
	bool full = reads && gw_reads_full(reads);

	*open = true;
	if (!s->overlay)
		return NULL;
	TRY(gw_txn_columns_commit(s, p));
	p->stmt.locks = s->locks;
	TRY(gw_locked_read_validate(
	    &p->stmt, a, &p->env, gw_overlay_bytes(s->overlay) > 0));
	TRY(gw_capture_check(&p->stmt, a, s->overlay));
	TRY(gw_pending_prepare(&p->stmt, a, s->snapshot));
	TRY(gw_txn_xid_prepare(s, a));
	if (reads)
		gw_reads_set_snapshot(reads, s->snapshot);
	do {
		*open = !reads || full;
		TRY(*open ? gw_commit_parts(&p->stmt, a, &p->env,
				gw_overlay_now(s->overlay), &c)
			  : gw_commit_parts_reading(
				&p->stmt, a, &p->env, s->overlay, reads, &c));
		*open = !reads;
		if (s->snapshot && !c.n) {
			if (reads && s->snapshot->finds_empty &&
			    !mutate("empty_table_unvalidated"))
				TRY(gw_reads_verify_now(reads, &p->stmt, a));
			break;
		}
		if (full)
			TRY(read_too_much(s, p, c.n > 0));
		else if (reads && !c.n)
			TRY(gw_reads_verify(reads, &p->stmt, a));
		TRY(gw_commit_run(&p->stmt, a, &c, open));
	} while (c.moved);
	if (c.n && reads)
		gw_committed_keys_add(s->w, c.rows);
	if (c.n || s->atomic)
		return NULL;
	return gw_held_rows_commit(
	    &p->stmt, a, &p->env, gw_overlay_now(s->overlay));
}

/* ---- DDL in a block below CL_FEATURE_TRANSACTIONAL_DDL ---- */

/* Savepoints stay as names; what was written before them is committed. */
static void
begin_anew(struct gw_session *s)
{
	release_writes(s);
	s->overlay = gw_overlay_new(s->txn_arena, &s->w->conf->spill);
	s->locks = gw_rowlocks_new(s->w, &s->ops);
	for (struct list *n = s->savepoints.next; n != &s->savepoints;
	     n = n->next) {
		struct gw_savepoint *sp =
		    LIST_ENTRY(n, struct gw_savepoint, link);

		sp->mark = gw_overlay_mark(s->overlay);
		sp->locks = gw_rowlocks_savepoint(s->locks);
		sp->columns = 0;
	}
}

static void
tell_that_it_stays(struct gw_session *s, struct gw_portal *p)
{
	struct err *e = ERR(p->arena, ERRCODE_SUCCESSFUL_COMPLETION,
	    "%s is not part of the transaction", sql_tag(p->st->stmt));

	err_detail(e, "It takes effect immediately, and commits the "
		      "transaction's earlier writes.");
	e->severity = ERR_NOTICE;
	gw_session_notice(s, e);
}

/* The statement has passed all checks, and goes to the catalog next. */
static struct err *
settle(struct gw_stmt *stmt, struct arena *a)
{
	struct gw_portal *p = CONTAINER(stmt, struct gw_portal, stmt);
	struct gw_session *s = p->session;
	bool open, wrote = gw_overlay_bytes(s->overlay) > 0;
	/* Cursors go on, and do not show what was written after them. */
	struct err *e = gw_session_keep_rows(s, p, true);

	if (!e)
		e = gw_txn_name_part(s, p->arena);
	if (!e)
		e = commit_writes(s, p, &open);
	if (e)
		return err_copy(a, e);
	begin_anew(s);
	stmt->locks = s->locks;
	p->run->committed = wrote;
	if (!s->txn_stays && !s->implicit) {
		s->txn_stays = true;
		tell_that_it_stays(s, p);
	}
	return gw_txn_name_again(s, stmt, a);
}

struct err *
gw_txn_definition(struct gw_session *s, struct gw_portal *p)
{
	if (s->txn == GW_TXN_IDLE || !defines(p->st->stmt) ||
	    gw_txn_changes_cluster(p->st->stmt))
		return NULL;
	ASSERT(!s->atomic); /* gw_txn_may_run */
	if (gw_pending_possible(&p->stmt))
		return gw_txn_schema_begin(s, p);
	p->stmt.settle = settle;
	return NULL;
}

/* ---- savepoints ---- */

#define FREE_SAVEPOINTS 16u /* that a session at its memory limit may have */

static void
warn_what_stays(struct gw_session *s, struct gw_portal *p)
{
	gw_session_warn(s, p->arena, ERRCODE_WARNING,
	    gw_pending_possible(&p->stmt)
		? "changes to table placement and to the cluster are not "
		  "rolled back"
		: "schema changes, and the writes that preceded them, are not "
		  "rolled back");
}

static void
drop_savepoints_from(struct gw_session *s, struct list *from)
{
	while (from != &s->savepoints) {
		struct list *next = from->next;

		list_del(from);
		arena_free(LIST_ENTRY(from, struct gw_savepoint, link)->arena);
		s->n_savepoints--;
		from = next;
	}
	/* A security-restricted operation holds a mark of its own. */
	if (!s->n_savepoints && !(gw_identity_context(s) & GW_RESTRICTED))
		gw_settings_unmark(s->settings);
}

static struct gw_savepoint *
find_savepoint(struct gw_session *s, const char *name)
{
	for (struct list *n = s->savepoints.prev; n != &s->savepoints;
	     n = n->prev) {
		struct gw_savepoint *sp =
		    LIST_ENTRY(n, struct gw_savepoint, link);

		if (strcmp(sp->name, name) == 0)
			return sp;
	}
	return NULL;
}

static struct err *
need_block(struct gw_session *s, struct gw_portal *p, const char *verb)
{
	if (s->txn != GW_TXN_IDLE && !s->implicit)
		return NULL;
	return ERR(p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
	    "%s can only be used in transaction blocks", verb);
}

static struct err *
savepoint(struct gw_session *s, struct arena *a, const char *name)
{
	struct gw_savepoint *sp;
	struct arena *own;

	/* A driver may wrap the statement that releases memory in one. */
	if (s->n_savepoints >= FREE_SAVEPOINTS)
		TRY(arena_check(a));
	own = arena_new(s->arena, "savepoint");
	sp = NEW(own, struct gw_savepoint);
	sp->arena = own;
	/* The grammar cuts identifiers to 63 bytes. */
	snprintf(sp->name, sizeof sp->name, "%s", name);
	sp->stays = s->txn_stays;
	sp->read_only = gw_settings_derived(s->settings)->read_only;
	sp->mark = gw_overlay_mark(s->overlay);
	sp->settings = gw_settings_mark(s->settings);
	sp->portals = s->portals_made;
	sp->locks = gw_rowlocks_savepoint(s->locks);
	gw_uses_savepoint(s->relations, sp->locks);
	gw_statistics_savepoint(&s->ops, sp->locks);
	sp->columns = s->columns.n;
	sp->schema = gw_txn_schema_mark(s);
	sp->deferred = sql_deferred_mark(s->deferred);
	sp->temp = gw_temp_mark(s->temp);
	sp->notifications = gw_notify_mark(s);
	list_push(&s->savepoints, &sp->link);
	s->n_savepoints++;
	return NULL;
}

/* Other settings stay; READ ONLY was said of the part that ends here. */
static struct err *
release(struct gw_session *s, struct arena *a, struct gw_savepoint *sp)
{
	if (gw_settings_derived(s->settings)->read_only && !sp->read_only)
		TRY(gw_setting_set(s->settings, a, "transaction_read_only",
		    "off", GW_SET_LOCAL));
	drop_savepoints_from(s, &sp->link);
	return NULL;
}

/* Undoes everything since the savepoint. The portal `keep` stays open. */
static struct err *
roll_back(struct gw_session *s, struct arena *a, struct gw_savepoint *sp,
    const struct gw_portal *keep)
{
	TRY(gw_txn_schema_cut(s, a, sp->schema));
	drop_savepoints_from(s, sp->link.next);
	gw_session_drop_newer(s, keep, sp->portals);
	gw_descriptors_close_newer(s, sp->portals);
	/* An older cursor may be reading a function that sees the undone rows.
	 */
	for (struct gw_portal *p = s->nesting.suspended; p;
	     p = p->run->next_suspended)
		p->failed |= p->run->number > sp->portals &&
			     (p->run->view.root != sp->mark.view.root ||
				 gw_temp_source_differs(p->source, &sp->temp));
	gw_overlay_cut(s->overlay, sp->mark);
	gw_txn_columns_cut(s, sp->columns);
	sql_deferred_cut(s->deferred, sp->deferred);
	gw_temp_cut(s->temp, &sp->temp);
	gw_notify_cut(s, sp->notifications);
	gw_statistics_back(&s->ops, sp->locks);
	unlock_since(s, sp);
	gw_settings_back(s->settings, sp->settings);
	return NULL;
}

struct err *
gw_subtxn_begin(struct gw_session *s, struct arena *a)
{
	ASSERT(s->txn == GW_TXN_BLOCK);
	return savepoint(s, a, "");
}

struct err *
gw_subtxn_end(struct gw_session *s, struct arena *a, bool commit)
{
	struct gw_savepoint *sp =
	    LIST_ENTRY(s->savepoints.prev, struct gw_savepoint, link);
	struct err *e;

	ASSERT(s->n_savepoints && !sp->name[0]);
	e = commit ? NULL : roll_back(s, a, sp, NULL);
	TRY(release(s, a, sp));
	return e;
}

static struct err *
to_savepoint(
    struct gw_session *s, struct gw_portal *p, const char *name, bool rollback)
{
	struct gw_savepoint *sp;

	TRY(need_block(
	    s, p, rollback ? "ROLLBACK TO SAVEPOINT" : "RELEASE SAVEPOINT"));
	sp = find_savepoint(s, name);
	if (!sp)
		return ERR(p->arena, ERRCODE_INVALID_SAVEPOINT_SPECIFICATION,
		    "savepoint \"%s\" does not exist", name);
	if (!rollback)
		return release(s, p->arena, sp);
	TRY(roll_back(s, p->arena, sp, p));
	if (s->txn_stays && !sp->stays)
		warn_what_stays(s, p);
	s->txn = GW_TXN_BLOCK;
	return NULL;
}

/* ---- blocks ---- */

/* A transaction that is under way does not become another kind of one. */
static struct err *
check_atomic(
    struct gw_session *s, struct gw_portal *p, const struct sql_transaction *t)
{
	if (!t->atomic || s->txn == GW_TXN_IDLE)
		return NULL;
	return ERR(p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
	    "BEGIN ATOMIC cannot run inside a transaction block");
}

/* `names` is `properties`, or `default_properties` for a new transaction. */
static void
read_properties(struct gw_session *s, struct arena *a, const char *const *names,
    struct kind *k)
{
	for (size_t i = 0; i < N_PROPERTIES; i++)
		k->properties[i] =
		    arena_strdup(a, gw_setting_get(s->settings, names[i]));
}

static struct err *
start(struct gw_session *s, struct gw_portal *p, const struct kind *k)
{
	keep_writes(s, k);
	gw_settings_txn_begin(s->settings);
	s->txn = GW_TXN_BLOCK;
	s->txn_start_us = p->ex.statement_us;
	s->txn_stays = false;
	for (size_t i = 0; i < N_PROPERTIES; i++) {
		size_t size = strlen(k->properties[i]) + 1;

		ASSERT(size <= sizeof s->first_properties[i]);
		memcpy(s->first_properties[i], k->properties[i], size);
		TRY(gw_setting_set(s->settings, p->arena, properties[i],
		    k->properties[i], GW_SET_LOCAL));
	}
	return NULL;
}

static struct err *
begin(
    struct gw_session *s, struct gw_portal *p, const struct sql_transaction *t)
{
	const struct sql_txn_modes *m = &t->modes;
	struct kind k = {0};

	TRY(check_atomic(s, p, t));
	if (s->implicit) {
		/* What the string did before is part of it. */
		TRY(gw_txn_modes(s, p->arena, m));
		s->implicit = false;
		return NULL;
	}
	if (s->txn != GW_TXN_IDLE) {
		gw_session_warn(s, p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "there is already a transaction in progress");
		TRY(gw_txn_modes(s, p->arena, m));
		return NULL;
	}
	k.atomic = t->atomic;
	if (t->n_pins)
		TRY(gw_pins_new(
		    p->arena, &p->env, p->plan->prepared, p->params, &k.pins));
	read_properties(s, p->arena, default_properties, &k);
	TRY(start(s, p, &k));
	TRY(gw_txn_modes(s, p->arena, m));
	return NULL;
}

struct err *
gw_txn_promote(struct gw_session *s, struct gw_portal *p)
{
	struct gw_overlay_rules rules =
	    block_rules(s, gw_settings_derived(s->settings));
	struct arena *a = arena_new(p->arena, "properties");
	struct kind k = {0};
	struct err *e;

	if (s->nesting.own_source)
		s->overlay =
		    gw_overlay_source_promote(s->nesting.own_source, &rules);
	s->nesting.own_source = NULL;
	s->locks = s->ops.locks;
	s->ops.locks = NULL;
	s->sets_config = false;
	read_properties(s, a, default_properties, &k);
	e = start(s, p, &k);
	arena_free(a);
	return e;
}

/* Portals that a client opened end with the transaction; the one that runs this
 * very statement frees itself. */
static void
end_block(struct gw_session *s, const struct gw_portal *p, bool committed)
{
	s->blocks_ended++;
	s->transactions_ended++;
	s->nesting.promoted = false;
	gw_descriptors_end_txn(s);
	gw_uses_end_transaction(s->relations);
	end_writes(s, committed);
	sql_deferred_cut(s->deferred, 0);
	gw_session_drop_portals(s, p, false);
	gw_temp_end(s->temp, committed);
	drop_savepoints_from(s, s->savepoints.next);
	gw_settings_txn_end(s->settings, committed);
	s->txn = GW_TXN_IDLE;
	s->implicit = false;
}

static struct err *
check_chain(
    struct gw_session *s, struct gw_portal *p, const struct sql_transaction *t)
{
	if (!t->chain)
		return NULL;
	return need_block(s, p,
	    t->kind == SQL_TXN_COMMIT ? "COMMIT AND CHAIN"
				      : "ROLLBACK AND CHAIN");
}

/* A failure undoes the modes that were set since the last savepoint, or else
 * since the start. Those of BEGIN are set after the start. */
static void
chained_properties(struct gw_session *s, struct arena *a, struct kind *k)
{
	bool failed = s->txn == GW_TXN_FAILED;

	if (failed && s->n_savepoints)
		gw_settings_back(s->settings,
		    LIST_ENTRY(s->savepoints.prev, struct gw_savepoint, link)
			->settings);
	read_properties(s, a, properties, k);
	for (size_t i = 0; failed && !s->n_savepoints && i < N_PROPERTIES; i++)
		k->properties[i] = arena_strdup(a, s->first_properties[i]);
}

static struct err *
finish(
    struct gw_session *s, struct gw_portal *p, const struct sql_transaction *t)
{
	bool commit = t->kind == SQL_TXN_COMMIT && s->txn != GW_TXN_FAILED;
	bool failed = s->txn == GW_TXN_FAILED, open = true;
	struct kind k = {.atomic = s->atomic};
	struct err *e = NULL;

	TRY(check_chain(s, p, t));
	if (s->txn == GW_TXN_IDLE || s->implicit)
		gw_session_warn(s, p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "there is no transaction in progress");
	if (s->txn == GW_TXN_IDLE)
		return NULL;
	p->spent = true;
	if (commit)
		e = gw_session_keep_rows(s, p, false);
	if (commit && !e)
		e = gw_deferred_check(s, p, 0);
	if (commit && !e)
		e = gw_ddl_on_commit(&p->stmt, p->arena);
	if (commit && !e)
		e = gw_pending_await_readers(&p->stmt, p->arena);
	if (commit && !e)
		e = gw_notify_prepare(s, p->arena);
	if (commit && !e)
		e = gw_txn_name_whole(s, p->arena);
	if (commit && !e && s->login)
		e = gw_term_attach(&s->login->term, &p->stmt, p->arena,
		    s->overlay, gw_pending_mark(s->pending));
	if (commit && !e)
		e = commit_writes(s, p, &open);
	if (s->reads && err_is(e, ERRCODE_SERIALIZATION_FAILURE))
		gw_doom_missed(s->doom);
	if (e && open && s->atomic) {
		gw_notify_retract(s);
		return e;
	}
	if (commit)
		e = gw_pending_commit(s->pending, p->arena, e);
	gw_services_announce(s, commit && !e);
	if (!commit && s->txn_stays)
		warn_what_stays(s, p);
	if (failed && t->kind == SQL_TXN_COMMIT)
		p->tag = arena_strdup(p->arena, "ROLLBACK");
	if (t->chain) {
		k.pins = s->pins ? gw_pins_copy(p->arena, s->pins) : NULL;
		chained_properties(s, p->arena, &k);
	}
	if (!outcome_is_known(e))
		gw_uses_doubt_commit(s->relations);
	gw_txn_xid_end(s, p, commit && !e);
	end_block(s, p, commit && !e);
	gw_notify_end(s, commit && !e, e);
	end_statistics(s, p, commit && !e);
	gw_counting_transaction(s, commit && !e);
	TRY(e);
	return t->chain ? start(s, p, &k) : NULL;
}

struct err *
gw_txn_statement(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_transaction *t = &p->st->stmt->u.txn;

	switch (t->kind) {
	case SQL_TXN_BEGIN:
	case SQL_TXN_START:
		return begin(s, p, t);
	case SQL_TXN_COMMIT:
	case SQL_TXN_ROLLBACK:
		return finish(s, p, t);
	case SQL_TXN_SAVEPOINT:
		TRY(need_block(s, p, "SAVEPOINT"));
		return savepoint(s, p->arena, t->name);
	case SQL_TXN_RELEASE:
		return to_savepoint(s, p, t->name, false);
	case SQL_TXN_ROLLBACK_TO:
		return to_savepoint(s, p, t->name, true);
	case SQL_TXN_PREPARE:
		return refused(p, "PREPARE TRANSACTION");
	case SQL_TXN_COMMIT_PREPARED:
		return refused(p, "COMMIT PREPARED");
	case SQL_TXN_ROLLBACK_PREPARED:
		return refused(p, "ROLLBACK PREPARED");
	}
	UNREACHABLE();
}
