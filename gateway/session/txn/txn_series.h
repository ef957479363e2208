/* BEGIN ATOMIC refuses writes to time-series tables, and stays open. */
#ifndef GATEWAY_SESSION_TXN_TXN_SERIES_H
#define GATEWAY_SESSION_TXN_TXN_SERIES_H

#include "gateway/session/portal.h"

/* Returns 25001 if the session may not write the table now. */
struct err *gw_txn_may_write(
    const struct gw_session *s, struct arena *a, const struct cl_table *t);
/* The same for each table that the portal's statement inserts into. */
struct err *gw_txn_may_insert(struct gw_session *s, struct gw_portal *p);

#endif
