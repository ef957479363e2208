/* Runs the text of a query for a built-in function, inside its statement. */
#ifndef GATEWAY_SYSTEM_FUNCTIONS_QUERY_TEXT_H
#define GATEWAY_SYSTEM_FUNCTIONS_QUERY_TEXT_H

#include "gateway/session/nested.h"

struct gw_query_text {
	struct str text;
	bool is_fetch; /* otherwise only a query that reads is allowed */
	/* Sees the result columns before the query runs; may be NULL. */
	struct err *(*check)(struct arena *a, const struct gw_plan *plan);
	struct gw_sink sink;
};

/* Can yield. The sink runs outside the caller's guard. */
struct err *gw_query_text_run(
    const struct ex_ctx *ctx, const struct gw_query_text *q);

#endif
