#include "gateway/commands/utility/util_analyze.h"

#include "cluster/oid.h"
#include "gateway/commands/target.h"
#include "gateway/txn/own_rows.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "sql/partition/tree.h"

bool
gw_may_maintain(const struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_object *db =
	    cl_find(p->env.catalog, CL_DATABASE, t->database);

	return gw_has_maintain(p, t) ||
	       (db && gw_owns(&p->stmt, t->database, db->u.database.owner));
}

bool
gw_maintenance_option(struct gw_portal *p, const char *name)
{
	const struct sql_option *o =
	    sql_option_find(&p->st->stmt->u.vacuum.options, name);
	bool on = false;

	return o && !sql_option_bool(p->arena, o, &on) && on;
}

static bool
owns_tree(struct gw_portal *p, struct arena *a, const struct cl_table *t)
{
	uint32_t n;
	const struct cl_table **all = sql_part_tables(a, p->env.catalog, t, &n);

	while (n && gw_may_maintain(p, all[n - 1]))
		n--;
	return !n;
}

/* Statistics are not worth failing a migration for, so a table whose nodes are
 * unreachable is skipped. */
static struct err *
analyze(struct gw_portal *p, uint32_t oid, struct sql_vacuum_columns columns)
{
	struct arena *a = arena_new(p->arena, "analyze");
	struct cl_catalog *c = cl_catalog_ref(gw_txn_catalog(p->session));
	const struct cl_object *o = cl_relation_by_oid(c, oid);
	struct gw_txn_info txn = gw_txn_info(p->session);
	struct gw_overlay *overlay =
	    cl_id_is_temp(oid) ? gw_temp_rows(txn.temp) : txn.overlay;
	struct gw_buffered_rows rows = gw_buffered_rows(
	    overlay ? gw_overlay_now(overlay) : (struct gw_overlay_view){NULL});
	struct gw_analyze job = {
	    {c, .columns = columns.names, .n_columns = columns.n}, &rows.own,
	    .uncommitted = p->st->stmt->u.vacuum.analyze_only &&
			   p->stmt.ops->changed_catalog};
	uint64_t target = SQL_DEFAULT_TARGET;
	struct err *e;

	cl_catalog_keep(c, a);
	if (!o || o->kind != CL_TABLE)
		return NULL;
	(void)str_u64(
	    str_c(gw_session_show(p->session, a, "default_statistics_target")),
	    &target);
	job.how.target = (uint32_t)target;
	job.partitions = !columns.only && owns_tree(p, a, &o->u.table);
	e = gw_analyze(&p->stmt, a, &o->u.table, &job);
	if (err_is(e, ERRCODE_QUERY_CANCELED))
		return e;
	if (e) {
		gw_session_warn(p->session, a, ERRCODE_WARNING,
		    "skipping analyze of \"%.*s\" --- %s",
		    STR_FMT(o->u.table.name), e->message);
	} else if (gw_maintenance_option(p, "verbose")) {
		e = ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
		    "\"%.*s\": %llu rows in sample, %llu estimated total rows",
		    STR_FMT(o->u.table.name), (unsigned long long)job.sampled,
		    (unsigned long long)job.rows);
		e->severity = ERR_INFO;
		gw_session_notice(p->session, e);
	}
	arena_free(a);
	return NULL;
}

/* An open table may get an unknown column later. */
struct err *
gw_util_analyze(struct gw_portal *p, const struct cl_table *t,
    const struct sql_vacuum_columns *columns)
{
	for (uint32_t i = 0; !t->open && i < columns->n; i++)
		if (!cl_table_column(t, str_c(columns->names[i])))
			return ERR(p->arena, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%s\" of relation \"%.*s\" does not exist",
			    columns->names[i], STR_FMT(t->name));
	return analyze(p, cl_table_oid(t), *columns);
}

struct err *
gw_util_analyze_all(struct gw_portal *p)
{
	struct arena *a = arena_new(p->arena, "partitions");
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(p->env.catalog, CL_TABLE, &at));
	     arena_reset(a)) {
		const struct cl_table *t = &o->u.table;
		const struct cl_table *parent =
		    sql_part_parent(p->env.catalog, t);

		if (!o->unnamed && t->database == p->env.database &&
		    gw_may_maintain(p, t) &&
		    !(parent && (!p->stmt.as_role || owns_tree(p, a, parent))))
			TRY(analyze(p, cl_table_oid(t),
			    (struct sql_vacuum_columns){0}));
	}
	return NULL;
}
