/* What the functions and views of this folder share. */
#ifndef GATEWAY_SYSTEM_CALLER_H
#define GATEWAY_SYSTEM_CALLER_H

#include "expr/datetime/datetime.h"
#include "gateway/session/context.h"
#include "gateway/system/relation.h"

/* The session of a function that needs a running statement, to wait in it. */
static inline struct err *
gw_running_session(const struct ex_ctx *ctx, struct gw_session **out)
{
	struct gw_caller call;

	*out = NULL;
	TRY(gw_caller_of(ctx, &call));
	*out = call.session;
	return gw_session_stmt(*out)
		   ? NULL
		   : ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "this function cannot be called in this context");
}

/* A wall clock reading as a timestamptz. */
static inline int64_t
gw_timestamp_of(uint64_t wall_us)
{
	return (int64_t)(wall_us - (uint64_t)(DT_UNIX_DAYS * DT_DAY));
}

#endif
