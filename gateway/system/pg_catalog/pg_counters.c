/* The cumulative counters as columns of views and as pg_stat_get functions. */
#include "gateway/system/pg_catalog/pg_counters.h"

#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "expr/numeric/numeric.h"
#include "gateway/session/counting.h"
#include "gateway/system/caller.h"
#include "gateway/system/skaidb/cache_use.h"

_Static_assert(CL_TALLY_KEY == SQL_OID_PKEY, "a tally's id is an OID");

/* A figure is the sum of some counters, given as bits. NEVER is for an event
 * that does not occur in skaidb. */
#define N(kind)  (1u << CL_N_##kind)
#define NEVER    0u
#define SCANS    (N(SEQ_SCANS) | N(INDEX_SCANS))
#define RETURNED (N(SEQ_ROWS) | N(INDEX_ROWS))

struct figure {
	const char *column;
	uint32_t counters, type;
};

/* The function's OID and name, the column, its counters and its type. */
#define DATABASE_FIGURES(X)                                                    \
	X(1942, db_xact_commit, "xact_commit", N(COMMITS), EX_INT8)            \
	X(1943, db_xact_rollback, "xact_rollback", N(ROLLBACKS), EX_INT8)      \
	X(2758, db_tuples_returned, "tup_returned", RETURNED, EX_INT8)         \
	X(2759, db_tuples_fetched, "tup_fetched", N(INDEX_ROWS), EX_INT8)      \
	X(2760, db_tuples_inserted, "tup_inserted", N(INSERTED), EX_INT8)      \
	X(2761, db_tuples_updated, "tup_updated", N(UPDATED), EX_INT8)         \
	X(2762, db_tuples_deleted, "tup_deleted", N(DELETED), EX_INT8)         \
	X(3070, db_conflict_all, "conflicts", NEVER, EX_INT8)                  \
	X(3150, db_temp_files, "temp_files", N(TEMP_FILES), EX_INT8)           \
	X(3151, db_temp_bytes, "temp_bytes", N(TEMP_BYTES), EX_INT8)           \
	X(3152, db_deadlocks, "deadlocks", N(DEADLOCKS), EX_INT8)              \
	X(2844, db_blk_read_time, "blk_read_time", NEVER, EX_FLOAT8)           \
	X(2845, db_blk_write_time, "blk_write_time", NEVER, EX_FLOAT8)         \
	X(6185, db_session_time, "session_time", N(SESSION_US), EX_FLOAT8)     \
	X(6186, db_active_time, "active_time", N(ACTIVE_US), EX_FLOAT8)        \
	X(6187, db_idle_in_transaction_time, "idle_in_transaction_time",       \
	    N(IDLE_IN_TXN_US), EX_FLOAT8)                                      \
	X(6188, db_sessions, "sessions", N(SESSIONS), EX_INT8)                 \
	X(6189, db_sessions_abandoned, "sessions_abandoned", N(ABANDONED),     \
	    EX_INT8)                                                           \
	X(6190, db_sessions_fatal, "sessions_fatal", N(FATAL), EX_INT8)        \
	X(6191, db_sessions_killed, "sessions_killed", N(KILLED), EX_INT8)

/* The OIDs of the function and of its xact variant, its name and counters. */
#define RELATION_FIGURES(X)                                                    \
	X(1928, 3037, numscans, SCANS)                                         \
	X(1929, 3038, tuples_returned, RETURNED)                               \
	X(1930, 3039, tuples_fetched, N(INDEX_ROWS))                           \
	X(1931, 3040, tuples_inserted, N(INSERTED))                            \
	X(1932, 3041, tuples_updated, N(UPDATED))                              \
	X(1933, 3042, tuples_deleted, N(DELETED))                              \
	X(1972, 3043, tuples_hot_updated, NEVER)

/* Durations are shown in milliseconds. */
static struct val
value_of(const struct cl_tally *t, uint32_t counters, uint32_t type)
{
	uint64_t sum = 0;

	if (!t)
		return val_null(type);
	for (unsigned i = 0; i < CL_N_KINDS; i++)
		sum += counters >> i & 1 ? t->n[i] : 0;
	if (type == EX_TIMESTAMPTZ)
		return sum ? val_int(type, gw_timestamp_of(sum))
			   : val_null(type);
	return type == EX_FLOAT8 ? val_double(type, (double)sum / 1000)
				 : val_int(type, (int64_t)sum);
}

/* The time since which all counters of a database are complete. */
static struct err *
reset_time(struct gw_session *s, struct arena *a, uint32_t id, struct val *out)
{
	const struct cl_tally *origin, *t;
	uint64_t us;

	*out = val_null(EX_TIMESTAMPTZ);
	TRY(gw_counting_read(s, a, CL_TALLY_ORIGIN, &origin));
	TRY(gw_counting_read(s, a, id, &t));
	if (!origin || !t || !origin->since)
		return NULL;
	us = t->since > origin->since ? t->since : origin->since;
	us = t->n[CL_N_RESET_US] > us ? t->n[CL_N_RESET_US] : us;
	*out = val_int(EX_TIMESTAMPTZ, gw_timestamp_of(us));
	return NULL;
}

/* ---- views ---- */

static struct err *
read_tally(
    struct gw_fill *f, uint32_t id, bool own, const struct cl_tally **out)
{
	*out = gw_counting_own(f->session, id);
	return own ? NULL : gw_counting_read(f->session, f->arena, id, out);
}

static struct err *
set_figures(struct gw_fill *f, uint32_t id, bool own, const struct figure *x)
{
	for (; x->column; x++) {
		const struct cl_tally *t;

		if (!gw_wants(f, x->column))
			continue;
		TRY(read_tally(f, id, own, &t));
		gw_set(f, x->column, value_of(t, x->counters, x->type));
	}
	return NULL;
}

/* The hidden index of a foreign key counts too. */
static struct err *
set_index_sums(struct gw_fill *f, const struct cl_table *table, bool own)
{
	const struct cl_tally *t = NULL;
	struct cl_tally sum = {0};
	const struct cl_index *x;

	if (cl_table_has_key(table)) {
		TRY(read_tally(f, sql_pkey_oid(cl_table_oid(table)), own, &t));
		if (!t)
			return NULL;
		sum = *t;
	}
	for (size_t at = 0; (x = cl_index_each(f->catalog, table->id, &at));) {
		TRY(read_tally(f, cl_index_oid(x), own, &t));
		if (!t)
			return NULL;
		cl_tally_add(&sum, t);
	}
	gw_set(f, "idx_scan", value_of(t ? &sum : NULL, SCANS, EX_INT8));
	gw_set(
	    f, "idx_tup_fetch", value_of(t ? &sum : NULL, RETURNED, EX_INT8));
	return NULL;
}

struct err *
gw_set_table_counters(struct gw_fill *f, const struct cl_table *t, bool own)
{
	static const struct figure figures[] = {{"seq_scan", SCANS, EX_INT8},
	    {"seq_tup_read", RETURNED, EX_INT8},
	    {"n_tup_ins", N(INSERTED), EX_INT8},
	    {"n_tup_upd", N(UPDATED), EX_INT8},
	    {"n_tup_del", N(DELETED), EX_INT8},
	    {"n_tup_hot_upd", NEVER, EX_INT8}, {0}};
	static const struct figure vacuums[] = {
	    {"vacuum_count", N(VACUUMS), EX_INT8},
	    {"last_vacuum", N(VACUUM_US), EX_TIMESTAMPTZ}, {0}};

	if (gw_wants(f, "idx_scan") || gw_wants(f, "idx_tup_fetch"))
		TRY(set_index_sums(f, t, own));
	if (!own)
		TRY(set_figures(f, cl_table_oid(t), own, vacuums));
	return set_figures(f, cl_table_oid(t), own, figures);
}

struct err *
gw_set_index_counters(struct gw_fill *f, uint32_t oid)
{
	static const struct figure figures[] = {{"idx_scan", SCANS, EX_INT8},
	    {"idx_tup_read", RETURNED, EX_INT8},
	    {"idx_tup_fetch", RETURNED, EX_INT8}, {0}};

	return set_figures(f, oid, false, figures);
}

static struct err *
set_reset_time(struct gw_fill *f, uint32_t id)
{
	struct val time;

	if (!gw_wants(f, "stats_reset"))
		return NULL;
	TRY(reset_time(f->session, f->arena, id, &time));
	gw_set(f, "stats_reset", time);
	return NULL;
}

#define AS_FIGURE(id, name, column, counters, type) {column, counters, type},

struct err *
gw_set_database_counters(struct gw_fill *f, uint32_t oid)
{
	static const struct figure figures[] = {DATABASE_FIGURES(AS_FIGURE){0}};

	TRY(set_reset_time(f, oid));
	return set_figures(f, oid, false, figures);
}

void
gw_set_zeros(struct gw_fill *f)
{
	const struct sql_virtual *view = &f->system->table;

	for (uint32_t i = 0; i < view->n_columns; i++) {
		uint32_t type = view->columns[i].type;

		if (type == EX_INT4 || type == EX_INT8 || type == EX_FLOAT8)
			gw_set_int(f, view->columns[i].name, 0);
	}
}

struct err *
gw_fill_idle_process(struct gw_fill *f)
{
	gw_set_zeros(f);
	TRY(set_reset_time(f, CL_TALLY_ORIGIN));
	return gw_emit(f);
}

/* The nodes do write and sync their logs, so those columns are NULL, not 0. */
struct err *
gw_fill_wal(struct gw_fill *f)
{
	const struct cl_tally *t;

	gw_set_int(f, "wal_fpi", 0);
	gw_set_int(f, "wal_buffers_full", 0);
	TRY(set_reset_time(f, CL_TALLY_ORIGIN));
	TRY(read_tally(f, CL_TALLY_WRITES, false, &t));
	gw_set(f, "wal_records", value_of(t, N(WRITES), EX_INT8));
	if (t)
		gw_set_str(f, "wal_bytes",
		    num_of_i128(f->scratch, t->n[CL_N_WRITTEN_BYTES]));
	return gw_emit(f);
}

/* ---- functions ---- */

enum scope { DATABASE, RELATION, TRANSACTION };

static bool
exists(struct gw_session *s, enum scope scope, uint32_t oid)
{
	const struct cl_catalog *c = gw_session_catalog(s);
	const struct cl_object *o = cl_relation_by_oid(c, oid & ~SQL_OID_PKEY);

	if (scope == DATABASE)
		return cl_find(c, CL_DATABASE, oid);
	return o && (cl_id_is_temp(o->id) || cl_object_database(c, o) ==
						 gw_session_info(s).database);
}

static struct err *
get_figure(const struct ex_ctx *ctx, enum scope scope, uint32_t oid,
    uint32_t counters, struct val *out)
{
	const struct cl_tally none = {0}, *t = &none;
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	if (scope == TRANSACTION)
		t = gw_counting_own(s, oid);
	else if (exists(s, scope, oid))
		TRY(gw_counting_read(s, ctx->arena, oid, &t));
	*out = value_of(t, counters, out->type);
	return NULL;
}

#define FIGURE_BODY(name, scope, counters)                                     \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return get_figure(                                             \
		    ctx, scope, (uint32_t)args[0].u.i, counters, out);         \
	}
#define AS_DATABASE_BODY(id, name, column, counters, type)                     \
	FIGURE_BODY(name, DATABASE, counters)
#define AS_RELATION_BODIES(id, own_id, name, counters)                         \
	FIGURE_BODY(name, RELATION, counters)                                  \
	FIGURE_BODY(xact_##name, TRANSACTION, counters)

DATABASE_FIGURES(AS_DATABASE_BODY)
RELATION_FIGURES(AS_RELATION_BODIES)
FIGURE_BODY(vacuum_count, RELATION, N(VACUUMS))
FIGURE_BODY(last_vacuum_time, RELATION, N(VACUUM_US))

static struct err *
get_blocks(const struct ex_ctx *ctx, uint32_t oid, bool all, struct val *out)
{
	struct gw_cache_use use = {0};
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	if (exists(s, DATABASE, oid))
		TRY(gw_cache_use_read(gw_session_stmt(s), ctx->arena, &use));
	*out = use.known ? val_int(EX_INT8, use.hits + (all ? use.misses : 0))
			 : val_null(EX_INT8);
	return NULL;
}

BODY(db_blocks_fetched)
{
	UNUSED(n);
	return get_blocks(ctx, (uint32_t)args[0].u.i, true, out);
}

BODY(db_blocks_hit)
{
	UNUSED(n);
	return get_blocks(ctx, (uint32_t)args[0].u.i, false, out);
}

BODY(zero)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	*out = value_of(&(struct cl_tally){0}, NEVER, out->type);
	return NULL;
}

BODY(get_reset_time)
{
	uint32_t id = n ? (uint32_t)args[0].u.i : CL_TALLY_ORIGIN;
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	return n && !exists(s, DATABASE, id)
		   ? NULL
		   : reset_time(s, ctx->arena, id, out);
}

BODY(reset)
{
	uint32_t oid = n ? (uint32_t)args[0].u.i : 0;
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	if (!gw_session_info(s).superuser)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for function pg_stat_reset%s",
		    n ? "_single_table_counters" : "");
	ex_set_str(out, STR(""));
	return n && !exists(s, RELATION, oid)
		   ? NULL
		   : gw_counting_reset(s, ctx->arena, oid);
}

#define AS_DATABASE_FUNCTION(id, name, column, counters, type)                 \
	FN_STABLE(id, "pg_stat_get_" #name, name, type, EX_OID),
#define AS_RELATION_FUNCTIONS(id, own_id, name, counters)                      \
	FN_STABLE(id, "pg_stat_get_" #name, name, EX_INT8, EX_OID),            \
	    FN_VOLATILE(own_id, "pg_stat_get_xact_" #name, xact_##name,        \
		EX_INT8, EX_OID),
#define ZERO(id, name, ...)                                                    \
	FN_STABLE(id, "pg_stat_get_" name, zero, __VA_ARGS__)

static const struct ex_func funcs[] = {
    FN_VOLATILE(2274, "pg_stat_reset", reset, EX_VOID),
    FN_VOLATILE(
	3776, "pg_stat_reset_single_table_counters", reset, EX_VOID, EX_OID),
    FN_STABLE(3074, "pg_stat_get_db_stat_reset_time", get_reset_time,
	EX_TIMESTAMPTZ, EX_OID),
    FN_STABLE(3075, "pg_stat_get_bgwriter_stat_reset_time", get_reset_time,
	EX_TIMESTAMPTZ),
    ZERO(2879, "dead_tuples", EX_INT8, EX_OID),
    FN_STABLE(3054, "pg_stat_get_vacuum_count", vacuum_count, EX_INT8, EX_OID),
    FN_STABLE(2781, "pg_stat_get_last_vacuum_time", last_vacuum_time,
	EX_TIMESTAMPTZ, EX_OID),
    FN_STABLE(1944, "pg_stat_get_db_blocks_fetched", db_blocks_fetched, EX_INT8,
	EX_OID),
    FN_STABLE(
	1945, "pg_stat_get_db_blocks_hit", db_blocks_hit, EX_INT8, EX_OID),
    ZERO(3055, "autovacuum_count", EX_INT8, EX_OID),
    ZERO(3065, "db_conflict_tablespace", EX_INT8, EX_OID),
    ZERO(3066, "db_conflict_lock", EX_INT8, EX_OID),
    ZERO(3067, "db_conflict_snapshot", EX_INT8, EX_OID),
    ZERO(3068, "db_conflict_bufferpin", EX_INT8, EX_OID),
    ZERO(3069, "db_conflict_startup_deadlock", EX_INT8, EX_OID),
    ZERO(2769, "bgwriter_timed_checkpoints", EX_INT8),
    ZERO(2770, "bgwriter_requested_checkpoints", EX_INT8),
    ZERO(2771, "bgwriter_buf_written_checkpoints", EX_INT8),
    ZERO(2772, "bgwriter_buf_written_clean", EX_INT8),
    ZERO(2773, "bgwriter_maxwritten_clean", EX_INT8),
    ZERO(2775, "buf_written_backend", EX_INT8),
    ZERO(2859, "buf_alloc", EX_INT8), ZERO(3063, "buf_fsync_backend", EX_INT8),
    ZERO(3160, "checkpoint_write_time", EX_FLOAT8),
    ZERO(3161, "checkpoint_sync_time", EX_FLOAT8),
    DATABASE_FIGURES(AS_DATABASE_FUNCTION)
	RELATION_FIGURES(AS_RELATION_FUNCTIONS)};
GW_FUNCTIONS(counters);
