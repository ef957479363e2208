/* The statistics views of relations and of server processes. The counters of
 * blocks are NULL, and the views of features that skaidb lacks are empty. */
#include "expr/scalar/system_types.h"
#include "gateway/system/caller.h"
#include "gateway/system/functions/sizes.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/pg_counters.h"
#include "gateway/system/pg_catalog/pg_stats.h"

static void
set_relation(struct gw_fill *f, uint32_t oid, uint32_t schema, struct str name)
{
	gw_set_int(f, "relid", oid);
	gw_set_str(f, "schemaname", sql_schema_name(f->catalog, schema));
	gw_set_str(f, "relname", name);
}

static struct err *
emit_table(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind != 'r' || !c->object)
		return NULL;
	set_relation(f, c->oid, c->schema, c->name);
	return gw_emit(f);
}

static struct err *
emit_table_rows(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint64_t rows, bytes;

	if (c->kind != 'r' || !c->object)
		return NULL;
	TRY(gw_set_table_counters(f, c->table, false));
	gw_set_int(f, "n_dead_tup", 0);
	gw_set_int(f, "autovacuum_count", 0);
	if (gw_wants(f, "n_live_tup")) {
		gw_relation_estimate(f->session, c->object, &rows, &bytes);
		gw_set_int(f, "n_live_tup", (int64_t)rows);
	}
	return emit_table(f, c);
}

static struct err *
emit_analyzed(struct gw_fill *f, const struct cl_object *o,
    const struct cl_analysis *latest)
{
	struct gw_pg_class c;

	if (!gw_class_by_oid(f->env, cl_object_oid(o), &c) || c.kind != 'r')
		return NULL;
	if (!latest)
		return emit_table_rows(f, &c);
	gw_set_int(f, "n_mod_since_analyze", (int64_t)latest->changes);
	if (latest->manual_us)
		gw_set_int(
		    f, "last_analyze", gw_timestamp_of(latest->manual_us));
	if (latest->automatic_us)
		gw_set_int(f, "last_autoanalyze",
		    gw_timestamp_of(latest->automatic_us));
	gw_set_int(f, "analyze_count", latest->manual_count);
	gw_set_int(f, "autoanalyze_count", latest->automatic_count);
	return emit_table_rows(f, &c);
}

static struct err *
emit_one_analyzed(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind != 'r' || !c->object)
		return NULL;
	return emit_analyzed(f, c->object,
	    gw_analyses_of(
		gw_session_stmt(f->session), f->scratch, &c->table, 1));
}

/* A partitioned index is never scanned itself, and would look unused. */
static bool
is_stored_index(const struct gw_pg_class *c)
{
	return c->kind == 'i' && c->table && !c->table->partitioning.strategy;
}

static struct err *
emit_index(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (!is_stored_index(c))
		return NULL;
	set_relation(f, cl_table_oid(c->table), c->schema, c->table->name);
	gw_set_int(f, "indexrelid", c->oid);
	gw_set_str(f, "indexrelname", c->name);
	return gw_emit(f);
}

static struct err *
emit_own_counts(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind == 'r' && c->object)
		TRY(gw_set_table_counters(f, c->table, true));
	return emit_table(f, c);
}

static struct err *
emit_index_counts(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (is_stored_index(c))
		TRY(gw_set_index_counters(f, c->oid));
	return emit_index(f, c);
}

static struct err *
emit_sequence(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind != 'S')
		return NULL;
	set_relation(f, c->oid, c->schema, c->name);
	return gw_emit(f);
}

static struct err *
fill_tables(struct gw_fill *f)
{
	return gw_each_class(f, "relid", emit_table);
}

static struct err *
fill_table_rows(struct gw_fill *f)
{
	struct gw_candidates all;

	if (!gw_wants(f, "n_mod_since_analyze") &&
	    !gw_wants(f, "last_analyze") && !gw_wants(f, "last_autoanalyze") &&
	    !gw_wants(f, "analyze_count") && !gw_wants(f, "autoanalyze_count"))
		return gw_each_class(f, "relid", emit_table_rows);
	if (f->key)
		return gw_each_class(f, "relid", emit_one_analyzed);
	all = gw_in_database(f);
	return gw_each_analysis(f, &all, emit_analyzed);
}

static struct err *
fill_indexes(struct gw_fill *f)
{
	return gw_each_class(f, "indexrelid", emit_index);
}

static struct err *
fill_sequences(struct gw_fill *f)
{
	return gw_each_class(f, "relid", emit_sequence);
}

static struct err *
fill_own_counts(struct gw_fill *f)
{
	return gw_each_class(f, "relid", emit_own_counts);
}

static struct err *
fill_index_counts(struct gw_fill *f)
{
	return gw_each_class(f, "indexrelid", emit_index_counts);
}

static const char table_columns[] =
    "relid oid*, schemaname name@, relname name*, "
    "seq_scan int8, seq_tup_read int8, idx_scan int8, "
    "idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, "
    "n_tup_del int8, n_tup_hot_upd int8, n_live_tup int8, "
    "n_dead_tup int8, n_mod_since_analyze int8, "
    "n_ins_since_vacuum int8, last_vacuum timestamptz, "
    "last_autovacuum timestamptz, last_analyze timestamptz, "
    "last_autoanalyze timestamptz, vacuum_count int8, "
    "autovacuum_count int8, analyze_count int8, "
    "autoanalyze_count int8";
static const char xact_columns[] =
    "relid oid*, schemaname name@, relname name*, "
    "seq_scan int8, seq_tup_read int8, idx_scan int8, "
    "idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, "
    "n_tup_del int8, n_tup_hot_upd int8";
static const char table_io_columns[] =
    "relid oid*, schemaname name@, relname name*, "
    "heap_blks_read int8, heap_blks_hit int8, "
    "idx_blks_read int8, idx_blks_hit int8, "
    "toast_blks_read int8, toast_blks_hit int8, "
    "tidx_blks_read int8, tidx_blks_hit int8";
static const char index_columns[] =
    "relid oid, indexrelid oid*, schemaname name@, "
    "relname name, indexrelname name, idx_scan int8, "
    "idx_tup_read int8, idx_tup_fetch int8";
static const char index_io_columns[] =
    "relid oid, indexrelid oid*, schemaname name@, "
    "relname name, indexrelname name, idx_blks_read int8, "
    "idx_blks_hit int8";
static const char sequence_io_columns[] =
    "relid oid*, schemaname name@, relname name*, "
    "blks_read int8, blks_hit int8";

#define VIEW(oid_, name_, fill_, columns_)                                     \
	{                                                                      \
		.oid = oid_, .name = name_, .fill = fill_, .columns = columns_ \
	}

static const struct gw_relation relations[] = {
    VIEW(12142, "pg_stat_all_tables", fill_table_rows, table_columns),
    VIEW(12152, "pg_stat_sys_tables", NULL, table_columns),
    VIEW(12161, "pg_stat_user_tables", fill_table_rows, table_columns),
    VIEW(12147, "pg_stat_xact_all_tables", fill_own_counts, xact_columns),
    VIEW(12157, "pg_stat_xact_sys_tables", NULL, xact_columns),
    VIEW(12166, "pg_stat_xact_user_tables", fill_own_counts, xact_columns),
    VIEW(12170, "pg_statio_all_tables", fill_tables, table_io_columns),
    VIEW(12175, "pg_statio_sys_tables", NULL, table_io_columns),
    VIEW(12179, "pg_statio_user_tables", fill_tables, table_io_columns),
    VIEW(12183, "pg_stat_all_indexes", fill_index_counts, index_columns),
    VIEW(12188, "pg_stat_sys_indexes", NULL, index_columns),
    VIEW(12192, "pg_stat_user_indexes", fill_index_counts, index_columns),
    VIEW(12196, "pg_statio_all_indexes", fill_indexes, index_io_columns),
    VIEW(12201, "pg_statio_sys_indexes", NULL, index_io_columns),
    VIEW(12205, "pg_statio_user_indexes", fill_indexes, index_io_columns),
    VIEW(12209, "pg_statio_all_sequences", fill_sequences, sequence_io_columns),
    VIEW(12214, "pg_statio_sys_sequences", NULL, sequence_io_columns),
    VIEW(
	12218, "pg_statio_user_sequences", fill_sequences, sequence_io_columns),
    VIEW(12285, "pg_stat_archiver", gw_fill_idle_process,
	"archived_count int8, last_archived_wal text, "
	"last_archived_time timestamptz, failed_count int8, "
	"last_failed_wal text, last_failed_time timestamptz, "
	"stats_reset timestamptz"),
    VIEW(12289, "pg_stat_bgwriter", gw_fill_idle_process,
	"checkpoints_timed int8, checkpoints_req int8, "
	"checkpoint_write_time float8, "
	"checkpoint_sync_time float8, buffers_checkpoint int8, "
	"buffers_clean int8, maxwritten_clean int8, "
	"buffers_backend int8, buffers_backend_fsync int8, "
	"buffers_alloc int8, stats_reset timestamptz"),
    VIEW(12293, "pg_stat_wal", gw_fill_wal,
	"wal_records int8, wal_fpi int8, wal_bytes numeric, "
	"wal_buffers_full int8, wal_write int8, wal_sync int8, "
	"wal_write_time float8, wal_sync_time float8, "
	"stats_reset timestamptz"),
    VIEW(12240, "pg_stat_recovery_prefetch", gw_fill_idle_process,
	"stats_reset timestamptz, prefetch int8, hit int8, "
	"skip_init int8, skip_new int8, skip_fpw int8, "
	"skip_rep int8, wal_distance int4, block_distance int4, "
	"io_depth int4"),
    VIEW(12232, "pg_stat_slru", NULL,
	"name text, blks_zeroed int8, blks_hit int8, "
	"blks_read int8, blks_written int8, blks_exists int8, "
	"flushes int8, truncates int8, stats_reset timestamptz"),
    VIEW(12236, "pg_stat_wal_receiver", NULL,
	"pid int4, status text, receive_start_lsn pg_lsn, "
	"receive_start_tli int4, written_lsn pg_lsn, "
	"flushed_lsn pg_lsn, received_tli int4, "
	"last_msg_send_time timestamptz, "
	"last_msg_receipt_time timestamptz, "
	"latest_end_lsn pg_lsn, latest_end_time timestamptz, "
	"slot_name text, sender_host text, sender_port int4, "
	"conninfo text"),
    VIEW(12275, "pg_stat_user_functions", NULL,
	"funcid oid, schemaname name, funcname name, calls int8, "
	"total_time float8, self_time float8"),
    VIEW(12280, "pg_stat_xact_user_functions", NULL,
	"funcid oid, schemaname name, funcname name, calls int8, "
	"total_time float8, self_time float8"),
    VIEW(12297, "pg_stat_progress_analyze", NULL,
	"pid int4, datid oid, datname name, relid oid, "
	"phase text, sample_blks_total int8, "
	"sample_blks_scanned int8, ext_stats_total int8, "
	"ext_stats_computed int8, child_tables_total int8, "
	"child_tables_done int8, current_child_table_relid oid"),
    VIEW(12302, "pg_stat_progress_vacuum", NULL,
	"pid int4, datid oid, datname name, relid oid, "
	"phase text, heap_blks_total int8, "
	"heap_blks_scanned int8, heap_blks_vacuumed int8, "
	"index_vacuum_count int8, max_dead_tuples int8, "
	"num_dead_tuples int8"),
};
GW_RELATIONS(statistics);

BODY(unknown)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	out->null = true;
	return NULL;
}

/* A gateway has no log files, and its temporary files have no names. */
SET_OPEN(no_files_open)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	*state = NULL;
	return NULL;
}

SET_NEXT(no_files_next)
{
	UNUSED(ctx);
	UNUSED(state);
	UNUSED(out);
	*done = true;
	return NULL;
}

static const struct ex_set no_files = {no_files_open, no_files_next, NULL};

#define FILE_COLUMNS                                                           \
	.set = &no_files, .strict = true, .volatility = EX_VOLATILE,           \
	FN_COLUMNS({"name", EX_TEXT, -1}, {"size", EX_INT8, -1},               \
	    {"modification", EX_TIMESTAMPTZ, -1})
#define COUNTER(id, name)                                                      \
	FN_STABLE(id, "pg_stat_get_" name, unknown, EX_INT8, EX_OID)
#define MOMENT(id, name)                                                       \
	FN_STABLE(id, "pg_stat_get_" name, unknown, EX_TIMESTAMPTZ, EX_OID)

static const struct ex_func funcs[] = {
    COUNTER(1934, "blocks_fetched"),
    COUNTER(1935, "blocks_hit"),
    COUNTER(5053, "ins_since_vacuum"),
    COUNTER(3044, "xact_blocks_fetched"),
    COUNTER(3045, "xact_blocks_hit"),
    COUNTER(2978, "function_calls"),
    FN_STABLE(
	2979, "pg_stat_get_function_total_time", unknown, EX_FLOAT8, EX_OID),
    FN_STABLE(
	2980, "pg_stat_get_function_self_time", unknown, EX_FLOAT8, EX_OID),
    COUNTER(3426, "db_checksum_failures"),
    MOMENT(3428, "db_checksum_last_failure"),
    MOMENT(2782, "last_autovacuum_time"),
    FN_VOLATILE(3800, "pg_current_logfile", unknown, EX_TEXT),
    FN_VOLATILE(3801, "pg_current_logfile", unknown, EX_TEXT, EX_TEXT),
    {FN_HEAD(3353, "pg_ls_logdir", EX_RECORD), FILE_COLUMNS},
    {FN_HEAD(3354, "pg_ls_waldir", EX_RECORD), FILE_COLUMNS},
    {FN_HEAD(5031, "pg_ls_archive_statusdir", EX_RECORD), FILE_COLUMNS},
    {FN_HEAD(5029, "pg_ls_tmpdir", EX_RECORD), FILE_COLUMNS},
    {FN_HEAD(5030, "pg_ls_tmpdir", EX_RECORD, EX_OID), FILE_COLUMNS},
};
GW_FUNCTIONS(statistics);
