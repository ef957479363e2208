/* information_schema: privileges. There is no GRANT, so an owner holds all of
 * them, and PUBLIC holds those that are open to every role. */
#include "gateway/pgviews/standard.h"

static struct err *
emit_privilege(struct gw_fill *f, const struct gw_class *c, bool public,
    const char *privilege)
{
	struct str owner = gw_role_name(f->catalog, c->owner);

	gw_set_str(f, "grantor", owner);
	gw_set_str(f, "grantee", public ? STR("PUBLIC") : owner);
	GW_SET_NAME(f, "table", c->schema, c->name);
	gw_set_text(f, "privilege_type", privilege);
	gw_set_yes(f, "is_grantable", !public);
	gw_set_yes(f, "with_hierarchy", strcmp(privilege, "SELECT") == 0);
	return gw_emit(f);
}

static struct err *
emit_privileges(struct gw_fill *f, const struct gw_class *c)
{
	static const char *const all[] = {"INSERT", "SELECT", "UPDATE",
	    "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"};

	if (!f->env->role || f->env->role == c->owner)
		for (size_t i = 0; i < sizeof all / sizeof *all; i++)
			TRY(emit_privilege(f, c, false, all[i]));
	if (c->system && !c->system->def->restricted)
		TRY(emit_privilege(f, c, true, "SELECT"));
	return NULL;
}

static struct err *
fill_table_privileges(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "rv", "table_name", emit_privileges);
}

/* The owner of an object, which is also its `grantor`, and PUBLIC. */
#define HOLDERS                                                                \
	"LATERAL (VALUES (grantor, 'YES'), ('PUBLIC', 'NO')) h (grantee, "     \
	"is_grantable)"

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
	.columns = "grantor name, grantee name, " NAMED(
	    "table") "column_name name, privilege_type varchar, is_grantable "
		     "varchar",
	.query = "SELECT p.*, column_name FROM "
		 "information_schema.table_privileges p JOIN "
		 "information_schema.columns USING (table_schema, table_name) "
		 "WHERE privilege_type NOT IN ('DELETE', 'TRUNCATE', "
		 "'TRIGGER')"},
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
	.query = "SELECT r.*, grantor, 'EXECUTE' AS privilege_type, grantee, "
		 "is_grantable FROM information_schema.routines r, "
		 "pg_get_userbyid(10) grantor, " HOLDERS},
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
	.query = "SELECT grantor, grantee, is_grantable, current_database() AS"
		 " udt_catalog, nspname AS udt_schema, typname AS udt_name, "
		 "'TYPE USAGE' AS privilege_type FROM pg_type JOIN "
		 "pg_namespace n ON n.oid = typnamespace, "
		 "pg_get_userbyid(typowner) grantor, " HOLDERS
		 " WHERE typtype = 'c'"},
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
	    "SELECT grantor, grantee, is_grantable, "
	    "current_database() AS object_catalog, nspname AS object_schema, "
	    "typname AS object_name, 'DOMAIN' AS object_type, "
	    "'USAGE' AS privilege_type FROM pg_type "
	    "JOIN pg_namespace n ON n.oid = typnamespace, "
	    "pg_get_userbyid(typowner) grantor, " HOLDERS
	    " WHERE typtype = 'd'"},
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
