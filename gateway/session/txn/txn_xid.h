/* The transaction ids of a session (gateway/txn/xid.h). All but the first
 * function need a running statement, and may yield. */
#ifndef GATEWAY_SESSION_TXN_TXN_XID_H
#define GATEWAY_SESSION_TXN_TXN_XID_H

#include "expr/scalar/xid_snapshot.h"

struct gw_portal;
struct gw_session;

/* Returns 0 if the transaction has no id. */
uint64_t gw_txn_xid(struct gw_session *s);
/* Whether PostgreSQL would have given it one, because it has changed or locked
 * a row, or changed the schema. */
bool gw_txn_xid_is_due(const struct gw_session *s);
/* Notes such a change at the end of a run of p. */
void gw_txn_xid_note(struct gw_session *s, const struct gw_portal *p);
/* Gives it one, unless it has one. A statement outside a block is promoted. */
struct err *gw_txn_xid_assign(struct gw_session *s, struct arena *a);
/* Call this before a statement can read the xmin or ctid of the transaction's
 * own rows. It assigns the id, which that xmin could not follow afterwards. */
struct err *gw_txn_xid_before_xmin(struct gw_session *s, struct arena *a);
/* Describes the running statement's snapshot. */
struct err *gw_txn_xid_snapshot(
    struct gw_session *s, struct arena *a, struct ex_xid_snapshot *out);
/* *out is NULL for a transaction that is too old. */
struct err *gw_txn_xid_status(
    struct gw_session *s, struct arena *a, uint64_t xid, const char **out);
/* Returns a number that grows with the time since an xmin, and is 0 for the
 * transaction's own. */
int32_t gw_txn_xmin_age(struct gw_session *s, int64_t now_us, uint64_t xmin);
/* Tells the client, once in a session, that xmin has no order. The planner
 * refuses queries that rely on one, but cannot follow a value further. */
void gw_txn_explain_xmin(struct gw_session *s, struct arena *a);
bool gw_txn_is_own_xid(const struct gw_session *s, uint32_t xid);

/* Call this when the block's write set is otherwise complete. */
struct err *gw_txn_xid_prepare(struct gw_session *s, struct arena *a);
/* The transaction is over. Also ends its xmin and its handles. */
void gw_txn_xid_end(struct gw_session *s, struct gw_portal *p, bool committed);

#endif
