/* Presents a write buffer to ANALYZE. */
#ifndef GATEWAY_TXN_OWN_ROWS_H
#define GATEWAY_TXN_OWN_ROWS_H

#include "gateway/analyze/analyze.h"
#include "gateway/txn/overlay.h"
#include "sql/source.h"

struct gw_buffered_rows {
	struct gw_own_rows own;
	struct gw_overlay_view view;
};
struct gw_buffered_rows gw_buffered_rows(struct gw_overlay_view view);

/* sql_source_ops.statistics of an overlay source. */
const struct sql_statistics *gw_overlay_statistics(
    struct sql_source *s, const struct cl_table *t);

#endif
