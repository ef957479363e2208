/* The gateway's side of skaidb.metrics_history. The nodes store the figures
 * (storage/runtime/minutes.h), so they outlast every gateway. */
#ifndef GATEWAY_STATS_HISTORY_H
#define GATEWAY_STATS_HISTORY_H

#include "gateway/system/skaidb/facts.h"

/* Starts a fiber that sends the figures of this process after each minute,
 * until the worker stops. The probe must belong to the same worker. */
void gw_history_start(struct gw_worker *w, const struct gw_probe *probe);
/* Returns the minutes of the last day in `a`, oldest first. One node that
 * answers is enough. */
struct err *gw_history_read(
    struct gw_stmt *s, struct arena *a, struct cl_minutes *out);

#endif
