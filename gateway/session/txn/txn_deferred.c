#include "gateway/session/txn/txn_deferred.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/lock/uses.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/worker/view.h"
#include "sql/bind/compatibility.h"

#define REBINDS_MAX 8u /* of the checks, without a wait in between */

struct sql_deferred *
gw_deferred_of(struct gw_session *s)
{
	if (s->txn == GW_TXN_IDLE)
		return NULL;
	if (!s->deferred)
		s->deferred =
		    sql_deferred_new(s->txn_arena, &s->w->conf->spill);
	/* A subscription's events record the role that is to run them. */
	sql_deferred_restrict(s->deferred,
	    gw_identity_context(s) & GW_RESTRICTED && !gw_applies_as_owners(s));
	return s->deferred;
}

/* Waits until no other transaction is replacing a child table of this parent,
 * and notes the removal of its keys, for which later such changes wait. */
static struct err *
note_removal(struct gw_session *s, struct gw_portal *p, uint32_t oid)
{
	for (;;) {
		const struct cl_table *t;

		if (gw_gates_stop(s->relations, oid, GW_TO_WRITE))
			TRY(gw_gates_await(s->relations, &p->stmt, p->arena,
			    oid, GW_TO_WRITE));
		t = cl_table_by_oid(gw_txn_catalog(s), oid);
		if (!t)
			return NULL;
		if (!gw_view_bars_removal(p->stmt.view, s->w, t->id) ||
		    gw_view_holder(p->stmt.view, s->w, p->arena, t->id))
			return gw_uses_reach_write(&p->stmt, p->arena, t, true);
		TRY(gw_pending_await(&p->stmt, p->arena,
		    cl_blocker_at(gw_catalog_now(s->w->catalog), t->id)));
	}
}

/* A statement has left this to the deferred search for children (txn/fence.c).
 * A child table may have been replaced since. */
static struct err *
note_removals(struct gw_session *s, struct gw_portal *p, uint32_t constraint)
{
	struct sql_deferred_reader r;
	struct sql_deferred_check c;
	uint32_t last = 0;

	if (sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
		return NULL;
	sql_deferred_read(&r, p->arena, s->deferred);
	while (sql_deferred_next(&r, &c))
		if (c.kind == SQL_CHECK_CHILDREN && c.table != last &&
		    (!constraint || c.constraint == constraint))
			TRY(note_removal(s, p, last = c.table));
	if (last)
		p->stmt.catalog = p->env.catalog =
		    gw_catalog_retain(gw_txn_catalog(s), p->arena);
	return NULL;
}

/* The checks name their constraints by OID. So if a parent is replaced, they
 * wait for that change, and run again with the new catalog. */
static struct err *
run_checks(struct gw_session *s, struct gw_portal *p, uint32_t constraint)
{
	enum sql_lock_order order =
	    sql_written_for(p->arena, &p->env, SQL_RELEASE_11)
		? SQL_IN_KEY_ORDER
		: SQL_IN_GIVEN_ORDER;

	TRY(note_removals(s, p, constraint));
	for (unsigned tries = 1;; tries++) {
		struct sql_source *src = gw_txn_source(s, p, true);
		struct gw_txn_mark mark = gw_txn_mark(s);
		struct err *e = sql_deferred_run(
		    s->deferred, p->arena, &p->env, src, constraint, order);
		struct cl_blocker blocker;
		struct cl_catalog *now;

		if (!e || !p->stmt.stale || p->run->call_spent ||
		    tries == REBINDS_MAX)
			return e;
		gw_txn_cut(s, &mark);
		p->stmt.stale = false;
		blocker = gw_view_take_blocker(gw_pending_view(s->pending));
		if (blocker.txn) {
			TRY(gw_pending_await(&p->stmt, p->arena, blocker));
			tries = 0;
		}
		(void)gw_catalog_confirm(s->w->catalog, p->stmt.deadline_us);
		now = gw_catalog_retain(gw_txn_catalog(s), p->arena);
		p->stmt.catalog = p->env.catalog = now;
	}
}

struct err *
gw_deferred_check(
    struct gw_session *s, struct gw_portal *p, uint32_t constraint)
{
	struct sql_deferred_reader r;
	struct sql_deferred_check first;
	struct gw_snapshot *own = p->stmt.snapshot;
	const struct cl_catalog *bound = p->stmt.catalog,
				*planned = p->env.catalog;
	struct err *e;

	if (!sql_deferred_mark(s->deferred))
		return NULL;
	/* A source would count as the transaction's first query. */
	sql_deferred_read(&r, p->arena, s->deferred);
	if (!sql_deferred_next(&r, &first))
		return NULL;
	/* The checks compare the newest rows with the block's snapshot. */
	p->stmt.snapshot = s->snapshot;
	e = run_checks(s, p, constraint);
	p->stmt.snapshot = own;
	p->stmt.catalog = bound;
	p->env.catalog = planned;
	return e;
}

/* ---- schema changes ---- */

/* Every new row awaits its entry in a deferred index, but in PostgreSQL only a
 * row with a conflict has a pending check. So these checks run now, and their
 * constraints stay deferred. *left: the table still has a check. */
static struct err *
run_unique_checks(struct gw_portal *p, uint32_t oid, bool *left)
{
	struct sql_deferred *d = p->session->deferred;
	struct sql_deferred_check c;

	while ((*left = sql_deferred_pending(p->arena, d, oid, &c)) &&
	       c.kind == SQL_CHECK_UNIQUE) {
		struct err *e = gw_deferred_check(p->session, p, c.constraint);

		if (err_is(e, ERRCODE_UNIQUE_VIOLATION) ||
		    err_is(e, ERRCODE_EXCLUSION_VIOLATION) ||
		    err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
			return NULL;
		TRY(e);
		TRY(sql_deferred_set(d, p->arena, c.constraint, false));
		TRY(sql_deferred_set(d, p->arena, c.constraint, true));
	}
	return NULL;
}

static bool
keeps_rows_and_keys(const struct sql_alter_table *at)
{
	for (uint32_t i = 0; i < at->n_cmds; i++)
		switch (at->cmds[i].kind) {
		case SQL_ALTER_OWNER:
		case SQL_ALTER_SET_DEFAULT:
		case SQL_ALTER_DROP_DEFAULT:
		case SQL_ALTER_SET_LOGGED:
		case SQL_ALTER_SET_UNLOGGED:
		case SQL_ALTER_REPLICA_IDENTITY:
		case SQL_ALTER_SWITCH_RULE:
		case SQL_ALTER_ENABLE_ROW_SECURITY:
		case SQL_ALTER_DISABLE_ROW_SECURITY:
		case SQL_ALTER_FORCE_ROW_SECURITY:
		case SQL_ALTER_NO_FORCE_ROW_SECURITY:
			break;
		default:
			return false;
		}
	return true;
}

/* Only the indexes of constraints serve pending checks, and DROP INDEX takes
 * those only with CASCADE. The checks of a partitioned table are those of its
 * partitions in PostgreSQL, which thus lets the table itself be altered. */
static bool
spares_checks(const struct sql_stmt *stmt, const struct cl_table *t)
{
	if (stmt->kind == SQL_STMT_ALTER_TABLE)
		return t->partitioning.strategy &&
		       keeps_rows_and_keys(&stmt->u.alter_table);
	return stmt->kind == SQL_STMT_DROP &&
	       stmt->u.drop.object == SQL_OBJ_INDEX && !stmt->u.drop.cascade;
}

/* A cursor could go on with its table as it was, which programs of release
 * 0.5.0 may rely on. It also outlives an index. */
static bool
disturbs_cursor(struct gw_portal *p, const struct cl_table *t)
{
	const struct sql_stmt *stmt = p->st->stmt;
	bool only =
	    stmt->kind == SQL_STMT_ALTER_TABLE ||
	    (stmt->kind == SQL_STMT_CREATE_INDEX && stmt->u.create_index->only);

	return (stmt->kind != SQL_STMT_DROP ||
		   stmt->u.drop.object != SQL_OBJ_INDEX) &&
	       gw_session_has_cursor_on(p, t, !only) &&
	       !sql_written_for(p->arena, &p->env, SQL_RELEASE_11);
}

static struct err *
in_use(struct gw_portal *p, const struct cl_table *t, const char *verb)
{
	return ERR(p->arena, ERRCODE_OBJECT_IN_USE,
	    "cannot %s \"%.*s\" because it is being used by active queries in "
	    "this session",
	    verb, STR_FMT(t->name));
}

static struct err *
check_table(struct gw_portal *p, uint32_t id, const char *verb)
{
	const struct cl_table *t = cl_catalog_table(p->env.catalog, id);
	bool pending = false;

	if (t && gw_nested_uses_table(p, id))
		return in_use(p, t, verb);
	if (t && disturbs_cursor(p, t))
		return sql_hint_release_11(in_use(p, t, verb));
	if (t && sql_deferred_mark(p->session->deferred) &&
	    !spares_checks(p->st->stmt, t))
		TRY(run_unique_checks(p, cl_table_oid(t), &pending));
	if (!pending)
		return NULL;
	return ERR(p->arena, ERRCODE_OBJECT_IN_USE,
	    "cannot %s \"%.*s\" because it has pending trigger events", verb,
	    STR_FMT(t->name));
}

static struct err *
check_descendants(
    struct gw_portal *p, const struct cl_object *o, const char *verb)
{
	uint32_t n = 0;
	const struct cl_table **all =
	    o->kind == CL_TABLE
		? cl_descendants(p->arena, p->env.catalog, &o->u.table, &n)
		: NULL;

	for (uint32_t i = 1; i < n; i++)
		TRY(check_table(p, all[i]->id, verb));
	return NULL;
}

/* Whether the sub-command may rewrite descendants, or drop their constraints.
 */
static bool
disturbs_descendants(const struct cl_object *o, const struct sql_alter_cmd *cmd)
{
	enum sql_alter_kind kind = cmd->kind;
	bool inherited =
	    o->kind == CL_TABLE && !o->u.table.partitioning.strategy;

	/* Only checks and NOT NULL reach inheritance children. */
	if (inherited && kind == SQL_ALTER_ADD_CONSTRAINT)
		return !cmd->constraint->no_inherit &&
		       (cmd->constraint->kind == SQL_CON_CHECK ||
			   cmd->constraint->kind == SQL_CON_PRIMARY_KEY);
	if (inherited && kind == SQL_ALTER_DROP_CONSTRAINT)
		return cl_inheritable_check(&o->u.table, str_c(cmd->name)) !=
		       NULL;
	return kind == SQL_ALTER_ADD_COLUMN || kind == SQL_ALTER_DROP_COLUMN ||
	       kind == SQL_ALTER_COLUMN_TYPE ||
	       kind == SQL_ALTER_SET_EXPRESSION ||
	       kind == SQL_ALTER_ADD_CONSTRAINT ||
	       kind == SQL_ALTER_DROP_CONSTRAINT;
}

/* A name that means nothing is for the command to report. */
static struct err *
check_names(struct gw_portal *p, const struct sql_name *names, uint32_t n,
    const char *verb)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_object *o;

		if (!sql_find_relation(p->arena, &p->env, &names[i], &o))
			TRY(check_table(p,
			    o->kind == CL_INDEX ? o->u.index.table : o->id,
			    verb));
	}
	return NULL;
}

/* Dropping a foreign key would also drop the parent's open checks. */
static struct err *
check_alter(struct gw_portal *p, const struct sql_alter_table *at)
{
	const struct cl_object *t, *f;

	if (sql_find_relation(p->arena, &p->env, &at->table, &t))
		return NULL;
	TRY(check_table(p, t->id, "ALTER TABLE"));
	for (uint32_t i = 0; i < at->n_cmds; i++) {
		if (!at->only && disturbs_descendants(t, &at->cmds[i]))
			TRY(check_descendants(p, t, "ALTER TABLE"));
		if (at->cmds[i].kind != SQL_ALTER_DROP_CONSTRAINT)
			continue;
		f = cl_find_name(
		    p->env.catalog, CL_FOREIGN, t->id, str_c(at->cmds[i].name));
		if (f)
			TRY(check_table(p, f->u.foreign.parent, "ALTER TABLE"));
	}
	return NULL;
}

struct err *
gw_deferred_allow(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct sql_drop *d = &stmt->u.drop;

	if (!sql_deferred_mark(s->deferred) && !p->run->outer &&
	    !map_count(s->portals))
		return NULL;
	switch (stmt->kind) {
	case SQL_STMT_ALTER_TABLE:
		return check_alter(p, &stmt->u.alter_table);
	case SQL_STMT_CREATE_INDEX:
		return check_names(
		    p, &stmt->u.create_index->table, 1, "CREATE INDEX");
	case SQL_STMT_TRUNCATE:
		return check_names(p, stmt->u.truncate.tables.items,
		    stmt->u.truncate.tables.n, "TRUNCATE");
	case SQL_STMT_REFRESH:
		return check_names(p, &stmt->u.refresh.view, 1, sql_tag(stmt));
	case SQL_STMT_DROP:
		if (d->object != SQL_OBJ_TABLE && d->object != SQL_OBJ_INDEX &&
		    d->object != SQL_OBJ_MATERIALIZED_VIEW)
			return NULL;
		return check_names(
		    p, d->names.items, d->names.n, sql_tag(stmt));
	default:
		return NULL;
	}
}

struct err *
gw_deferred_allow_drop(struct gw_portal *p, const struct cl_table *t)
{
	return check_table(p, t->id, "DROP TABLE");
}
