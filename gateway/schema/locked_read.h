/* Validates reads under LOCK TABLE before the transaction commits.
 *
 * A node that was unreachable or has restarted lacks the lock's barrier, and
 * accepts writes. A migration that copies the table and then empties or drops
 * it would lose them (doc/internals/locking.md). */
#ifndef GATEWAY_SCHEMA_LOCKED_READ_H
#define GATEWAY_SCHEMA_LOCKED_READ_H

#include "cluster/locks.h"
#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* Call it before LOCK TABLE takes a mode that blocks writers. */
void gw_locked_read_begin(
    struct gw_stmt *s, const struct cl_table *t, enum cl_table_mode mode);
/* Whether the transaction has locked a table against writers, or has changed a
 * definition. It may then discard a table that it has copied, so its queries
 * must not read a stale replica. */
bool gw_locked_read_needs_leader(const struct gw_stmt *s);
/* Records the query's snapshot for the locked tables that it reads. Yields if
 * the snapshot has no timestamp yet. */
struct err *gw_locked_read_note(
    struct gw_stmt *s, struct arena *a, const struct sql_prepared *query);
/* At COMMIT: fails with 40001 if another transaction has changed a table since
 * such a read. */
struct err *gw_locked_read_validate(
    struct gw_stmt *s, struct arena *a, const struct sql_env *env, bool wrote);

#endif
