/* Compares an index with its rows (doc/internals/indexes.md#checking). */
#ifndef GATEWAY_KV_INDEX_CHECK_H
#define GATEWAY_KV_INDEX_CHECK_H

#include "gateway/worker/stmt.h"

/* Checks the committed index with this OID, or with `primary` the primary key
 * of the table with this OID. Returns XX002 if it is damaged, and 55000 if it
 * is invalid or keeps changing. Changes nothing. Yields. */
struct err *gw_index_check(struct gw_stmt *s, struct arena *a, uint32_t oid,
    bool primary, struct str name);

#endif
