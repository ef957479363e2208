/* Lets the last writer win in a database with a journal
 * (doc/internals/logical-replication.md).
 *
 * A blind write accepts any old row, but its entry in the journal describes
 * one. So each attempt to commit requires the version that its entries assume.
 * If that fails, the next attempt reads the rows and corrects the entries. */
#ifndef GATEWAY_TXN_OVERWRITE_H
#define GATEWAY_TXN_OVERWRITE_H

#include "gateway/txn/commit.h"

/* Call it for a row's first change, if that is recorded. A blind write keeps
 * the assumed version in c->stamp. */
void gw_overwrite_note(
    struct gw_overlay *o, const struct sql_write *w, struct gw_row_change *c);
/* As gw_capture_store, and adds the preconditions. May read and lock rows. */
struct err *gw_overwrite_store(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o);
/* Whether the commit has such writes, and has not locked their rows. */
bool gw_overwrite_is_optimistic(const struct gw_commit *c);
/* Makes the next attempts lock them. */
void gw_overwrite_use_locks(const struct gw_commit *c);
/* After a precondition failure: whether only those added ones are false, so
 * that the caller is to try again. */
bool gw_overwrite_retries(
    struct gw_stmt *s, struct arena *a, const struct gw_commit *c);

#endif
