/* Applies the ranges, candidates and terms of a scan by primary key to a write
 * buffer, as a node does to its rows. The scan's filter still decides about
 * each row. */
#ifndef GATEWAY_TXN_OWN_CANDIDATES_H
#define GATEWAY_TXN_OWN_CANDIDATES_H

#include "gateway/txn/overlay_int.h"

struct gw_own_keys {
	struct str *keys; /* in order; NULL: any row may match */
	uint32_t n, next;
};

/* Lists the primary keys of the view's rows that a scan by primary key may
 * want, and perhaps others, unless that takes more than `most` entries. May
 * yield. */
struct err *gw_own_candidates(struct gw_overlay_source *os, struct arena *a,
    struct gw_overlay_view view, const struct sql_scan_req *what, size_t most,
    struct gw_own_keys *out);

/* Returns the scan's next change after `c` (NULL: the first) that leaves a row,
 * or NULL. A forward scan takes it from `listed`, if that has keys. */
const struct gw_row_change *gw_own_row_after(struct gw_overlay_view v,
    const struct sql_scan_req *what, struct gw_own_keys *listed,
    const struct gw_row_change *c);
/* The same forwards, for all changes in its ranges. */
const struct gw_row_change *gw_own_write_after(struct gw_overlay_view v,
    const struct sql_scan_req *what, const struct gw_row_change *c);

#endif
