/* Reads rows of the catalog's Raft group for a statement. */
#ifndef GATEWAY_KV_CATALOG_READ_H
#define GATEWAY_KV_CATALOG_READ_H

#include "gateway/worker/retry.h"

/* Makes attempts until r->reply is set. The caller sets only the keys and the
 * snapshot. */
struct err *gw_read_catalog(
    struct gw_stmt *s, struct arena *a, struct gw_catalog_read *r);

#endif
