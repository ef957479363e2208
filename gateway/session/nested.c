/* The transaction of a statement that runs routines.
 *
 * A statement outside a block starts as a transaction by itself. When one of
 * its routines first needs SQL, the session promotes it: a block begins in
 * place, takes over the statement's writes and locks, and commits when the
 * statement ends. */
#include "gateway/kv/snapshot.h"
#include "gateway/session/assumption.h"
#include "gateway/session/services.h"
#include "gateway/session/session_int.h"
#include "gateway/session/speculate.h"
#include "gateway/session/txn/txn_deferred.h"
#include "gateway/session/txn/txn_nested.h"
#include "sql/access/need.h"

/* A nested statement needs this much stack for itself. */
#define STACK_RESERVE (FIBER_STACK_GATEWAY / 2)
#define DEPTH_MAX     900u
/* Notices of a query that has run for longer are not held back. */
#define HOLD_NOTICES_US 1000000u

/* ---- activations ---- */

/* A STABLE function reads what the statement that calls it reads. An expression
 * that another routine evaluates by itself is no statement. */
static struct gw_portal *
calling_statement(struct gw_session *s)
{
	const struct gw_activation *caller = s->nesting.routine;
	struct gw_portal *p;

	if (!s->nesting.portal)
		return NULL;
	if (caller && caller->stmt == s->stmt)
		return caller->reads_as;
	p = CONTAINER(s->stmt, struct gw_portal, stmt);
	return p->source && !p->plan->prepared->utility ? p : NULL;
}

struct err *
gw_activation_begin(
    struct gw_session *s, struct arena *a, struct gw_activation *act)
{
	struct gw_nesting *n = &s->nesting;
	struct gw_activation *outer = n->routine;

	act->outer = outer;
	act->stmt = s->stmt;
	act->caller = s->role;
	if (outer && !act->owner)
		act->locale_of = outer->locale_of;
	act->depth = outer ? outer->depth + 1 : 1;
	if (act->depth > DEPTH_MAX || fiber_stack_left() < STACK_RESERVE)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	act->trigger_depth =
	    (outer ? outer->trigger_depth : 0) + (act->trigger != NULL);
	act->reads_as =
	    act->read_only && !act->trigger ? calling_statement(s) : NULL;
	TRY(gw_speculation_enter(s, a, act));
	act->may_commit =
	    act->procedure && !s->n_savepoints &&
	    (outer ? outer->may_commit : s->txn == GW_TXN_IDLE || n->promoted);
	n->routine = act;
	n->calls++;
	return NULL;
}

void
gw_activation_end(struct gw_session *s, struct gw_activation *act)
{
	struct str name;
	void *value;
	size_t at = 0;

	ASSERT(s->nesting.routine == act);
	s->nesting.routine = act->outer;
	/* A cursor that stays open loses the transition tables. */
	while (act->trigger && map_next(s->portals, &at, &name, &value)) {
		struct gw_portal *p = value;

		if (p->env.trigger == act->trigger)
			p->env.trigger = NULL;
	}
}

void
gw_activation_at(struct gw_session *s, struct str function, size_t statement)
{
	s->nesting.routine->sql_function = function;
	s->nesting.routine->sql_statement = statement;
}

/* A cursor may outlive the calling statement. */
const struct gw_portal *
gw_nested_reads_as(const struct gw_session *s, const struct gw_portal *p)
{
	return s->nesting.routine && !p->st->for_cursor
		   ? s->nesting.routine->reads_as
		   : NULL;
}

const struct gw_activation *
gw_nested_routine(const struct gw_session *s)
{
	return s->nesting.routine;
}

struct gw_portal *
gw_nested_portal(const struct gw_session *s)
{
	return s->nesting.portal;
}

void
gw_nested_forbid_restart(struct gw_session *s)
{
	for (struct gw_portal *p = s->nesting.portal; p; p = p->run->outer)
		p->spent = p->run->call_spent = true;
}

void
gw_nested_idle_begin(
    struct gw_session *s, struct gw_stmt *stmt, const struct cl_catalog *c)
{
	ASSERT(!s->stmt);
	gw_stmt_begin(stmt, s->w, &s->ops, c,
	    gw_settings_derived(s->settings)->statement_timeout_us);
	s->stmt = stmt;
}

void
gw_nested_idle_end(struct gw_session *s)
{
	s->stmt = NULL;
	fiber_uncancel(s->fiber);
}

/* ---- nested portals ---- */

struct map *
gw_nested_statements(struct gw_session *s)
{
	if (!s->nesting.built_in)
		s->nesting.built_in = map_new(s->arena);
	return s->nesting.built_in;
}

void
gw_portal_bind(struct gw_portal *p, const struct val *params, uint32_t n)
{
	p->n_params = n;
	p->params = NEW_N(p->arena, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		p->params[i] = val_copy(p->arena, params[i]);
}

struct err *
gw_portal_run_part(
    struct gw_portal *p, const struct sql_stmt *part, struct str text)
{
	struct gw_session *s = p->session;
	struct gw_statement *st = gw_statement_new(s);
	struct sql_stmt *stmt = arena_dup(st->arena, part, sizeof *stmt);
	struct err *e;

	stmt->text = text;
	st->stmt = stmt;
	e = gw_statement_plan(s, st, p->arena);
	if (!e) {
		gw_portal_add_inner(p, st);
		p->inner->run->end_us = p->stmt.end_us;
		e = gw_portal_open(s, p->inner);
	}
	if (e)
		e = err_copy(p->arena, e);
	gw_portal_drop_inner(p);
	gw_statement_unref(st);
	s->stmt = &p->stmt;
	return e;
}

void
gw_portal_suspend(struct gw_portal *p)
{
	struct gw_nesting *n = &p->session->nesting;

	/* ROLLBACK TO asks when a portal's view of the write buffer began. */
	if (n->routine->reads_as)
		p->run->number = n->routine->reads_as->run->number;
	p->run->refs++;
	p->run->next_suspended = n->suspended;
	n->suspended = p;
}

void
gw_portal_release(struct gw_portal *p)
{
	struct gw_portal **at = &p->session->nesting.suspended;

	while (*at != p)
		at = &(*at)->run->next_suspended;
	*at = p->run->next_suspended;
	gw_portal_free(p);
}

/* ---- what the outer statements use ---- */

bool
gw_nested_is_active(const struct gw_portal *p)
{
	const struct gw_portal *running = p->session->nesting.portal;

	while (running && running != p)
		running = running->run->outer;
	return running || p->run->stepping;
}

struct err *
gw_nested_check_idle(const struct gw_portal *p, struct arena *a)
{
	if (!gw_nested_is_active(p))
		return NULL;
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "a portal cannot be run by a function that it has called");
}

static bool
uses_table(const struct gw_portal *p, struct arena *a, uint32_t table)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct cl_object *o;

	if (stmt->kind == SQL_STMT_COPY && stmt->u.copy.from)
		return !sql_find_relation(
			   a, &p->env, &stmt->u.copy.table, &o) &&
		       o->id == table;
	if (stmt->kind == SQL_STMT_REFRESH)
		return !sql_find_relation(
			   a, &p->env, &stmt->u.refresh.view, &o) &&
		       o->id == table;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next)
		if (n->kind == CL_TABLE && n->id == table)
			return true;
	return false;
}

bool
gw_nested_uses_table(struct gw_portal *p, uint32_t table)
{
	const struct gw_portal *nested = p->session->nesting.portal;

	for (const struct gw_portal *q = p->session->nesting.suspended; q;
	     q = q->run->next_suspended)
		if (nested->run->outer && uses_table(q, p->arena, table))
			return true;
	for (const struct gw_portal *top = nested->run->outer; top;
	     top = top->run->outer)
		for (const struct gw_portal *q = top; q; q = q->inner)
			if (!q->done && uses_table(q, p->arena, table))
				return true;
	return false;
}

/* ---- notices ---- */

struct err *
gw_nested_flush(struct gw_session *s, struct arena *a)
{
	/* Rows in the buffer leave with them. */
	for (struct gw_portal *p = s->nesting.portal; p; p = p->run->outer)
		if (p->run->sent)
			TRY(gw_snapshot_seal(
			    p->run->owns_inner ? &p->inner->stmt : &p->stmt,
			    a));
	gw_session_flush(s);
	return s->broken ? ERR(a, ERRCODE_CONNECTION_FAILURE,
			       "connection to client lost")
			 : NULL;
}

static struct err *
flush_if_due(struct gw_session *s, struct arena *a)
{
	uint64_t now = world_mono_us(s->world);
	bool writes = false, young = false;

	for (const struct gw_portal *p = s->nesting.portal; p;
	     p = p->run->outer)
		if (!p->spent) {
			const struct gw_portal *doer =
			    p->run->owns_inner ? p->inner : p;

			writes |= doer->plan->prepared->writes;
			young = now - p->stmt.begun_us < HOLD_NOTICES_US;
		}
	if ((writes || young) && s->out.len < GW_OUT_CHUNK)
		return NULL;
	return gw_nested_flush(s, a);
}

struct err *
gw_nested_notice(struct gw_session *s, struct arena *a, struct err *notice)
{
	gw_session_notice(s, notice);
	return flush_if_due(s, a);
}

struct err *
gw_nested_log(
    struct gw_session *s, struct arena *a, const struct err *e, bool debug)
{
	const char *least = gw_setting_get(s->settings, "client_min_messages");

	if (strncmp(least, "debug", 5) != 0 &&
	    (debug || strcmp(least, "log") != 0))
		return NULL;
	gw_session_notice_as(s, a, e, debug ? "DEBUG" : "LOG");
	return flush_if_due(s, a);
}

/* ---- promotion ---- */

/* The statements that are running continue in the present transaction. */
static void
rejoin(struct gw_session *s)
{
	for (struct gw_portal *top = s->nesting.portal; top;
	     top = top->run->outer)
		for (struct gw_portal *p = top; p; p = p->inner) {
			p->stmt.locks = s->locks;
			p->stmt.alone = s->txn == GW_TXN_IDLE;
			p->env.deferred = gw_deferred_of(s);
		}
	s->stmt->locks = s->locks;
	s->stmt->alone = s->txn == GW_TXN_IDLE;
	gw_pending_enter(s->pending, s->database, s->overlay, s->reads);
}

/* Errors are those of setting the transaction's properties. */
static struct err *
promote(struct gw_session *s, struct arena *a)
{
	struct err *e =
	    s->txn == GW_TXN_IDLE ? gw_txn_promote(s, s->nesting.portal) : NULL;

	s->implicit = s->nesting.promoted = true;
	rejoin(s);
	return e ? err_copy(a, e) : NULL;
}

/* The rows that a table rewrite or a restore has copied are not committed yet,
 * even with CONCURRENTLY. */
static bool
is_rewriting(const struct gw_portal *p)
{
	enum sql_stmt_kind kind = p->st->stmt->kind;

	return gw_pending_active(&p->stmt) &&
	       (kind == SQL_STMT_CREATE_INDEX || kind == SQL_STMT_REINDEX ||
		   kind == SQL_STMT_ALTER_TABLE || kind == SQL_STMT_VACUUM ||
		   kind == SQL_STMT_RESTORE);
}

struct err *
gw_nested_block(struct gw_session *s, struct arena *a)
{
	const struct gw_portal *p = s->nesting.portal;
	const char *alone;

	if (!p)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a function cannot run SQL statements while a statement is "
		    "being prepared");
	if (s->txn != GW_TXN_IDLE)
		return NULL;
	if (is_rewriting(p))
		return promote(s, a);
	alone = gw_txn_runs_alone(p->st->stmt);
	if (alone)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a function cannot run SQL statements during %s", alone);
	if (s->stmt->applied)
		return err_hint(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"a function cannot run SQL statements after a part of "
			"the calling statement has been committed"),
		    "Run the statement in a transaction block.");
	TRY(promote(s, a));
	/* A query has begun, so the isolation level is fixed. */
	s->queried = p->source || p->inner;
	return NULL;
}

struct err *
gw_nested_block_beside(struct gw_session *s, struct arena *a)
{
	if (s->txn != GW_TXN_IDLE)
		return NULL;
	TRY(gw_pending_await_readers(&s->nesting.portal->stmt, a));
	TRY(gw_pending_commit(s->pending, a, NULL));
	gw_services_announce(s, true);
	return promote(s, a);
}

/* Whether the calling query has AS OF SYSTEM TIME, and its block has not. */
static bool
reads_past(const struct gw_session *s)
{
	const struct gw_portal *p = s->nesting.portal;

	if (s->snapshot && s->snapshot->travels)
		return false;
	for (; p; p = p->inner)
		if (p->plan->prepared->as_of)
			return true;
	return false;
}

struct err *
gw_nested_enter(struct gw_session *s, struct arena *a)
{
	const struct gw_activation *act = s->nesting.routine;

	if (reads_past(s))
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "a function cannot run SQL statements in a "
				    "query with AS OF SYSTEM TIME"),
		    "Use BEGIN AS OF SYSTEM TIME.");
	TRY(gw_assumption_settle(s, a));
	TRY(gw_nested_block(s, a));
	return act && act->reads_as ? gw_snapshot_seal(&act->reads_as->stmt, a)
				    : NULL;
}

/* ---- COMMIT and ROLLBACK ---- */

static struct err *
run_control(
    struct gw_session *s, struct arena *a, enum sql_txn_kind kind, bool chain)
{
	struct gw_statement *st = gw_statement_new(s);
	struct sql_stmt *stmt = NEW(st->arena, struct sql_stmt);
	struct err *e;

	stmt->kind = SQL_STMT_TRANSACTION;
	stmt->u.txn.kind = kind;
	stmt->u.txn.chain = chain;
	st->stmt = stmt;
	/* The portal that ran last may be gone. */
	s->stmt = &s->nesting.portal->stmt;
	e = gw_statement_plan(s, st, a);
	if (!e) {
		struct gw_portal *p = gw_portal_new(s, st);
		uint64_t ended = s->blocks_ended;

		s->implicit = false;
		e = gw_portal_run_nested(s, p, 0, NULL);
		s->implicit = s->blocks_ended == ended;
		if (e)
			e = err_copy(a, e);
		gw_portal_free(p);
	}
	gw_statement_unref(st);
	return e;
}

struct err *
gw_nested_commit(struct gw_session *s, struct arena *a)
{
	struct err *e = run_control(s, a, SQL_TXN_COMMIT, false);

	rejoin(s);
	return e;
}

/* FOR loops go on in the next transaction, with stored rows. */
static struct err *
keep_loop_rows(struct gw_session *s, struct arena *a)
{
	struct gw_stmt *running = s->stmt;
	struct err *e = NULL;
	struct str name;
	void *value;

	for (size_t at = 0; !e && map_next(s->portals, &at, &name, &value);) {
		struct gw_portal *p = value;

		if (p->run->in_loop)
			e = gw_portal_keep(s, p);
	}
	s->stmt = running;
	return e ? err_copy(a, e) : NULL;
}

struct err *
gw_nested_end_transaction(
    struct gw_session *s, struct arena *a, bool commit, bool chain)
{
	struct gw_portal *p = s->nesting.portal;
	const uint64_t ended = s->blocks_ended;
	struct err *e, *beginning;

	if (!s->nesting.routine->may_commit)
		return ERR(a, ERRCODE_INVALID_TRANSACTION_TERMINATION,
		    "invalid transaction termination");
	if (s->n_savepoints)
		return ERR(a, ERRCODE_INVALID_TRANSACTION_TERMINATION,
		    "cannot %s while a subtransaction is active",
		    commit ? "commit" : "roll back");
	TRY(gw_nested_block(s, a));
	TRY(keep_loop_rows(s, a));
	e = run_control(
	    s, a, commit ? SQL_TXN_COMMIT : SQL_TXN_ROLLBACK, chain);
	beginning = promote(s, a);
	/* now() moves on, but statement_timestamp() does not. */
	if (s->blocks_ended != ended)
		s->txn_start_us = p->ex.clock_us(s);
	return e ? e : beginning;
}
