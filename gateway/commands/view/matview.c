#include "gateway/commands/view/matview.h"

#include "cluster/oid.h"
#include "gateway/commands/target.h"
#include "gateway/kv/propose.h"
#include "gateway/lock/tablelock.h"
#include "gateway/routine/as_owner.h"
#include "gateway/routine/maintenance.h"
#include "gateway/schema/depend.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "sql/access/need.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/bind/view.h"
#include "sql/parse/lex.h"

static struct err *
unsupported(struct gw_portal *p, const char *what)
{
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "materialized views %s", what);
}

/* ---- CREATE ---- */

/* What stands between AS and WITH [NO] DATA. */
static struct str
query_text(struct str text)
{
	struct sql_lexer x = {text, 0};
	struct sql_token t, last[3] = {{0}};
	size_t start = 0, end = text.len;
	int depth = 0;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		depth += sql_token_is_char(text, t, '(') -
			 sql_token_is_char(text, t, ')');
		if (!start && !depth && sql_token_is_word(text, t, "as") &&
		    !sql_token_is_char(text, last[0], '.'))
			start = t.end;
		memmove(last + 1, last, 2 * sizeof *last);
		last[0] = t;
	}
	t = last[sql_token_is_word(text, last[1], "no") ? 2 : 1];
	if (sql_token_is_word(text, last[0], "data") &&
	    sql_token_is_word(text, t, "with"))
		end = t.start;
	return str_of(text.p + start, end - start);
}

/* The query is stored as a CREATE VIEW, so that it is bound, printed and
 * searched for columns as that of a view is. */
struct err *
gw_matview_define(struct gw_portal *p, struct gw_table_def *def)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct sql_create_table *ct = stmt->u.create_table;
	struct sql_create_view cv = {.query = ct->as->query->u.select};
	struct sql_stmt as_view = {
	    .kind = SQL_STMT_CREATE_VIEW, .u.create_view = &cv};
	struct cl_object *o = NEW(p->arena, struct cl_object);
	const struct sql_with *with = cv.query->with;
	struct sql_env *quiet = arena_dup(p->arena, &p->env, sizeof *quiet);

	if (ct->unlogged)
		return unsupported(p, "cannot be unlogged");
	if (stmt->n_params)
		return unsupported(
		    p, "may not be defined using bound parameters");
	for (uint32_t i = 0; with && i < with->n; i++)
		if (with->items[i].query->kind != SQL_STMT_SELECT)
			return unsupported(p,
			    "must not use data-modifying statements in WITH");
	as_view.text = str_c(arena_printf(
	    p->arena, "CREATE VIEW v AS%.*s", STR_FMT(query_text(stmt->text))));
	o->kind = CL_VIEW;
	/* The query is also bound for the table, which gives its warnings. */
	quiet->notice = NULL;
	TRY(sql_view_define(p->arena, quiet, &as_view, &o->u.view));
	if (gw_needs_temporary(p->arena, p->env.catalog, o))
		return unsupported(p, "must not use temporary tables or views");
	def->query = &o->u.view.definition;
	def->unpopulated = ct->as->no_data;
	return NULL;
}

/* ---- ALTER ---- */

static bool
is_allowed(enum sql_alter_kind kind)
{
	switch (kind) {
	case SQL_ALTER_SET_OPTIONS:
	case SQL_ALTER_RESET_OPTIONS:
	case SQL_ALTER_OWNER:
	case SQL_ALTER_STATISTICS:
	case SQL_ALTER_STORAGE:
	case SQL_ALTER_COMPRESSION:
	case SQL_ALTER_COLUMN_SET:
	case SQL_ALTER_COLUMN_RESET:
	case SQL_ALTER_CLUSTER_ON:
	case SQL_ALTER_ACCESS_METHOD:
	case SQL_ALTER_TABLESPACE:
	case SQL_ALTER_REPLICA_IDENTITY:
	case SQL_ALTER_CANCEL_MOVE:
		return true;
	default:
		return false;
	}
}

struct err *
gw_matview_check_alter(struct gw_portal *p, const struct cl_object *o,
    const char *(*name_of)(const struct sql_alter_cmd *))
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;

	if (at->object == SQL_OBJ_MATERIALIZED_VIEW)
		TRY(gw_target_check_kind(p, &(struct gw_target){.object = o},
		    at->table.name, at->object));
	for (uint32_t i = 0; gw_is_matview(o) && i < at->n_cmds; i++)
		if (!is_allowed(at->cmds[i].kind))
			return err_detail(
			    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
				"ALTER action %s cannot be performed on "
				"relation \"%s\"",
				name_of(&at->cmds[i]), at->table.name),
			    "This operation is not supported for materialized "
			    "views.");
	return NULL;
}

/* ---- REFRESH ---- */

static bool
has_plain_unique_index(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));) {
		bool plain = x->unique && x->state == CL_INDEX_PUBLIC &&
			     !x->where_sql.len;

		for (uint32_t i = 0; i < x->n_columns; i++)
			plain &= x->columns[i].column != 0;
		if (plain)
			return true;
	}
	return false;
}

static struct err *
check_concurrently(
    struct gw_portal *p, const struct sql_refresh *r, const struct cl_table *t)
{
	const struct cl_catalog *c = p->env.catalog;

	if (t->unpopulated)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "CONCURRENTLY cannot be used when the materialized view is "
		    "not populated");
	if (r->no_data)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "CONCURRENTLY and WITH NO DATA options cannot be used "
		    "together");
	if (has_plain_unique_index(c, t))
		return NULL;
	return err_hint(
	    ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"cannot refresh materialized view \"%s\" concurrently",
		sql_object_name(p->arena, c, &(struct sql_env){.catalog = c},
		    cl_find(c, CL_TABLE, t->id))),
	    "Create a unique index with no WHERE clause on one or more columns "
	    "of the materialized view.");
}

/* Makes p->env see the changes of the statement so far. */
static void
renew_catalog(struct gw_portal *p)
{
	p->env.catalog =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
}

/* A TRUNCATE or rewrite of a source changes the view's references to it. So
 * REFRESH waits for its sources before it locks the view, in the same order. */
static struct err *
use_sources(struct gw_portal *p, const struct cl_stored_sql *query)
{
	struct sql_need *needs = NULL;
	bool outdated;

	for (uint32_t i = 0; i < query->n_references; i++) {
		const struct cl_reference *r = &query->references[i];
		struct sql_need n = {
		    .next = needs, .kind = r->kind, .id = r->id};

		if (r->kind == CL_TABLE)
			needs = arena_dup(p->arena, &n, sizeof n);
	}
	return gw_portal_use(p, p->env.catalog, needs, &outdated);
}

/* Refreshes take turns. One that has waited finds the view under a new id. */
static struct err *
lock_view(struct gw_portal *p, const struct sql_name *name,
    const struct cl_table **out)
{
	for (uint32_t locked = 0;;) {
		struct gw_target t;

		TRY(gw_target_relation(p, name, false, &t));
		TRY(gw_target_must_maintain(p, &t));
		if (t.part != GW_TARGET_WHOLE || !gw_is_matview(t.object))
			return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "\"%s\" is not a materialized view", name->name);
		*out = &t.object->u.table;
		if (locked == t.object->id)
			return NULL;
		locked = t.object->id;
		if (!p->st->stmt->u.refresh.no_data)
			TRY(use_sources(p, (*out)->query));
		gw_stmt_progress(&p->stmt);
		TRY(gw_table_lock(
		    &p->stmt, p->arena, *out, CL_EXCLUSIVE, false));
		renew_catalog(p);
	}
}

static struct err *
prepare_query(
    struct gw_portal *p, const struct cl_table *t, struct gw_table_query *q)
{
	struct cl_view v = sql_matview_as_view(p->arena, t);
	struct sql_stmt *stmts, *select = NEW(p->arena, struct sql_stmt);
	struct sql_prepared *prepared;
	size_t n;

	TRY(sql_parse(p->arena, v.definition.text, &stmts, &n));
	if (n != 1 || stmts->kind != SQL_STMT_CREATE_VIEW)
		return ERR(p->arena, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of materialized view \"%.*s\"",
		    STR_FMT(t->name));
	select->u.select = stmts->u.create_view->query;
	TRY(gw_without_position(sql_prepare(p->arena,
	    sql_relation_env(p->arena, &p->env, t->schema, t->query), select,
	    NULL, 0, &prepared)));
	for (const struct sql_need *x = prepared->needs; x; x = x->next)
		if (x->kind == CL_ROUTINE)
			TRY(gw_maintenance_check(p->arena, &p->env));
	*q = (struct gw_table_query){prepared, NULL};
	for (uint32_t i = 0; i < v.n_columns; i++)
		if (prepared->n_columns != v.n_columns ||
		    prepared->columns[i].type != v.columns[i].type)
			return ERR(p->arena,
			    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "the query of materialized view \"%.*s\" no longer "
			    "returns the view's columns",
			    STR_FMT(t->name));
	return NULL;
}

/* The snapshot comes last, because the rows to replace are the newest ones, and
 * the query may have waited for a change of its tables. */
static struct err *
begin_query(struct gw_portal *p, uint32_t view, struct gw_table_query *q)
{
	for (;; renew_catalog(p)) {
		const struct cl_table *t =
		    cl_catalog_table(p->env.catalog, view);
		bool outdated;

		if (!t)
			return gw_propose_stale(&p->stmt, p->arena);
		TRY(prepare_query(p, t, q));
		TRY(gw_portal_use(
		    p, p->env.catalog, q->prepared->needs, &outdated));
		if (!outdated)
			return gw_txn_snapshot_query(p->session, p);
	}
}

struct filling {
	struct gw_portal *p;
	const struct cl_table *view;
	const struct gw_table_query *query;
};

/* PostgreSQL 17 hides the session's path from the view's functions. Under that
 * version, the programs of skaidb 0.5.0 may rely on it. */
static bool
restricts_path(struct gw_portal *p)
{
	return p->env.postgres >= 18 ||
	       (p->env.postgres == 17 &&
		   !sql_session_is_for_11(p->arena, &p->env));
}

/* gw_run_restricted restores the path. The query of CREATE is bound again,
 * because it may have inlined a function. */
static struct err *
fill_ev(void *arg)
{
	const struct filling *f = arg;
	struct gw_portal *p = f->p;
	struct gw_table_query stored;

	if (restricts_path(p)) {
		TRY(gw_setting_set(gw_session_settings(p->session), p->arena,
		    "search_path", "pg_catalog, pg_temp", GW_SET_LOCAL));
		gw_follow_settings(&p->env);
	} else if (f->query) {
		return gw_table_query_run(p, f->query, f->view->id);
	}
	TRY(f->query ? prepare_query(p, f->view, &stored)
		     : begin_query(p, f->view->id, &stored));
	return gw_table_query_run(p, &stored, f->view->id);
}

static struct err *
fill_as_owner_ev(void *arg)
{
	const struct filling *f = arg;

	return gw_run_restricted(f->p, f->view->owner, fill_ev, arg);
}

struct err *
gw_matview_fill(
    struct gw_portal *p, uint32_t view, const struct gw_table_query *query)
{
	struct cl_catalog *c =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
	struct filling f = {p, cl_catalog_table(c, view), query};

	if (!f.view)
		return gw_propose_stale(&p->stmt, p->arena);
	return gw_maintain(p->arena, &p->env, f.view, fill_as_owner_ev, &f);
}

/* Deletes the newest rows. A block with a snapshot first deletes those that it
 * sees, which fails with 40001 if another refresh has replaced them. */
static struct err *
delete_rows(struct gw_session *s, struct gw_portal *p, const struct cl_table *t)
{
	if (gw_txn_info(s).snapshot) {
		TRY(gw_txn_snapshot_query(s, p));
		TRY(sql_delete_all(
		    p->arena, &p->env, t, gw_txn_source(s, p, true)));
		gw_txn_snapshot_drop(p);
	}
	return sql_delete_all(p->arena, &p->env, t, gw_txn_source(s, p, true));
}

/* The statement runs in a transaction block, so the old rows go and the new
 * ones come at one commit. CONCURRENTLY deletes the rows and changes no
 * definition; otherwise the view gets a new id, as from TRUNCATE. */
struct err *
gw_util_refresh(struct gw_session *s, struct gw_portal *p)
{
	struct sql_refresh r = p->st->stmt->u.refresh;
	const struct sql_names names = {&r.view, 1};
	const struct gw_truncate empty = {.tables = &names,
	    .env = &p->env,
	    .refresh = true,
	    .unpopulated = r.no_data};
	const struct cl_table *t = NULL;

	TRY(lock_view(p, &r.view, &t));
	if (r.concurrently) {
		TRY(check_concurrently(p, &r, t));
		TRY(delete_rows(s, p, t));
	} else {
		uint32_t oid = cl_table_oid(t);

		TRY(gw_txn_schema_begin(s, p));
		TRY(gw_ddl_truncate(&p->stmt, p->arena, &empty));
		renew_catalog(p);
		t = &cl_relation_by_oid(p->env.catalog, oid)->u.table;
	}
	p->spent = true;
	if (r.no_data)
		return NULL;
	TRY(gw_matview_fill(p, t->id, NULL));
	p->tag = sql_tag(p->st->stmt);
	return NULL;
}
