/* Rows below a parent that the transaction has inserted itself, such as the
 * lines of a new order (doc/internals/locking.md). No other transaction can add
 * such a row, but one may be left from a time when the foreign key was off. */
#ifndef GATEWAY_TXN_NEW_PARENT_H
#define GATEWAY_TXN_NEW_PARENT_H

#include "gateway/txn/overlay_int.h"

/* If w is a further row below such a parent, asks the cluster once whether it
 * has any rows there. */
struct err *gw_new_parent_probe(
    struct gw_overlay_source *os, struct arena *a, const struct sql_write *w);
/* Whether an INSERT in a block needs neither a lookup nor a lock, because the
 * probe has found none. COMMIT still checks that the key is free. */
bool gw_is_below_new_parent(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w);

/* Returns the same search as work to overlap with w's lock request, if w is a
 * new parent's first child and more are likely. Otherwise returns NULL. */
struct sql_overlap *gw_new_parent_early_probe(const struct gw_stmt *s,
    struct arena *a, const struct gw_overlay *o, const struct sql_write *w);

#endif
