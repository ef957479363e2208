/* PREPARE, EXECUTE and DEALLOCATE. These statements share their names with the
 * prepared statements of the protocol, as in PostgreSQL. */
#include "gateway/session/activity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "sql/bind/compatibility.h"

/* pg_prepared_statements and pg_cursors show the client's whole query. The
 * limit keeps each statement of a long script from copying that script. */
#define SURROUNDING_TEXT_MAX 1024u

void
gw_session_deallocate_all(struct gw_session *s)
{
	struct str name;
	void *value;
	size_t at = 0;

	while (map_next(s->statements, &at, &name, &value)) {
		map_del(s->statements, name);
		gw_statement_unref(value);
	}
}

/* Type OIDs of PREPARE name (types). */
static struct err *
given_types(struct gw_portal *p, const struct sql_prepare_stmt *ps,
    struct gw_statement *st)
{
	st->n_given = ps->n_types;
	st->given = NEW_N(st->arena, uint32_t, ps->n_types + 1);
	for (uint32_t i = 0; i < ps->n_types; i++) {
		struct sql_declared t;

		TRY(sql_type_find(p->arena, &p->env, &ps->types[i], &t));
		st->given[i] = t.domain ? t.domain : t.type;
	}
	return NULL;
}

/* The tree belongs to the query it stood in: the statement is parsed again from
 * its own text into its own arena. */
struct err *
gw_util_reparse(struct gw_portal *p, struct gw_statement *st)
{
	const struct str query = gw_activity_lent_query(p->session);
	struct sql_stmt *stmts;
	size_t n;

	TRY(gw_session_parse(
	    p->session, st->arena, p->st->stmt->text, &stmts, &n));
	ASSERT(n == 1 && stmts[0].kind == p->st->stmt->kind);
	st->stmt = &stmts[0];
	if (!gw_nested_routine(p->session) &&
	    query.len > p->st->stmt->text.len &&
	    query.len <= p->st->stmt->text.len + SURROUNDING_TEXT_MAX)
		st->source = arena_str(st->arena, query);
	if (stmts[0].kind == SQL_STMT_PREPARE) {
		/* Parameters were counted over the whole of it. */
		stmts[0].u.prepare.stmt->n_params = stmts[0].n_params;
		stmts[0].u.prepare.stmt->text = stmts[0].text;
		st->stmt = stmts[0].u.prepare.stmt;
	}
	return NULL;
}

/* PREPARE counts as a query of the block, as in PostgreSQL. The statement then
 * runs on the tables that it was prepared for. */
static struct err *
plan_in_block(
    struct gw_session *s, struct gw_portal *p, struct gw_statement *st)
{
	bool outdated;

	TRY(gw_statement_plan(s, st, p->arena));
	if (!s->overlay || sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
		return NULL;
	while (st->plan) {
		TRY(gw_portal_use_to_read(p, st->plan->catalog,
		    st->plan->prepared->needs, &outdated));
		if (!outdated)
			break;
		gw_plan_unref(st->plan);
		st->plan = NULL;
		TRY(gw_statement_plan(s, st, p->arena));
	}
	if (!st->plan || !gw_settings_derived(s->settings)->serializable)
		return NULL;
	TRY(gw_txn_snapshot_query(s, p));
	gw_txn_snapshot_drop(p);
	return NULL;
}

static struct err *
check_name_is_free(struct gw_session *s, struct arena *a, const char *name)
{
	return map_get(s->statements, str_c(name))
		   ? ERR(a, ERRCODE_DUPLICATE_PREPARED_STATEMENT,
			 "prepared statement \"%s\" already exists", name)
		   : NULL;
}

static struct err *
prepare(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepare_stmt *ps = &p->st->stmt->u.prepare;
	struct str name = str_c(ps->name);
	struct gw_statement *st;
	struct err *e;

	/* An error of the query comes first, but planning it may wait. */
	if (sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
		TRY(check_name_is_free(s, p->arena, ps->name));
	st = gw_statement_new(s);
	st->by_sql = true;
	st->prepared_us = (int64_t)world_wall_us(s->world);
	e = given_types(p, ps, st);
	if (!e)
		e = gw_util_reparse(p, st);
	if (!e)
		e = plan_in_block(s, p, st);
	if (!e)
		e = check_name_is_free(s, p->arena, ps->name);
	if (!e)
		e = arena_check(p->arena);
	if (e) {
		e = err_copy(p->arena, e);
		gw_statement_unref(st);
		return e;
	}
	map_put(s->statements, name, st);
	return NULL;
}

static struct err *
execute_params(
    struct gw_portal *p, const struct sql_execute *ex, struct gw_portal *in)
{
	const struct sql_prepared *pr = in->plan->prepared;

	if (ex->args.n != pr->n_params)
		return err_detail(
		    ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			"wrong number of parameters for prepared statement "
			"\"%s\"",
			ex->name),
		    "Expected %u parameters but got %u.", pr->n_params,
		    ex->args.n);
	in->n_params = pr->n_params;
	in->params = NEW_N(in->arena, struct val, pr->n_params + 1);
	for (uint32_t i = 0; i < pr->n_params; i++)
		TRY(sql_eval_argument(in->arena, &p->env, ex->args.items[i], pr,
		    i, &in->params[i]));
	return NULL;
}

static struct err *
open_inner(
    struct gw_portal *p, const struct sql_execute *ex, struct gw_statement *st)
{
	TRY(gw_plan_check_columns(p->arena, p->plan, st->plan));
	if (p->run->is_cursor && st->plan->prepared->writes)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a cursor for %s is not supported", sql_tag(st->stmt));
	gw_portal_add_inner(p, st);
	p->inner->run->scroll = p->run->scroll;
	TRY(execute_params(p, ex, p->inner));
	TRY(gw_portal_open(p->session, p->inner));
	p->run->kept = p->inner->run->kept;
	return NULL;
}

/* Runs the portal's EXPLAIN with the prepared statement in place of EXECUTE. */
static struct err *
explain(struct gw_portal *p, const struct sql_execute *ex,
    struct gw_statement *prepared)
{
	struct gw_statement *st = gw_statement_new(p->session);
	struct sql_stmt *stmt = arena_dup(st->arena, p->st->stmt, sizeof *stmt);
	struct err *e;

	stmt->u.explain.stmt =
	    arena_dup(st->arena, prepared->stmt, sizeof *stmt);
	stmt->n_params = prepared->stmt->n_params;
	st->stmt = stmt;
	st->given = prepared->given;
	st->n_given = prepared->n_given;
	st->explained = prepared;
	prepared->refs++;
	e = gw_statement_plan(p->session, st, p->arena);
	if (!e)
		e = open_inner(p, ex, st);
	if (e)
		e = err_copy(p->arena, e);
	gw_statement_unref(st);
	return e;
}

/* `stmt` is the portal's statement, or the one under its EXPLAIN. */
static struct err *
execute(struct gw_session *s, struct gw_portal *p, const struct sql_stmt *stmt)
{
	const struct sql_execute *ex = &stmt->u.execute;
	struct gw_statement *st = map_get(s->statements, str_c(ex->name));

	if (!st)
		return ERR(p->arena, ERRCODE_INVALID_SQL_STATEMENT_NAME,
		    "prepared statement \"%s\" does not exist", ex->name);
	if (!st->stmt)
		return NULL;
	TRY(gw_txn_allow(s, p->arena, st->stmt));
	TRY(gw_statement_plan(s, st, p->arena));
	/* A driver may have prepared anything: the end of the portal that runs
	 * this, or this very statement. */
	if (st->plan->prepared->utility &&
	    (st->stmt->kind != SQL_STMT_UPDATE || stmt != p->st->stmt))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "EXECUTE of %s is not supported", sql_tag(st->stmt));
	return stmt == p->st->stmt ? open_inner(p, ex, st) : explain(p, ex, st);
}

static struct err *
deallocate(struct gw_session *s, struct gw_portal *p)
{
	const char *name = p->st->stmt->u.deallocate.name;
	struct gw_statement *st;

	if (!name) {
		gw_session_deallocate_all(s);
		p->tag = arena_strdup(p->arena, "DEALLOCATE ALL");
		return NULL;
	}
	st = map_del(s->statements, str_c(name));
	if (!st)
		return ERR(p->arena, ERRCODE_INVALID_SQL_STATEMENT_NAME,
		    "prepared statement \"%s\" does not exist", name);
	gw_statement_unref(st);
	return NULL;
}

struct err *
gw_util_prepared(struct gw_session *s, struct gw_portal *p)
{
	switch (p->st->stmt->kind) {
	case SQL_STMT_PREPARE:
		return prepare(s, p);
	case SQL_STMT_EXECUTE:
		return execute(s, p, p->st->stmt);
	case SQL_STMT_EXPLAIN:
		return execute(s, p, p->st->stmt->u.explain.stmt);
	default:
		return deallocate(s, p);
	}
}

const struct sql_column_out *
gw_columns_behind(struct gw_session *s, const struct sql_stmt *stmt,
    struct arena *a, uint32_t *n)
{
	bool fetch = stmt->kind == SQL_STMT_FETCH;
	const struct gw_portal *c =
	    fetch ? gw_cursor_find(s, str_c(stmt->u.fetch.cursor)) : NULL;
	struct gw_statement *st = c ? c->st : NULL;
	bool open = c && c->run->opened;
	const struct gw_plan *plan;
	struct sql_column_out *out;

	if (!fetch)
		st = map_get(s->statements, str_c(stmt->u.execute.name));
	/* Another FETCH or EXECUTE might lead back to this statement. */
	if (!st || !st->stmt || st->stmt->kind == SQL_STMT_FETCH ||
	    st->stmt->kind == stmt->kind ||
	    (!open && gw_statement_plan(s, st, a)))
		return NULL;
	/* An open cursor goes on as it was planned. */
	plan = open ? c->plan : st->plan;
	if (!plan || !plan->columns)
		return NULL;
	*n = plan->n_columns;
	out = NEW_N(a, struct sql_column_out, *n + 1);
	for (uint32_t i = 0; i < *n; i++) {
		out[i] = plan->columns[i];
		out[i].name = arena_strdup(a, out[i].name);
	}
	return out;
}
