/* CREATE TABLE AS and SELECT INTO: the query is bound first, so that it cannot
 * see the new table; then the table is created, and filled by one write set or
 * a direct load. */
#include "cluster/oid.h"
#include "gateway/commands/create.h"
#include "gateway/commands/utility/direct_load.h"
#include "gateway/kv/propose.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/pending_read.h"
#include "gateway/session/audit.h"
#include "gateway/session/identity.h"
#include "gateway/session/layout.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/trace_access.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "gateway/task/task.h"
#include "sql/access/need.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/routine/domains.h"

/* ---- the query ---- */

static const struct sql_env *
query_env(const struct gw_portal *p, const struct sql_table_as *as)
{
	struct sql_env *env = arena_dup(p->arena, &p->env, sizeof *env);

	env->for_table = !sql_written_for(p->arena, env, SQL_RELEASE_10);
	env->simplified = env->for_table && !as->no_data && !as->materialized;
	return env;
}

static struct err *
bind_select(struct gw_portal *p, const struct sql_table_as *as,
    struct gw_table_query *q)
{
	const struct sql_prepared *outer = p->plan->prepared;
	struct sql_prepared *prepared;

	TRY(sql_prepare(p->arena, query_env(p, as), as->query, outer->params,
	    outer->n_params, &prepared));
	q->prepared = prepared;
	q->params = p->params;
	return NULL;
}

static struct err *
bind_execute(struct gw_portal *p, const struct sql_table_as *as,
    struct gw_table_query *q)
{
	const struct sql_execute *ex = &as->query->u.execute;
	const struct gw_statement *st =
	    map_get(gw_session_info(p->session).prepared, str_c(ex->name));
	struct sql_prepared *prepared;
	struct val *params;

	if (!st)
		return ERR(p->arena, ERRCODE_INVALID_SQL_STATEMENT_NAME,
		    "prepared statement \"%s\" does not exist", ex->name);
	if (!st->stmt || st->stmt->kind != SQL_STMT_SELECT)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "prepared statement is not a SELECT");
	if (st->stmt->as_of)
		return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "AS OF SYSTEM TIME is not supported in "
				    "this statement"),
		    "To write old rows back, COPY them to a file first.");
	TRY(sql_prepare(p->arena, query_env(p, as), st->stmt, st->given,
	    st->n_given, &prepared));
	if (ex->args.n != prepared->n_params)
		return err_detail(
		    ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			"wrong number of parameters for prepared statement "
			"\"%s\"",
			ex->name),
		    "Expected %u parameters but got %u.", prepared->n_params,
		    ex->args.n);
	params = NEW_N(p->arena, struct val, ex->args.n + 1);
	for (uint32_t i = 0; i < ex->args.n; i++)
		TRY(sql_eval_argument(p->arena, &p->env, ex->args.items[i],
		    prepared, i, &params[i]));
	*q = (struct gw_table_query){prepared, params};
	return NULL;
}

static struct err *
derive_columns(struct arena *a, const struct sql_env *env,
    const struct sql_table_as *as, const struct sql_prepared *query,
    struct gw_table_def *def)
{
	struct cl_column *columns =
	    NEW_N(a, struct cl_column, query->n_columns + 1);

	if (as->n_columns > query->n_columns)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "too many column names were specified");
	for (uint32_t i = 0; i < query->n_columns; i++) {
		const struct sql_column_out *c = &query->columns[i];
		const char *name = i < as->n_columns ? as->columns[i] : c->name;

		columns[i] = (struct cl_column){.id = i + 1,
		    .name = str_c(name),
		    .type = c->type,
		    .typmod = sql_derived_typmod(a, env, c),
		    .domain = c->domain};
		sql_column_collate_like(a, env, query, i, &columns[i]);
	}
	def->columns = columns;
	def->n_columns = query->n_columns;
	return gw_check_columns(a, columns, def->n_columns);
}

struct err *
gw_table_query_bind(struct gw_portal *p, const struct sql_table_as *as,
    struct gw_table_def *def, struct gw_table_query *out)
{
	bool outdated;

	if (as->query->kind == SQL_STMT_EXECUTE)
		TRY(bind_execute(p, as, out));
	else
		TRY(bind_select(p, as, out));
	TRY(gw_portal_use(p, p->env.catalog, out->prepared->needs, &outdated));
	if (outdated)
		return gw_propose_stale(&p->stmt, p->arena);
	if (out->prepared->n_new)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s cannot add columns to an open table",
		    sql_tag(p->st->stmt));
	TRY(derive_columns(p->arena, &p->env, as, out->prepared, def));
	return gw_may_use_types(p, def->columns, def->n_columns);
}

/* ---- the rows ---- */

static struct err *
copy_rows(struct arena *a, struct sql_cursor *from, struct sql_inserter *to,
    uint64_t *rows)
{
	struct arena *row = arena_new(a, "row");
	struct val *vals;

	for (;;) {
		arena_reset(row);
		TRY(sql_next(from, row, &vals));
		if (!vals)
			return NULL;
		TRY(sql_insert_row(to, vals));
		++*rows;
	}
}

/* The query keeps the snapshot that it was bound with; the inserts need one
 * that has the new table. */
static struct err *
open_inserter(struct gw_portal *p, const struct gw_table_query *q,
    uint32_t table, struct sql_inserter **out, struct gw_direct_load **direct)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
	struct sql_env *env = arena_dup(p->arena, &p->env, sizeof *env);
	const struct cl_table *t = cl_catalog_table(now, table);
	const struct sql_copy all_columns = {.n_columns = 0};
	uint32_t *ids, n;

	env->catalog = now;
	if (!t)
		return ERR(p->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	TRY(sql_copy_columns(p->arena, t, &all_columns, &ids, &n));
	TRY(sql_insert_begin(p->arena, env, t, ids, n, p->source, out));
	*direct = gw_direct_load_offer(p, env, *out, q->prepared);
	return NULL;
}

/* A query with a data-modifying WITH would end the statement's writes by
 * itself. They have to be committed together with the new table's rows. */
static struct err *
run_query(struct gw_portal *p, const struct gw_table_query *q,
    struct sql_inserter *to, uint64_t *rows)
{
	const struct sql_source_ops *ops = p->source->ops;
	struct sql_source_ops *unending = arena_dup(p->arena, ops, sizeof *ops);
	struct gw_layout_scope scope = {p->env.catalog, .portal = p};
	struct sql_cursor *cursor;
	struct err *e;

	TRY(sql_needs_check(p->arena, &p->env, q->prepared->needs));
	TRY(gw_audit_query(p, q->prepared));
	gw_trace_authorize(p, q->prepared->needs);
	unending->finish = ops->write;
	p->source->ops = unending;
	e = sql_open(p->arena, &p->env, q->prepared, q->params,
	    q->prepared->n_params, p->source, &cursor);
	gw_layout_enter(p->session, &scope);
	if (!e)
		e = copy_rows(p->arena, cursor, to, rows);
	gw_layout_leave(p->session);
	if (e)
		e = err_copy(p->arena, e);
	sql_close(cursor);
	p->source->ops = ops;
	return e;
}

/* PostgreSQL 17 fills a materialized view under an empty search path, so that
 * its rows do not depend on the session. This gives the same rows where the
 * functions keep the session's path (view/matview.c). */
static struct err *
run_qualified(struct gw_portal *p, const struct gw_table_query *q,
    struct sql_inserter *to, uint64_t *rows)
{
	struct gw_session *s = p->session;
	const char *path =
	    gw_setting_get(gw_session_settings(s), "search_path");
	const char *outer =
	    gw_identity_qualify(s, arena_cstr(p->arena, str_c(path)));
	struct err *e = run_query(p, q, to, rows);

	(void)gw_identity_qualify(s, outer);
	return e;
}

/* A function that the query calls may drop the table, also by a cascade. */
static struct err *
check_not_dropped(struct gw_portal *p, uint32_t oid)
{
	if (!gw_pending_active(&p->stmt) ||
	    cl_relation_by_oid(gw_txn_catalog(p->session), oid))
		return NULL;
	return ERR(p->arena, ERRCODE_OBJECT_IN_USE,
	    "cannot drop a relation while a query in this session fills it");
}

/* *rows advances while the query runs. */
static struct err *
fill(struct gw_portal *p, const struct gw_table_query *q, uint32_t table,
    uint64_t *rows)
{
	struct sql_inserter *inserter;
	struct gw_direct_load *direct = NULL;
	const struct cl_table *t;
	struct err *e, *dropped;
	uint32_t oid;

	TRY(gw_pending_before_read(&p->stmt, p->arena, q->prepared));
	TRY(gw_txn_snapshot_check(p, q->prepared));
	p->source = gw_txn_source(p->session, p, true);
	TRY(open_inserter(p, q, table, &inserter, &direct));
	sql_insert_in_domains(inserter);
	t = cl_catalog_table(gw_txn_catalog(p->session), table);
	oid = t ? cl_table_oid(t) : table;
	e = t && t->query && p->env.postgres >= 17
		? run_qualified(p, q, inserter, rows)
		: run_query(p, q, inserter, rows);
	dropped = check_not_dropped(p, oid);
	if (!e && !dropped)
		e = sql_insert_end(inserter, rows);
	e = gw_direct_load_end(direct, dropped ? dropped : e);
	TRY(dropped ? dropped : e);
	if (cl_id_is_temp(table) || gw_pending_active(&p->stmt))
		return NULL;
	/* A ROLLBACK does not undo the table, so it must not undo its rows. */
	TRY(gw_txn_definition(p->session, p));
	return gw_stmt_settle(&p->stmt, p->arena);
}

/* Runs even if the statement was cancelled or has timed out. */
static struct err *
drop_again(struct gw_portal *p, uint32_t table, struct err *cause)
{
	struct str name = str_c(p->st->stmt->u.create_table->table.name);
	const struct gw_drop drop = {.kind = CL_TABLE,
	    .ids = &table,
	    .names = &name,
	    .n = 1,
	    .if_exists = true};
	struct gw_cleanup cleanup;
	struct err *e;

	gw_cleanup_begin(p, &cleanup);
	e = gw_ddl_drop(&cleanup.stmt, p->arena, &drop);
	gw_cleanup_end(&cleanup);
	if (!e)
		return cause;
	return err_hint(cause,
	    "Table \"%.*s\" may still exist, since dropping it failed: %s.",
	    STR_FMT(name), e->message);
}

/* Lists the statement in skaidb.jobs until `a` is freed. The job belongs to the
 * session's role, not to the owner as whom a view's query runs. */
static struct gw_task *
list_load(struct gw_portal *p, struct arena *a, uint32_t table)
{
	const struct cl_catalog *c = gw_txn_catalog(p->session);
	const struct cl_table *t = cl_catalog_table(c, table);
	const struct cl_object *role =
	    cl_find(c, CL_ROLE, gw_identity_login_role(p->session));
	struct gw_task *task = gw_task_begin(&p->stmt, a, CL_TASK_LOAD);

	task->info.role = role && !role->u.role.superuser ? role->id : 0;
	task->info.database = p->env.database;
	if (t && !cl_id_is_temp(table))
		task->info.relation = cl_table_oid(t);
	task->info.detail = str_c(sql_tag(p->st->stmt));
	task->info.phase = STR("loading rows");
	return task;
}

struct err *
gw_table_query_run(
    struct gw_portal *p, const struct gw_table_query *q, uint32_t table)
{
	struct arena *listed = arena_new(p->arena, "load");
	struct gw_task *task = list_load(p, listed, table);
	struct err *e = fill(p, q, table, &task->info.rows);
	uint64_t rows = task->info.rows;

	arena_free(listed);
	p->spent = true;
	if (e && gw_pending_active(&p->stmt))
		return e;
	/* The table may hold the only copy of rows that the query deleted. */
	if (gw_is_unknown_outcome(e))
		return err_hint(e, "The table exists, and contains either all "
				   "of the rows or none.");
	if (e)
		return drop_again(p, table, e);
	p->tag =
	    arena_printf(p->arena, "SELECT %llu", (unsigned long long)rows);
	return NULL;
}
