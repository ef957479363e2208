/* Rows by key that a statement has announced, and that are read in the round
 * trip of another request. Each answers one later lookup without a lock. After
 * any failure, that lookup sends its own request. */
#ifndef GATEWAY_KV_EARLY_ROWS_H
#define GATEWAY_KV_EARLY_ROWS_H

#include "gateway/kv/source_int.h"
#include "sql/constraint/ahead.h"

/* sql_source_ops.ahead: notes next->reads, or carries out next->lookup, which
 * yields. */
void gw_early_rows_announce(
    struct sql_source *s, struct arena *a, const struct sql_ahead *next);
/* Reads the noted rows from the statement's snapshot, if `what` is the first
 * lookup in it. Yields. */
struct err *gw_early_rows_fetch(
    struct gw_source *src, struct arena *a, const struct sql_read *what);
/* Returns whether the key has been read as of `snapshot` (0: the newest rows).
 * *value is empty if it had no row. */
bool gw_early_rows_take(struct gw_source *src, const struct cl_table *t,
    struct str key, cl_stamp snapshot, struct str *value);

#endif
