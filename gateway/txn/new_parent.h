/* Rows below a parent that the transaction has inserted itself, such as the
 * lines of a new order (doc/internals/locking.md). */
#ifndef GATEWAY_TXN_NEW_PARENT_H
#define GATEWAY_TXN_NEW_PARENT_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* Whether an INSERT in a block needs neither a lookup nor a lock, because its
 * primary key begins with that of such a parent. No other transaction can have
 * a row with that key, or add one. COMMIT still checks that it is free. */
bool gw_is_below_new_parent(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w);

#endif
