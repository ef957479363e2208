/* The functions of the extension pgstattuple. Figures about pages, which tables
 * do not have here, are NULL. */
#include "base/guard.h"
#include "cluster/key.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "expr/record/record.h"
#include "gateway/kv/committed.h"
#include "gateway/kv/source_large.h"
#include "gateway/system/caller.h"
#include "gateway/system/pg_catalog/class.h"

#define FN_PG_RELATION_SIZE 2325
#define FN_APPROX           2160102

struct measure {
	int64_t rows, bytes;
};

static struct err *
add_row(void *arg, struct arena *a, const struct sql_row *row)
{
	struct measure *m = arg;

	UNUSED(a);
	m->rows++;
	m->bytes +=
	    (int64_t)(CL_KEY_PREFIX + row->key.len + row->vals->u.s.len);
	return NULL;
}

static struct err *
check_target(const struct ex_ctx *ctx, uint32_t oid)
{
	struct gw_pg_class relation = {0};
	const struct cl_object *o;
	struct gw_caller call;

	TRY(gw_caller_of(ctx, &call));
	if (!gw_class_by_oid(&call.env, oid, &relation))
		return ERR(ctx->arena, ERRCODE_UNDEFINED_TABLE,
		    "could not open relation with OID %u", oid);
	o = cl_relation_by_oid(call.catalog, oid);
	if (!o || o->kind != CL_TABLE || cl_id_is_temp(o->id) ||
	    o->u.table.partitioning.strategy || o->u.table.series.window_us)
		return err_detail(ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				      "cannot get tuple-level statistics for "
				      "relation \"%.*s\"",
				      STR_FMT(relation.name)),
		    "Only ordinary tables, partitions and materialized views "
		    "have them.");
	if (cl_role_has_privileges_in(call.catalog, call.env.database,
		call.env.role, o->u.table.owner) ||
	    cl_role_has_privileges_of(
		call.catalog, call.env.role, CL_ROLE_STAT_SCAN_TABLES))
		return NULL;
	return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for table %.*s", STR_FMT(relation.name));
}

static struct err *
measure_rows(
    struct gw_stmt *s, struct arena *a, uint32_t oid, struct measure *m)
{
	/* Requests in flight must not be abandoned. */
	struct guard_frame *guard = guard_suspend();
	struct gw_committed read;
	const struct cl_object *o;
	struct err *e;

	gw_committed_open(&read, s, a);
	o = cl_relation_by_oid(read.stmt.catalog, oid);
	if (o)
		e = gw_committed_scan(&read,
		    (struct sql_scan_req){
			.table = &o->u.table, .columns = gw_stored_row},
		    0, add_row, m);
	else
		e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the table is not committed");
	gw_committed_close(&read);
	gw_stmt_progress(s);
	guard_resume(guard);
	return e;
}

BODY(table_stats)
{
	const struct ex_func *f = ctx->call->u.func;
	struct val *fields = NEW_N(ctx->arena, struct val, f->columns.n);
	struct val table = args[0], *next = fields + 1;
	struct measure m = {0};
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (table.type == EX_TEXT)
		TRY(ex_in(ctx->arena, ctx->env, EX_REGCLASS, -1, args[0].u.s,
		    &table));
	TRY(check_target(ctx, (uint32_t)table.u.i));
	TRY(measure_rows(
	    gw_session_stmt(s), ctx->arena, (uint32_t)table.u.i, &m));
	for (uint32_t i = 0; i < f->columns.n; i++)
		fields[i] = val_null(f->columns.fields[i].type);
	TRY(ex_func(FN_PG_RELATION_SIZE)->fn(ctx, &table, 1, fields));
	if (f->id == FN_APPROX)
		ex_set_double(next++, 100);
	ex_set_int(&next[0], m.rows);
	ex_set_int(&next[1], m.bytes);
	return ex_record_make(
	    ctx->arena, EX_RECORD, &f->columns, fields, f->columns.n, out);
}

#define COUNT(name)                                                            \
	{                                                                      \
		name, EX_INT8, -1                                              \
	}
#define SHARE(name)                                                            \
	{                                                                      \
		name, EX_FLOAT8, -1                                            \
	}
#define FIGURES(prefix)                                                        \
	COUNT(prefix "tuple_count"), COUNT(prefix "tuple_len"),                \
	    SHARE(prefix "tuple_percent"), COUNT("dead_tuple_count"),          \
	    COUNT("dead_tuple_len"), SHARE("dead_tuple_percent"),              \
	    COUNT(prefix "free_space"), SHARE(prefix "free_percent")
#define STATS(id, name, type, argument)                                        \
	FN_HEAD(id, "pgstattuple." name, EX_RECORD, type),                     \
	    .fn = table_stats, .strict = true, .wants_call = true,             \
	    .volatility = EX_VOLATILE, FN_NAMES(argument)

static const struct ex_func funcs[] = {
    {STATS(2160100, "pgstattuple", EX_TEXT, "relname"),
	FN_COLUMNS(COUNT("table_len"), FIGURES(""))},
    {STATS(2160101, "pgstattuple", EX_REGCLASS, "reloid"),
	FN_COLUMNS(COUNT("table_len"), FIGURES(""))},
    {STATS(FN_APPROX, "pgstattuple_approx", EX_REGCLASS, "reloid"),
	FN_COLUMNS(
	    COUNT("table_len"), SHARE("scanned_percent"), FIGURES("approx_"))},
};
GW_FUNCTIONS(pgstattuple);
