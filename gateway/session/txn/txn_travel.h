/* Snapshots that the client chooses: AS OF SYSTEM TIME, pg_export_snapshot()
 * and SET TRANSACTION SNAPSHOT (doc/manual/time-travel.md). */
#ifndef GATEWAY_SESSION_TXN_TXN_TRAVEL_H
#define GATEWAY_SESSION_TXN_TXN_TRAVEL_H

#include "gateway/session/portal.h"

/* For a portal that is being opened and has its environment: if its statement
 * has AS OF SYSTEM TIME, sets p->run->snapshot, and yields. */
struct err *gw_travel_open(struct gw_session *s, struct gw_portal *p);
/* Where a query with that clause reads. It bypasses the block's writes. */
struct sql_source *gw_travel_source(struct gw_session *s, struct gw_portal *p);
/* After BEGIN or SET TRANSACTION has set its modes: gives the block the
 * snapshot of that statement's AS OF SYSTEM TIME, if it has the clause. */
struct err *gw_travel_block(struct gw_session *s, struct gw_portal *p);
/* Whether the block, or the running statement, is AS OF SYSTEM TIME. */
bool gw_travel_active(const struct gw_session *s);

/* pg_export_snapshot(). May yield. */
struct err *gw_travel_export(
    struct gw_session *s, struct arena *a, struct str *id);
/* SET TRANSACTION SNAPSHOT. Yields. */
struct err *gw_travel_import(struct gw_session *s, struct gw_portal *p);

/* For a new replication slot, whose position `stamp` is: the identifier for SET
 * TRANSACTION SNAPSHOT, or the block's own snapshot. `what` is for errors. */
struct str gw_travel_identifier(
    struct gw_session *s, struct arena *a, cl_stamp stamp);
struct err *gw_travel_may_adopt(
    struct gw_session *s, struct arena *a, const char *what);
void gw_travel_adopt(struct gw_session *s, cl_stamp stamp);

/* Evaluates the clause at the cluster time `now`. Warns if an absolute time is
 * off because timestamps have run ahead. */
struct err *gw_travel_time(struct gw_portal *p, int64_t now, int64_t *time);

#endif
