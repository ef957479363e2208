/* What a session knows about itself and its surroundings: clocks, random
 * numbers, names. */
#include "expr/datetime/datetime.h"
#include "expr/func_int.h"

static struct err *
not_here(const struct ex_ctx *ctx, const char *what)
{
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s cannot be used in this context", what);
}

BODY(version)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, ex_env_of(ctx)->version);
	return NULL;
}

BODY(current_user)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, ex_env_of(ctx)->user);
	return NULL;
}

BODY(session_user)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, ex_env_of(ctx)->session_user);
	return NULL;
}

BODY(current_database)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, ex_env_of(ctx)->database);
	return NULL;
}

BODY(current_schema)
{
	UNUSED(args);
	UNUSED(n);
	if (ex_env_of(ctx)->schema.len)
		ex_set_str(out, ex_env_of(ctx)->schema);
	return NULL;
}

BODY(backend_pid)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_int(out, ex_env_of(ctx)->backend_pid);
	return NULL;
}

BODY(type_of)
{
	UNUSED(n);
	ex_set_str(out, str_c(ex_type_format(ctx->arena, args[0].type, -1)));
	return NULL;
}

/* ---- clocks ---- */

BODY(transaction_time)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_int(out, ex_env_of(ctx)->now_us);
	return NULL;
}

BODY(statement_time)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_int(out, ex_env_of(ctx)->statement_us);
	return NULL;
}

BODY(clock_time)
{
	const struct ex_env *env = ex_env_of(ctx);

	UNUSED(args);
	UNUSED(n);
	if (!env->clock_us)
		return not_here(ctx, "clock_timestamp()");
	ex_set_int(out, env->clock_us(env->arg));
	return NULL;
}

BODY(sleep_seconds)
{
	const struct ex_env *env = ex_env_of(ctx);

	UNUSED(n);
	if (!env->sleep)
		return not_here(ctx, "pg_sleep()");
	TRY(env->sleep(env->arg, args[0].u.d));
	ex_set_str(out, STR(""));
	return NULL;
}

/* ---- random numbers ---- */

BODY(random_uuid)
{
	const struct ex_env *env = ex_env_of(ctx);
	uint8_t *p = arena_alloc(ctx->arena, 16);

	UNUSED(args);
	UNUSED(n);
	if (!env->random)
		return not_here(ctx, "gen_random_uuid()");
	env->random(env->arg, p, 16);
	p[6] = (uint8_t)((p[6] & 0x0f) | 0x40); /* version 4 */
	p[8] = (uint8_t)((p[8] & 0x3f) | 0x80);
	ex_set_str(out, str_of(p, 16));
	return NULL;
}

BODY(placement_of)
{
	const struct ex_env *env = ex_env_of(ctx);
	struct ex_placement p = {.key = args + 1, .n = n - 1};

	if (!env->placement)
		return not_here(ctx, "skaidb.placement_of()");
	for (uint32_t i = 0; i < n; i++)
		if (args[i].null)
			return NULL;
	p.table = args[0].u.s;
	TRY(env->placement(env->arg, ctx->arena, &p));
	ex_set_str(out, p.json);
	return NULL;
}

BODY(txn_id)
{
	const struct ex_env *env = ex_env_of(ctx);
	uint8_t *id = arena_alloc(ctx->arena, 16);

	UNUSED(args);
	UNUSED(n);
	if (!env->txn_id)
		return not_here(ctx, "skaidb.txn_id()");
	TRY(env->txn_id(env->arg, ctx->arena, id));
	ex_set_str(out, str_of(id, 16));
	return NULL;
}

BODY(txn_status)
{
	const struct ex_env *env = ex_env_of(ctx);
	const char *status;

	UNUSED(n);
	if (!env->txn_status)
		return not_here(ctx, "skaidb.txn_status()");
	TRY(env->txn_status(
	    env->arg, ctx->arena, (const uint8_t *)args[0].u.s.p, &status));
	ex_set_str(out, str_c(status));
	return NULL;
}

BODY(is_in_recovery)
{
	UNUSED(args);
	UNUSED(n);
	ex_set_bool(out, ex_env_of(ctx)->standby);
	return NULL;
}

BODY(last_replay)
{
	const struct ex_env *env = ex_env_of(ctx);
	int64_t us = 0;

	UNUSED(args);
	UNUSED(n);
	if (env->mirrored)
		TRY(env->mirrored(env->arg, ctx->arena, &us));
	if (us)
		ex_set_int(out, us - DT_UNIX_DAYS * DT_DAY);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(89, "version", version, EX_TEXT),
    FN_STABLE(745, "current_user", current_user, EX_NAME),
    FN_STABLE(746, "session_user", session_user, EX_NAME),
    FN_STABLE(1000200, "current_role", current_user, EX_NAME),
    FN_STABLE(1000201, "user", current_user, EX_NAME),
    FN_STABLE(861, "current_database", current_database, EX_NAME),
    FN_STABLE(1000202, "current_catalog", current_database, EX_NAME),
    FN_STABLE(1402, "current_schema", current_schema, EX_NAME),
    FN_STABLE(2026, "pg_backend_pid", backend_pid, EX_INT4),
    /* pg_typeof as stored expressions of earlier releases call it */
    FN_NULLS(1619, "skaidb_typeof_text", type_of, EX_STABLE, EX_TEXT, EX_ANY),
    FN_STABLE(1299, "now", transaction_time, EX_TIMESTAMPTZ),
    FN_STABLE(2647, "transaction_timestamp", transaction_time, EX_TIMESTAMPTZ),
    FN_STABLE(2648, "statement_timestamp", statement_time, EX_TIMESTAMPTZ),
    FN_VOLATILE_IS(
	EX_NO_EFFECT, 2649, "clock_timestamp", clock_time, EX_TIMESTAMPTZ),
    FN_VOLATILE(2626, "pg_sleep", sleep_seconds, EX_VOID, EX_FLOAT8),
    FN_VARIADIC(1000400, "skaidb.placement_of", placement_of, EX_STABLE,
	EX_JSON, EX_TEXT, EX_ANY),
    FN_VOLATILE(3810, "pg_is_in_recovery", is_in_recovery, EX_BOOL),
    FN_VOLATILE(
	3830, "pg_last_xact_replay_timestamp", last_replay, EX_TIMESTAMPTZ),
    FN_VOLATILE(1000401, "skaidb.txn_id", txn_id, EX_UUID),
    FN_VOLATILE(1000402, "skaidb.txn_status", txn_status, EX_TEXT, EX_UUID),
    FN_VOLATILE_IS(EX_NO_EFFECT, 3432, "gen_random_uuid", random_uuid, EX_UUID),
    FN_VOLATILE_IS(EX_NO_EFFECT, 6428, "uuidv4", random_uuid, EX_UUID),
};
EX_FUNCS(ex_funcs_system);
