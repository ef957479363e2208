/* The life of a session's uncommitted schema changes: savepoints, COMMIT and
 * ROLLBACK. */
#include "base/fiber.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/kv/source.h"
#include "gateway/relay/relay.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/pending_int.h"
#include "gateway/schema/users.h"
#include "gateway/txn/commit.h"
#include "gateway/txn/outcome.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"

/* The default of skaidb.ddl_wait for a change that does not ask the workers. */
#define WRITERS_US 5000000u

struct gw_pending *
gw_pending_new(struct gw_worker *w, struct arena *a, struct gw_ops *ops)
{
	struct gw_pending *p = NEW(a, struct gw_pending);

	*p = (struct gw_pending){
	    .worker = w, .arena = a, .ops = ops, .view = gw_view_new(a)};
	return p;
}

static void
reset(struct gw_pending *p)
{
	if (p->undo_arena)
		arena_free(p->undo_arena);
	p->view->txn = 0;
	*p = (struct gw_pending){.worker = p->worker,
	    .arena = p->arena,
	    .ops = p->ops,
	    .view = p->view,
	    .rebind = p->rebind,
	    .changes = p->changes,
	    .manner = p->manner,
	    .stays_local = p->stays_local,
	    .asks_workers = p->asks_workers,
	    .is_exclusive = p->is_exclusive,
	    .is_strict = p->is_strict,
	    .drop_unreachable = p->drop_unreachable,
	    .writers_us = p->writers_us};
}

struct gw_view *
gw_pending_view(struct gw_pending *p)
{
	return p->view;
}

void
gw_pending_enter(struct gw_pending *p, uint32_t database,
    struct gw_overlay *block, struct gw_reads *reads)
{
	p->database = database;
	p->block = block;
	p->reads = reads;
}

void
gw_pending_wait_for_writers(struct gw_pending *p, enum gw_ddl_manner manner,
    uint64_t us, bool drop_unreachable)
{
	p->manner = manner;
	p->writers_us = us;
	p->drop_unreachable = drop_unreachable;
}

void
gw_pending_stay_local(struct gw_pending *p, bool local)
{
	p->stays_local = local;
}

void
gw_pending_ask_workers(struct gw_pending *p, bool asks)
{
	p->asks_workers = asks;
}

uint64_t
gw_pending_writers_us(const struct gw_stmt *s)
{
	return s->pending->writers_us == WORLD_FOREVER ? WRITERS_US
						       : s->pending->writers_us;
}

void
gw_chore_begin(struct gw_chore *c, struct gw_worker *w, struct gw_ops *ops,
    uint64_t timeout_us)
{
	struct cl_catalog *now = cl_catalog_ref(gw_catalog_now(w->catalog));

	*c = (struct gw_chore){.stmt.row_max = w->conf->row_size_max,
	    .arena = arena_new(w->world->arena, "schema cleanup"),
	    .cancelled = fiber_cancelled(fiber_self())};
	cl_catalog_keep(now, c->arena);
	gw_stmt_begin(&c->stmt, w, ops, now, timeout_us);
	fiber_uncancel(fiber_self());
}

void
gw_chore_end(struct gw_chore *c)
{
	arena_free(c->arena);
	if (c->cancelled)
		fiber_cancel(fiber_self());
}

struct gw_stmt
gw_stmt_without_view(const struct gw_stmt *s)
{
	struct gw_stmt own = *s;

	own.view = NULL;
	own.pending = NULL;
	own.event = NULL;
	own.temp = NULL;
	own.settle = NULL;
	return own;
}

/* ---- statements ---- */

bool
gw_pending_possible(const struct gw_stmt *s)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);

	return s->pending && cl_has_level(now, CL_FEATURE_TRANSACTIONAL_DDL);
}

bool
gw_pending_in_block(const struct gw_stmt *s)
{
	return gw_pending_possible(s) && s->pending->block;
}

bool
gw_pending_active(const struct gw_stmt *s)
{
	return gw_pending_in_block(s) || (s->pending && s->pending->begun);
}

struct err *
gw_pending_begin(struct gw_stmt *s, struct arena *a)
{
	TRY(cl_ddl_need(cl_ddl_new(a, gw_catalog_now(s->worker->catalog)),
	    CL_FEATURE_TRANSACTIONAL_DDL));
	ASSERT(s->pending);
	s->pending->begun = true;
	return NULL;
}

bool
gw_pending_is_new(const struct gw_stmt *s, uint32_t table)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	struct arena *a;
	struct cl_hold h;
	bool is_new;

	if (!s->pending)
		return false;
	a = arena_new(s->pending->arena, "hold");
	is_new = cl_hold_read(a, cl_find(now, CL_HOLD, table), &h) &&
		 h.created && h.txn == s->pending->view->txn;
	arena_free(a);
	return is_new;
}

void
gw_pending_drop_first(struct gw_pending *p, bool first)
{
	p->drops_first = first;
}

bool
gw_pending_has_moved(const struct gw_pending *p)
{
	return p->moved;
}

struct sql_source *
gw_stmt_source(struct gw_stmt *s, struct arena *a, const struct sql_env *env)
{
	const struct gw_overlay_rules rules = {
	    .applied = GW_AT_COMMIT, .validate = true};

	return gw_temp_source(a, s,
	    gw_pending_in_block(s)
		? gw_overlay_source_new(a, s, s->pending->block, &rules, env)
		: gw_source_new(a, s),
	    env);
}

struct err *
gw_pending_identify(struct gw_pending *p, const struct gw_stmt *s,
    struct arena *a, struct gw_rowlocks *locks, uint8_t id[16])
{
	if (!p->identified) {
		TRY(gw_ddl_default_slots(s, a));
		gw_outcome_id(p->worker, p->outcome);
		TRY(gw_outcome_lock(s, a, locks, p->outcome));
		p->identified = true;
	}
	memmove(id, p->outcome, sizeof p->outcome);
	return NULL;
}

struct err *
gw_pending_register(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n)
{
	struct err *e;

	s->pending->registering = true;
	e = gw_ddl_register(s, a, columns, n);
	s->pending->registering = false;
	return e;
}

struct err *
gw_pending_lost(struct arena *a)
{
	return err_hint(
	    err_detail(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			   "the transaction's schema changes were lost"),
		"The gateway temporarily lost contact with the cluster."),
	    "Nothing was applied. Roll back and retry the transaction.");
}

bool
gw_pending_is_own(const struct gw_pending *p, const struct cl_catalog *c)
{
	struct cl_pending record;

	return cl_pending_read(cl_find(c, CL_PENDING, p->view->txn), &record) &&
	       !record.decision &&
	       memcmp(record.outcome, p->outcome, sizeof p->outcome) == 0;
}

struct err *
gw_pending_check(const struct gw_pending *p, struct arena *a)
{
	if (!p->view->txn ||
	    gw_pending_is_own(p, gw_catalog_now(p->worker->catalog)))
		return NULL;
	return gw_pending_lost(a);
}

void
gw_pending_follow(struct gw_pending *p, const struct gw_undo *changed,
    uint32_t n, const struct cl_catalog *from, struct cl_catalog *to)
{
	for (uint32_t i = 0; p->block && i < n; i++) {
		const struct cl_index *x;
		size_t at = 0;

		gw_overlay_follow(p->block, changed[i].id, from, to);
		while ((x = cl_index_each(to, changed[i].id, &at)))
			gw_overlay_follow(p->block, x->id, from, to);
	}
	if (!p->reads)
		return;
	gw_reads_follow(p->reads, from, to);
	for (uint32_t i = 0; i < n; i++)
		gw_reads_note_change(p->reads,
		    cl_catalog_table(from, changed[i].id),
		    cl_catalog_table(to, changed[i].id));
}

/* ---- ROLLBACK TO ---- */

uint32_t
gw_pending_mark(const struct gw_pending *p)
{
	return p->n_undo;
}

struct err *
gw_pending_cut(struct gw_pending *p, struct arena *a, uint32_t mark)
{
	if (p->doomed)
		return gw_pending_lost(a);
	if (mark >= p->n_undo)
		return NULL;
	p->drained = NULL; /* writers return to a table whose hold is undone */
	p->doomed = !gw_pending_undo(p, mark);
	if (p->doomed)
		return gw_pending_lost(a);
	p->n_undo = mark;
	gw_events_cut(p, mark);
	return NULL;
}

/* ---- COMMIT and ROLLBACK ---- */

/* Precedes the decision. Readers trust the partitions in a leased catalog that
 * has no hold on them (session/txn/partition_snapshot.c). */
static void
announce_partitions(const struct gw_pending *p)
{
	struct gw_worker *w = p->worker;
	bool any = false;

	for (uint32_t i = 0; i < p->n_undo && !any; i++) {
		const struct cl_table *t =
		    cl_catalog_table(gw_catalog_now(w->catalog), p->undo[i].id);

		any = t && (t->partitioning.strategy || t->partitioning.parent);
	}
	if (any && w->relay && gw_level(w) >= CL_FEATURE_LOCAL_SNAPSHOTS &&
	    !mutate("partition_holds_unannounced"))
		gw_relay_announce_catalog(w->relay);
}

/* TRUNCATE and DROP write rows in effect, so a serializable transaction needs
 * the commit that validates its reads. It can instead be ordered at its
 * snapshot if no transaction that follows the snapshot has used those tables.
 * The gate of COMMIT keeps further users out. */
static bool
must_validate(
    struct gw_stmt *s, struct arena *a, const struct gw_snapshot *block)
{
	struct gw_pending *p = s->pending;
	const struct cl_catalog *own = gw_view_now(p->view, p->worker);
	const struct cl_catalog *committed =
	    gw_view_now(p->worker->view, p->worker);
	struct gw_user_wait w = {.stmt = s, .arena = a};

	for (uint32_t i = 0; i < p->n_undo; i++) {
		const struct cl_table *was =
		    cl_catalog_table(committed, p->undo[i].id);

		if (was && !was->query &&
		    !gw_keeps_rows(
			was, cl_table_by_oid(own, cl_table_oid(was))))
			gw_users_add(&w, cl_table_oid(was),
			    GW_RULE_REMOVES_ROWS, GW_READERS);
	}
	return w.n &&
	       !(p->gate && !p->has_loaded && gw_users_none_since(&w, block));
}

struct err *
gw_pending_prepare(
    struct gw_stmt *s, struct arena *a, const struct gw_snapshot *block)
{
	struct gw_pending *p = s->pending;
	struct err *e;

	if (p->doomed)
		return gw_pending_lost(a);
	if (!p->n_undo || !(gw_overlay_size(gw_overlay_now(p->block)) ||
			      (p->reads && must_validate(s, a, block))))
		return NULL;
	announce_partitions(p);
	e = gw_events_write_excess(p, a);
	if (!e)
		e = gw_pending_seal(s, a);
	if (gw_is_unknown_outcome(e) || err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return gw_commit_retry(
		    a, "the catalog leader did not answer", NULL);
	TRY(e);
	p->by_rows = true;
	if (mutate("ddl_outcome_unwritten"))
		return NULL;
	return gw_outcome_put(
	    p->worker, a, p->block, p->outcome, true, val_bool(true));
}

void
gw_pending_note_load(struct gw_pending *p)
{
	p->loads = true;
}

void
gw_pending_abort(struct gw_pending *p)
{
	struct gw_chore chore;
	bool found;

	if (p->proposed) {
		gw_chore_begin(&chore, p->worker, p->ops, GW_CHORE_US);
		if (!gw_pending_finish(
			&chore.stmt, chore.arena, p->outcome, false, &found) &&
		    found)
			gw_events_withdraw_excess(p, chore.arena);
		gw_chore_end(&chore);
	}
	gw_gate_open(&p->gate);
	gw_gate_open(&p->lasting_gate);
	if (p->identified)
		gw_pending_release(p->worker, p->ops, p->outcome, false);
	reset(p);
}

/* Without rows, publishing is what decides the transaction. */
static struct err *
publish(struct gw_pending *p, struct arena *a)
{
	struct gw_chore chore;
	struct err *e;
	bool found;

	if (!p->by_rows) {
		e = gw_events_write_excess(p, a);
		if (e)
			return gw_commit_retry(a, e->message, e->detail);
		announce_partitions(p);
	}
	gw_chore_begin(&chore, p->worker, p->ops, GW_CHORE_US);
	e = gw_pending_publish(p, &chore.stmt, chore.arena, &found);
	if (p->by_rows)
		e = NULL;
	else if (!e)
		e = found ? NULL : gw_pending_lost(a);
	else if (!gw_is_unknown_outcome(e))
		e = gw_commit_retry(a, e->message, e->detail);
	else
		e = p->block ? gw_commit_unknown(a, e) : err_copy(a, e);
	gw_chore_end(&chore);
	return e;
}

struct err *
gw_pending_commit(struct gw_pending *p, struct arena *a, struct err *e)
{
	bool undecided = p->by_rows && gw_is_unknown_outcome(e);

	/* Undoing the changes has dropped the transaction's own tables. */
	if (e && err_is(e, ERRCODE_UNDEFINED_TABLE) && gw_pending_check(p, a))
		e = gw_pending_lost(a);
	if (!e && p->doomed)
		e = gw_pending_lost(a);
	if (!e && p->n_undo) {
		e = publish(p, a);
		p->proposed = e != NULL;
	}
	/* Only the outcome row can tell; other sessions will ask it. */
	if (undecided && !mutate("ddl_unknown_undone"))
		p->proposed = false;
	gw_pending_abort(p);
	return e;
}

struct err *
gw_pending_commit_alone(struct gw_stmt *s, struct arena *a, struct err *e)
{
	return gw_pending_commit(
	    s->pending, a, e ? e : gw_pending_await_readers(s, a));
}
