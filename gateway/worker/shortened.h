/* The warning for a report whose source has reached its limit. */
#ifndef GATEWAY_WORKER_SHORTENED_H
#define GATEWAY_WORKER_SHORTENED_H

#include "gateway/worker/stmt.h"

static inline void
gw_warn_shortened(const struct gw_stmt *s, struct arena *a, const char *items,
    const char *source, uint32_t limit)
{
	struct err *e = err_detail(
	    ERR(a, ERRCODE_WARNING, "the list of %s may be incomplete", items),
	    "Each %s reports at most %u.", source, limit);

	gw_stmt_notice(s, ERR_WARNING, e);
}

#endif
