/* skaidb.skip_ids(): uses up ids, so that their reuse can be rehearsed. */
#include "cluster/object_ids.h"
#include "cluster/site.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/speculate.h"
#include "gateway/settings/settings.h"
#include "gateway/system/caller.h"
#include "gateway/txn/temp.h"

static struct err *
decide(struct gw_change *ch, void *arg)
{
	ch->nothing = !cl_ddl_skip_ids(ch->ddl, *(const uint32_t *)arg);
	return NULL;
}

static struct err *
skip_shared(struct gw_session *s, struct arena *a, uint32_t n, uint32_t *left)
{
	struct gw_stmt stmt = *gw_session_stmt(s);

	if (n && (gw_settings_derived(gw_session_settings(s))->read_only ||
		     cl_catalog_is_read_only(stmt.catalog)))
		return ERR(a, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute skaidb.skip_ids() in a read-only "
		    "transaction");
	stmt.settle = NULL;
	stmt.pending = NULL;
	TRY(gw_change_run(&stmt, a, decide, &n));
	*left = cl_ids_left(gw_catalog_now(stmt.worker->catalog));
	return NULL;
}

static uint32_t
skip_temporary(struct cl_id_range *free, uint32_t n)
{
	uint32_t left = free->end - free->first;

	free->first += n < left ? n : left;
	return free->end - free->first;
}

BODY(skip_ids)
{
	int64_t count = args[1].u.i;
	uint32_t most = count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
	uint32_t left = 0;
	struct arena *a = ctx->arena;
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (gw_session_stmt(s)->as_role)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to skip ids");
	if (count < 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the number of ids must not be negative");
	TRY(gw_speculation_refuse(s, a));
	if (str_eq(args[0].u.s, STR("object")))
		TRY(skip_shared(s, a, most, &left));
	else if (str_eq(args[0].u.s, STR("temporary")))
		left =
		    skip_temporary(gw_temp_ids(gw_session_stmt(s)->temp), most);
	else
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the kind of ids must be \"object\" or \"temporary\"");
	*out = val_int(EX_INT8, left);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(
	1000484, "skaidb.skip_ids", skip_ids, EX_INT8, EX_TEXT, EX_INT8),
};
GW_FUNCTIONS(skip_ids);
