/* CREATE INDEX waits for the writers that the nodes know. Other writers, such
 * as COPY and inserts into a table without a primary key, may find a new schema
 * version at any time. They can adopt it if it only adds local indexes, whose
 * entries the nodes derive from the rows. */
#ifndef GATEWAY_TXN_LATER_INDEX_H
#define GATEWAY_TXN_LATER_INDEX_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"

/* Moves the buffered rows of t to the table's newest version. Returns false if
 * that version has other changes, or a row has no valid key. Mere locks
 * follow more changes (lock_only.h). May yield. */
bool gw_later_index_adopt(struct gw_stmt *s, const struct gw_overlay_table *t);

/* Whether t, from the catalog `then`, holds the entry rows of an index whose
 * statement has since failed or was cancelled. A transaction commits without
 * its writes to such a table. */
bool gw_entries_abandoned(const struct gw_stmt *s,
    const struct cl_catalog *then, const struct cl_table *t);
/* The same after a refusal by a node, whose catalog may be newer. May yield. */
bool gw_entries_refused(const struct gw_stmt *s, const struct cl_catalog *then,
    const struct cl_table *t);

#endif
