/* Sends a change of one row to the row's leader, which evaluates and commits it
 * (doc/internals/leader-evaluation.md). */
#ifndef GATEWAY_KV_CHANGE_ROW_H
#define GATEWAY_KV_CHANGE_ROW_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* Whether the cluster and the table allow it, for a statement that is a
 * transaction by itself and has written nothing. */
bool gw_changes_rows(const struct gw_stmt *s, const struct cl_table *t);
/* As sql_source_ops.change_row. In a fiber. */
struct err *gw_change_row(
    struct gw_stmt *s, struct arena *a, struct sql_row_change *c);

#endif
