#include "gateway/session/session_uses.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/overtaken.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses.h"
#include "gateway/session/activity.h"
#include "gateway/session/layout.h"
#include "gateway/session/restart.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"

/* Returns 0 unless the need is of a relation that other sessions can change. */
static uint32_t
oid_of_need(const struct cl_catalog *c, const struct sql_need *n)
{
	const struct cl_object *o;

	if (n->system || cl_id_is_temp(n->id) ||
	    (n->kind != CL_TABLE && n->kind != CL_VIEW &&
		n->kind != CL_SEQUENCE))
		return 0;
	o = cl_find(c, n->kind, n->id);
	return o ? cl_object_oid(o) : 0;
}

static bool
need_writes(const struct sql_need *n)
{
	return (n->privileges & (CL_INSERT | CL_UPDATE | CL_DELETE)) != 0;
}

static unsigned
intent_of(const struct sql_need *n, unsigned of_statement)
{
	if (!need_writes(n))
		return of_statement;
	/* Row locks pass some schema holds, which stop every write. */
	if (gw_implied_mode(n) == CL_ROW_SHARE_MODE)
		return GW_TO_WRITE | GW_TO_LOCK_ROWS |
		       (of_statement & GW_TO_READ_DEFINITION
			       ? of_statement & (GW_TO_READ_IN_BLOCK |
						    GW_TO_READ_DEFINITION |
						    GW_TO_READ_STRICTLY)
			       : 0);
	return GW_TO_WRITE | (of_statement & GW_TO_LOAD);
}

static bool
can_read_ahead(const struct sql_prepared *q)
{
	return !q->writes && !q->locks && !q->calls_volatile &&
	       !q->calls_routines;
}

static bool
is_in_snapshot(const struct gw_session *s)
{
	return s->snapshot ||
	       (s->overlay && gw_settings_derived(s->settings)->serializable);
}

/* A program of release 0.5.0 may read beside its own open migration. */
static bool
reads_strictly(const struct gw_session *s)
{
	uint32_t level = gw_settings_derived(s->settings)->compat_level;

	return (!level || level >= CL_FEATURE_LOCK_RULES) &&
	       gw_level(s->w) >= CL_FEATURE_LOCK_RULES &&
	       !mutate("strict_reader_passes");
}

/* A reader that has a snapshot already would lose its table by waiting for a
 * change. The first one of a block takes its snapshot after the wait, and would
 * lose the table by passing, if it then wrote to it. */
static bool
passes_for_snapshot(const struct gw_session *s)
{
	return is_in_snapshot(s) &&
	       (s->snapshot || s->implicit || !reads_strictly(s));
}

/* `p` is NULL before Execute. */
static unsigned
intent_of_statement(const struct gw_session *s, const struct gw_statement *st,
    const struct gw_portal *p)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	const struct sql_prepared *q = st->plan ? st->plan->prepared : NULL;
	unsigned to = s->txn != GW_TXN_IDLE ? GW_TO_READ_IN_BLOCK : 0;
	bool may_write = to || s->nesting.routine || (q && q->writes);
	bool strict = reads_strictly(s);

	if (st->stmt->kind == SQL_STMT_COPY && st->stmt->u.copy.from)
		return GW_TO_LOAD;
	if (p && (st->for_cursor || p->pauses))
		to |= GW_TO_OPEN_CURSOR;
	/* REFRESH cannot restart either, once it holds its view. */
	if (st->stmt->kind == SQL_STMT_REFRESH)
		to |= GW_TO_OPEN_CURSOR;
	if ((s->snapshot && s->snapshot->past) || (q && q->as_of) ||
	    (p && gw_nested_reads_as(s, p)) ||
	    (d->compat_level && d->compat_level < CL_FEATURE_TABLE_USERS))
		return to;
	if (strict && !s->snapshot)
		to |= GW_TO_READ_STRICTLY |
		      (s->nesting.routine ? GW_TO_READ_IN_BLOCK : 0);
	if (strict && !d->read_only && (may_write || (q && q->locks)))
		to |= GW_TO_READ_DEFINITION;
	if (!may_write || d->read_only || passes_for_snapshot(s))
		return to;
	if (to & GW_TO_OPEN_CURSOR &&
	    (s->nesting.routine || (q && !can_read_ahead(q))))
		to |= GW_TO_READ_LAZILY |
		      (strict ? GW_TO_READ_LAZILY_STRICTLY : 0);
	return to | GW_TO_READ_THEN_WRITE;
}

/* ---- cursors ---- */

/* Returns the query of a portal that has yet to read rows, and cannot restart.
 */
static const struct gw_plan *
unfinished_query(const struct gw_portal *p)
{
	if (p && p->run->owns_inner)
		p = p->inner;
	return p && p->run->cursor && !p->run->exhausted && !p->failed &&
		       (p->run->is_cursor || p->run->taken)
		   ? p->plan
		   : NULL;
}

static bool
is_wanted_ev(const void *letter, const struct cl_table *t)
{
	return gw_uses_wanted(letter, cl_table_oid(t)) != 0;
}

static bool
prunes(const struct gw_portal *p, uint32_t oid, const struct cl_users_get *m)
{
	if (p && p->run->owns_inner)
		p = p->inner;
	return m && p && p->run->cursor &&
	       sql_cursor_prunes(p->run->cursor, oid, is_wanted_ev, m);
}

static bool
still_reads(
    const struct gw_portal *p, uint32_t oid, const struct cl_users_get *m)
{
	const struct gw_plan *plan = unfinished_query(p);

	for (const struct sql_need *n = plan ? plan->prepared->needs : NULL; n;
	     n = n->next)
		if (oid_of_need(plan->catalog, n) == oid)
			return !prunes(p, oid, m);
	return false;
}

static bool
has_cursor_on(void *arg, uint32_t oid, const struct cl_users_get *m)
{
	const struct gw_session *s = gw_session_of(arg);
	struct str name;
	void *named;

	for (size_t at = 0; map_next(s->portals, &at, &name, &named);)
		if (still_reads(named, oid, m))
			return true;
	for (const struct gw_portal *p = s->nesting.suspended; p;
	     p = p->run->next_suspended)
		if (still_reads(p, oid, m))
			return true;
	return still_reads(s->unnamed_portal, oid, m);
}

struct subtree {
	const struct cl_catalog *catalog;
	const struct cl_table *top;
	bool whole; /* or else only the top */
};

static bool
is_in_subtree_ev(const void *subtree, const struct cl_table *t)
{
	const struct subtree *x = subtree;

	return t->id == x->top->id ||
	       (x->whole && cl_descends_from(x->catalog, t, x->top));
}

static bool
no_table_ev(const void *arg, const struct cl_table *t)
{
	(void)arg;
	(void)t;
	return false;
}

/* Only a query of one table tells which children it has not pruned. The other
 * cursors go on with the child as it was. */
static bool
scans(const struct gw_portal *c, const struct cl_table *named,
    const struct subtree *x)
{
	uint32_t oid = cl_table_oid(named);

	if (is_in_subtree_ev(x, named))
		return x->whole || !named->partitioning.strategy;
	return c->run->cursor &&
	       sql_cursor_prunes(c->run->cursor, oid, no_table_ev, NULL) &&
	       !sql_cursor_prunes(c->run->cursor, oid, is_in_subtree_ev, x);
}

static bool
is_cursor_on(const struct gw_portal *c, const struct subtree *x)
{
	if (c->run->owns_inner)
		c = c->inner;
	if (!c->plan || c->failed || (c->run->hold && !c->run->kept) ||
	    !(c->run->is_cursor || (c->run->cursor && c->run->taken)))
		return false;
	for (const struct sql_need *n = c->plan->prepared->needs; n;
	     n = n->next) {
		const struct cl_table *named =
		    n->system ? NULL : cl_catalog_table(x->catalog, n->id);

		if (named && scans(c, named, x))
			return true;
	}
	return false;
}

bool
gw_session_has_cursor_on(
    struct gw_portal *p, const struct cl_table *t, bool with_partitions)
{
	const struct subtree x = {
	    p->env.catalog, t, with_partitions && t->partitioning.strategy};
	struct str name;
	void *c;

	for (size_t at = 0; map_next(p->session->portals, &at, &name, &c);)
		if (c != p && is_cursor_on(c, &x))
			return true;
	return false;
}

static bool
has_pruned(void *arg, uint32_t oid, const struct cl_users_get *m)
{
	const struct gw_portal *p = gw_session_of(arg)->nesting.portal;

	return p && !p->run->outer && prunes(p, oid, m);
}

static bool
can_restart(void *arg)
{
	const struct gw_session *s = gw_session_of(arg);
	const struct gw_portal *p = s->nesting.portal;

	return p && !p->run->outer && !s->ops.guesses &&
	       gw_restart_possible(p, GW_CAUSE_CHOICE);
}

/* A transaction with a snapshot could lose the table by waiting. */
static bool
waits_early(void *arg)
{
	const struct gw_session *s = gw_session_of(arg);
	const struct gw_portal *p = s->nesting.portal;
	uint32_t level = gw_settings_derived(s->settings)->compat_level;

	return p && !p->run->sent && !p->spent && !p->stmt.applied &&
	       !is_in_snapshot(s) &&
	       (!level || level >= CL_FEATURE_TABLE_USERS);
}

static bool
stores_type(void *arg, uint32_t id)
{
	return gw_temp_stores_type(gw_session_of(arg)->temp, id);
}

/* A program of release 0.5.0 expects those rows, and an importer probably
 * copies them. An empty table is serializable only if COMMIT validates the
 * reads. */
static bool
needs_unread(void *arg)
{
	const struct gw_session *s = gw_session_of(arg);
	uint32_t level = gw_settings_derived(s->settings)->compat_level;

	return (level && level < CL_FEATURE_LOCK_RULES) ||
	       (s->snapshot && s->snapshot->past) ||
	       (gw_settings_derived(s->settings)->read_only && !s->reads &&
		   strcmp(gw_setting_get(s->settings, "transaction_isolation"),
		       "serializable") == 0);
}

/* Whether the statement may have a lasting effect before its last write. */
static bool
may_become_final(const struct gw_portal *p)
{
	const struct sql_prepared *q = p->plan->prepared;

	return q->has_side_effects ||
	       (p->session->txn == GW_TXN_IDLE &&
		   !gw_settings_derived(p->session->settings)
			->statement_atomicity);
}

/* A routine can have an effect that forbids the restart, and its caller then
 * fails where a program of release 0.5.0 expects the change to wait. */
static bool
is_restartable_write(const struct gw_portal *p)
{
	const struct sql_prepared *q = p && p->plan ? p->plan->prepared : NULL;

	return q && !q->utility && q->writes && !p->session->ops.guesses &&
	       (!(p->run->outer || q->calls_routines || q->triggers_run_sql) ||
		   reads_strictly(p->session)) &&
	       !may_become_final(p) && gw_restart_possible(p, GW_CAUSE_GATE);
}

static bool
restarts_at_gate(void *arg)
{
	return is_restartable_write(gw_session_of(arg)->nesting.portal);
}

/* Whether the portal writes only through statements that meet the gates
 * themselves, or has yet to meet them. */
static bool
writes_no_rows(const struct gw_portal *p)
{
	const struct sql_prepared *q = p->plan ? p->plan->prepared : NULL;
	enum sql_stmt_kind kind = p->st->stmt->kind;

	return q && reads_strictly(p->session) && !p->session->ops.guesses &&
	       (p->run->at_gates || kind == SQL_STMT_DO ||
		   kind == SQL_STMT_CALL || (!q->utility && !q->writes));
}

static bool
stays_restartable(void *arg)
{
	const struct gw_portal *p = gw_session_of(arg)->nesting.portal;

	while (p && (writes_no_rows(p) || is_restartable_write(p)))
		if (!(p = p->run->outer))
			return true;
	return false;
}

/* Changes could starve a long statement if it restarted for each of them. A
 * query that locks rows cannot restart at a partition. */
static bool
routes_rows(void *arg)
{
	for (const struct gw_portal *p = gw_session_of(arg)->nesting.portal; p;
	     p = p->run->outer)
		if (writes_no_rows(p)
			? !p->run->at_gates && p->plan->prepared->locks
			: p->run->met_change)
			return false;
	return stays_restartable(arg);
}

static bool
is_strict(void *arg)
{
	return reads_strictly(gw_session_of(arg));
}

static bool
awaits_views(const struct gw_session *s)
{
	uint32_t level = gw_settings_derived(s->settings)->compat_level;

	return !level || level >= CL_FEATURE_TABLE_USERS;
}

static bool
expects_waits(void *arg)
{
	return awaits_views(gw_session_of(arg));
}

static void
follow_fields(void *arg)
{
	gw_layouts_follow(gw_session_of(arg));
}

void
gw_session_uses_open(struct gw_session *s)
{
	static const struct gw_uses_ops ops = {has_cursor_on, has_pruned,
	    can_restart, waits_early, stores_type, needs_unread,
	    restarts_at_gate, stays_restartable, routes_rows, is_strict,
	    expects_waits, follow_fields};

	s->relations = gw_pending_view(s->pending)->uses =
	    gw_uses_open(s->w, s->arena, &s->ops, &ops, s);
}

static bool
writes_held_table(
    struct gw_portal *p, const struct cl_catalog *c, const struct sql_need *n)
{
	struct gw_session *s = p->session;
	const struct gw_view *v = gw_pending_view(s->pending);

	for (; n; n = n->next) {
		const struct cl_table *t = !n->system && need_writes(n)
					       ? cl_catalog_table(c, n->id)
					       : NULL;
		uint32_t count = 0;
		const struct cl_table **all =
		    t ? cl_descendants(p->arena, c, t, &count) : NULL;

		while (count--)
			if (n->privileges & (CL_UPDATE | CL_DELETE)
				? gw_view_bars_removal(v, s->w, all[count]->id)
				: gw_view_holder(
				      v, s->w, p->arena, all[count]->id) != 0)
				return true;
	}
	return false;
}

/* The statement is going to wait for a schema change, whose COMMIT may wait for
 * the session's cursors. So those without effects read their rows now. */
static struct err *
finish_cursors(struct gw_portal *p)
{
	struct gw_session *s = p->session;
	struct gw_stmt *running = s->stmt;
	struct err *e = NULL;
	struct str name;
	void *value;

	for (size_t at = 0; !e && map_next(s->portals, &at, &name, &value);) {
		struct gw_portal *cursor = value;
		const struct gw_plan *q = unfinished_query(cursor);

		if (!q || !can_read_ahead(q->prepared))
			continue;
		e = gw_portal_keep(s, cursor);
		cursor->failed = e != NULL;
	}
	s->stmt = running;
	return e ? err_copy(p->arena, e) : NULL;
}

/* ---- statements ---- */

/* The statement may not have begun, so the wait has deadlines of its own. */
static struct err *
await_gate(struct gw_session *s, struct arena *a, const struct cl_catalog *c,
    uint32_t oid, unsigned to)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	const struct gw_portal *p = s->nesting.portal;
	uint32_t block_used = s->ops.block_used;
	struct gw_stmt own = {.lock_timeout_us = d->lock_timeout_us};
	bool running = s->running;
	struct err *e;

	gw_stmt_begin(&own, s->w, &s->ops, c, d->statement_timeout_us);
	s->ops.block_used = block_used;
	if (p && p->run->end_us && p->run->end_us < own.end_us)
		gw_stmt_end_by(&own, p->run->end_us);
	s->running = true;
	e = gw_gates_await(s->relations, &own, a, oid, to);
	s->running = running;
	if (!running && !gw_activity_ending(s))
		fiber_uncancel(s->fiber);
	return e;
}

/* Returns at a moment when no gate stops any of the needs. */
static struct err *
pass_gates(struct gw_session *s, struct arena *a, const struct cl_catalog *c,
    const struct sql_need *needs, unsigned of_statement)
{
	for (const struct sql_need *n = needs;
	     n && gw_gates_any(s->relations);) {
		unsigned to = intent_of(n, of_statement);
		uint32_t oid = oid_of_need(c, n);

		if (n->kind == CL_VIEW && need_writes(n) && awaits_views(s))
			to |= GW_TO_WRITE_VIEW;
		if (gw_gates_stop(s->relations, oid, to)) {
			TRY(await_gate(s, a, c, oid, to));
			n = needs;
		} else {
			n = n->next;
		}
	}
	return NULL;
}

static bool
is_outdated(const struct gw_session *s, const struct cl_catalog *c)
{
	return cl_catalog_version(c) < gw_catalog_version(s->w->catalog);
}

struct err *
gw_portal_use(struct gw_portal *p, const struct cl_catalog *c,
    const struct sql_need *needs, bool *outdated)
{
	struct gw_session *s = p->session;
	unsigned of_statement = intent_of_statement(s, p->st, p);
	bool added = false;
	struct err *e;

	p->run->at_gates = !p->run->opened;
	e = pass_gates(s, p->arena, c, needs, of_statement);
	p->run->at_gates = false;
	TRY(e);
	gw_uses_enter(s->relations,
	    (s->nesting.portal ? s->nesting.portal : p)->run->number,
	    is_in_snapshot(s), of_statement);
	if (is_in_snapshot(s) && reads_strictly(s))
		TRY(gw_overtaken_check(s->relations, p->arena, c, needs));
	for (const struct sql_need *n = needs; n; n = n->next) {
		unsigned to = intent_of(n, of_statement);
		uint32_t oid = oid_of_need(c, n);

		if (n->privileges == CL_INSERT)
			to |= GW_TO_ONLY_INSERT;
		added |= oid && gw_uses_add(s->relations, oid, to);
	}
	*outdated = added && is_outdated(s, c);
	if (map_count(s->portals) &&
	    cl_pending_any(gw_catalog_now(s->w->catalog)) &&
	    gw_level(s->w) >= CL_FEATURE_TABLE_USERS && !s->ops.guesses &&
	    writes_held_table(p, c, needs))
		return finish_cursors(p);
	return NULL;
}

struct err *
gw_portal_use_to_read(struct gw_portal *p, const struct cl_catalog *c,
    const struct sql_need *needs, bool *outdated)
{
	struct sql_need *reads = NULL;

	for (; needs; needs = needs->next) {
		struct sql_need *n = arena_dup(p->arena, needs, sizeof *n);

		n->privileges = CL_SELECT;
		n->next = reads;
		reads = n;
	}
	return gw_portal_use(p, c, reads, outdated);
}

static bool
has_children(const struct gw_portal *p, const struct cl_table *t)
{
	return t->partitioning.strategy || cl_has_inheritors(p->env.catalog, t);
}

/* The parent's policies, owner and triggers govern the rows that its children
 * get, but a change of them holds no child. DETACH CONCURRENTLY lets writers
 * pass, and a program of release 0.5.0 may write beside its own migration. */
struct err *
gw_portal_meet_parent_hold(struct gw_portal *p, const struct cl_table *t)
{
	struct gw_session *s = p->session;
	uint32_t txn = gw_view_holder(p->stmt.view, s->w, p->arena, t->id);
	struct cl_pending record;

	if (!txn || !reads_strictly(s) || mutate("parent_hold_passed") ||
	    !has_children(p, t) ||
	    !cl_pending_read(
		cl_find(gw_catalog_now(s->w->catalog), CL_PENDING, txn),
		&record) ||
	    record.concurrent)
		return NULL;
	return gw_view_may_write(&p->stmt, p->arena, t);
}

/* Whether an uncommitted TRUNCATE, and no rewrite, gives the table a new id. */
static bool
is_being_truncated(const struct gw_session *s, const struct cl_table *t)
{
	const struct cl_catalog *c = gw_catalog_now(s->w->catalog);
	const struct cl_object *o;
	bool any = false;

	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_OID, cl_table_oid(t), &at));) {
		if (o->kind != CL_TABLE || o->id == t->id)
			continue;
		if (!cl_table_was_truncated(&o->u.table))
			return false;
		any = true;
	}
	return any;
}

/* A block that had a snapshot before this statement could lose the table by
 * waiting. After TRUNCATE it finds the table empty instead, as in PostgreSQL.
 */
static bool
can_await_hold(
    struct gw_session *s, const struct cl_table *t, bool had_snapshot)
{
	if (waits_early(s))
		return true;
	return can_restart(s) &&
	       (!had_snapshot ||
		   (!needs_unread(s) && is_being_truncated(s, t)));
}

/* A write that finds no row to change meets no hold. Its block would then use
 * the table both before and after an exclusive statement. */
static struct err *
meet_exclusive_hold(
    struct gw_portal *p, const struct cl_table *t, bool had_snapshot)
{
	struct gw_session *s = p->session;
	uint32_t oid = cl_table_oid(t);

	return s->txn != GW_TXN_IDLE && reads_strictly(s) &&
		       can_await_hold(s, t, had_snapshot) &&
		       gw_gates_keep(s->relations, oid,
			   GW_TO_READ_DEFINITION | GW_TO_READ_STRICTLY) &&
		       !gw_uses_earlier(&p->stmt, oid)
		   ? gw_view_may_write(&p->stmt, p->arena, t)
		   : NULL;
}

struct err *
gw_portal_meet_holds(struct gw_portal *p, bool had_snapshot)
{
	const struct cl_catalog *c = p->plan->catalog;

	if (!cl_pending_any(gw_catalog_now(p->session->w->catalog)))
		return NULL;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next) {
		const struct cl_table *t =
		    !n->system && gw_implied_mode(n) == CL_ROW_EXCLUSIVE
			? cl_catalog_table(c, n->id)
			: NULL;
		const struct cl_table **all;
		uint32_t count;

		if (!t)
			continue;
		TRY(has_children(p, t)
			? gw_portal_meet_parent_hold(p, t)
			: meet_exclusive_hold(p, t, had_snapshot));
		if (!may_become_final(p))
			continue;
		for (all = cl_descendants(p->arena, c, t, &count); count--;) {
			/* An ordinary hold stops only the writers that reach
			 * it. */
			if (gw_view_holder(p->stmt.view, p->stmt.worker,
				p->arena, all[count]->id))
				continue;
			if (n->privileges & (CL_INSERT | CL_UPDATE))
				TRY(gw_view_may_refer(
				    &p->stmt, p->arena, all[count]));
			if (n->privileges & (CL_UPDATE | CL_DELETE))
				TRY(gw_view_may_remove(
				    &p->stmt, p->arena, all[count]));
		}
	}
	return NULL;
}

struct err *
gw_session_use_sequence(struct gw_session *s, struct arena *a, uint32_t oid)
{
	if (cl_id_is_temp(oid))
		return NULL;
	if (gw_gates_stop(s->relations, oid, GW_TO_WRITE))
		TRY(gw_gates_await(s->relations, s->stmt, a, oid, GW_TO_WRITE));
	(void)gw_uses_add(s->relations, oid, GW_TO_WRITE);
	return NULL;
}

struct err *
gw_statement_plan_for_client(
    struct gw_session *s, struct gw_statement *st, struct arena *a)
{
	bool told = st->plan != NULL;

	TRY(gw_statement_plan(s, st, a));
	if (!st->plan || !gw_gates_any(s->relations))
		return NULL;
	TRY(pass_gates(s, a, st->plan->catalog, st->plan->prepared->needs,
	    intent_of_statement(s, st, NULL)));
	if (!is_outdated(s, st->plan->catalog))
		return NULL;
	if (!told) {
		gw_plan_unref(st->plan);
		st->plan = NULL;
	}
	return gw_statement_plan(s, st, a);
}
