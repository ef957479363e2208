/* Outcome rows, by which other sessions learn what became of a transaction.
 *
 * The transaction commits one more row, keyed by its id, so the row exists if
 * and only if it committed.  Until then it keeps that key locked.  A session
 * that finds neither row nor lock inserts a row that says "aborted", and a
 * delayed COMMIT then fails on the duplicate key. */
#ifndef GATEWAY_TXN_OUTCOME_H
#define GATEWAY_TXN_OUTCOME_H

#include "expr/val.h"
#include "gateway/txn/overlay_view.h"
#include "gateway/worker/stmt.h"

enum gw_outcome {
	GW_OUTCOME_NONE, /* there is no row */
	GW_OUTCOME_PART, /* DDL below CL_FEATURE_TRANSACTIONAL_DDL committed a
			    first part */
	GW_OUTCOME_COMMITTED,
	GW_OUTCOME_ABORTED,
	GW_OUTCOME_RUNNING
};

/* Nodes keep outcomes at least so long (transaction_status_retention). For an
 * older transaction, a missing row says nothing. */
#define GW_OUTCOME_RETENTION_MS (UINT64_C(24) * 3600000)

/* Returns a copy of the statement that may read and lock outcome rows. */
struct gw_stmt gw_outcome_stmt(
    const struct gw_stmt *s, struct gw_rowlocks *locks);

/* Makes an id: a version 7 UUID, which begins with the time. */
void gw_outcome_id(struct gw_worker *w, uint8_t id[16]);
uint64_t gw_outcome_ms(const uint8_t id[16]);

/* Locks the key among `locks`. The lock outlasts ROLLBACK TO, and is requested
 * again from each new leader. */
struct err *gw_outcome_lock(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, const uint8_t id[16]);
/* The same. *stamp is that of the row, or 0 if there is none. */
struct err *gw_outcome_lock_row(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, const uint8_t id[16], cl_stamp *stamp);
/* Adds the row to a write set: true, or NULL for a first part. With `is_new`,
 * COMMIT fails if the row exists. */
struct err *gw_outcome_put(struct gw_worker *w, struct arena *a,
    struct gw_overlay *o, const uint8_t id[16], bool is_new, struct val value);

/* The outcomes table in a write set. */
const struct gw_overlay_table *gw_outcome_table(
    struct gw_worker *w, struct gw_overlay *o);

/* A row that belongs to no transaction has a note instead of an outcome. */
struct gw_outcome_note {
	struct str key, bytes;
	cl_stamp stamp; /* 0: there is no row, and `bytes` is empty */
};
/* Reads the newest version. */
struct err *gw_outcome_read_note(const struct gw_stmt *s, struct arena *a,
    const uint8_t id[16], struct gw_outcome_note *out);
/* Appends the value of such a row. */
struct err *gw_outcome_note_row(
    struct arena *a, const uint8_t id[16], struct str bytes, struct buf *row);
#define GW_OUTCOME_ANY UINT64_MAX
/* Adds such a row to a write set. COMMIT fails unless the stored one still has
 * `stamp`, or that is GW_OUTCOME_ANY. */
struct err *gw_outcome_put_note(struct gw_worker *w, struct arena *a,
    struct gw_overlay *o, const uint8_t id[16], struct str bytes,
    cl_stamp stamp);

/* Reads the row, without regard to its lock. */
struct err *gw_outcome_read(const struct gw_stmt *s, struct arena *a,
    const uint8_t id[16], enum gw_outcome *out);
/* Reads the row and probes its lock. With `may_abort`, a transaction that has
 * neither is aborted. The caller may be that transaction. */
struct err *gw_outcome_ask(const struct gw_stmt *s, struct arena *a,
    const uint8_t id[16], bool may_abort, enum gw_outcome *out);
/* Waits until the lock is free, as for any row: with deadlock detection and
 * lock_timeout. The transaction may still be running if its lock was lost. */
struct err *gw_outcome_await(
    struct gw_stmt *s, struct arena *a, const uint8_t id[16]);

#endif
