/* Each sets the cumulative counters in a row of a statistics view, and may
 * yield. Counters that cannot be read stay NULL. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_PG_COUNTERS_H
#define GATEWAY_SYSTEM_PG_CATALOG_PG_COUNTERS_H

#include "gateway/system/relation.h"

/* `own`: those of the current transaction. */
struct err *gw_set_table_counters(
    struct gw_fill *f, const struct cl_table *t, bool own);
struct err *gw_set_index_counters(struct gw_fill *f, uint32_t oid);
struct err *gw_set_database_counters(struct gw_fill *f, uint32_t oid);
/* Sets all numeric columns to 0. */
void gw_set_zeros(struct gw_fill *f);

/* These fill the views that have one row for the cluster. */
struct err *gw_fill_idle_process(struct gw_fill *f);
struct err *gw_fill_wal(struct gw_fill *f);

#endif
