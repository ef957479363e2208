/* The claim to a table's load keys (doc/internals/load-keys.md). */
#ifndef GATEWAY_KV_LOAD_CLAIM_H
#define GATEWAY_KV_LOAD_CLAIM_H

#include "gateway/worker/stmt.h"

/* Sets the table's load_key in the catalog, outside the transaction. Returns
 * true to at most one caller for each table id, and only if the table seems
 * empty. It waits for no other transaction, and any failure gives false.
 * Yields. */
bool gw_claim_load_keys(struct gw_stmt *s, const struct cl_table *t);

#endif
