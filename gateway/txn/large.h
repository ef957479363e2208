/* Commits a write set of any size with bounded memory
 * (doc/internals/large-writes.md). It is one gateway-coordinated transaction,
 * whose parts are made from the write buffer a slice at a time, in key order.
 */
#ifndef GATEWAY_TXN_LARGE_H
#define GATEWAY_TXN_LARGE_H

#include "gateway/kv/transact.h"
#include "gateway/txn/commit.h"

/* Makes the parts of the first slice of c->view, in `a`. */
struct err *gw_large_begin(
    struct gw_stmt *s, struct arena *a, struct gw_commit *c);
/* As gw_transact_run, for `t` made of the first slice. Afterwards c has the
 * parts of the slice at which the commit ended. */
void gw_large_run(struct gw_stmt *s, struct arena *a, struct gw_commit *c,
    struct gw_transact *t);
/* After a precondition failure, returns the earliest INSERT whose key is taken.
 * Returns NULL if there is none, or if another transaction has changed a row
 * that the write set depends on. */
const struct gw_row_change *gw_large_taken(
    struct gw_stmt *s, struct arena *a, struct gw_overlay_view v);

/* Whether the rows that the write set replaces, or that ON CONFLICT has found
 * absent, are known to be as they were read. */
bool gw_rows_unchanged(
    struct gw_stmt *s, struct arena *a, struct gw_overlay_view v);

#endif
