#include "gateway/system/versions.h"

#include "gateway/system/pg_catalog/pg_counters.h"
#include "gateway/system/relation.h"

#define ADD(relation, after, columns)                                          \
	{                                                                      \
		relation, after, GW_ADD_AFTER, columns                         \
	}
#define REPLACE(relation, name, columns)                                       \
	{                                                                      \
		relation, name, GW_REPLACE, columns                            \
	}
#define DROP(relation, name)  REPLACE(relation, name, "")
#define LAST_INDEX_SCAN(view) ADD(view, "idx_scan", "last_idx_scan timestamptz")
#define NEW_PAGES(view)       ADD(view, "n_tup_hot_upd", "n_tup_newpage_upd int8")
#define COUNTERS(which)                                                        \
	ADD("pg_stat_" which "_tables", "seq_scan",                            \
	    "last_seq_scan timestamptz"),                                      \
	    LAST_INDEX_SCAN("pg_stat_" which "_tables"),                       \
	    LAST_INDEX_SCAN("pg_stat_" which "_indexes"),                      \
	    NEW_PAGES("pg_stat_" which "_tables"),                             \
	    NEW_PAGES("pg_stat_xact_" which "_tables")

static const struct gw_column_change changes_17[] = {
    DROP("element_types", "domain_default"),
    DROP("pg_attribute", "attstattarget"),
    DROP("pg_attribute", "attndims"),
    ADD("pg_attribute", "atttypmod", "attndims int2!"),
    REPLACE("pg_attribute", "attinhcount", "attinhcount int2!"),
    ADD("pg_attribute", "attcollation", "attstattarget int2"),
    {"pg_auth_members", "roleid", GW_ADD_BEFORE, "oid oid!"},
    ADD("pg_auth_members", "admin_option",
	"inherit_option bool!, set_option bool!"),
    {"pg_collation", "colliculocale", GW_RENAME,
	"colllocale text, collicurules text"},
    REPLACE("pg_constraint", "coninhcount", "coninhcount int2!"),
    ADD("pg_database", "datallowconn", "dathasloginevt bool!"),
    {"pg_database", "daticulocale", GW_RENAME,
	"datlocale text, daticurules text"},
    {"pg_hba_file_rules", "line_number", GW_ADD_BEFORE,
	"rule_number int4, file_name text"},
    {"pg_ident_file_mappings", "line_number", GW_ADD_BEFORE,
	"map_number int4, file_name text"},
    ADD("pg_prepared_statements", "parameter_types", "result_types regtype[]"),
    ADD("pg_replication_slots", "two_phase",
	"inactive_since timestamptz, conflicting bool, "
	"invalidation_reason text, failover bool, synced bool"),
    COUNTERS("all"),
    COUNTERS("sys"),
    COUNTERS("user"),
    DROP("pg_stat_bgwriter", "checkpoints_timed"),
    DROP("pg_stat_bgwriter", "checkpoints_req"),
    DROP("pg_stat_bgwriter", "checkpoint_write_time"),
    DROP("pg_stat_bgwriter", "checkpoint_sync_time"),
    DROP("pg_stat_bgwriter", "buffers_checkpoint"),
    DROP("pg_stat_bgwriter", "buffers_backend"),
    DROP("pg_stat_bgwriter", "buffers_backend_fsync"),
    ADD("pg_stat_database_conflicts", "confl_deadlock",
	"confl_active_logicalslot int8"),
    ADD("pg_stat_gssapi", "encrypted", "credentials_delegated bool"),
    ADD("pg_stat_progress_copy", "tuples_excluded", "tuples_skipped int8"),
    DROP("pg_stat_progress_vacuum", "max_dead_tuples"),
    REPLACE("pg_stat_progress_vacuum", "num_dead_tuples",
	"max_dead_tuple_bytes int8, dead_tuple_bytes int8, "
	"num_dead_item_ids int8, indexes_total int8, indexes_processed int8"),
    /* Monitors choose by the version of the server or of the extension, so the
     * old names stay. */
    ADD("pg_stat_statements", "blk_write_time",
	"shared_blk_read_time float8, shared_blk_write_time float8, "
	"local_blk_read_time float8, local_blk_write_time float8"),
    ADD("pg_stat_statements", "jit_emission_time",
	"jit_deform_count int8, jit_deform_time float8, "
	"stats_since timestamptz, minmax_stats_since timestamptz"),
    ADD("pg_stat_subscription", "subname", "worker_type text"),
    ADD("pg_stat_subscription", "pid", "leader_pid int4"),
    DROP("pg_statistic_ext", "stxstattarget"),
    ADD("pg_statistic_ext", "stxkeys", "stxstattarget int2"),
    ADD("pg_stats", "elem_count_histogram",
	"range_length_histogram anyarray, range_empty_frac float4, "
	"range_bounds_histogram anyarray"),
    REPLACE("pg_subscription", "substream", "substream char!"),
    ADD("pg_subscription", "subdisableonerr",
	"subpasswordrequired bool!, subrunasowner bool!, subfailover bool!"),
    ADD("pg_subscription", "subpublications", "suborigin text"),
    {NULL, NULL, GW_REPLACE, NULL},
};

#define VACUUM_TIMES(which)                                                    \
	ADD("pg_stat_" which "_tables", "autoanalyze_count",                   \
	    "total_vacuum_time float8, total_autovacuum_time float8, "         \
	    "total_analyze_time float8, total_autoanalyze_time float8")

static const struct gw_column_change changes_18[] = {
    DROP("pg_attribute", "attcacheoff"),
    REPLACE("pg_backend_memory_contexts", "parent", "type text"),
    ADD("pg_backend_memory_contexts", "level", "path int4[]"),
    ADD("pg_class", "relallvisible", "relallfrozen int4!"),
    ADD("pg_constraint", "condeferred", "conenforced bool!"),
    ADD("pg_constraint", "connoinherit", "conperiod bool!"),
    ADD("pg_publication", "pubviaroot", "pubgencols char!"),
    ADD("pg_replication_slots", "two_phase", "two_phase_at pg_lsn"),
    VACUUM_TIMES("all"),
    VACUUM_TIMES("sys"),
    VACUUM_TIMES("user"),
    ADD("pg_stat_checkpointer", "num_requested", "num_done int8"),
    ADD("pg_stat_checkpointer", "buffers_written", "slru_written int8"),
    ADD("pg_stat_database", "sessions_killed",
	"parallel_workers_to_launch int8!, parallel_workers_launched int8!"),
    ADD("pg_stat_io", "reads", "read_bytes numeric"),
    ADD("pg_stat_io", "writes", "write_bytes numeric"),
    ADD("pg_stat_io", "extends", "extend_bytes numeric"),
    DROP("pg_stat_io", "op_bytes"),
    ADD("pg_stat_progress_analyze", "current_child_table_relid",
	"delay_time float8"),
    ADD("pg_stat_progress_vacuum", "indexes_processed", "delay_time float8"),
    ADD("pg_stat_statements", "wal_bytes", "wal_buffers_full int8!"),
    ADD("pg_stat_statements", "jit_deform_time",
	"parallel_workers_to_launch int8!, parallel_workers_launched int8!"),
    ADD("pg_stat_subscription_stats", "sync_error_count",
	"confl_insert_exists int8, confl_update_origin_differs int8, "
	"confl_update_exists int8, confl_update_missing int8, "
	"confl_delete_origin_differs int8, confl_delete_missing int8, "
	"confl_multiple_unique_conflicts int8"),
    DROP("pg_stat_wal", "wal_write"),
    DROP("pg_stat_wal", "wal_sync"),
    DROP("pg_stat_wal", "wal_write_time"),
    DROP("pg_stat_wal", "wal_sync_time"),
    {NULL, NULL, GW_REPLACE, NULL},
};

const struct gw_column_change *
gw_column_change(uint32_t version, const char *relation, const char *column)
{
	const struct gw_column_change *c =
	    version == 17 ? changes_17 : changes_18;

	while (c->relation && (strcmp(c->relation, relation) != 0 ||
				  strcmp(c->column, column) != 0))
		c++;
	return c->relation ? c : NULL;
}

/* Like pg_stat_bgwriter, they are about processes that a cluster lacks. */
static const struct gw_relation relations[] = {
    {.oid = 12901,
	.name = "pg_stat_checkpointer",
	.columns = "num_timed int8, num_requested int8, restartpoints_timed "
		   "int8, restartpoints_req int8, restartpoints_done int8, "
		   "write_time float8, sync_time float8, buffers_written int8, "
		   "stats_reset timestamptz",
	.fill = gw_fill_idle_process,
	.rows = 1,
	.since = 17},
    {.oid = 12905,
	.name = "pg_stat_io",
	.columns = "backend_type text, object text, context text, reads int8, "
		   "read_time float8, writes int8, write_time float8, "
		   "writebacks int8, writeback_time float8, extends int8, "
		   "extend_time float8, op_bytes int8, hits int8, evictions "
		   "int8, reuses int8, fsyncs int8, fsync_time float8, "
		   "stats_reset timestamptz",
	.since = 17},
    {.oid = 12910,
	.name = "pg_aios",
	.columns = "pid int4, io_id int4, io_generation int8, state text, "
		   "operation text, off int8, length int8, target text, "
		   "handle_data_len int2, raw_result int4, result text, "
		   "target_desc text, f_sync bool, f_localmem bool, "
		   "f_buffered bool",
	.since = 18},
};
GW_RELATIONS(versions);
