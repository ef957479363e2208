/* What the cluster's table source does differently for time-series tables. */
#ifndef GATEWAY_KV_SOURCE_SERIES_H
#define GATEWAY_KV_SOURCE_SERIES_H

#include "sql/source.h"

/* The `get` of sql_source_ops. It takes no locks. */
struct err *gw_series_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
/* Makes the leaders of the table's groups compact it and delete its expired
 * samples, and waits for them. */
struct err *gw_series_compact(
    struct sql_source *s, struct arena *a, const struct cl_table *t);

#endif
