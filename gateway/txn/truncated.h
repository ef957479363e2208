/* Plain reads take no table lock, so TRUNCATE does not wait for an open reader
 * as it does in PostgreSQL. Instead, a READ COMMITTED transaction remembers the
 * generation of each table that it reads, and refuses to read another one. A
 * rewrite keeps the generation. With one snapshot for the whole transaction,
 * kv/snapshot_schema.h refuses such a read. */
#ifndef GATEWAY_TXN_TRUNCATED_H
#define GATEWAY_TXN_TRUNCATED_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"

/* Records a read of the table, or of the entries of one of its indexes. Fails
 * with 40001 if another transaction has truncated it since an earlier read. */
struct err *gw_truncated_check(const struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_table *t);

#endif
