/* Decides, by isolation level, what a concurrent change means for a statement
 * that has looked at the newest rows. All functions may yield. */
#ifndef GATEWAY_TXN_CONFLICT_H
#define GATEWAY_TXN_CONFLICT_H

#include "gateway/txn/overlay_int.h"

/* sql_source_ops.trace of a source with a write buffer. */
struct err *gw_conflict_trace(struct sql_source *s, struct arena *a,
    struct sql_row_trace *rows, size_t n);
/* Whether another transaction has locked or changed a row that the statement
 * updated or deleted without a lock. False if the nodes do not answer. Neither
 * takes row locks nor waits for them. */
bool gw_conflict_unlocked(struct sql_source *s);
/* Returns the request for the cluster. A foreign key's check does not wait for
 * an uncommitted parent. Release 0.5.0 did, and its programs can rely on the
 * success. */
struct sql_get_req gw_conflict_request(const struct gw_overlay_source *os,
    struct arena *a, const struct sql_get_req *what);
/* Compares the parents that a foreign key check has looked up with the block's
 * snapshot, if it has one. Clears found[i] for a parent that was inserted
 * since, unless the request admits it. Returns 40001 for one that was deleted
 * or got another unique value. Adds the outcome to the read set. */
struct err *gw_conflict_parents(struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *check, const struct str *keys, size_t n,
    const struct sql_row *rows, bool *found);
/* A constraint check has met a row of t with that stamp. Returns 40001 if the
 * transaction is serializable, and has queried the table without being able to
 * see the row. Reporting the violation would contradict that query. */
struct err *gw_conflict_unseen(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, cl_stamp stamp);
/* Returns 40001 unless the committed rows of t are those of the block's
 * snapshot. */
struct err *gw_conflict_table(struct gw_stmt *s, struct arena *a,
    struct gw_snapshot *snap, const struct cl_table *t);

#endif
