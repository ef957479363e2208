/* A committed row version is *superseded* if the transaction has replaced or
 * deleted it. The nodes do not know the write buffer and still evaluate
 * expressions on such a version, whose errors must not reach the client. */
#ifndef GATEWAY_TXN_SUPERSEDED_H
#define GATEWAY_TXN_SUPERSEDED_H

#include "gateway/txn/overlay_int.h"

/* Keeps the filter of a scan from failing on superseded versions. If it sets
 * *recheck, the filter has become lenient (expr/lenient.h), and the caller must
 * pass each visible row to gw_superseded_recheck. May yield. */
struct err *gw_superseded_shield(struct gw_overlay_source *os, struct arena *a,
    struct gw_overlay_view view, struct sql_scan_req *req,
    const struct expr **recheck);
/* Returns the error that the lenient filter has tolerated for the row. */
struct err *gw_superseded_recheck(struct gw_stmt *s, struct arena *a,
    const struct expr *recheck, const struct val *row, uint32_t n);

/* Whether a superseded version has no valid key in the index. Yields. */
bool gw_superseded_lacks_key(struct gw_stmt *s, struct arena *parent,
    struct gw_overlay_view view, const struct cl_index *index);

#endif
