/* Schema changes as a part of a session's transaction
 * (gateway/schema/pending.h).
 */
#ifndef GATEWAY_SESSION_TXN_TXN_SCHEMA_H
#define GATEWAY_SESSION_TXN_TXN_SCHEMA_H

#include "gateway/schema/pending.h"
#include "gateway/session/portal.h"

/* How far a block's schema changes have come. */
struct gw_schema_mark {
	uint32_t changes; /* gw_pending_mark */
	uint32_t columns; /* gw_txn_columns.recorded */
};

/* Whether the statement takes effect at once even in a block. */
bool gw_txn_changes_cluster(const struct sql_stmt *stmt);
/* Whether a command that stands alone may get a block around it. */
bool gw_txn_suits_block(const struct sql_stmt *stmt);
/* Whether it makes several changes, and so needs a block even if it is alone.
 */
bool gw_txn_needs_block(const struct sql_stmt *stmt);
/* A statement that changes definitions begins in a block. */
struct err *gw_txn_schema_begin(struct gw_session *s, struct gw_portal *p);
/* Whether the block has changed something that ROLLBACK does not undo. */
void gw_txn_schema_end(struct gw_session *s, struct gw_portal *p);

struct gw_schema_mark gw_txn_schema_mark(const struct gw_session *s);
/* After an error the block can only be rolled back. */
struct err *gw_txn_schema_cut(
    struct gw_session *s, struct arena *a, struct gw_schema_mark m);

/* For COPY FROM: fails as gw_view_may_write does if its table is held, and
 * calls gw_table_register_writer otherwise. */
struct err *gw_txn_schema_copy(struct gw_portal *p, bool *waited);

/* Follows from the table lock that PostgreSQL takes for the statement. `alone`:
 * it begins a transaction outside a block or routine. */
enum gw_ddl_manner gw_txn_ddl_manner(const struct sql_stmt *stmt, bool alone);
/* Returns the argument of gw_pending_stay_local. */
bool gw_txn_stays_local(const struct sql_stmt *stmt);
/* Whether PostgreSQL takes ACCESS EXCLUSIVE on each table and view whose
 * definition the statement changes. */
bool gw_txn_is_exclusive(const struct sql_stmt *stmt);

#endif
