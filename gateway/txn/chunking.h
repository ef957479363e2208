/* A write buffer has its large values in their rows. They are compressed and
 * cut into chunks only for the commit (doc/internals/large-values.md). */
#ifndef GATEWAY_TXN_CHUNKING_H
#define GATEWAY_TXN_CHUNKING_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"

/* Replaces *v by a state with the rows as they are to be stored, the chunks of
 * their new values, and deletions of the chunks that they replace. The overlay
 * keeps its own state. May read rows. */
struct err *gw_chunking_run(
    struct gw_stmt *s, struct arena *a, struct gw_overlay_view *v);
/* After a commit of `v` has failed its preconditions: whether that was for rows
 * of which the last writer is to win. They are then read again by the next
 * gw_chunking_run. */
bool gw_chunking_retries(
    struct gw_overlay_view v, const struct cl_proposed *answer);

#endif
