/* Index scans that read entry rows and then fetch the rows by key, instead of
 * asking every node of the table (doc/internals/entry-tables.md). They return
 * what a scan of the local entries returns, so no caller knows of them. */
#ifndef GATEWAY_KV_SOURCE_ENTRIES_H
#define GATEWAY_KV_SOURCE_ENTRIES_H

#include "gateway/kv/source_int.h"

struct gw_entry_scan;

/* As gw_scan_open, by entry rows where that is probably cheaper. */
struct err *gw_scan_open_best(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out);
/* For gw_scan_next. */
struct err *gw_entry_scan_next(
    struct gw_entry_scan *x, struct arena *a, struct sql_row *row, bool *more);

enum gw_entry_sum { GW_SUM_ROWS, GW_SUM_DIGESTS, GW_SUM_SAMPLE };
/* As gw_scan_count, gw_scan_digest or gw_scan_sample, if it sets *done. */
struct err *gw_entry_sum(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, enum gw_entry_sum kind, uint64_t *sum,
    bool *done);

#endif
