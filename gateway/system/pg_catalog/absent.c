/* The views of features that skaidb lacks. Tools read them to find out that a
 * database has no such objects. */
#include "gateway/system/information_schema/standard.h"

static const struct gw_relation relations[] = {
    {.oid = 12090,
	.name = "pg_prepared_xacts",
	.columns =
	    "transaction xid, gid text, prepared timestamptz, owner name,"
	    " database name"},
    {.oid = 12099,
	.name = "pg_seclabels",
	.columns = "objoid oid, classoid oid, objsubid int4, objtype text, "
		   "objnamespace oid, objname text, provider text, label text"},
    {.oid = 12327,
	.name = "pg_user_mappings",
	.columns =
	    "umid oid, srvid oid, srvname name, umuser oid, usename name,"
	    " umoptions text[]"},
    {.oid = 12134,
	.name = "pg_shmem_allocations",
	.columns = "name text, off int8, size int8, allocated_size int8",
	.restricted = true},
    {.oid = 12138,
	.name = "pg_backend_memory_contexts",
	.columns = "name text, ident text, parent text, level int4, "
		   "total_bytes int8, total_nblocks int8, free_bytes int8, "
		   "free_chunks int8, used_bytes int8",
	.restricted = true},
    {.oid = 12332,
	.name = "pg_replication_origin_status",
	.columns = "local_id oid, external_id text, remote_lsn pg_lsn, "
		   "local_lsn pg_lsn",
	.restricted = true},
    {.oid = 13391,
	.schema = INFORMATION,
	.name = "sql_features",
	.columns = "feature_id varchar, feature_name varchar, sub_feature_id "
		   "varchar, sub_feature_name varchar, is_supported varchar, "
		   "is_verified_by varchar, comments varchar",
	.is_table = true},
    {.oid = 13396,
	.schema = INFORMATION,
	.name = "sql_implementation_info",
	.columns =
	    "implementation_info_id varchar, implementation_info_name varchar, "
	    "integer_value int4, character_value varchar, comments varchar",
	.is_table = true},
    {.oid = 13401,
	.schema = INFORMATION,
	.name = "sql_parts",
	.columns = "feature_id varchar, feature_name varchar, is_supported "
		   "varchar, is_verified_by varchar, comments varchar",
	.is_table = true},
    {.oid = 13406,
	.schema = INFORMATION,
	.name = "sql_sizing",
	.columns = "sizing_id int4, sizing_name varchar, supported_value int4, "
		   "comments varchar",
	.is_table = true},
    {.oid = 13503,
	.schema = INFORMATION,
	.name = "column_options",
	.columns = NAMED("table") "column_name name, option_name name, "
				  "option_value varchar"},
    {.oid = 13511,
	.schema = INFORMATION,
	.name = "foreign_data_wrapper_options",
	.columns =
	    "foreign_data_wrapper_catalog name, foreign_data_wrapper_name"
	    " name, option_name name, option_value varchar"},
    {.oid = 13515,
	.schema = INFORMATION,
	.name = "foreign_data_wrappers",
	.columns =
	    "foreign_data_wrapper_catalog name, foreign_data_wrapper_name"
	    " name, authorization_identifier name, library_name varchar, "
	    "foreign_data_wrapper_language varchar"},
    {.oid = 13524,
	.schema = INFORMATION,
	.name = "foreign_server_options",
	.columns = "foreign_server_catalog name, foreign_server_name name, "
		   "option_name name, option_value varchar"},
    {.oid = 13528,
	.schema = INFORMATION,
	.name = "foreign_servers",
	.columns =
	    "foreign_server_catalog name, foreign_server_name name, "
	    "foreign_data_wrapper_catalog name, foreign_data_wrapper_name"
	    " name, foreign_server_type varchar, foreign_server_version "
	    "varchar, authorization_identifier name"},
    {.oid = 13537,
	.schema = INFORMATION,
	.name = "foreign_table_options",
	.columns =
	    NAMED("foreign_table") "option_name name, option_value varchar"},
    {.oid = 13541,
	.schema = INFORMATION,
	.name = "foreign_tables",
	.columns = NAMED("foreign_table") "foreign_server_catalog name, "
					  "foreign_server_name name"},
    {.oid = 13550,
	.schema = INFORMATION,
	.name = "user_mapping_options",
	.columns =
	    "authorization_identifier name, foreign_server_catalog name, "
	    "foreign_server_name name, option_name name, option_value "
	    "varchar"},
    {.oid = 13555,
	.schema = INFORMATION,
	.name = "user_mappings",
	.columns =
	    "authorization_identifier name, foreign_server_catalog name, "
	    "foreign_server_name name"},
};
GW_RELATIONS(absent);
