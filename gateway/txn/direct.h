/* The table source of a direct load (doc/internals/large-writes.md).
 *
 * It commits inserted rows and their index entries in key order, in
 * single-group proposals. That is atomic only because no other session can see
 * the table, and because the caller drops the table after any error. */
#ifndef GATEWAY_TXN_DIRECT_H
#define GATEWAY_TXN_DIRECT_H

#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* It takes only inserts. `write` collects them into batches, so a later
 * call may report their error; `finish` waits for all of them. */
struct sql_source *gw_direct_source(
    struct arena *a, struct gw_stmt *s, const struct sql_env *env);
/* Ends the writes in flight, and yields. Call it before `a` is freed, with the
 * statement's error or NULL. Returns `e`, unless an earlier row turns out to be
 * a duplicate. */
struct err *gw_direct_close(
    struct sql_source *src, struct arena *a, struct err *e);

#endif
