/* The registry of transactions that have an id
 * (doc/internals/transaction-ids.md).
 *
 * A transaction registers by committing a row to the table of outcomes. The
 * row's timestamp is its id. Its COMMIT deletes that version of the row, so the
 * registry at any snapshot lists exactly the ids that may still commit. */
#ifndef GATEWAY_TXN_XID_H
#define GATEWAY_TXN_XID_H

#include "expr/scalar/xid_snapshot.h"
#include "gateway/txn/outcome.h"

struct gw_xid {
	/* A session uses one key for all its transactions, which leaves few
	 * tombstones. Zero at first. */
	uint8_t key[16];
	cl_stamp stamp; /* of the registration; 0: there is none */
};

/* Registers the transaction, and locks the row among `locks` as a sign of life.
 */
struct err *gw_xid_register(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, struct gw_xid *x);
/* Adds the end of the registration to a write set, which then fails with 40001
 * if another session has aborted the transaction. */
struct err *gw_xid_put(struct gw_worker *w, struct arena *a,
    struct gw_overlay *o, const struct gw_xid *x);
/* Ends the registration of a transaction that commits no write set. If that
 * fails, a later gw_xid_snapshot does it. */
void gw_xid_release(const struct gw_stmt *s, struct arena *a,
    const struct gw_xid *x, bool committed);

/* Reads the registry in s->snapshot, which has its stamp. Also aborts the
 * oldest transactions if their sessions are gone. */
struct err *gw_xid_snapshot(
    const struct gw_stmt *s, struct arena *a, struct ex_xid_snapshot *out);
/* GW_OUTCOME_NONE: it has not committed, or its record has expired. */
struct err *gw_xid_status(const struct gw_stmt *s, struct arena *a,
    uint64_t xid, enum gw_outcome *out);

/* Makes the key of the row that records a commit. */
void gw_xid_commit_key(uint32_t slots, uint64_t xid, uint8_t key[16]);

#endif
