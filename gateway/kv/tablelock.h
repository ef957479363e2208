/* Table locks: LOCK TABLE, and the locks of schema changes.
 * See doc/internals/locking.md. */
#ifndef GATEWAY_KV_TABLELOCK_H
#define GATEWAY_KV_TABLELOCK_H

#include "cluster/locks.h"
#include "gateway/worker/stmt.h"

/* Locks the table for the statement's transaction block, or outside a block
 * until the statement ends.  ROLLBACK TO releases the lock as it does row
 * locks.  Schema changes use CL_SCHEMA_CHANGE, which does nothing below
 * CL_LEVEL_QUERY.  Temporary tables need no lock.
 *
 * Yields, so the table's definition may have changed on return.  Fails with
 * 55P03 (nowait or lock_timeout), 40P01 or 57014. */
struct err *gw_table_lock(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, bool nowait);

#endif
