/* Postpones a draw, so that it can share a round trip with a later request. */
#ifndef GATEWAY_SEQUENCE_ASSUMED_H
#define GATEWAY_SEQUENCE_ASSUMED_H

#include "gateway/kv/assumed_draw.h"
#include "gateway/sequence/sequence.h"

struct gw_assumed {
	/* Set by the caller. */
	struct gw_stmt *stmt;
	struct arena *arena;
	uint32_t id;
	uint64_t want;
	struct gw_draw values;

	/* Set if the values will never be confirmed. */
	struct err *err;
	bool restarts;        /* `err` only unwinds the statement */
	struct gw_draw drawn; /* in their place; none if the increment is 0 */

	struct gw_assumed_draw hooks;
	struct cl_draw request;
	int64_t expected; /* by gw_forecast_begin */
	bool sent, in_flight;
};

/* Sets gw_ops.assumed. The caller clears it if it is still set at the end. */
void gw_assumed_begin(struct gw_assumed *x);
/* Makes the statement restart. No draw may be in flight. */
void gw_assumed_abandon(struct gw_assumed *x);

#endif
