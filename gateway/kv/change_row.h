/* Sends a change of one row to the row's leader, which evaluates and commits it
 * (doc/internals/leader-evaluation.md). */
#ifndef GATEWAY_KV_CHANGE_ROW_H
#define GATEWAY_KV_CHANGE_ROW_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* As sql_source_ops.change_row. In a fiber. */
struct err *gw_change_row(
    struct gw_stmt *s, struct arena *a, struct sql_row_change *c);

#endif
