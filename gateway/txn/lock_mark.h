/* sql_source_ops.lock_mark and unlock_since for a source with a write buffer.
 */
#ifndef GATEWAY_TXN_LOCK_MARK_H
#define GATEWAY_TXN_LOCK_MARK_H

#include "sql/source.h"

struct sql_lock_mark gw_overlay_lock_mark(
    struct sql_source *s, struct arena *a, const struct sql_lock_req *lock);
void gw_overlay_unlock_since(struct sql_source *s, struct sql_lock_mark mark);

#endif
