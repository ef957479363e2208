/* Reads of a table that the transaction's own schema change holds. */
#ifndef GATEWAY_SCHEMA_PENDING_READ_H
#define GATEWAY_SCHEMA_PENDING_READ_H

#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* A hold stops new writes, but an in-flight write may still commit.
 * A migration that copies the table and drops it would lose that write. So
 * before the query takes its snapshot, this waits for such writes to the held
 * tables that it reads. */
struct err *gw_pending_before_read(
    struct gw_stmt *s, struct arena *a, const struct sql_prepared *query);
/* Waits for the writes to held tables now, so that no later query has to. */
struct err *gw_pending_drain(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n);

#endif
