/* Transaction ids, their status and age, and the current snapshot. */
#include "base/guard.h"
#include "cluster/system_column.h"
#include "expr/scalar/system_types.h"
#include "gateway/session/speculate.h"
#include "gateway/session/txn/txn_xid.h"
#include "gateway/system/caller.h"
#include "sql/bind/system.h"

#define FUNC_XID8_TO_XID 5071u
/* A 32-bit id that is further above the catalog's is taken for a row's xmin. */
#define CATALOG_AHEAD_MAX (1u << 20)

BODY(xact_id)
{
	struct guard_frame *guard;
	struct gw_session *s;
	struct err *e;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (ctx->env->standby)
		return ERR(ctx->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute pg_current_xact_id() during recovery");
	if (!gw_txn_xid(s))
		TRY(gw_speculation_refuse(s, ctx->arena));
	guard = guard_suspend();
	e = gw_txn_xid_assign(s, ctx->arena);
	guard_resume(guard);
	TRY(e);
	ex_set_int(out, (int64_t)gw_txn_xid(s));
	return NULL;
}

/* An id costs a commit, so a writer gets one only when it asks. */
BODY(xact_id_if_assigned)
{
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	if (gw_txn_xid(s) || gw_txn_xid_is_due(s))
		return xact_id(ctx, args, n, out);
	out->null = true;
	return NULL;
}

BODY(current_snapshot)
{
	struct ex_xid_snapshot snapshot;
	struct guard_frame *guard;
	struct gw_session *s;
	struct err *e;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	guard = guard_suspend();
	e = gw_txn_xid_snapshot(s, ctx->arena, &snapshot);
	guard_resume(guard);
	TRY(e);
	*out = ex_xid_snapshot_value(ctx->arena, out->type, &snapshot);
	return NULL;
}

BODY(xact_status)
{
	struct guard_frame *guard;
	struct gw_session *s;
	const char *status;
	struct err *e;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	guard = guard_suspend();
	e = gw_txn_xid_status(s, ctx->arena, (uint64_t)args[0].u.i, &status);
	guard_resume(guard);
	if (!e && status)
		*out = val_str(EX_TEXT, str_c(status));
	return e;
}

/* The 32 bits of an xmin wrap within seconds. Its age comes from the xid8
 * column that it is cast from. */
static const struct val *
whole_xid(const struct ex_ctx *ctx)
{
	const struct expr *e = ctx->call->args[0];

	if (e->node != EX_CALL || e->u.func->id != FUNC_XID8_TO_XID ||
	    e->args[0]->node != EX_COLUMN || e->args[0]->u.col >= ctx->n_row)
		return NULL;
	return &ctx->row[e->args[0]->u.col];
}

BODY(xid_age)
{
	const struct val *whole = whole_xid(ctx);
	uint32_t xid = (uint32_t)args[0].u.i, newest;
	struct gw_caller caller;
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &caller));
	TRY(gw_running_session(ctx, &s));
	newest = sql_catalog_xid(caller.catalog);
	if (whole)
		ex_set_int(out,
		    gw_txn_xmin_age(s, ctx->env->now_us, (uint64_t)whole->u.i));
	else if (xid < SQL_XID_FIRST)
		ex_set_int(out, INT32_MAX);
	else if (gw_txn_is_own_xid(s, xid))
		ex_set_int(out, 0);
	else if (xid <= newest + CATALOG_AHEAD_MAX)
		ex_set_int(out, (int32_t)(newest - xid));
	else
		return err_hint(
		    ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"the age of transaction %u is not known", xid),
		    "Apply age() directly to the column xmin.");
	return NULL;
}

/* When the row was written; for a transaction with an id, when it got that. */
BODY(xmin_time)
{
	const struct val *whole = whole_xid(ctx);

	UNUSED(args);
	UNUSED(n);
	if (!whole)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "skaidb.xmin_time must be applied directly to the column "
		    "xmin");
	ex_set_int(out, gw_timestamp_of(cl_stamp_us(
			    cl_stamp_near_xid((uint64_t)whole->u.i))));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(5059, "pg_current_xact_id", xact_id, EX_XID8),
    FN_STABLE_IS(EX_SEES_WRITES, 5060, "pg_current_xact_id_if_assigned",
	xact_id_if_assigned, EX_XID8),
    FN_STABLE(5061, "pg_current_snapshot", current_snapshot, EX_PG_SNAPSHOT),
    FN_VOLATILE(5066, "pg_xact_status", xact_status, EX_TEXT, EX_XID8),
    FN_STABLE(2943, "txid_current", xact_id, EX_INT8),
    FN_STABLE_IS(EX_SEES_WRITES, 3348, "txid_current_if_assigned",
	xact_id_if_assigned, EX_INT8),
    FN_STABLE(
	2944, "txid_current_snapshot", current_snapshot, EX_TXID_SNAPSHOT),
    FN_VOLATILE(3360, "txid_status", xact_status, EX_TEXT, EX_INT8),
    {FN_HEAD(1181, "age", EX_INT4, EX_XID), .fn = xid_age, .strict = true,
	.volatility = EX_STABLE, .typed_args = 1, .wants_call = true},
    {FN_HEAD(2180003, "skaidb.xmin_time", EX_TIMESTAMPTZ, EX_XID),
	.fn = xmin_time, .strict = true, .volatility = EX_STABLE,
	.wants_call = true},
};
GW_FUNCTIONS(xact);
