/* COMMIT of a transaction that has locked rows and written none.
 *
 * A row lock can be lost, and such a transaction has no preconditions that
 * would show it. So it locks its rows again, without waiting, and compares
 * their versions and tokens. It commits the rows whose locks may have been
 * lost, so that their leaders verify them. See doc/internals/locking.md.
 */
#ifndef GATEWAY_TXN_HELD_ROWS_H
#define GATEWAY_TXN_HELD_ROWS_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* Fails with 40001 if another transaction has locked or changed one of the
 * rows, or as gw_commit_run does. Sends nothing if no row is locked. Yields. */
struct err *gw_held_rows_commit(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, struct gw_overlay_view rows);

#endif
