/* Portals: a bound statement and how far its result has been sent. */
#include <stdlib.h>

#include "base/mutate.h"
#include "base/priority.h"
#include "cluster/site.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/routine/event.h"
#include "gateway/schema/ddl.h"
#include "gateway/schema/journal.h"
#include "gateway/schema/rebind.h"
#include "gateway/session/audit.h"
#include "gateway/session/audit_line.h"
#include "gateway/session/command_event.h"
#include "gateway/session/descriptors.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/layout.h"
#include "gateway/session/login.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/nested.h"
#include "gateway/session/restart.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/speculate.h"
#include "gateway/session/timing.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/session/txn/txn_route.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/session/txn/txn_series.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "gateway/session/txn/txn_travel.h"
#include "gateway/session/txn/txn_xid.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/reads.h"
#include "gateway/txn/stream.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/exec/prediction.h"
#include "sql/plan/session_use.h"
#include "sql/trigger/fire.h"

struct gw_portal *
gw_portal_new(struct gw_session *s, struct gw_statement *st)
{
	struct arena *a = arena_new(s->arena, "portal");
	struct gw_portal *p = NEW(a, struct gw_portal);

	p->arena = a;
	p->run = NEW(a, struct gw_portal_run);
	p->run->refs = 1;
	p->run->number = ++s->portals_made;
	p->session = s;
	p->st = st;
	st->refs++;
	p->plan = gw_plan_ref(st->plan);
	return p;
}

void
gw_portal_free(struct gw_portal *p)
{
	if (!p || --p->run->refs)
		return;
	gw_timing_close(p);
	if (p->source)
		p->session->nesting.own_source = NULL;
	if (p->run->cursor)
		sql_close(p->run->cursor);
	gw_portal_drop_inner(p);
	gw_snapshot_unref(p->run->snapshot);
	gw_plan_unref(p->plan);
	gw_statement_unref(p->st);
	arena_free(p->arena);
}

void
gw_portal_add_inner(struct gw_portal *p, struct gw_statement *st)
{
	p->inner = gw_portal_new(p->session, st);
	p->run->owns_inner = true;
	/* This may not be the first try. */
	p->inner->run->contended_us = p->run->contended_us;
	p->inner->run->end_us = p->run->end_us;
}

void
gw_portal_drop_inner(struct gw_portal *p)
{
	gw_portal_free(p->inner);
	p->inner = NULL;
	p->run->owns_inner = false;
}

/* Closes the portals with a name that were made after the first n of the
 * session, but for `keep`; held ones only if `held`. */
static void
drop_named(
    struct gw_session *s, const struct gw_portal *keep, uint64_t n, bool held)
{
	struct str name;
	void *value;
	size_t at = 0;

	while (map_next(s->portals, &at, &name, &value)) {
		struct gw_portal *p = value;

		if (p == keep || p->run->number <= n ||
		    (p->run->hold && !held) || gw_nested_is_active(p))
			continue;
		map_del(s->portals, name);
		gw_portal_free(p);
		at = 0;
	}
}

void
gw_session_drop_portals(
    struct gw_session *s, const struct gw_portal *keep, bool all)
{
	drop_named(s, keep, 0, all);
	if (s->unnamed_portal && s->unnamed_portal != keep &&
	    !gw_nested_is_active(s->unnamed_portal)) {
		gw_portal_free(s->unnamed_portal);
		s->unnamed_portal = NULL;
	}
}

void
gw_session_drop_newer(
    struct gw_session *s, const struct gw_portal *keep, uint64_t n)
{
	drop_named(s, keep, n, true);
}

/* Of EXECUTE and COPY TO, the portal of what it runs. */
static struct gw_portal *
doer(struct gw_portal *p)
{
	return p->run->owns_inner ? p->inner : p;
}

/* ---- starting ---- */

/* Takes over the statement's newest plan, as a user of its relations. */
static struct err *
renew_plan(struct gw_session *s, struct gw_portal *p)
{
	struct gw_plan *old = p->plan;
	bool outdated;

	do {
		TRY(gw_statement_plan(s, p->st, p->arena));
		TRY(gw_portal_use(p, p->st->plan->catalog,
		    p->st->plan->prepared->needs, &outdated));
	} while (outdated);
	/* Formats were bound to the columns that it had. */
	if (!p->st->no_params && !p->st->for_cursor && p->st->plan->columns)
		TRY(gw_plan_check_columns(p->arena, old, p->st->plan));
	p->plan = gw_plan_ref(p->st->plan);
	p->stmt.catalog = p->plan->catalog;
	gw_plan_unref(old);
	return NULL;
}

static struct err *
may_register(struct gw_session *s, struct gw_portal *p, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(p->plan->catalog, table);
	struct gw_pinned *pinned;

	if (!s->pins)
		return NULL;
	gw_session_env(s, p->plan->catalog, &p->ex, p->path, &p->env);
	return gw_pins_table(s->pins, p->arena, &p->env, t, &pinned);
}

/* Columns that a write to an open table brings along are known before the write
 * is done; the statement is then bound anew. */
static struct err *
register_columns(struct gw_session *s, struct gw_portal *p)
{
	for (int tries = 0; p->plan->prepared->n_new; tries++) {
		const struct sql_prepared *pr = p->plan->prepared;
		struct err *e;

		if (tries == 8)
			return ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "the table's columns are being changed by "
			    "concurrent transactions");
		for (uint32_t i = 0; i < pr->n_new; i++)
			TRY(may_register(s, p, pr->new_columns[i].table));
		TRY(gw_txn_columns_add(s, p, pr));
		e = renew_plan(s, p);
		/* Its client was told of other columns: next time it will be
		 * told of these. */
		if (e)
			(void)gw_ddl_register(
			    &p->stmt, p->arena, pr->new_columns, pr->n_new);
		TRY(e);
	}
	return NULL;
}

/* A column may have another type than when a parameter for it was described, or
 * bound: the value is then read as if it had been sent as text. */
static struct err *
fit_params(struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	for (uint32_t i = 0; i < p->n_params && i < pr->n_params; i++) {
		struct val *v = &p->params[i];
		struct buf text;

		if (v->null)
			*v = val_null(pr->params[i]);
		if (v->type == pr->params[i])
			continue;
		buf_init(&text, p->arena);
		ex_out(&text, &p->ex, *v);
		TRY(ex_in(
		    p->arena, &p->ex, pr->params[i], -1, buf_view(&text), v));
	}
	return NULL;
}

static bool
may_use_index(void *arg, const struct cl_index *index)
{
	struct gw_portal *p = arg;

	return (!index->inverted ||
		   gw_settings_derived(p->session->settings)->inverted_scans) &&
	       gw_snapshot_has_index(&p->stmt, index);
}

static struct sql_source *
next_source(const struct sql_env *env, const struct sql_prepared *product)
{
	struct gw_portal *p =
	    CONTAINER((void *)(uintptr_t)env, struct gw_portal, env);

	return p->source = gw_txn_source(p->session, p, product->writes);
}

static void
set_env(struct gw_session *s, struct gw_portal *p)
{
	gw_session_env(s, p->plan->catalog, &p->ex, p->path, &p->env);
	p->env.may_use_index = may_use_index;
	p->env.may_use_index_arg = p;
	p->env.no_predictions = !gw_predicts(s);
	p->env.may_route = gw_txn_may_route;
	p->env.next_source = next_source;
	p->env.formats = p->run->formats;
	p->env.n_formats = p->run->n_formats;
}

bool
gw_utility_writes(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_COPY:
		return stmt->u.copy.from;
	case SQL_STMT_VACUUM:
		return stmt->u.vacuum.index != NULL;
	case SQL_STMT_SET:
	case SQL_STMT_SET_CONSTRAINTS:
	case SQL_STMT_SHOW:
	case SQL_STMT_TRANSACTION:
	case SQL_STMT_PREPARE:
	case SQL_STMT_EXECUTE:
	case SQL_STMT_DEALLOCATE:
	case SQL_STMT_DECLARE:
	case SQL_STMT_FETCH:
	case SQL_STMT_CLOSE:
	case SQL_STMT_DISCARD:
	case SQL_STMT_LOCK:
	case SQL_STMT_LISTEN:
	case SQL_STMT_UNLISTEN:
	case SQL_STMT_NOTIFY:
	case SQL_STMT_CHECKPOINT:
	case SQL_STMT_CALL:
	case SQL_STMT_DO:
	case SQL_STMT_USE:
	case SQL_STMT_SHOW_LIST:
	case SQL_STMT_DESCRIBE:
	case SQL_STMT_REPAIR_CLUSTER:
	case SQL_STMT_RECLAIM:
	case SQL_STMT_BACKUP:
	case SQL_STMT_UNSUPPORTED:
		return false;
	default:
		/* The kinds up to EXPLAIN are not utilities. */
		return stmt->kind > SQL_STMT_EXPLAIN;
	}
}

/* The statements of triggers and functions are checked when they run. */
static bool
writes_only_temporary(struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct cl_object *o = NULL;
	bool any = false;

	if (stmt->kind == SQL_STMT_COPY && stmt->u.copy.from) {
		set_env(p->session, p);
		return !sql_find_relation(
			   p->arena, &p->env, &stmt->u.copy.table, &o) &&
		       o->kind == CL_TABLE && cl_id_is_temp(o->id);
	}
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next) {
		if (!(n->privileges & (CL_INSERT | CL_UPDATE | CL_DELETE)))
			continue;
		if (!cl_id_is_temp(n->id))
			return false;
		any = true;
	}
	return any && !gw_utility_writes(stmt);
}

/* System views stay readable, so that an operator can watch the replay. */
static struct err *
check_consistent(struct gw_session *s, struct gw_portal *p)
{
	if (!cl_site_of(gw_catalog_now(s->w->catalog))->inconsistent)
		return NULL;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next)
		if (!n->system && n->kind == CL_TABLE)
			return err_detail(
			    ERR(p->arena, ERRCODE_CANNOT_CONNECT_NOW,
				"the standby has not reached a consistent "
				"state"),
			    "It is applying a part of the archive that has "
			    "only "
			    "the net changes.");
	return NULL;
}

static struct err *
check_read_only(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	const struct gw_derived *d = gw_settings_derived(s->settings);
	bool read_only =
	    s->txn == GW_TXN_IDLE ? d->default_read_only : d->read_only;

	/* RESET can turn transaction_read_only off. */
	if (s->snapshot && s->snapshot->travels)
		read_only = true;
	if (d->standby)
		TRY(check_consistent(s, p));
	if (!read_only || !(pr->verb || gw_utility_writes(p->st->stmt)))
		return NULL;
	/* A standby has nodes and options of its own. */
	if (gw_txn_changes_cluster(p->st->stmt) &&
	    cl_site_of(gw_catalog_now(s->w->catalog))->role != CL_SITE_PRIMARY)
		return NULL;
	/* ALTER SYSTEM must be able to reset default_transaction_read_only. */
	if (!d->standby && !gw_travel_active(s) &&
	    (p->st->stmt->kind == SQL_STMT_ALTER_SYSTEM ||
		writes_only_temporary(p)))
		return NULL;
	return ERR(p->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
	    "cannot execute %s in a read-only transaction",
	    pr->verb ? pr->verb : sql_tag(p->st->stmt));
}

#define TABLE_RESTARTS_MAX  2u
#define CURSOR_RESTARTS_MAX 8u

static struct err *
try_utility(struct gw_session *s, struct gw_portal *p)
{
	for (unsigned tries = 0;;) {
		const struct gw_txn_mark mark = gw_txn_mark(s);
		struct gw_rebind r = {.stmt = &p->stmt,
		    .spent = &p->spent,
		    .arena = p->arena,
		    .undoable = p->st->stmt->kind == SQL_STMT_ALTER_TABLE ||
				p->st->stmt->kind == SQL_STMT_CREATE_TABLE};
		struct gw_rebind *outer = gw_rebind_enter(s->pending, &r);
		struct err *e = gw_utility_with_event(s, p);

		(void)gw_rebind_enter(s->pending, outer);
		if (!e)
			return NULL;
		/* Each such restart follows another session's change. */
		TRY(r.wanted ? gw_restart_rebind(p, &mark, e)
			     : gw_restart_utility(p, e, tries++));
		TRY(gw_rebind_await_users(&r));
		TRY(renew_plan(s, p));
		set_env(s, p);
	}
}

/* COPY FROM cannot be run again once it has read data, so it waits for schema
 * changes first. */
static struct err *
prepare_copy(struct gw_session *s, struct gw_portal *p)
{
	for (;;) {
		bool waited = false;

		TRY(gw_txn_schema_copy(p, &waited));
		if (!waited)
			return NULL;
		TRY(renew_plan(s, p));
		set_env(s, p);
	}
}

static struct err *
run_utility(struct gw_session *s, struct gw_portal *p)
{
	struct err *e;

	TRY(prepare_copy(s, p));
	TRY(gw_txn_definition(s, p));
	p->stmt.remains = false;
	e = try_utility(s, p);
	if (!e)
		e = gw_travel_block(s, p);
	if (!e)
		gw_txn_schema_end(s, p);
	if (e && p->run->committed && !e->detail)
		err_detail(
		    e, "The transaction's earlier writes have been committed.");
	return e;
}

/* A command shares a transaction with its event triggers, and commits after its
 * `audited` objects are in the log. A CONCURRENTLY
 * command cannot, so its triggers get one before it and one after it. */
static struct err *
run_with_events(struct gw_session *s, struct gw_portal *p, bool audited)
{
	const bool apart =
	    s->txn == GW_TXN_IDLE &&
	    gw_txn_ddl_manner(p->st->stmt, false) == GW_DDL_CONCURRENT;
	struct gw_journal *journal = gw_journal_new(p->arena);

	p->spent |= apart;
	TRY((apart ? gw_nested_block_beside : gw_nested_block)(s, p->arena));
	TRY(gw_events_start(p));
	if (apart) {
		TRY(gw_nested_commit(s, p->arena));
		s->nesting.promoted = p->spent = false;
	}
	/* The triggers may have changed the catalog and the settings. */
	TRY(renew_plan(s, p));
	p->run->end_us = p->stmt.end_us;
	gw_session_begin(s, p);
	set_env(s, p);
	s->ops.journal = journal;
	gw_event_find_subject(p);
	TRY(run_utility(s, p));
	s->ops.journal = NULL;
	p->spent |= apart;
	TRY(gw_nested_block_beside(s, p->arena));
	p->env.catalog = gw_catalog_retain(gw_txn_catalog(s), p->arena);
	gw_journal_sort(journal);
	if (audited)
		TRY(gw_audit_objects(p, journal));
	return gw_events_end(p, journal);
}

/* The elements of CREATE SCHEMA belong to its event. A function's commands have
 * their own. */
static struct err *
run_command(struct gw_session *s, struct gw_portal *p)
{
	struct gw_journal *outer = s->ops.journal;
	const bool audited = gw_audit_wants_objects(p);
	struct err *e;

	if (s->nesting.portal != p)
		return run_utility(s, p);
	s->ops.journal = NULL;
	e = audited || gw_events_apply(p) ? run_with_events(s, p, audited)
					  : run_utility(s, p);
	s->ops.journal = outer;
	return e;
}

/* pg_dump sets the parameter, so that it runs no query of a role that replaces
 * a table by a view during the dump. */
static struct err *
check_views(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_need *n = p->plan->prepared->needs;

	while (n && (n->system || n->kind != CL_VIEW))
		n = n->next;
	if (!n || !strcasestr(gw_setting_get(s->settings,
				  "restrict_nonsystem_relation_kind"),
		      "view"))
		return NULL;
	return ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "access to non-system view \"%.*s\" is restricted",
	    STR_FMT(cl_find(p->plan->catalog, CL_VIEW, n->id)->u.view.name));
}

/* Checks the privileges before the statement has any effect. A denial may rest
 * on a catalog that lacks the latest GRANT, so it asks for a newer one. */
static struct err *
authorize(struct gw_session *s, struct gw_portal *p)
{
	for (bool last = false;; last = true) {
		const struct sql_env env = {.catalog = p->plan->catalog,
		    .role = s->superuser ? 0 : s->role,
		    .applies = gw_applies_as_owners(s)};
		struct err *e =
		    sql_needs_check(p->arena, &env, p->plan->prepared->needs);

		if (!e || last)
			return e;
		TRY(gw_session_missing(
		    s, p->arena, e, cl_catalog_version(env.catalog)));
		TRY(renew_plan(s, p));
	}
}

/* Whether a rollback leaves nothing of it, and it reads the present. */
static bool
is_repeatable(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	return !pr->utility && !pr->as_of && !pr->n_new && !p->pauses &&
	       !p->st->for_cursor && p->st->stmt->kind != SQL_STMT_EXPLAIN;
}

/* Drivers use a row limit in Execute to read all rows in pieces. */
static double
fetched_fraction(const struct gw_session *s, const struct gw_portal *p)
{
	return p->st->for_cursor || p->on_demand || p->ends_early
		   ? strtod(
			 gw_setting_get(s->settings, "cursor_tuple_fraction"),
			 NULL)
		   : 1;
}

/* As SELECT INTO does. A query without a sort or a join starts fast anyway. */
static bool
takes_first_row(const struct gw_portal *p)
{
	const struct sql_query *q = p->plan->prepared->plan->query;

	return p->run->sink && p->run->max_rows && !p->pauses && q &&
	       (q->n_sort || q->n_rels > 1) && !q->limit &&
	       !mutate("into_sorts_all");
}

static struct sql_reading
reader_of(const struct gw_session *s, const struct gw_portal *p)
{
	return (struct sql_reading){.fraction = fetched_fraction(s, p),
	    .pauses = true,
	    .is_cursor = p->st->for_cursor,
	    .reads_ahead = p->for_loop && !p->on_demand,
	    .sets_config = !p->on_demand};
}

/* DDL and maintenance may wait for the parts that a load has prepared early. */
static bool
may_wait_for_stream(const struct gw_portal *p)
{
	enum sql_stmt_kind kind = p->st->stmt->kind;

	return p->plan->prepared->utility && kind != SQL_STMT_TRANSACTION &&
	       kind != SQL_STMT_COPY && kind != SQL_STMT_SET &&
	       kind != SQL_STMT_SHOW;
}

static bool
names_xmin(const struct sql_prepared *pr)
{
	for (const struct sql_need *n = pr->needs; n; n = n->next)
		if (n->xmin)
			return true;
	return false;
}

/* Routines may run after the statement's last write. Only a block's commit can
 * require a term, or follow an audit line with the number of rows. The products
 * of rules end their writes one by one. */
static bool
needs_block(const struct gw_portal *p, const struct sql_prepared *pr)
{
	const struct gw_session *s = p->session;
	const bool has_term = s->login && s->login->term.use;

	if (pr->triggers_run_sql || (pr->calls_routines && pr->indivisible))
		return true;
	if (pr->utility)
		return has_term && gw_utility_writes(p->st->stmt) &&
		       gw_txn_suits_block(p->st->stmt);
	return pr->writes &&
	       (has_term || gw_audit_mark(s).delayed || pr->plan->products);
}

/* A direct load gives its table a new id, so no outer statement may be running.
 */
static struct err *
open_cursor(
    struct gw_session *s, struct gw_portal *p, const struct sql_prepared *pr)
{
	TRY(sql_open(p->arena, &p->env, pr, p->params, p->n_params, p->source,
	    &p->run->cursor));
	return p->st->stmt->kind == SQL_STMT_INSERT &&
		       !s->nesting.portal->run->depth
		   ? s->w->commands->run(s, p)
		   : NULL;
}

static struct err *
open_once(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr;
	bool had_snapshot = s->snapshot || s->reads;

	TRY(renew_plan(s, p));
	if (!is_repeatable(p))
		TRY(gw_speculation_refuse(s, p->arena));
	TRY(check_read_only(s, p));
	TRY(gw_txn_may_run(s, p->arena, p->st->stmt));
	TRY(gw_txn_may_insert(s, p));
	TRY(authorize(s, p));
	TRY(check_views(s, p));
	if (names_xmin(p->plan->prepared))
		gw_txn_explain_xmin(s, p->arena);
	if (may_wait_for_stream(p))
		gw_stream_stop(s->overlay);
	gw_session_begin(s, p);
	/* Whoever has lost a race locks its rows, as a block does. */
	if (p->run->contended_us)
		(void)gw_rowlocks_of(&p->stmt);
	TRY(register_columns(s, p));
	pr = p->plan->prepared;
	set_env(s, p);
	TRY(gw_layout_fit_params(p));
	TRY(fit_params(p));
	if (s->nesting.routine)
		TRY(gw_admit_statement(p));
	TRY(gw_audit_open(p));
	if (p->env.no_predictions)
		pr = sql_without_predictions(p->arena, pr);
	if (needs_block(p, pr))
		TRY(gw_nested_block(s, p->arena));
	if (!pr->utility && pr->plan->nested.system_columns &&
	    gw_txn_xid_is_due(s))
		TRY(gw_txn_xid_before_xmin(s, p->arena));
	TRY(gw_travel_open(s, p));
	TRY(gw_txn_snapshot(s, p));
	if (p->stmt.snapshot && p->stmt.snapshot->lasting)
		p->env.old_snapshot = true;
	if (p->run->snapshot && p->run->snapshot->refs == 1 &&
	    s->nesting.portal == p)
		p->run->snapshot->renewable =
		    !pr->utility && p->run->restarts < TABLE_RESTARTS_MAX;
	p->run->opened = true;
	gw_temp_note_fields(s->temp, p->plan->catalog);
	if (pr->utility) {
		TRY(run_command(s, p));
		if (gw_temp_in_use(s->temp))
			gw_temp_note_fields(s->temp, gw_txn_catalog(s));
		return NULL;
	}
	TRY(gw_portal_meet_holds(p, had_snapshot));
	p->source = pr->as_of ? gw_travel_source(s, p)
			      : gw_txn_source(s, p, pr->writes);
	/* Conditions keep the values that access to past rows was checked with.
	 */
	if (p->st->for_cursor || (p->pauses && !p->run->checked_settings))
		pr = sql_for_reader(p->arena, pr, reader_of(s, p));
	else if (p->on_demand)
		pr = sql_for_reader(p->arena, pr,
		    (struct sql_reading){.fraction = fetched_fraction(s, p)});
	else if (takes_first_row(p))
		pr = sql_for_reader(p->arena, pr, (struct sql_reading){0});
	return open_cursor(s, p, pr);
}

/* A cursor is opened outside the loop that restarts statements. But a wait for
 * a table may outdate its plan or snapshot. */
struct err *
gw_portal_open(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_audit_mark audited = gw_audit_mark(s);

	for (;; p->run->restarts++) {
		struct err *e = open_once(s, p);
		const struct gw_snapshot *snap = p->run->snapshot;
		struct cl_blocker blocker;

		if (!e || !(p->st->for_cursor || p->run->is_cursor) ||
		    p->plan->prepared->utility || p->plan->prepared->writes ||
		    p->spent || p->run->restarts == CURSOR_RESTARTS_MAX ||
		    !(p->stmt.stale ||
			(snap && snap->outdated && snap->refs == 1)))
			return e;
		gw_audit_rewind(s, audited);
		p->run->definitions = NULL;
		p->run->opened = p->stmt.stale = false;
		blocker = gw_view_take_blocker(gw_pending_view(s->pending));
		if (blocker.txn)
			TRY(gw_pending_await(&p->stmt, p->arena, blocker));
	}
}

/* ---- sending ---- */

static struct err *
put_value(struct gw_session *s, struct gw_portal *p, struct arena *row,
    struct val v, uint16_t format)
{
	size_t at;

	if (v.null) {
		wire_field_null(&s->out);
		return NULL;
	}
	at = wire_field_begin(&s->out);
	TRY(gw_charset_put(
	    &s->out, row, gw_session_charset(s), &p->ex, v, format != 0));
	wire_field_end(&s->out, at);
	return NULL;
}

static struct err *
send_row(struct gw_session *s, struct gw_portal *p, struct arena *row,
    const struct val *vals)
{
	uint32_t n = p->plan->n_columns;
	size_t start = s->out.len;
	size_t at = wire_begin(&s->out, p->run->function_call ? 'V' : 'D');

	if (!p->run->function_call)
		buf_be16(&s->out, (uint16_t)n);
	for (uint32_t i = 0; i < n; i++) {
		struct err *e = put_value(s, p, row, vals[i],
		    wire_format_of(p->run->formats, p->run->n_formats, i));

		if (e) {
			s->out.len = start;
			return e;
		}
	}
	wire_end(&s->out, at);
	p->run->sent++;
	if (s->out.len >= GW_OUT_CHUNK)
		TRY(gw_txn_snapshot_seal(p, row));
	return gw_session_push(s, row);
}

static struct err *
own_next(
    struct gw_portal *p, struct arena *row, bool backward, struct val **vals)
{
	TRY(backward ? gw_portal_backward(p, vals)
		     : gw_portal_forward(p, row, vals));
	if (!*vals || p->run->raw_rows ||
	    !(p->run->follows_fields || p->run->dumping ||
		(p->run->hold && !p->run->kept) || p->session->nesting.routine))
		return NULL;
	return gw_layout_fit_row(p, row, vals);
}

static struct err *
inner_next(struct gw_portal *p, struct arena *row, struct val **vals)
{
	struct err *e;

	if (p->run->inner_limited && !p->run->inner_left)
		return NULL;
	e = p->run->inner_backward ? own_next(p->inner, row, true, vals)
				   : gw_portal_next(p->inner, row, vals);
	p->inner->failed |= e != NULL;
	if (*vals && p->run->inner_limited)
		p->run->inner_left--;
	return e;
}

struct err *
gw_portal_next(struct gw_portal *p, struct arena *row, struct val **vals)
{
	*vals = NULL;
	if (p->done)
		return NULL;
	return p->inner ? inner_next(p, row, vals)
			: own_next(p, row, false, vals);
}

/* "SELECT 3". Nearly every statement needs one, and printf is slow. */
static const char *
tag_with_count(struct arena *a, const char *verb, uint64_t n)
{
	char digits[24];
	size_t at = sizeof digits;
	struct buf tag;

	do
		digits[--at] = (char)('0' + n % 10);
	while (n /= 10);
	digits[--at] = ' ';
	buf_init(&tag, a);
	buf_str(&tag, str_c(verb));
	buf_put(&tag, digits + at, sizeof digits - at);
	return buf_cstr(&tag);
}

const char *
gw_portal_tag(const struct gw_portal *p, uint64_t n)
{
	const struct sql_prepared *pr = p->plan->prepared;
	const struct sql_stmt *stmt = p->st->stmt;
	bool counts = !pr->utility && stmt->kind != SQL_STMT_EXPLAIN;

	if (p->run->owns_inner)
		return gw_portal_tag(p->inner, n);
	if (!counts && !p->inner)
		return p->tag ? p->tag : sql_tag(stmt);
	return tag_with_count(p->arena, p->inner ? sql_tag(stmt) : pr->tag, n);
}

/* n: rows sent by the run that came to the end, which is what a client is told
 * when there are rows to send. */
static void
finish(struct gw_portal *p, uint64_t n)
{
	struct gw_portal *at = doer(p);

	if (at->run->cursor) {
		p->run->idle = !sql_rows(at->run->cursor) &&
			       !sql_cursor_skipped(at->run->cursor);
		if (!p->plan->columns || at->plan->prepared->plan->products)
			n = sql_rows(at->run->cursor);
		sql_close(at->run->cursor);
		at->run->cursor = NULL;
	}
	gw_snapshot_unref(at->run->snapshot);
	at->stmt.snapshot = at->run->snapshot = NULL;
	at->done = p->done = true;
	p->tag = gw_portal_tag(p, n);
}

/* As late as can be: until then the statement may be planned anew. */
static struct err *
tell_columns(struct gw_session *s, struct gw_portal *p)
{
	bool due = p->run->untold && p->plan->columns;

	p->run->untold = false;
	return due ? gw_session_describe_rows(
			 s, p->plan, p->run->formats, p->run->n_formats)
		   : NULL;
}

/* Of a FETCH, or of who asks for some rows at a time: no others are locked. */
static void
ask(struct gw_portal *p, uint64_t rows)
{
	for (; p->inner; p = p->inner)
		if (p->run->inner_limited &&
		    (!rows || p->run->inner_left < rows))
			rows = p->run->inner_left;
	if (p->run->cursor &&
	    (p->run->is_cursor || (p->pauses && p->run->taken)))
		gw_portal_load_settings(p);
	if (p->run->cursor)
		sql_ask(p->run->cursor, rows);
}

/* What one run of a portal is to do. */
struct request {
	uint64_t max_rows; /* 0: all */
	uint64_t end_us;   /* of the outer statement; 0: there is none */
	const struct gw_sink *sink; /* NULL: rows go to the client */
};

static struct err *
deliver(struct gw_portal *p, const struct gw_sink *sink, struct arena *row,
    const struct val *vals)
{
	if (p->run->snapshot && !p->run->sent)
		gw_txn_snapshot_first_row(p);
	if (!sink)
		return send_row(p->session, p, row, vals);
	p->run->sent++;
	return sink->row(sink->arg, row, p->plan, vals);
}

static bool
is_worth_finishing(const struct gw_portal *p)
{
	return p->on_demand && !p->pauses && sql_has_read_input(p->run->cursor);
}

static struct err *
run_rows(struct gw_session *s, struct gw_portal *p, const struct request *r,
    bool *more)
{
	struct arena *row = arena_new(p->arena, "row");
	struct err *e = NULL;

	ask(p, r->max_rows);
	for (uint64_t n = 0;; n++) {
		struct val *vals;

		if (r->max_rows && n == r->max_rows && !is_worth_finishing(p)) {
			TRY_TO(out, e, gw_txn_snapshot_suspend(p, row));
			*more = true;
			e = gw_portal_pause(s, p);
			break;
		}
		arena_reset(row);
		TRY_TO(out, e, gw_portal_next(p, row, &vals));
		TRY_TO(out, e, tell_columns(s, p));
		if (!vals) {
			finish(p, n);
			break;
		}
		TRY_TO(out, e, deliver(p, r->sink, row, vals));
	}
out:
	if (e)
		e = err_copy(p->arena, e);
	arena_free(row);
	return e;
}

static struct err *
attempt(struct gw_portal *p, const void *request, bool *more)
{
	struct gw_session *s = p->session;

	if (p->run->opened) {
		TRY(gw_speculation_refuse(s, p->arena));
		TRY(gw_identity_check(s, p->arena, p->st->stmt));
		gw_session_begin(s, p);
	} else {
		TRY(gw_portal_open(s, p));
	}
	return run_rows(s, p, request, more);
}

/* Whoever asked for a statement to be applied bit by bit wants to know. */
static struct err *
partly(struct gw_portal *p, struct err *e)
{
	const struct gw_portal *at = doer(p);

	return e && !e->detail && at->stmt.applied
		   ? err_detail(e, "The rows that the statement wrote before "
				   "the error have been committed.")
		   : e;
}

/* Has it, when it changed nothing, only looked at rows that it did not want?
 * Others lock what they do not change, too, and so does FOR UPDATE in it. */
static bool
wants_none(const struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;

	if (p->plan->prepared->locks || p->plan->prepared->indivisible)
		return false;
	return stmt->kind == SQL_STMT_UPDATE || stmt->kind == SQL_STMT_DELETE ||
	       (stmt->kind == SQL_STMT_INSERT &&
		   stmt->u.insert->conflict.action != SQL_CONFLICT_UPDATE);
}

/* The routines of a nested statement could send notices to the client. */
static bool
is_restartable(const struct gw_portal *p, const struct request *r)
{
	const struct sql_prepared *pr = p->plan->prepared;

	if (p->run->opened || p->run->scroll != GW_SCROLL_NEVER)
		return false;
	if (!r->sink)
		return !r->max_rows;
	return r->sink->retract && !pr->utility && !pr->calls_routines &&
	       !pr->fires_triggers;
}

/* An INSERT that finds its key taken first waits for that row's lock. */
static void
unlock_guesses(struct gw_portal *p, struct gw_guesses *g, uint32_t mark)
{
	if (p->st->stmt->kind == SQL_STMT_INSERT && gw_guesses_mark(g) > mark)
		(void)gw_guesses_abandon(g, p->arena);
	gw_guesses_unlock(g, mark);
}

static struct err *
run_statement(struct gw_session *s, struct gw_portal *p,
    const struct request *r, bool *more)
{
	struct gw_rowlocks *locks = s->locks;
	uint32_t before = locks ? gw_rowlocks_savepoint(locks) : 0;
	struct gw_guesses *guesses = s->ops.guesses;
	uint32_t guessed = guesses ? gw_guesses_mark(guesses) : 0;
	uint32_t scans = gw_reads_scans(s->reads);
	uint64_t nested = s->nesting.statements;
	struct gw_settings_span span;
	struct err *e;

	p->run->no_predictions |= !gw_predicts(s);
	p->run->outer = s->nesting.portal;
	p->run->depth =
	    p->run->outer ? (uint16_t)(p->run->outer->run->depth + 1) : 0;
	s->nesting.portal = p;
	gw_settings_span_begin(s->settings, &span);
	p->run->restartable = is_restartable(p, r);
	p->run->fresh = !p->run->opened && p->run->scroll == GW_SCROLL_NEVER;
	p->run->max_rows = r->max_rows;
	p->run->sink = r->sink;
	p->run->end_us = doer(p)->run->end_us = r->end_us;
	e = gw_restart_run(p, attempt, r, more);
	e = gw_txn_statement_end(s, p, partly(p, e));
	(void)gw_settings_span_end(s->settings);
	gw_objects_statement_end(s->ops.objects, p->run->depth);
	if (e && s->atomic)
		gw_descriptors_rewind(s);
	gw_descriptors_statement_end(s);
	s->nesting.portal = p->run->outer;
	p->run->outer = NULL;
	if (e && !s->snapshot && gw_reads_scans(s->reads) > scans)
		e = gw_reads_blame(s->reads, &p->stmt, p->arena, e);
	p->failed = e != NULL;
	if (e || !p->run->idle || !wants_none(p) || !locks ||
	    locks != s->locks || nested != s->nesting.statements)
		return e;
	if (guesses)
		unlock_guesses(p, guesses, guessed);
	else
		gw_rowlocks_back(locks, before);
	return NULL;
}

struct err *
gw_portal_run_nested(struct gw_session *s, struct gw_portal *p,
    uint64_t max_rows, const struct gw_sink *sink)
{
	struct gw_stmt *outer = s->stmt;
	struct request r = {max_rows, outer->end_us, sink};
	struct err *e;
	bool more;

	ASSERT(s->txn == GW_TXN_BLOCK && s->nesting.portal);
	TRY(gw_nested_check_idle(p, p->arena));
	s->nesting.statements++;
	e = run_statement(s, p, &r, &more);
	s->stmt = outer;
	gw_stmt_progress(outer);
	return e;
}

/* An overloaded worker delays new transactions. It never delays one that may
 * hold row locks. A plain query is either short or moves to the background. */
static bool
needs_admission(const struct gw_session *s, const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	return s->txn == GW_TXN_IDLE && !p->run->opened &&
	       (pr->writes || pr->calls_routines ||
		   p->st->stmt->kind == SQL_STMT_TRANSACTION);
}

struct err *
gw_portal_run(
    struct gw_session *s, struct gw_portal *p, uint64_t max_rows, bool *more)
{
	struct err *e;

	*more = false;
	if (!p->st->stmt || p->done)
		return NULL;
	if (needs_admission(s, p))
		priority_admit();
	p->pauses |= max_rows > 0;
	e = run_statement(s, p, &(struct request){.max_rows = max_rows}, more);
	s->nesting.no_predictions |= gw_is_mispredicted(s);
	s->nesting.mispredicted = 0;
	/* A block that is left is implicit: Sync or the error ends it. */
	s->nesting.promoted = false;
	s->nesting.own_source = NULL;
	gw_audit_end(s);
	gw_session_settings_end(s, !e);
	gw_session_end(s);
	return e;
}
