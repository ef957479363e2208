/* pg_policy and pg_policies. */
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/print/print.h"

static struct err *
fill_policy(struct gw_fill *f)
{
	static const uint32_t everybody = 0;
	const struct cl_object *o;
	uint32_t table;
	bool keyed = gw_key_oid(f, "polrelid", &table);
	size_t at = 0;

	while ((o = keyed ? cl_linked(f->catalog, CL_LINK_ATTACHED, table, &at)
			  : cl_each(f->catalog, CL_POLICY, &at))) {
		const struct cl_policy *p = &o->u.policy;

		if (o->kind != CL_POLICY ||
		    !cl_object_shown_in(f->catalog, o, f->env->database))
			continue;
		gw_set_int(f, "oid", o->id);
		gw_set_str(f, "polname", p->name);
		gw_set_int(f, "polrelid", p->table);
		gw_set_char(f, "polcmd", (char)p->command);
		gw_set_bool(f, "polpermissive", !p->restrictive);
		gw_set_ints(f, "polroles", p->n_roles ? p->roles : &everybody,
		    p->n_roles ? p->n_roles : 1);
		if (p->visible)
			gw_set_tree(f, "polqual", "POLICY", o->id, 0);
		if (p->check)
			gw_set_tree(f, "polwithcheck", "POLICY", o->id, 1);
		TRY(gw_emit(f));
	}
	return NULL;
}

struct err *
gw_policy_expr(
    const struct sql_print *p, uint32_t id, bool with_check, struct str *out)
{
	const struct cl_catalog *c = p->env->catalog;
	const struct cl_object *o = cl_find(c, CL_POLICY, id);
	const struct cl_stored_sql *sql;

	if (!cl_object_shown_in(c, o, p->env->database))
		return NULL;
	sql = with_check ? o->u.policy.check : o->u.policy.visible;
	return sql ? sql_print_policy(
			 p, &cl_object_parent(c, o)->u.table, sql, out)
		   : NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(3256, "pg_policy", 10084, 10083),
	.columns = "oid oid!, polname name!, polrelid oid!*, polcmd char!, "
		   "polpermissive bool!, polroles oid[]!, "
		   "polqual pg_node_tree, polwithcheck pg_node_tree",
	.fill = fill_policy, .rows = 20},
    {.oid = 12018,
	.name = "pg_policies",
	.columns = "schemaname name, tablename name, policyname name, "
		   "permissive text, roles name[], cmd text, qual text, "
		   "with_check text",
	.query =
	    "SELECT nspname AS schemaname, relname AS tablename, "
	    "polname AS policyname, CASE WHEN polpermissive THEN 'PERMISSIVE' "
	    "ELSE 'RESTRICTIVE' END AS permissive, CASE WHEN 0 = ANY "
	    "(polroles) THEN ARRAY['public'::name] ELSE ARRAY(SELECT rolname "
	    "FROM pg_roles r WHERE r.oid = ANY (polroles) ORDER BY 1) END AS "
	    "roles, CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' "
	    "WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END AS "
	    "cmd, pg_get_expr(polqual, polrelid) AS qual, "
	    "pg_get_expr(polwithcheck, polrelid) AS with_check "
	    "FROM pg_policy JOIN pg_class c ON c.oid = polrelid "
	    "JOIN pg_namespace n ON n.oid = relnamespace"},
};
GW_RELATIONS(policy);
