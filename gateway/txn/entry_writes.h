/* The writes of entry tables (doc/internals/entry-tables.md). They are derived
 * from the write buffer for each attempt to commit, so statements know nothing
 * of them, and an open transaction survives a new or dropped entry table. */
#ifndef GATEWAY_TXN_ENTRY_WRITES_H
#define GATEWAY_TXN_ENTRY_WRITES_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* Returns gw_row_change.same_columns for one write. */
uint32_t gw_same_columns(const struct gw_stmt *s, const struct sql_write *w);

/* Adds the writes to the overlay; the caller cuts them off again. They cover
 * the entry tables of the newest catalog. It may yield, to read replaced rows.
 */
struct err *gw_entry_writes_add(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o);

#endif
