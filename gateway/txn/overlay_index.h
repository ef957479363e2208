/* Secondary indexes over the rows in a write buffer, so that a statement does
 * not examine all of them for each index scan.
 *
 * An index is built by the first scan that needs it, and each later scan adds
 * the changes since. It has the key of every version that a row ever had in the
 * buffer. A reader checks each entry against its own view, so a rollback to a
 * savepoint changes nothing here. */
#ifndef GATEWAY_TXN_OVERLAY_INDEX_H
#define GATEWAY_TXN_OVERLAY_INDEX_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_own_index;

/* Opens a scan, in `a`, over the rows of the view that what->index has in the
 * requested ranges. May yield. */
struct err *gw_own_index_open(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, struct gw_overlay_view v,
    const struct sql_scan_req *what, struct gw_own_index **out);
/* Finds the next row in the scan's order, and its index key; NULL at the end.
 * May yield. */
struct err *gw_own_index_next(struct gw_own_index *x, struct arena *a,
    const struct gw_row_change **out, struct str *key);
/* Continues at a bound beyond the last row: from it, or backwards below it. The
 * bytes must last until the next call. */
void gw_own_index_seek(struct gw_own_index *x, struct str bound);

/* For a scan that only has hints. Sets *entries to those of an index of any
 * kind, or clears *has if they are not worth their time or memory. The value of
 * an entry is a primary key. Its key is the row's key in the index, or that of
 * a posting followed by the primary key. May yield. */
struct err *gw_own_entries(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, struct gw_overlay_view v, const struct cl_table *t,
    const struct cl_index *index, struct gw_overlay_view *entries, bool *has);

#endif
