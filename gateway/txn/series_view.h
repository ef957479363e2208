/* Lets a transaction read the samples in its own uncommitted chunks. */
#ifndef GATEWAY_TXN_SERIES_VIEW_H
#define GATEWAY_TXN_SERIES_VIEW_H

#include "gateway/txn/overlay_int.h"

/* Whether the transaction may have chunks of the table. */
bool gw_series_has_chunks(
    const struct gw_overlay_source *os, const struct cl_table *t);
/* Replaces *view by one in `a` that has a row for each of its samples of the
 * table in the range, and nothing else. */
struct err *gw_series_view(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, struct cl_key_range range,
    struct gw_overlay_view *view);

#endif
