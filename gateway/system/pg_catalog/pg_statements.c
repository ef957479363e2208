/* pg_stat_statements: the views and functions of PostgreSQL's extension. */
#include "cluster/roles.h"
#include "gateway/stats/statement_stats.h"
#include "gateway/system/caller.h"

/* In the order of PostgreSQL 15. Planning is part of the execution time here,
 * and there are no shared buffers, no WAL of a statement and no JIT. */
/* clang-format off */
#define COLUMNS(FIRST, X)                                                      \
	FIRST(userid, oid) X(dbid, oid) X(toplevel, bool) X(queryid, int8)     \
	X(query, text) X(plans, int8) X(total_plan_time, float8)               \
	X(min_plan_time, float8) X(max_plan_time, float8)                      \
	X(mean_plan_time, float8) X(stddev_plan_time, float8) X(calls, int8)   \
	X(total_exec_time, float8) X(min_exec_time, float8)                    \
	X(max_exec_time, float8) X(mean_exec_time, float8)                     \
	X(stddev_exec_time, float8) X(rows, int8) X(shared_blks_hit, int8)     \
	X(shared_blks_read, int8) X(shared_blks_dirtied, int8)                 \
	X(shared_blks_written, int8) X(local_blks_hit, int8)                   \
	X(local_blks_read, int8) X(local_blks_dirtied, int8)                   \
	X(local_blks_written, int8) X(temp_blks_read, int8)                    \
	X(temp_blks_written, int8) X(blk_read_time, float8)                    \
	X(blk_write_time, float8) X(temp_blk_read_time, float8)                \
	X(temp_blk_write_time, float8) X(wal_records, int8) X(wal_fpi, int8)   \
	X(wal_bytes, numeric) X(jit_functions, int8)                           \
	X(jit_generation_time, float8) X(jit_inlining_count, int8)             \
	X(jit_inlining_time, float8) X(jit_optimization_count, int8)           \
	X(jit_optimization_time, float8) X(jit_emission_count, int8)           \
	X(jit_emission_time, float8)
/* clang-format on */

#define TYPE_oid             EX_OID
#define TYPE_bool            EX_BOOL
#define TYPE_int8            EX_INT8
#define TYPE_text            EX_TEXT
#define TYPE_float8          EX_FLOAT8
#define TYPE_numeric         EX_NUMERIC
#define AS_INDEX(name, type) AT_##name,
#define AS_FIELD(name, type) {#name, TYPE_##type, -1},
#define AS_FIRST(name, type) #name " " #type
#define AS_NEXT(name, type)  ", " #name " " #type

enum { COLUMNS(AS_INDEX, AS_INDEX) N_COLUMNS };
static const struct ex_field fields[] = {COLUMNS(AS_FIELD, AS_FIELD)};

struct reading {
	struct cl_statements all;
	uint32_t role;
	bool sees_all, texts;
	uint32_t next;
};

static struct err *
reading_start(
    struct reading *r, struct gw_session *s, struct arena *a, bool texts)
{
	*r = (struct reading){.role = gw_session_info(s).role,
	    .sees_all = cl_role_has_privileges_of(
		gw_worker_catalog(gw_session_worker(s)),
		gw_session_info(s).role, CL_ROLE_READ_ALL_STATS),
	    .texts = texts};
	return gw_statement_stats_collect(s, a,
	    texts ? GW_STATEMENTS_TEXTS : GW_STATEMENTS_COUNTERS, &r->all);
}

static struct val
milliseconds(double us)
{
	return val_double(EX_FLOAT8, us / 1000);
}

static struct err *
next_row(struct reading *r, struct arena *a, struct val *row)
{
	const struct cl_statement_stats *x = &r->all.items[r->next++];
	bool visible = x->role == r->role || r->sees_all;

	for (size_t i = 0; i < N_COLUMNS; i++)
		row[i] = fields[i].type == EX_FLOAT8 ? milliseconds(0)
						     : val_int(EX_INT8, 0);
	row[AT_userid] = val_int(EX_OID, x->role);
	row[AT_dbid] = val_int(EX_OID, x->database);
	row[AT_toplevel] = val_bool(true);
	row[AT_queryid] = visible ? val_int(EX_INT8, (int64_t)x->query_id)
				  : val_null(EX_INT8);
	row[AT_query] = val_str(
	    EX_TEXT, visible ? x->query : STR("<insufficient privilege>"));
	row[AT_query].null = !r->texts;
	row[AT_calls] = val_int(EX_INT8, (int64_t)x->calls);
	row[AT_total_exec_time] = milliseconds((double)x->total_us);
	row[AT_min_exec_time] = milliseconds((double)x->min_us);
	row[AT_max_exec_time] = milliseconds((double)x->max_us);
	row[AT_mean_exec_time] =
	    milliseconds((double)x->total_us / (double)x->calls);
	row[AT_stddev_exec_time] =
	    milliseconds(gw_statement_stats_deviation(x));
	row[AT_rows] = val_int(EX_INT8, (int64_t)x->rows);
	return ex_in(
	    a, &ex_env_default, EX_NUMERIC, -1, STR("0"), &row[AT_wal_bytes]);
}

static struct err *
fill_statements(struct gw_fill *f)
{
	static const char *const of_17[] = {"shared_blk_read_time",
	    "shared_blk_write_time", "local_blk_read_time",
	    "local_blk_write_time", "jit_deform_count", "jit_deform_time"};
	struct reading r;

	TRY(reading_start(&r, f->session, f->arena, gw_wants(f, "query")));
	while (r.next < r.all.n_items) {
		struct val row[N_COLUMNS];

		TRY(next_row(&r, f->scratch, row));
		for (size_t i = 0; i < N_COLUMNS; i++)
			gw_set(f, fields[i].name, row[i]);
		for (size_t i = 0; i < sizeof of_17 / sizeof *of_17; i++)
			gw_set_int(f, of_17[i], 0);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_info(struct gw_fill *f)
{
	struct cl_statements all;

	TRY(gw_statement_stats_collect(
	    f->session, f->arena, GW_STATEMENTS_INFO, &all));
	gw_set_int(f, "dealloc", (int64_t)all.evicted);
	if (all.started)
		gw_set_int(f, "stats_reset",
		    gw_timestamp_of(all.reset ? all.reset : all.started));
	return gw_emit(f);
}

static const struct gw_relation relations[] = {
    {.oid = 15770,
	.name = "pg_stat_statements",
	.columns = COLUMNS(AS_FIRST, AS_NEXT),
	.fill = fill_statements},
    {.oid = 15771,
	.name = "pg_stat_statements_info",
	.columns = "dealloc int8, stats_reset timestamptz",
	.fill = fill_info,
	.rows = 1},
};
GW_RELATIONS(statements);

SET_OPEN(statements_open)
{
	struct reading *r = NEW(ctx->arena, struct reading);
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	*state = r;
	return reading_start(r, s, ctx->arena, args[0].u.b);
}

SET_NEXT(statements_next)
{
	struct reading *r = state;

	*done = r->next == r->all.n_items;
	return *done ? NULL : next_row(r, ctx->arena, out);
}

static const struct ex_set statements = {
    statements_open, statements_next, NULL};

BODY(reset)
{
	struct cl_statements_reset which = {.role = (uint32_t)args[0].u.i,
	    .database = (uint32_t)args[1].u.i,
	    .query_id = (uint64_t)args[2].u.i};
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (!gw_session_info(s).superuser)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for function pg_stat_statements_reset");
	ex_set_str(out, STR(""));
	return gw_statement_stats_reset(s, ctx->arena, &which);
}

static const struct ex_func funcs[] = {
    {FN_HEAD(1477000, "pg_stat_statements", EX_RECORD, EX_BOOL),
	.set = &statements, .strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("showtext"), .columns = {N_COLUMNS, fields, NULL}},
    {FN_HEAD(
	 1477001, "pg_stat_statements_reset", EX_VOID, EX_OID, EX_OID, EX_INT8),
	.fn = reset, .strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("userid", "dbid", "queryid"), FN_DEFAULTS("0", "0", "0")},
};
GW_FUNCTIONS(statements);
