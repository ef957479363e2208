/* The xmin of a transaction's own rows (doc/internals/system-columns.md).
 *
 * A row's xmin usually follows from its commit timestamp. A transaction that
 * needs it before the commit chooses one, and stores it in all its rows. */
#ifndef GATEWAY_KV_XMIN_H
#define GATEWAY_KV_XMIN_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* Returns the cluster time on the scale of transaction ids. */
uint64_t gw_xid_now(struct gw_worker *w);
/* Returns the transaction's xmin, which the first call chooses. */
uint64_t gw_xmin(struct gw_worker *w, struct gw_ops *ops);
bool gw_table_has_xmin(const struct cl_table *t);

/* Whether the transaction may have read the ctid of a row that it wrote to t.
 */
bool gw_needs_revision(const struct gw_ops *ops, const struct cl_table *t);
/* Returns a newly encoded row with the current write's revision, if any. */
struct str gw_xmin_for_write(const struct gw_stmt *s, struct arena *a,
    const struct sql_write *w, struct str row);
/* Returns a row as it is to be committed. An empty one is a deletion. */
struct str gw_xmin_for_commit(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct str key, struct str row);
/* Returns a row of the write buffer as `what` is to read it. */
struct str gw_xmin_for_read(const struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, struct str row);

#endif
