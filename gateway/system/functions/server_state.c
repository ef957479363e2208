/* What monitoring tools ask about a PostgreSQL server's log and control file.
 * A cluster has no single log, so its position is that of logical replication.
 */
#include "cluster/site.h"
#include "expr/record/record.h"
#include "expr/scalar/system_types.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/lag.h"
#include "gateway/replication/sender.h"
#include "gateway/session/activity.h"
#include "gateway/system/caller.h"

#define FN_CONTROL_SYSTEM 3441u
/* Those of PostgreSQL 15. */
#define CONTROL_VERSION 1300
#define CATALOG_VERSION 202209061

BODY(current_lsn)
{
	uint64_t lsn;
	struct gw_session *s;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (ctx->env->standby)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"recovery is in progress"),
		    "WAL control functions cannot be executed during "
		    "recovery.");
	TRY(gw_snapshots_check(
	    gw_session_worker(s), ctx->arena, "pg_current_wal_lsn()"));
	TRY(gw_current_lsn(gw_session_stmt(s), ctx->arena, &lsn));
	*out = gw_lag_lsn(ctx->env, ctx->arena, 0, lsn);
	return NULL;
}

BODY(replay_paused)
{
	struct gw_caller call;
	bool paused;

	UNUSED(args);
	UNUSED(n);
	if (!ctx->env || !ctx->env->standby)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"recovery is not in progress"),
		    "Recovery control functions can only be executed during "
		    "recovery.");
	TRY(gw_caller_of(ctx, &call));
	paused =
	    cl_site_of(gw_catalog_now(gw_session_worker(call.session)->catalog))
		->paused;
	*out = out->type == EX_BOOL
		   ? val_bool(paused)
		   : val_str(EX_TEXT, str_c(paused ? "paused" : "not paused"));
	return NULL;
}

BODY(control_system)
{
	struct val fields[] = {val_int(EX_INT4, CONTROL_VERSION),
	    val_int(EX_INT4, CATALOG_VERSION), val_null(EX_INT8),
	    val_null(EX_TIMESTAMPTZ)};
	const struct cl_cluster *cluster;
	struct gw_caller call;
	struct cur id;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	cluster = cl_catalog_cluster(call.catalog);
	id = cur_of(str_of(cluster->id, sizeof cluster->id));
	ex_set_int(&fields[2], (int64_t)(cur_be64(&id) >> 1));
	return ex_record_make(ctx->arena, EX_RECORD,
	    &ex_func(FN_CONTROL_SYSTEM)->columns, fields, 4, out);
}

/* No multixact is ever assigned, so the next id is always 1. */
BODY(multixact_age)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out,
	    args[0].u.i ? (int32_t)(1 - (uint32_t)args[0].u.i) : INT32_MAX);
	return NULL;
}

BODY(system_user)
{
	struct gw_session *s;
	const char *name;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	name = gw_session_system_user(s);
	*out = name ? val_str(EX_TEXT, str_c(name)) : val_null(EX_TEXT);
	return NULL;
}

/* A subscription's statements are no client's. */
BODY(current_query)
{
	struct gw_caller call;
	struct str text;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	text = gw_activity_lent_query(call.session);
	if (text.p && !gw_session_info(call.session).applies)
		ex_set_str(out, arena_str(ctx->arena, text));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(2849, "pg_current_wal_lsn", current_lsn, EX_PG_LSN),
    FN_VOLATILE(2852, "pg_current_wal_insert_lsn", current_lsn, EX_PG_LSN),
    FN_VOLATILE(3330, "pg_current_wal_flush_lsn", current_lsn, EX_PG_LSN),
    FN_VOLATILE(3073, "pg_is_wal_replay_paused", replay_paused, EX_BOOL),
    FN_VOLATILE(1137, "pg_get_wal_replay_pause_state", replay_paused, EX_TEXT),
    {FN_HEAD(FN_CONTROL_SYSTEM, "pg_control_system", EX_RECORD),
	.fn = control_system, .strict = true, .volatility = EX_VOLATILE,
	FN_COLUMNS({"pg_control_version", EX_INT4, -1},
	    {"catalog_version_no", EX_INT4, -1},
	    {"system_identifier", EX_INT8, -1},
	    {"pg_control_last_modified", EX_TIMESTAMPTZ, -1})},
    FN_STABLE(3939, "mxid_age", multixact_age, EX_INT4, EX_XID),
    FN_STABLE(6311, "system_user", system_user, EX_TEXT),
    FN_VOLATILE(817, "current_query", current_query, EX_TEXT),
};
GW_FUNCTIONS(server_state);

static struct err *
fill_config(struct gw_fill *f)
{
	gw_set_text(f, "name", "VERSION");
	gw_set_str(f, "setting", f->env->ex->version);
	return gw_emit(f);
}

static const struct gw_relation relations[] = {
    {.oid = 12130,
	.name = "pg_config",
	.columns = "name text, setting text",
	.fill = fill_config,
	.rows = 1,
	.restricted = true},
};
GW_RELATIONS(server_state);
