/* information_schema: privileges. */
#include "gateway/system/acl.h"
#include "gateway/system/information_schema/standard.h"

/* Emits a row for each privilege of each entry that concerns the role. */
static struct err *
emit_entries(struct gw_fill *f, const struct gw_class *c,
    const struct cl_column *column, const struct cl_acl *acl)
{
	const struct cl_acl_context x = {
	    f->catalog, f->env->database, c->owner};
	uint32_t shown =
	    cl_acl_privileges(column ? CL_ACL_COLUMN : CL_ACL_RELATION);

	for (uint32_t i = 0; i < acl->n; i++) {
		struct cl_grant g = acl->items[i];

		if (g.grantee != CL_PUBLIC && !gw_acts_for(f->env, g.grantee) &&
		    !gw_acts_for(f->env, g.grantor))
			continue;
		for (uint32_t bit = 1; bit <= shown; bit <<= 1) {
			if (!(g.rights & shown & bit))
				continue;
			gw_set_str(
			    f, "grantor", gw_role_name(f->catalog, g.grantor));
			gw_set_str(f, "grantee",
			    g.grantee ? gw_role_name(f->catalog, g.grantee)
				      : STR("PUBLIC"));
			GW_SET_NAME(f, "table", c->schema, c->name);
			if (column)
				gw_set_str(f, "column_name", column->name);
			gw_set_text(
			    f, "privilege_type", cl_privilege_name(bit));
			gw_set_yes(f, "is_grantable",
			    g.rights & CL_GRANT_OPTION(bit) ||
				cl_acl_applies(&x, g.grantee, c->owner));
			if (!column)
				gw_set_yes(
				    f, "with_hierarchy", bit == CL_SELECT);
			TRY(gw_emit(f));
		}
	}
	return NULL;
}

static struct err *
emit_table_privileges(struct gw_fill *f, const struct gw_class *c)
{
	struct cl_securable s = gw_class_securable(f->arena, f->env, c);
	struct cl_acl acl = cl_securable_acl(f->arena, &s);

	return emit_entries(f, c, NULL, &acl);
}

static struct err *
fill_table_privileges(struct gw_fill *f)
{
	return gw_each_relation(f, "rv", "table_name", emit_table_privileges);
}

/* A column has the privileges on its relation, too. */
static struct err *
emit_column(struct gw_fill *f, const struct gw_class *c,
    const struct cl_securable *s, const struct cl_column *column)
{
	struct arena *a = arena_new(f->arena, "column privileges");
	struct cl_acl acl = cl_securable_acl(a, s);
	struct cl_grant g;
	struct err *e;

	for (uint32_t i = 0; cl_acl_entry(column->acl, i, &g); i++)
		cl_acl_add(a, &acl, g);
	e = emit_entries(f, c, column, &acl);
	arena_free(a);
	return e;
}

static struct err *
emit_column_privileges(struct gw_fill *f, const struct gw_class *c)
{
	struct cl_securable s = gw_class_securable(f->arena, f->env, c);

	for (uint32_t i = 0; c->system && i < c->system->table.n_columns; i++)
		TRY(emit_column(f, c, &s,
		    &(struct cl_column){
			.name = str_c(c->system->table.columns[i].name)}));
	for (uint32_t i = 0; i < s.n_columns; i++)
		if (sql_column_visible(&s.columns[i]))
			TRY(emit_column(f, c, &s, &s.columns[i]));
	return NULL;
}

static struct err *
fill_column_privileges(struct gw_fill *f)
{
	return gw_each_relation(f, "rv", "table_name", emit_column_privileges);
}

/* The USAGE or EXECUTE entries that concern the role, of the objects in a
 * subquery with the columns name, schema, owner, acl and kind. */
#define USAGE_OF(objects)                                                      \
	"pg_get_userbyid(e.grantor) AS grantor, CASE e.grantee WHEN 0 THEN "   \
	"'PUBLIC' ELSE pg_get_userbyid(e.grantee) END AS grantee, CASE WHEN "  \
	"e.is_grantable OR pg_has_role(e.grantee, o.owner, 'USAGE') THEN "     \
	"'YES' ELSE 'NO' END AS is_grantable FROM (" objects ") o (name, "     \
	"schema, owner, acl, kind) JOIN pg_namespace n ON n.oid = o.schema, "  \
	"aclexplode(o.acl) e WHERE e.privilege_type IN ('USAGE', 'EXECUTE') "  \
	"AND (e.grantee "                                                      \
	"= 0 OR pg_has_role(e.grantee, 'USAGE') OR pg_has_role(e.grantor, "    \
	"'USAGE'))"
#define COLLATIONS                                                             \
	"SELECT collname, collnamespace, collowner, ARRAY[makeaclitem(0, "     \
	"collowner, 'USAGE', false)], 'COLLATION' FROM pg_collation"
#define TYPES(kind, word)                                                      \
	"SELECT typname, typnamespace, typowner, coalesce(typacl, "            \
	"acldefault('T', typowner)), '" word "' FROM pg_type WHERE typtype "   \
	"= '" kind "'"

#define ROUTINES                                                               \
	"SELECT proname, pronamespace, proowner, coalesce(proacl, "            \
	"acldefault('f', proowner)), oid FROM pg_proc"

static const struct gw_relation relations[] = {
    {.oid = 13416,
	.schema = INFORMATION,
	.name = "table_privileges",
	.columns =
	    "grantor name, grantee name, " TABLE_KEY
	    "privilege_type varchar, is_grantable varchar, with_hierarchy"
	    " varchar",
	.fill = fill_table_privileges,
	.rows = 7000},
    {.oid = 13421,
	.schema = INFORMATION,
	.name = "role_table_grants",
	.columns = "grantor name, grantee name, " NAMED(
	    "table") "privilege_type varchar, is_grantable varchar, "
		     "with_hierarchy"
		     " varchar",
	.query = "SELECT * FROM information_schema.table_privileges WHERE "
		 "grantee <> 'PUBLIC' OR pg_has_role(grantor, 'USAGE')"},
    {.oid = 13285,
	.schema = INFORMATION,
	.name = "column_privileges",
	.columns =
	    "grantor name, grantee name, " TABLE_KEY
	    "column_name name, privilege_type varchar, is_grantable varchar",
	.fill = fill_column_privileges,
	.rows = 10000},
    {.oid = 13344,
	.schema = INFORMATION,
	.name = "role_column_grants",
	.columns = "grantor name, grantee name, " NAMED(
	    "table") "column_name name, privilege_type varchar, is_grantable "
		     "varchar",
	.query = "SELECT * FROM information_schema.column_privileges WHERE "
		 "grantee <> 'PUBLIC' OR pg_has_role(grantor, 'USAGE')"},
    {.oid = 13353,
	.schema = INFORMATION,
	.name = "routine_privileges",
	.columns = "grantor name, grantee name, " NAMED("specific")
	    NAMED("routine") "privilege_type varchar, is_grantable varchar",
	.query = "SELECT current_database() AS specific_catalog, nspname AS "
		 "specific_schema, o.name || '_' || o.kind AS specific_name, "
		 "current_database() AS routine_catalog, nspname AS "
		 "routine_schema, o.name AS routine_name, "
		 "e.privilege_type, " USAGE_OF(ROUTINES)},
    {.oid = 13358,
	.schema = INFORMATION,
	.name = "role_routine_grants",
	.columns = "grantor name, grantee name, " NAMED("specific")
	    NAMED("routine") "privilege_type varchar, is_grantable varchar",
	.query = "SELECT * FROM information_schema.routine_privileges WHERE "
		 "grantee <> 'PUBLIC' OR pg_has_role(grantor, 'USAGE')"},
    {.oid = 13445,
	.schema = INFORMATION,
	.name = "udt_privileges",
	.columns = "grantor name, grantee name, " NAMED(
	    "udt") "privilege_type varchar, is_grantable varchar",
	.query = "SELECT current_database() AS udt_catalog, nspname AS "
		 "udt_schema, o.name AS udt_name, 'TYPE USAGE' AS "
		 "privilege_type, " USAGE_OF(TYPES("c", "TYPE"))},
    {.oid = 13450,
	.schema = INFORMATION,
	.name = "role_udt_grants",
	.columns = "grantor name, grantee name, " NAMED(
	    "udt") "privilege_type varchar, is_grantable varchar",
	.query = "SELECT * FROM information_schema.udt_privileges WHERE "
		 "grantee <> 'PUBLIC' OR pg_has_role(grantor, 'USAGE')"},
    {.oid = 13454,
	.schema = INFORMATION,
	.name = "usage_privileges",
	.columns = "grantor name, grantee name, " NAMED(
	    "object") "object_type varchar, privilege_type varchar, "
		      "is_grantable "
		      "varchar",
	.query =
	    "SELECT current_database() AS object_catalog, nspname AS "
	    "object_schema, o.name AS object_name, o.kind AS object_type, "
	    "e.privilege_type, " USAGE_OF(TYPES("d",
		"DOMAIN") " UNION ALL SELECT "
			  "relname, relnamespace, relowner, coalesce(relacl, "
			  "acldefault('r', relowner)), 'SEQUENCE' FROM "
			  "pg_class WHERE "
			  "relkind = 'S' UNION ALL " COLLATIONS)},
    {.oid = 13459,
	.schema = INFORMATION,
	.name = "role_usage_grants",
	.columns = "grantor name, grantee name, " NAMED(
	    "object") "object_type varchar, privilege_type varchar, "
		      "is_grantable "
		      "varchar",
	.query = "SELECT * FROM information_schema.usage_privileges WHERE "
		 "grantee <> 'PUBLIC' OR pg_has_role(grantor, 'USAGE')"},
};
GW_RELATIONS(standard_privileges);
