/* Tables in which a transaction has locked rows, but has written none. Some
 * schema changes do not wait for such a transaction, so its locks follow the
 * table's new versions. See doc/internals/table-users.md. */
#ifndef GATEWAY_TXN_LOCK_ONLY_H
#define GATEWAY_TXN_LOCK_ONLY_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"

/* Returns whether the view has at most locks in the table, and they are valid
 * under its stored definition. */
bool gw_lock_only(const struct gw_stmt *s, struct gw_overlay_view v,
    const struct gw_overlay_table *t);
/* Returns the write buffer's entry of the table for a row lock, or NULL if the
 * lock has to count as a write. Does not yield. */
const struct gw_overlay_table *gw_lock_only_table(
    const struct gw_stmt *s, struct gw_overlay *o, const struct cl_table *t);
/* The same for a *kept* parent, whose key only has to stay because its child
 * gets a new one. That passes every change that leaves the rows in place. May
 * fail as gw_uses_keep_key. */
struct err *gw_lock_only_keep(const struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_table *t,
    const struct gw_overlay_table **out);
/* Returns whether the view has at most kept parents in the table. */
bool gw_lock_only_kept(struct gw_overlay_view v, uint32_t table);

#endif
