/* The advisory lock functions. */
#include "gateway/session/context.h"
#include "gateway/session/session_locks.h"
#include "gateway/system/relation.h"

enum { SHARED = 1, TRY_ONLY = 2, XACT = 4 };

static struct cl_object_lock
lock_of(const struct gw_session *s, const struct val *args, uint32_t n,
    unsigned flags)
{
	struct cl_object_lock lock = {.kind = CL_LOCK_ON_BIGINT,
	    .mode = flags & SHARED ? CL_SHARE : CL_EXCLUSIVE,
	    .database = gw_session_info(s).database,
	    .id = (uint64_t)args[0].u.i};

	if (n == 2) {
		lock.kind = CL_LOCK_ON_PAIR;
		lock.id = lock.id << 32 | (uint32_t)args[1].u.i;
	}
	return lock;
}

static struct err *
acquire(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    unsigned flags, struct val *out)
{
	struct gw_object_request r = {
	    .for_transaction = flags & XACT, .nowait = flags & TRY_ONLY};
	struct gw_caller call;
	bool granted;

	TRY(gw_caller_of(ctx, &call));
	r.lock = lock_of(call.session, args, n, flags);
	TRY(gw_session_advisory_lock(call.session, ctx->arena, &r, &granted));
	if (r.nowait)
		ex_set_bool(out, granted);
	else
		ex_set_str(out, STR(""));
	return NULL;
}

static struct err *
release(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    unsigned flags, struct val *out)
{
	struct cl_object_lock lock;
	struct gw_caller call;
	bool held;

	TRY(gw_caller_of(ctx, &call));
	lock = lock_of(call.session, args, n, flags);
	held = gw_session_advisory_unlock(call.session, &lock);
	if (!held)
		gw_session_warn(call.session, ctx->arena, ERRCODE_WARNING,
		    flags & SHARED
			? "you don't own a lock of type ShareLock"
			: "you don't own a lock of type ExclusiveLock");
	ex_set_bool(out, held);
	return NULL;
}

#define VARIANT(name, action, flags)                                           \
	BODY(name)                                                             \
	{                                                                      \
		return action(ctx, args, n, flags, out);                       \
	}

VARIANT(lock, acquire, 0)
VARIANT(lock_shared, acquire, SHARED)
VARIANT(try_lock, acquire, TRY_ONLY)
VARIANT(try_lock_shared, acquire, TRY_ONLY | SHARED)
VARIANT(xact_lock, acquire, XACT)
VARIANT(xact_lock_shared, acquire, XACT | SHARED)
VARIANT(try_xact_lock, acquire, XACT | TRY_ONLY)
VARIANT(try_xact_lock_shared, acquire, XACT | TRY_ONLY | SHARED)
VARIANT(unlock, release, 0)
VARIANT(unlock_shared, release, SHARED)

BODY(unlock_all)
{
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	gw_session_advisory_unlock_all(call.session);
	ex_set_str(out, STR(""));
	return NULL;
}

#define BOTH_KEYS(one, two, name, body, type)                                  \
	FN_VOLATILE(one, name, body, type, EX_INT8),                           \
	    FN_VOLATILE(two, name, body, type, EX_INT4, EX_INT4)

static const struct ex_func funcs[] = {
    BOTH_KEYS(2880, 2886, "pg_advisory_lock", lock, EX_VOID),
    BOTH_KEYS(2881, 2887, "pg_advisory_lock_shared", lock_shared, EX_VOID),
    BOTH_KEYS(2882, 2888, "pg_try_advisory_lock", try_lock, EX_BOOL),
    BOTH_KEYS(
	2883, 2889, "pg_try_advisory_lock_shared", try_lock_shared, EX_BOOL),
    BOTH_KEYS(2884, 2890, "pg_advisory_unlock", unlock, EX_BOOL),
    BOTH_KEYS(2885, 2891, "pg_advisory_unlock_shared", unlock_shared, EX_BOOL),
    BOTH_KEYS(3089, 3093, "pg_advisory_xact_lock", xact_lock, EX_VOID),
    BOTH_KEYS(
	3090, 3094, "pg_advisory_xact_lock_shared", xact_lock_shared, EX_VOID),
    BOTH_KEYS(3091, 3095, "pg_try_advisory_xact_lock", try_xact_lock, EX_BOOL),
    BOTH_KEYS(3092, 3096, "pg_try_advisory_xact_lock_shared",
	try_xact_lock_shared, EX_BOOL),
    FN_VOLATILE(2892, "pg_advisory_unlock_all", unlock_all, EX_VOID),
};
GW_FUNCTIONS(advisory);
