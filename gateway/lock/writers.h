/* Waits for the open transactions that have written some rows, but not for
 * those that have only locked them (doc/internals/locking.md; model
 * writers.pml).
 *
 * A leader cannot tell the two apart, because a transaction writes a row that
 * it has locked without another request. So the waiter asks the gateways. */
#ifndef GATEWAY_LOCK_WRITERS_H
#define GATEWAY_LOCK_WRITERS_H

#include "sql/source.h"

/* gw_source_get with SQL_ROW_WRITERS. Each row is returned as it was at a
 * moment of the call at which no other transaction had an uncommitted change of
 * it. It honours sql_lock_req.busy. */
struct err *gw_writers_await(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);

#endif
