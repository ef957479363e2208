/* CLUSTER. Rows are always stored by primary key, so the statement only checks
 * the index and records it, as ALTER TABLE ... CLUSTER ON does. */
#include "gateway/commands/table/cluster_table.h"

#include "cluster/oid.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/target.h"
#include "gateway/lock/tablelock.h"
#include "sql/bind/system.h"

static bool
has_clustered_index(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		if (t->cluster_index == (x->oid ? x->oid : x->id))
			return true;
	return cl_table_has_key(t) &&
	       t->cluster_index == sql_pkey_oid(cl_table_oid(t));
}

static struct err *
check_method(struct gw_portal *p, const struct cl_table *t, const char *name)
{
	const struct cl_object *o =
	    cl_find_relation(p->env.catalog, t->schema, str_c(name));
	struct str method =
	    o && o->kind == CL_INDEX ? o->u.index.method : STR_NONE;

	if (!method.len || str_eq(method, STR("btree")) ||
	    str_eq(method, STR("gist")))
		return NULL;
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot cluster on index \"%s\" because access method does not "
	    "support clustering",
	    name);
}

static struct err *
cluster_table(
    struct gw_portal *p, const struct sql_name *name, const char *index)
{
	struct sql_alter_cmd cmd = {
	    .kind = SQL_ALTER_CLUSTER_ON, .name = index};
	const struct sql_alter_table stmt = {
	    .object = SQL_OBJ_TABLE, .table = *name, .cmds = &cmd, .n_cmds = 1};
	struct gw_alter_run x = {.p = p, .a = p->arena, .stmt = &stmt};
	struct gw_target target;

	TRY(gw_target_relation(p, name, false, &target));
	if (target.object->kind != CL_TABLE ||
	    target.part == GW_TARGET_KEY_INDEX)
		return ERR(x.a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table or materialized view", name->name);
	TRY(gw_target_must_maintain(p, &target));
	x.t = &target.object->u.table;
	TRY(gw_table_await_maintenance(&p->stmt, x.a, x.t, false));
	if (index) {
		TRY(check_method(p, x.t, index));
		return gw_alter_table_storage(&x, &cmd);
	}
	if (has_clustered_index(p->env.catalog, x.t))
		return NULL;
	return ERR(x.a, ERRCODE_UNDEFINED_OBJECT,
	    "there is no previously clustered index for table \"%s\"",
	    name->name);
}

struct err *
gw_cluster_tables(struct gw_portal *p, const struct sql_vacuum *v)
{
	for (uint32_t i = 0; i < v->options.n; i++) {
		const struct sql_option *o = &v->options.items[i];
		bool verbose;

		if (strcmp(o->name, "verbose") != 0)
			return err_at(
			    ERR(p->arena, ERRCODE_SYNTAX_ERROR,
				"unrecognized CLUSTER option \"%s\"", o->name),
			    o->position);
		TRY(sql_option_bool(p->arena, o, &verbose));
	}
	return v->tables.n ? cluster_table(p, v->tables.items, v->index) : NULL;
}
