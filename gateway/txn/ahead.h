/* Saves a transaction block requests for row locks (doc/internals/locking.md).
 * A statement's locks are taken together if all are free, and its lookups are
 * then answered from the rows that came with the locks. */
#ifndef GATEWAY_TXN_AHEAD_H
#define GATEWAY_TXN_AHEAD_H

#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/constraint/ahead.h"

/* As gw_source_new, for an atomic statement. A locking `get` needs no
 * request if the transaction has the locks and knows the rows. */
struct sql_source *gw_ahead_source(struct arena *a, struct gw_stmt *s);
/* Its `get`, and whether that would need no request. */
struct err *gw_ahead_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
bool gw_ahead_knows(const struct gw_stmt *s, const struct sql_get_req *what,
    const struct str *keys, size_t n);

/* Tries to take the locks that `next` will need in one round trip, if they
 * would otherwise take several. May yield. After any failure the statement asks
 * for the locks one kind at a time, and waits for them. */
void gw_ahead_lock(struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_ahead *next);

#endif
