/* Which snapshot a statement reads: its own, or that of its block. */
#ifndef GATEWAY_SESSION_TXN_TXN_SNAPSHOT_H
#define GATEWAY_SESSION_TXN_TXN_SNAPSHOT_H

#include "gateway/kv/snapshot.h"
#include "gateway/session/portal.h"

/* Sets p->run->snapshot and p->stmt.snapshot for a portal that is being opened,
 * unless snapshots are impossible or it reads with CONSISTENCY ONE. If
 * s->snapshot is set, every statement of the block uses that. Above READ
 * COMMITTED the first query takes it, which yields. A snapshot with `past` that
 * the portal has already is kept. */
struct err *gw_txn_snapshot(struct gw_session *s, struct gw_portal *p);
/* Lets a utility read the newest rows again. */
void gw_txn_snapshot_drop(struct gw_portal *p);
/* Gives a snapshot to a utility that has none, before it runs a query. */
struct err *gw_txn_snapshot_query(struct gw_session *s, struct gw_portal *p);
/* If the query scans a partitioned table, takes the portal's snapshot now, and
 * fails with 40001 if the partitions are no longer those of p->env.catalog. The
 * statement is then stale. 72000 if a lasting snapshot does not fit them. May
 * yield. It is in partition_snapshot.c. */
struct err *gw_txn_snapshot_partitions(
    struct gw_portal *p, const struct sql_prepared *query);
/* Before rows leave for the client. Returns an error if the statement has to be
 * restarted first, because its snapshot may still turn out to be too early. */
struct err *gw_txn_snapshot_seal(struct gw_portal *p, struct arena *a);
/* Precedes the first row of a portal that has a snapshot. */
void gw_txn_snapshot_first_row(struct gw_portal *p);
/* The portal has reached its row limit. An error may restart the statement. */
struct err *gw_txn_snapshot_suspend(struct gw_portal *p, struct arena *a);
/* Returns the error to report for `e`, which ends the statement. A block that
 * only reads gets 72000 for a schema change under its query, and not 40001.
 * Marks the statement for a retry if a row of a partitioned table vanished. */
struct err *gw_txn_snapshot_error(struct gw_portal *p, struct err *e);

/* Checks that the query may read the portal's snapshot: its partitions, and for
 * a snapshot of the past the role's access to the rows. May yield. */
struct err *gw_txn_snapshot_check(
    struct gw_portal *p, const struct sql_prepared *query);

#endif
