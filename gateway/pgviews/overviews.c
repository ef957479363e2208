/* The views that list relations by name, and those about character sets. */
#include "gateway/pgviews/standard.h"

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
		 " WHERE relkind = 'r'"},
    {.oid = 12028,
	.name = "pg_views",
	.columns = "schemaname name, viewname name, viewowner name, definition "
		   "text",
	.query = "SELECT nspname AS schemaname, relname AS viewname, "
		 "pg_get_userbyid(relowner) AS viewowner, "
		 "pg_get_viewdef(c.oid) AS definition " CLASSES
		 " WHERE relkind = 'v'"},
    {.oid = 12043,
	.name = "pg_indexes",
	.columns =
	    "schemaname name, tablename name, indexname name, tablespace "
	    "name, indexdef text",
	.query = "SELECT nspname AS schemaname, c.relname AS tablename, "
		 "x.relname AS indexname, pg_get_indexdef(indexrelid) AS "
		 "indexdef " CLASSES
		 " JOIN pg_index ON indrelid = c.oid JOIN pg_class x ON x.oid "
		 "= indexrelid"},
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
	.query = "SELECT current_database() AS collation_catalog, 'pg_catalog'"
		 " AS collation_schema, collname AS collation_name, 'NO PAD' "
		 "AS pad_attribute FROM pg_collation"},
    {.oid = 13270,
	.schema = INFORMATION,
	.name = "collation_character_set_applicability",
	.columns = NAMED("collation") NAMED("character_set"),
	.query = "SELECT c.*, 'UTF8' AS character_set_name FROM "
		 "information_schema.collations c"},
};
GW_RELATIONS(overviews);
