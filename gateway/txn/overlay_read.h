/* The reads of the write buffer's table source (overlay_source.h). */
#ifndef GATEWAY_TXN_OVERLAY_READ_H
#define GATEWAY_TXN_OVERLAY_READ_H

#include "gateway/txn/overlay_int.h"

/* Admits a read. *out is the partition that it has to stay in, or NULL. */
struct err *gw_overlay_admit(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_pinned **out);
/* Returns the row that a change leaves, if any and if it passes the filter. */
struct err *gw_overlay_row_of(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_row_change *c,
    struct sql_row *row, bool *found);
/* Whether the change claims a primary key or a unique value, which another row
 * may still have in the block's snapshot. Only one of the two could be
 * returned. */
bool gw_overlay_may_hide(const struct gw_overlay_source *os,
    const struct sql_read *what, enum sql_row_lock lock,
    const struct gw_row_change *c);

/* Operations of struct sql_source_ops. */
struct err *gw_overlay_get_rows(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
struct err *gw_overlay_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out);
struct err *gw_overlay_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more);
void gw_overlay_scan_close(struct sql_scan *sc);
struct err *gw_overlay_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count);

#endif
