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
/* Whether the transaction holds the table against other sessions' writes. */
bool gw_pending_excludes_writers(const struct gw_stmt *s, uint32_t table);
/* A table is drained once its version was announced under such a hold. No other
 * transaction can commit a write to it until the hold ends. */
void gw_pending_note_drained(const struct gw_stmt *s, uint32_t table);
bool gw_pending_is_drained(const struct gw_stmt *s, uint32_t table);

/* Follows the announcement of a table that is being rewritten. Afterwards no
 * write of its foreign key partners can commit on a check of the old rows. */
struct err *gw_await_partners(struct gw_stmt *s, struct arena *a,
    uint32_t table, const uint32_t *partners, uint32_t n);

#endif
