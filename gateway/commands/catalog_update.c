#include "gateway/commands/catalog_update.h"

#include "gateway/commands/command.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "sql/rewrite/catalog_update.h"

struct update {
	const struct cl_catalog *read; /* by the query */
	struct gw_rows *rows;
};

static struct err *
take_rows(struct sql_cursor *cursor, struct arena *a, const char *name,
    struct gw_rows *rows)
{
	for (;;) {
		struct val *v;

		TRY(sql_next(cursor, a, &v));
		if (!v)
			return NULL;
		for (uint32_t i = 0; i < rows->n_columns; i++)
			if (v[i].null)
				return ERR(a, ERRCODE_NOT_NULL_VIOLATION,
				    "null value in relation \"%s\" violates "
				    "not-null constraint",
				    name);
		if (rows->n_columns > SQL_DATABASE_LIMIT &&
		    v[SQL_DATABASE_LIMIT].u.i < -1)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid connection limit: %d",
			    (int)v[SQL_DATABASE_LIMIT].u.i);
		memcpy(gw_rows_add(rows), v, rows->n_columns * sizeof *v);
		TRY(arena_check(a));
	}
}

static struct err *
run_query(struct gw_portal *p, struct gw_rows **rows)
{
	const struct sql_prepared *update = p->plan->prepared;
	struct sql_stmt *stmt = arena_dup(p->arena, p->st->stmt, sizeof *stmt);
	struct sql_prepared *query;
	struct sql_cursor *cursor;
	struct err *e;

	stmt->kind = SQL_STMT_SELECT;
	stmt->u.select = sql_catalog_update(p->arena, &p->env, p->st->stmt);
	ASSERT(stmt->u.select);
	TRY(sql_prepare(
	    p->arena, &p->env, stmt, update->params, update->n_params, &query));
	TRY(gw_txn_snapshot_check(p, query));
	p->source = gw_txn_source(p->session, p, false);
	TRY(sql_open(p->arena, &p->env, query, p->params, p->n_params,
	    p->source, &cursor));
	*rows = gw_rows_new(p->arena, stmt->u.select->targets.n);
	e = take_rows(
	    cursor, p->arena, p->st->stmt->u.update->table.name, *rows);
	sql_close(cursor);
	return e;
}

/* A value that the query has left alone may have changed since, and stays. */
static struct err *
decide_update(struct gw_change *ch, void *arg)
{
	const struct update *u = arg;

	ch->nothing = true;
	for (size_t i = 0; i < u->rows->n; i++) {
		const struct val *v = u->rows->rows[i];
		uint32_t id = (uint32_t)v[SQL_DATABASE_OID].u.i;
		uint32_t limit = (uint32_t)(v[SQL_DATABASE_LIMIT].u.i + 1);
		const struct cl_database *was =
		    &cl_find(u->read, CL_DATABASE, id)->u.database;
		const struct cl_object *now =
		    cl_find(ch->catalog, CL_DATABASE, id);
		struct cl_object o;

		if (!now)
			continue;
		o = *now;
		if (was->is_template != v[SQL_DATABASE_TEMPLATE].u.b)
			o.u.database.is_template = !was->is_template;
		if (was->no_connections == v[SQL_DATABASE_CONNECT].u.b)
			o.u.database.no_connections = !was->no_connections;
		if (was->connection_limit != limit)
			o.u.database.connection_limit = limit;
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
	}
	return NULL;
}

static struct err *
update_databases(struct gw_session *s, struct gw_portal *p, struct update *u)
{
	if (gw_txn_info(s).atomic)
		return ERR(p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "UPDATE of pg_database cannot run inside BEGIN ATOMIC");
	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_DATABASE_UPDATE));
	TRY(run_query(p, &u->rows));
	TRY(gw_txn_schema_begin(s, p));
	return gw_change_run(&p->stmt, p->arena, decide_update, u);
}

/* Replicas must agree on which entries a write makes, so no index is turned
 * off. The migration's REINDEX then finds it complete. */
static struct err *
update_indexes(struct gw_portal *p, struct update *u)
{
	TRY(run_query(p, &u->rows));
	if (u->rows->n)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "indisready is not changed, because indexes are always "
		    "maintained");
	return NULL;
}

struct err *
gw_util_update_catalog(struct gw_session *s, struct gw_portal *p)
{
	const char *name = p->st->stmt->u.update->table.name;
	struct update u = {.read = p->env.catalog};

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for table %s", name);
	TRY(strcmp(name, "pg_index") == 0 ? update_indexes(p, &u)
					  : update_databases(s, p, &u));
	p->tag = arena_printf(p->arena, "UPDATE %zu", u.rows->n);
	return NULL;
}
