/* information_schema: routines. */
#include "gateway/system/information_schema/standard.h"

#define SPECIFIC                                                               \
	"current_database() AS specific_catalog, n.nspname AS "                \
	"specific_schema, proname || '_' || p.oid AS specific_name"
#define DATA_TYPE                                                              \
	"CASE WHEN t.oid IS NULL THEN NULL WHEN typcategory = 'A' THEN "       \
	"'ARRAY' WHEN tn.nspname = 'pg_catalog' THEN format_type(t.oid, "      \
	"NULL) ELSE 'USER-DEFINED' END AS data_type"
#define USABLE                                                                 \
	" WHERE pg_has_role(proowner, 'USAGE') OR "                            \
	"has_function_privilege(p.oid, 'EXECUTE')"
#define ROUTINES                                                               \
	"SELECT " SPECIFIC ", current_database() AS routine_catalog, "         \
	"n.nspname AS routine_schema, proname AS routine_name, CASE prokind "  \
	"WHEN 'f' THEN 'FUNCTION' WHEN 'p' THEN 'PROCEDURE' END AS "           \
	"routine_type, " DATA_TYPE ", CASE WHEN t.oid IS NOT NULL THEN "       \
	"current_database() END AS type_udt_catalog, tn.nspname AS "           \
	"type_udt_schema, typname AS type_udt_name, CASE WHEN prokind <> 'p' " \
	"THEN 0 END AS dtd_identifier, CASE lanname WHEN 'sql' THEN 'SQL' "    \
	"ELSE 'EXTERNAL' END AS routine_body, CASE WHEN pg_has_role("          \
	"proowner, 'USAGE') THEN prosrc END AS routine_definition, "           \
	"upper(lanname) AS external_language, 'GENERAL' AS parameter_style, "  \
	"CASE provolatile WHEN 'i' THEN 'YES' ELSE 'NO' END AS "               \
	"is_deterministic, 'MODIFIES' AS sql_data_access, CASE WHEN prokind "  \
	"= 'p' THEN NULL WHEN proisstrict THEN 'YES' ELSE 'NO' END AS "        \
	"is_null_call, 'YES' AS schema_level_routine, 0 AS "                   \
	"max_dynamic_result_sets, CASE WHEN prosecdef THEN 'DEFINER' ELSE "    \
	"'INVOKER' END AS security_type, 'NO' AS as_locator, 'NO' AS "         \
	"is_udt_dependent FROM pg_proc p JOIN pg_namespace n ON n.oid = "      \
	"pronamespace JOIN pg_language l ON l.oid = prolang LEFT JOIN "        \
	"pg_type t ON t.oid = prorettype AND prokind <> 'p' LEFT JOIN "        \
	"pg_namespace tn ON tn.oid = typnamespace" USABLE
#define PARAMETERS                                                             \
	"SELECT " SPECIFIC ", i AS ordinal_position, CASE WHEN "               \
	"proargmodes[i] IN ('o', 't') THEN 'OUT' WHEN proargmodes[i] = 'b' "   \
	"THEN 'INOUT' ELSE 'IN' END AS parameter_mode, 'NO' AS is_result, "    \
	"'NO' AS as_locator, nullif(proargnames[i], '') AS "                   \
	"parameter_name, " DATA_TYPE ", current_database() AS udt_catalog, "   \
	"tn.nspname AS udt_schema, typname AS udt_name, i AS dtd_identifier, " \
	"CASE WHEN pg_has_role(proowner, 'USAGE') THEN "                       \
	"pg_get_function_arg_default(p.oid, i) END AS parameter_default FROM " \
	"pg_proc p JOIN pg_namespace n ON n.oid = pronamespace CROSS JOIN "    \
	"information_schema._pg_expandarray(coalesce(proallargtypes, "         \
	"proargtypes::oid[])) a (type, i) JOIN pg_type t ON t.oid = a.type "   \
	"JOIN pg_namespace tn ON tn.oid = typnamespace" USABLE

/* The objects of a catalog that routines depend on, and that the role owns. */
#define USAGE(columns, catalog, joins, owner)                                  \
	"SELECT DISTINCT " SPECIFIC ", " columns " FROM pg_proc p JOIN "       \
	"pg_namespace n ON n.oid = p.pronamespace JOIN pg_depend d ON "        \
	"d.classid = 1255 AND d.objid = p.oid AND d.refclassid = " catalog     \
	" " joins " WHERE pg_has_role(" owner ", 'USAGE')"
#define NAME_OF(x, schema, name)                                               \
	"current_database() AS " x "_catalog, " schema " AS " x                \
	"_schema, " name " AS " x "_name"
#define RELATION_USAGE(x, kinds, more, joins)                                  \
	USAGE(NAME_OF("routine", "n.nspname", "proname") ", " NAME_OF(         \
		  x, "cn.nspname", "relname") more,                            \
	    "1259",                                                            \
	    "JOIN pg_class c ON c.oid = d.refobjid AND relkind IN (" kinds     \
	    ") JOIN pg_namespace cn ON cn.oid = relnamespace " joins,          \
	    "relowner")
/* The objects of a catalog that depend on routines. */
#define USERS(columns, catalog, joins)                                         \
	"SELECT DISTINCT " SPECIFIC ", " columns " FROM pg_proc p JOIN "       \
	"pg_namespace n ON n.oid = pronamespace JOIN pg_depend d ON "          \
	"d.refclassid = 1255 AND d.refobjid = p.oid AND d.classid = " catalog  \
	" " joins " WHERE pg_has_role(proowner, 'USAGE')"
#define ROUTINE_USAGE                                                          \
	"SELECT DISTINCT " NAME_OF("specific", "n.nspname",                    \
	    "p.proname || '_' || p.oid") ", " NAME_OF("routine", "un.nspname", \
	    "u.proname || '_' || u.oid") " FROM pg_proc p JOIN pg_namespace "  \
					 "n ON n.oid = p.pronamespace JOIN "   \
					 "pg_depend d ON d.classid = 1255 "    \
					 "AND d.objid = p.oid AND "            \
					 "d.refclassid = 1255 JOIN pg_proc u " \
					 "ON u.oid = d.refobjid JOIN "         \
					 "pg_namespace un ON un.oid = "        \
					 "u.pronamespace WHERE "               \
					 "pg_has_role(u.proowner, 'USAGE')"
#define TABLE_USAGE RELATION_USAGE("table", "'r', 'v', 'p'", "", "")
#define COLUMN_USAGE                                                           \
	RELATION_USAGE("table", "'r', 'v', 'p'", ", attname AS column_name",   \
	    "JOIN pg_attribute a ON attrelid = c.oid AND attnum = "            \
	    "d.refobjsubid")
#define SEQUENCE_USAGE RELATION_USAGE("sequence", "'S'", "", "")
#define VIEW_USERS                                                             \
	USERS(NAME_OF("table", "cn.nspname", "relname"), "2618",               \
	    "JOIN pg_rewrite w ON w.oid = d.objid "                            \
	    "JOIN pg_class c ON c.oid = ev_class AND relkind = 'v' JOIN "      \
	    "pg_namespace cn ON cn.oid = relnamespace")
#define CHECK_USERS                                                            \
	USERS(NAME_OF("constraint", "cn.nspname", "conname"), "2606",          \
	    "JOIN pg_constraint c ON c.oid = d.objid JOIN pg_namespace cn ON " \
	    "cn.oid = connamespace")

static const struct gw_relation relations[] = {
    {.oid = 13377,
	.schema = INFORMATION,
	.name = "routines",
	.columns = NAMED("specific") NAMED(
	    "routine") "routine_type varchar, " NAMED("module")
	    NAMED("udt") "data_type varchar, " TYPE_LENGTHS NAMED(
		"character_set") NAMED("collation") TYPE_NUMBERS NAMED("type_"
								       "udt")
		NAMED(
		    "scope") "maximum_cardinality int4, dtd_identifier name, "
			     "routine_body "
			     "varchar, routine_definition varchar, "
			     "external_name varchar, "
			     "external_language varchar, parameter_style "
			     "varchar, "
			     "is_deterministic varchar, sql_data_access "
			     "varchar, "
			     "is_null_call varchar, sql_path varchar, "
			     "schema_level_routine"
			     " varchar, max_dynamic_result_sets int4, "
			     "is_user_defined_cast"
			     " varchar, is_implicitly_invocable varchar, "
			     "security_type "
			     "varchar, " NAMED(
				 "to_sql_specific") "as_locator varchar, "
						    "created timestamptz, "
						    "last_altered "
						    "timestamptz, "
						    "new_savepoint_level "
						    "varchar, "
						    "is_udt_dependent "
						    "varchar, "
						    "result_cast_from_data_"
						    "type varchar, "
						    "result_cast_as_locator "
						    "varchar, "
						    "result_cast_char_max_"
						    "length "
						    "int4, "
						    "result_cast_char_octet_"
						    "length int4, " NAMED("re"
									  "su"
									  "lt"
									  "_c"
									  "as"
									  "t_"
									  "ch"
									  "ar"
									  "_s"
									  "e"
									  "t")
							NAMED(
							    "result_cast_"
							    "collation") "resul"
									 "t_"
									 "cast_"
									 "numer"
									 "ic"
									 "_prec"
									 "is"
									 "ion "
									 "int4,"
									 " "
									 "resul"
									 "t_"
									 "cast_"
									 "numer"
									 "ic"
									 "_prec"
									 "is"
									 "ion_"
									 "radix"
									 " "
									 "int4,"
									 " "
									 "resul"
									 "t_"
									 "cast_"
									 "numer"
									 "ic"
									 "_scal"
									 "e "
									 "int4,"
									 " "
									 "resul"
									 "t_"
									 "cast_"
									 "datet"
									 "im"
									 "e_"
									 "preci"
									 "si"
									 "on "
									 "int4,"
									 " "
									 "resul"
									 "t_"
									 "cast_"
									 "inter"
									 "va"
									 "l_"
									 "type "
									 "varch"
									 "ar"
									 ", "
									 "resul"
									 "t_"
									 "cast_"
									 "inter"
									 "va"
									 "l_"
									 "preci"
									 "si"
									 "on "
									 "int4,"
									 " " NAMED(
									     "r"
									     "e"
									     "s"
									     "u"
									     "l"
									     "t"
									     "_"
									     "c"
									     "a"
									     "s"
									     "t"
									     "_"
									     "t"
									     "y"
									     "p"
									     "e"
									     "_"
									     "u"
									     "d"
									     "t")
									     NAMED(
										 "result_cast_scope") "result_cast_maximum_cardinality int4, "
												      "result_cast_dtd_identifier name",
	.query = ROUTINES},
    {.oid = 13334,
	.schema = INFORMATION,
	.name = "parameters",
	.columns = NAMED(
	    "specific") "ordinal_position int4, parameter_mode varchar, "
			"is_result "
			"varchar, as_locator varchar, parameter_name name, "
			"data_type "
			"varchar, " TYPE_LENGTHS NAMED("character_set")
			    NAMED("collation") TYPE_NUMBERS NAMED("udt")
				NAMED("scope") "maximum_cardinality int4, "
					       "dtd_identifier name, "
					       "parameter_default varchar",
	.query = PARAMETERS},
    {.oid = 13255,
	.schema = INFORMATION,
	.name = "check_constraint_routine_usage",
	.columns = NAMED("constraint") NAMED("specific"),
	.query = CHECK_USERS},
    {.oid = 13348,
	.schema = INFORMATION,
	.name = "routine_column_usage",
	.columns = NAMED("specific") NAMED("routine")
	    NAMED("table") "column_name name",
	.query = COLUMN_USAGE},
    {.oid = 13362,
	.schema = INFORMATION,
	.name = "routine_routine_usage",
	.columns = NAMED("specific") NAMED("routine"),
	.query = ROUTINE_USAGE},
    {.oid = 13367,
	.schema = INFORMATION,
	.name = "routine_sequence_usage",
	.columns = NAMED("specific") NAMED("routine") NAMED("sequence"),
	.query = SEQUENCE_USAGE},
    {.oid = 13372,
	.schema = INFORMATION,
	.name = "routine_table_usage",
	.columns = NAMED("specific") NAMED("routine") NAMED("table"),
	.query = TABLE_USAGE},
    {.oid = 13473,
	.schema = INFORMATION,
	.name = "view_routine_usage",
	.columns = NAMED("table") NAMED("specific"),
	.query = VIEW_USERS},
    {.oid = 13430,
	.schema = INFORMATION,
	.name = "transforms",
	.columns = NAMED("udt")
	    NAMED("specific") "group_name name, transform_type varchar"},
};
GW_RELATIONS(standard_routines);
