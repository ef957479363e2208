/* The views that list relations by name, and those about character sets. */
#include "gateway/system/information_schema/standard.h"

static struct err *
emit_index(struct gw_fill *f, const struct gw_pg_class *c)
{
	struct sql_print p = {f->scratch, f->env, false};
	struct str text;

	gw_set_str(f, "schemaname", sql_schema_name(f->catalog, c->schema));
	gw_set_str(f, "tablename", c->table->name);
	gw_set_str(f, "indexname", c->name);
	if (gw_wants(f, "indexdef")) {
		TRY(gw_index_definition(&p, c->table,
		    c->index ? c->index : gw_key_as_index(f->scratch, c->table),
		    0, &text));
		gw_set_str(f, "indexdef", text);
	}
	return gw_emit(f);
}

static struct err *
emit_indexes(struct gw_fill *f, const struct gw_class *c)
{
	struct gw_pg_class table;

	if (!c->table ||
	    !gw_class_by_oid(f->env, cl_table_oid(c->table), &table))
		return NULL;
	return gw_each_index_of(f, &table, emit_index);
}

static struct err *
fill_indexes(struct gw_fill *f)
{
	return gw_each_relation(f, "r", "tablename", emit_indexes);
}

#define CLASSES "FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"

static const struct gw_relation relations[] = {
    {.oid = 12033,
	.name = "pg_tables",
	.columns =
	    "schemaname name, tablename name, tableowner name, tablespace"
	    " name, hasindexes bool, hasrules bool, hastriggers bool, "
	    "rowsecurity bool",
	.query = "SELECT nspname AS schemaname, relname AS tablename, "
		 "pg_get_userbyid(relowner) AS tableowner, CASE WHEN "
		 "relisshared THEN 'pg_global' END AS tablespace, relhasindex "
		 "AS hasindexes, relhasrules AS hasrules, relhastriggers AS "
		 "hastriggers, relrowsecurity AS rowsecurity " CLASSES
		 " WHERE relkind IN ('r', 'p')"},
    {.oid = 12028,
	.name = "pg_views",
	.columns = "schemaname name, viewname name, viewowner name, definition "
		   "text",
	.query = "SELECT nspname AS schemaname, relname AS viewname, "
		 "pg_get_userbyid(relowner) AS viewowner, "
		 "pg_get_viewdef(c.oid) AS definition " CLASSES
		 " WHERE relkind = 'v'"},
    {.oid = 12038,
	.name = "pg_matviews",
	.columns = "schemaname name, matviewname name, matviewowner name, "
		   "tablespace name, hasindexes bool, ispopulated bool, "
		   "definition text",
	.query = "SELECT nspname AS schemaname, relname AS matviewname, "
		 "pg_get_userbyid(relowner) AS matviewowner, relhasindex AS "
		 "hasindexes, relispopulated AS ispopulated, "
		 "pg_get_viewdef(c.oid) AS definition " CLASSES
		 " WHERE relkind = 'm'"},
    {.oid = 12043,
	.name = "pg_indexes",
	.columns =
	    "schemaname name@, tablename name*, indexname name, tablespace "
	    "name, indexdef text",
	.fill = fill_indexes,
	.rows = 2000},
    {.oid = 13227,
	.schema = INFORMATION,
	.name = "information_schema_catalog_name",
	.columns = "catalog_name name",
	.query = "SELECT current_database() AS catalog_name"},
    {.oid = 13250,
	.schema = INFORMATION,
	.name = "character_sets",
	.columns =
	    NAMED("character_set") "character_repertoire name, form_of_use "
				   "name, " NAMED("default_collate"),
	.query = "SELECT 'UTF8' AS character_set_name, 'UCS' AS "
		 "character_repertoire, 'UTF8' AS form_of_use, "
		 "current_database() AS default_collate_catalog, 'pg_catalog' "
		 "AS default_collate_schema, 'ucs_basic' AS "
		 "default_collate_name"},
    {.oid = 13265,
	.schema = INFORMATION,
	.name = "collations",
	.columns = NAMED("collation") "pad_attribute varchar",
	.query = "SELECT current_database() AS collation_catalog, nspname"
		 " AS collation_schema, collname AS collation_name, 'NO PAD' "
		 "AS pad_attribute FROM pg_collation JOIN pg_namespace n ON "
		 "n.oid = collnamespace"},
    {.oid = 13270,
	.schema = INFORMATION,
	.name = "collation_character_set_applicability",
	.columns = NAMED("collation") NAMED("character_set"),
	.query = "SELECT c.*, 'UTF8' AS character_set_name FROM "
		 "information_schema.collations c"},
};
GW_RELATIONS(overviews);
