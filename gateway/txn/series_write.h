/* Writes to time-series tables (doc/internals/time-series.md).
 *
 * A sample is written without a lock, and normally without a condition. A bulk
 * statement buffers its samples, and writes them as chunks. */
#ifndef GATEWAY_TXN_SERIES_WRITE_H
#define GATEWAY_TXN_SERIES_WRITE_H

#include "gateway/txn/overlay_int.h"

/* Takes writes that are all of one time-series table. `last`: the statement
 * ends with them. */
struct err *gw_series_write(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n, bool last);
/* Writes the buffered samples, if there are any. */
struct err *gw_series_flush(struct gw_overlay_source *os, struct arena *a);
/* Counts the samples of a write set that must not replace others. */
size_t gw_series_conditional(struct gw_overlay_view v);
/* Sets *absent to whether the statement's snapshot has none of them. A commit
 * must validate that, because a precondition sees no sample in a chunk. */
struct err *gw_series_validate(
    struct gw_stmt *s, struct arena *a, struct gw_overlay_view v, bool *absent);

#endif
