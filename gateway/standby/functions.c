/* PostgreSQL's functions that control and show a recovery. */
#include "cluster/site.h"
#include "expr/scalar/lsn.h"
#include "expr/scalar/system_types.h"
#include "gateway/replication/slot.h"
#include "gateway/session/speculate.h"
#include "gateway/standby/requests.h"
#include "gateway/system/caller.h"
#include "gateway/txn/site_position.h"

#define PROMOTE_SECONDS 60

/* Returns the statement of a superuser's session on a standby. */
static struct err *
control(const struct ex_ctx *ctx, const char *name, struct gw_stmt **out)
{
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	*out = gw_session_stmt(s);
	if ((*out)->as_role)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for function %s", name);
	if (!ctx->env->standby)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"recovery is not in progress"),
		    "Recovery control functions can only be executed during "
		    "recovery.");
	return gw_speculation_refuse(s, ctx->arena);
}

BODY(promote)
{
	bool waits = n < 1 || args[0].u.b, done;
	int64_t seconds = n < 2 ? PROMOTE_SECONDS : args[1].u.i;
	struct gw_stmt *s;

	TRY(control(ctx, "pg_promote", &s));
	if (seconds <= 0)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "\"wait_seconds\" must not be negative or zero");
	TRY(gw_request_promotion(s, ctx->arena, false,
	    waits ? (uint64_t)seconds * 1000000 : 0, &done));
	*out = val_bool(done);
	return NULL;
}

static struct err *
set_paused(
    const struct ex_ctx *ctx, const char *name, bool paused, struct val *out)
{
	struct gw_stmt *s;

	TRY(control(ctx, name, &s));
	TRY(gw_request_pause(s, ctx->arena, paused));
	ex_set_str(out, STR(""));
	return NULL;
}

BODY(replay_pause)
{
	UNUSED(args);
	UNUSED(n);
	return set_paused(ctx, "pg_wal_replay_pause", true, out);
}

BODY(replay_resume)
{
	UNUSED(args);
	UNUSED(n);
	return set_paused(ctx, "pg_wal_replay_resume", false, out);
}

/* A standby keeps nothing that it has not applied. */
BODY(replay_lsn)
{
	struct gw_session *s;
	cl_stamp stamp;

	UNUSED(args);
	UNUSED(n);
	if (!ctx->env || !ctx->env->standby)
		return NULL;
	TRY(gw_running_session(ctx, &s));
	TRY(gw_site_replayed(gw_session_stmt(s), ctx->arena, &stamp));
	if (stamp)
		*out = ex_lsn(ctx->arena,
		    gw_lsn_after(gw_position_at(gw_session_worker(s), stamp)));
	return NULL;
}

static const struct ex_func funcs[] = {
    {FN_HEAD(3436, "pg_promote", EX_BOOL, EX_BOOL, EX_INT4), .fn = promote,
	.strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("wait", "wait_seconds"), FN_DEFAULTS("true", "60")},
    FN_VOLATILE(3071, "pg_wal_replay_pause", replay_pause, EX_VOID),
    FN_VOLATILE(3072, "pg_wal_replay_resume", replay_resume, EX_VOID),
    FN_VOLATILE(3820, "pg_last_wal_receive_lsn", replay_lsn, EX_PG_LSN),
    FN_VOLATILE(3821, "pg_last_wal_replay_lsn", replay_lsn, EX_PG_LSN),
};
GW_FUNCTIONS(standby);
